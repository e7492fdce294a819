/* zab_search - visits every schedule of the real replica/zab within the bounds of searches.c.
 *
 *   zab_search SEARCH        Every property of zab_shell.h must hold in every state of that search.
 *   zab_search BUG           The search must find that planted bug, and the same schedule must pass without the bug.
 *   zab_search planted       does that for each planted bug.
 *   zab_search NAME MOVE...  replays a schedule of a search or a bug, and prints the trace.
 *
 * The exit status is 0 if all is as expected, 1 if it is not, and 2 for wrong arguments. */
#include <inttypes.h>
#include <string.h>
#include <time.h>

#include "tests/search/explore.h"
#include "tests/search/searches.h"

enum { EXIT_EXPECTED, EXIT_UNEXPECTED, EXIT_USAGE };

static const char *program;

static void run(const char *name, const struct bounds *bounds, const char *wanted, struct exploration *result)
{
    const clock_t from = clock();
    explore(bounds, wanted, result);
    printf("%s: %" PRIu64 " states, depth %zu, %.1f s of a processor\n", name, result->states, result->depth,
           (double)(clock() - from) / CLOCKS_PER_SEC);
    if (result->wrong[0] == '\0')
        return;
    printf("  %s\n  %s %s", result->wrong, program, name);
    for (size_t i = 0; i < result->schedule.count; i++) {
        char text[MOVE_TEXT_BYTES];
        move_write(result->schedule.moves[i], text);
        printf(" %s", text);
    }
    printf("\n");
}

static bool holds(const struct search *search)
{
    struct exploration result;
    run(search->name, &search->bounds, "", &result);
    if (result.wrong[0] != '\0') {
        replay(&search->bounds, &result.schedule, stdout, result.wrong);
        return false;
    }
    for (enum shell_count count = 0; count < COUNTS; count++)
        if ((search->reaches & 1u << count) && result.counts[count] == 0) {
            printf("  FAILED: no schedule has %s\n", shell_count_name(count));
            return false;
        }
    return true;
}

static bool is_found(const struct planted *planted)
{
    struct exploration result;
    char wrong[SHELL_TEXT_BYTES];
    zab_planted = planted->bug;
    run(planted->name, &planted->bounds, planted->property, &result);
    if (result.wrong[0] == '\0') {
        printf("  FAILED: no schedule violates %s\n", planted->property);
        return false;
    }
    if (!replay(&planted->bounds, &result.schedule, NULL, wrong) || strcmp(wrong, result.wrong) != 0) {
        printf("  FAILED: the replay does not repeat the violation\n");
        return false;
    }
    zab_planted = BUG_NONE;
    replay(&planted->bounds, &result.schedule, NULL, wrong);
    if (wrong[0] != '\0')
        printf("  FAILED: that schedule fails without the bug too: %s\n", wrong);
    return wrong[0] == '\0';
}

static bool are_all_found(void)
{
    unsigned count = 0, missed = 0;
    for (const struct planted *planted = planted_bugs; planted->name != NULL; planted++, count++)
        missed += !is_found(planted);
    printf("%u planted bugs, %u not found\n", count, missed);
    return missed == 0;
}

static int replay_words(const struct bounds *bounds, char **words)
{
    struct schedule schedule = {0};
    char wrong[SHELL_TEXT_BYTES];
    for (; *words != NULL; words++)
        if (schedule.count == SCHEDULE_MOVES || !move_read(*words, &schedule.moves[schedule.count++])) {
            fprintf(stderr, "zab_search: %s is no move, or the schedule is too long\n", *words);
            return EXIT_USAGE;
        }
    if (!replay(bounds, &schedule, stdout, wrong))
        return EXIT_USAGE;
    return wrong[0] == '\0' ? EXIT_EXPECTED : EXIT_UNEXPECTED;
}

static int status_of(bool is_expected)
{
    return is_expected ? EXIT_EXPECTED : EXIT_UNEXPECTED;
}

int main(int argc, char **argv)
{
    const char *name = argc > 1 ? argv[1] : "";
    program = argv[0];
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc == 2 && strcmp(name, "planted") == 0)
        return status_of(are_all_found());
    for (const struct search *search = searches; search->name != NULL; search++)
        if (strcmp(name, search->name) == 0)
            return argc > 2 ? replay_words(&search->bounds, argv + 2) : status_of(holds(search));
    for (const struct planted *planted = planted_bugs; planted->name != NULL; planted++)
        if (strcmp(name, planted->name) == 0) {
            zab_planted = planted->bug;
            return argc > 2 ? replay_words(&planted->bounds, argv + 2) : status_of(is_found(planted));
        }
    fprintf(stderr, "usage: zab_search planted | NAME [MOVE...]\ntests/search/searches.c has the names.\n");
    return EXIT_USAGE;
}

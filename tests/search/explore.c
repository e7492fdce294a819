#include "tests/search/explore.h"

#include <assert.h>
#include <setjmp.h>

#include "proto/base/memory.h"
#include "replica/zab/plant.h"

/* --- assertions --- */

static struct world *moving; /* NULL outside a move */
static jmp_buf move_end;

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's option --wrap prescribes these names. */
_Noreturn void __real___assert_fail(const char *text, const char *file, unsigned line, const char *function);
_Noreturn void __wrap___assert_fail(const char *text, const char *file, unsigned line, const char *function);

void __wrap___assert_fail(const char *text, const char *file, unsigned line, const char *function)
{
    if (moving == NULL)
        __real___assert_fail(text, file, line, function);
    shell_wrong(&moving->shell, "Assertion: %s, in %s", text, function);
    longjmp(move_end, 1);
}
/* NOLINTEND(bugprone-reserved-identifier) */

/* Returns false after a violation. The world can then only be overwritten or freed. */
static bool make_checked(struct world *world, struct move move)
{
    moving = world;
    if (setjmp(move_end) == 0)
        move_make(moving, move);
    const bool holds = moving->shell.wrong[0] == '\0';
    moving = NULL;
    return holds;
}

/* All searches begin with a sound ensemble, so a planted bug acts only afterwards. */
static struct world *begin(const struct bounds *bounds)
{
    const enum zab_bug bug = zab_planted;
    zab_planted = BUG_NONE;
    struct world *world = world_new(bounds);
    moves_begin(world);
    assert(world->shell.wrong[0] == '\0');
    memset(world->shell.counts, 0, sizeof world->shell.counts);
    zab_planted = bug;
    return world;
}

/* --- schedules --- */

static bool begins_with(const char *text, const char *beginning)
{
    return strncmp(text, beginning, strlen(beginning)) == 0;
}

bool replay(const struct bounds *bounds, const struct schedule *schedule, FILE *trace, char wrong[SHELL_TEXT_BYTES])
{
    struct world *world = begin(bounds);
    bool is_possible = true;
    world->shell.trace = trace;
    world->shell.traces_messages = true;
    for (size_t i = 0; i < schedule->count && is_possible; i++) {
        char text[MOVE_TEXT_BYTES];
        move_write(schedule->moves[i], text);
        is_possible = move_is_possible(world, schedule->moves[i]);
        if (trace != NULL)
            fprintf(trace, "%s%s\n", text, is_possible ? "" : " is not possible");
        if (is_possible && !make_checked(world, schedule->moves[i]))
            break;
    }
    if (trace != NULL)
        shell_print(&world->shell, trace);
    memcpy(wrong, world->shell.wrong, SHELL_TEXT_BYTES);
    world_free(world);
    return is_possible;
}

/* A search that goes depth first finds a long schedule, with many moves that do not matter. */
static void shorten(const struct bounds *bounds, const char *wanted, struct exploration *result)
{
    size_t index = result->schedule.count;
    while (index-- > 0) {
        struct schedule shorter = result->schedule;
        char wrong[SHELL_TEXT_BYTES];
        memmove(shorter.moves + index, shorter.moves + index + 1, (--shorter.count - index) * sizeof *shorter.moves);
        if (!replay(bounds, &shorter, NULL, wrong) || wrong[0] == '\0' || !begins_with(wrong, wanted))
            continue;
        memcpy(result->wrong, wrong, sizeof wrong);
        result->schedule = shorter;
        index = shorter.count;
    }
}

/* --- the states that were seen --- */

/* This is a set of fingerprints with open addressing, in which 0 marks a free slot. */
struct seen {
    uint64_t *slots;
    size_t capacity, count; /* The capacity is a power of two. */
};

static uint64_t *find_slot(const struct seen *seen, uint64_t fingerprint)
{
    size_t at = (size_t)fingerprint & (seen->capacity - 1);
    while (seen->slots[at] != 0 && seen->slots[at] != fingerprint)
        at = (at + 1) & (seen->capacity - 1);
    return &seen->slots[at];
}

static void grow(struct seen *seen)
{
    const struct seen old = *seen;
    seen->capacity = old.capacity != 0 ? 2 * old.capacity : 1024;
    seen->slots = mem_array(seen->capacity, sizeof *seen->slots);
    for (size_t i = 0; i < old.capacity; i++)
        if (old.slots[i] != 0)
            *find_slot(seen, old.slots[i]) = old.slots[i];
    free(old.slots);
}

static bool add_if_new(struct seen *seen, uint64_t fingerprint)
{
    if (2 * seen->count >= seen->capacity)
        grow(seen);
    uint64_t *slot = find_slot(seen, fingerprint);
    if (*slot != 0)
        return false;
    *slot = fingerprint;
    seen->count++;
    return true;
}

/* --- the search --- */

struct explorer {
    struct world *world;
    struct world *saved[SCHEDULE_MOVES]; /* the state before each move of the present schedule */
    struct seen seen;
    const char *wanted;
    struct exploration *result;
};

/* Returns true if a wanted violation was found. */
static bool visit(struct explorer *explorer, size_t depth)
{
    struct world *world = explorer->world;
    struct exploration *result = explorer->result;
    struct move moves[MOVES_MOST];
    const size_t count = moves_list(world, moves);
    assert(depth < SCHEDULE_MOVES);
    if (depth > result->depth)
        result->depth = depth;
    if (explorer->saved[depth] == NULL)
        explorer->saved[depth] = mem_new(sizeof *world);
    if (count > 1)
        world_copy(explorer->saved[depth], world);
    for (size_t i = 0; i < count; i++) {
        if (i > 0)
            world_copy(world, explorer->saved[depth]);
        result->schedule.moves[depth] = moves[i];
        result->schedule.count = depth + 1;
        if (make_checked(world, moves[i])) {
            if (add_if_new(&explorer->seen, world_fingerprint(world)) && visit(explorer, depth + 1))
                return true;
        } else if (begins_with(world->shell.wrong, explorer->wanted)) {
            return true;
        }
        world->shell.wrong[0] = '\0';
    }
    return false;
}

void explore(const struct bounds *bounds, const char *wanted, struct exploration *result)
{
    struct explorer explorer = {.world = begin(bounds), .wanted = wanted, .result = result};
    struct shell *shell = &explorer.world->shell;
    *result = (struct exploration){0};
    if (visit(&explorer, 0)) {
        memcpy(result->wrong, shell->wrong, sizeof shell->wrong);
        shorten(bounds, wanted, result);
    }
    result->states = explorer.seen.count;
    memcpy(result->counts, shell->counts, sizeof shell->counts);
    for (size_t i = 0; i < SCHEDULE_MOVES && explorer.saved[i] != NULL; i++)
        world_free(explorer.saved[i]);
    world_free(explorer.world);
    free(explorer.seen.slots);
}

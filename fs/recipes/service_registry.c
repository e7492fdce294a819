/* service-registry: all actions but `run`. */
#include <errno.h>
#include <time.h>
#include <unistd.h>

#include "fs/job/runner.h"
#include "fs/recipes/base/quote.h"
#include "fs/recipes/follow/observer.h"
#include "fs/recipes/recipes.h"
#include "fs/recipes/registry.h"
#include "proto/base/limits.h"

/* Only the root of a mount names the session. Returns 0 if that root is out of sight. */
static uint64_t session_of_mount(const char *directory)
{
    struct file_data text = {0};
    struct pathname at = pathname_resolve(pathname_join(directory, ".pact").text);
    do
        at = pathname_parent(at.text);
    while (file_data_load(&text, pathname_join(at.text, ".pact/session").text, LIMIT_FILE_BYTES) != 0 &&
           mounted_error(at.text) == 0 && strlen(at.text) > 1);
    const char *line = text.at != NULL ? strstr(text.at, "session ") : NULL;
    const uint64_t session = line != NULL ? strtoull(line + strlen("session "), NULL, 0) : 0;
    free(text.at);
    return session;
}

static int register_service(const char *registry, char **words)
{
    const char *name, *address;
    uint64_t owner;
    if (!take_entry_name(&words, &name) || !take_address(&words, &address) || !take_end(&words))
        return WRONG_ARGUMENTS;
    if (require_directory(registry) != EXIT_DONE)
        return EXIT_FAILED;
    /* An entry of this mount belongs to a service that has crashed, and now starts again. */
    const struct pathname entry = pathname_join(registry, name);
    if (mounted_number(entry.text, "user.pact.ephemeral_owner", &owner) == 0 && owner != 0 &&
        owner == session_of_mount(registry))
        unlink(entry.text);
    return fail_on(entry.text, registry_create_entry(pathname_format("%s/{ephemeral}%s", registry, name).text,
                                                     entry.text, address));
}

static int remove_service(const char *registry, char **words)
{
    const char *name;
    if (!take_entry_name(&words, &name) || !take_end(&words))
        return WRONG_ARGUMENTS;
    if (require_mount(registry) != EXIT_DONE)
        return EXIT_FAILED;
    const struct pathname entry = pathname_join(registry, name);
    return unlink(entry.text) == 0 ? EXIT_DONE : fail_on(entry.text, errno);
}

static void print_service(FILE *to, const char *name, const char *address)
{
    char *shown = quote_unprintable(address);
    fprintf(to, "%-20s %s\n", name, shown);
    free(shown);
}

static int list_services(const char *registry)
{
    struct scan scan;
    const int error = scan_take(&scan, &(struct scan){0}, registry, SCAN_DIRECTORY, NULL);
    char *list = registry_format(&scan, print_service);
    fputs(list, stdout);
    free(list);
    scan_clear(&scan);
    return error != 0 ? fail_on(registry, error) : require_existing(registry);
}

static int watch_services(const char *registry)
{
    struct observer observer;
    observer_init(&observer, registry, registry, SCAN_DIRECTORY);
    while (fflush(stdout) == 0 && !ferror(stdout) && observer_wait(&observer, NO_LIMIT_MS) != OBSERVED_LOSS) {
        char clock[16], *list = registry_format(&observer.scan, print_service);
        strftime(clock, sizeof clock, "%T", localtime(&(time_t){time(NULL)}));
        printf("-- %s\n%s", clock, list);
        free(list);
    }
    observer_close(&observer);
    return EXIT_FAILED;
}

int recipe_service_registry(char **words)
{
    const char *registry, *action;
    if (!take_path(&words, "DIRECTORY", &registry) || !take_choice(&words, "register|run|remove|list|watch", &action))
        return WRONG_ARGUMENTS;
    if (word_is(action, "register"))
        return register_service(registry, words);
    if (word_is(action, "run"))
        return registry_run(registry, words);
    if (word_is(action, "remove"))
        return remove_service(registry, words);
    if (!take_end(&words))
        return WRONG_ARGUMENTS;
    if (require_existing(registry) != EXIT_DONE)
        return EXIT_FAILED;
    return word_is(action, "list") ? list_services(registry) : watch_services(registry);
}

/* service-discovery: keeps the servers of an nginx upstream equal to a registry. */
#include "fs/recipes/follow/observer.h"
#include "fs/recipes/local/generated.h"
#include "fs/recipes/recipes.h"
#include "fs/recipes/registry.h"
#include "proto/base/text.h"

/* nginx refuses an upstream without servers. It never connects to a server that is marked as down. */
#define NO_SERVERS "server 127.0.0.1:1 down; # the registry is empty\n"

/* Whoever can write to the registry must not be able to add a directive to nginx's configuration. */
static void print_upstream_server(FILE *to, const char *name, const char *address)
{
    if (address[strspn(address, " ")] != '\0' && !text_has_control(address) && strpbrk(address, ";{}#\"'\\") == NULL)
        fprintf(to, "server %s; # %s\n", address, name);
}

static bool install_upstream(struct generated *file, const struct scan *scan)
{
    if (!generated_begin(file))
        return false;
    char *servers = registry_format(scan, print_upstream_server);
    const int error = write_fully(file->draft, bytes_of_text(*servers != '\0' ? servers : NO_SERVERS));
    const bool is_installed = fail_on(file->draft_path.text, error) == EXIT_DONE && generated_install(file);
    free(servers);
    generated_discard(file);
    return is_installed;
}

int recipe_service_discovery(char **words)
{
    struct observer observer;
    const char *registry, *path;
    if (!take_path(&words, "REGISTRY", &registry) || !take_path(&words, "FILE", &path) ||
        (*words != NULL && !take_command(&words)))
        return WRONG_ARGUMENTS;
    struct generated file = {.layout = LAYOUT_DISCOVERY, .reload = *words != NULL ? words : NULL};
    if (require_mount(registry) != EXIT_DONE || !generated_open(&file, path) ||
        require_directory(registry) != EXIT_DONE)
        return EXIT_FAILED;
    observer_init(&observer, registry, registry, SCAN_DIRECTORY);
    for (enum observation seen; (seen = observer_wait(&observer, file.reload_ms)) != OBSERVED_LOSS;) {
        if (seen == OBSERVED_CHANGE && !install_upstream(&file, &observer.scan))
            observer_repeat(&observer);
        generated_reload(&file);
    }
    return EXIT_FAILED;
}

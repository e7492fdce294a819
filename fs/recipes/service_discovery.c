/* service-discovery: keeps the servers of an nginx upstream equal to a registry. */
#include "fs/recipes/base/outage.h"
#include "fs/recipes/follow/observer.h"
#include "fs/recipes/local/generated.h"
#include "fs/recipes/recipes.h"
#include "fs/recipes/registry.h"
#include "fs/recipes/upstream.h"
#include "proto/os/clock.h"

static bool install_upstream(struct generated *file, const struct upstream *upstream)
{
    if (!generated_begin(file))
        return false;
    char *servers = upstream_format(upstream);
    const int error = write_fully(file->draft, bytes_of_text(servers));
    const bool is_installed = fail_on(file->draft_path.text, error) == EXIT_DONE && generated_install(file);
    free(servers);
    generated_discard(file);
    return is_installed;
}

static int follow_registry(const char *registry, struct generated *file)
{
    struct observer observer;
    struct upstream upstream = {0};
    observer_init(&observer, registry, registry, SCAN_DIRECTORY);
    for (enum observation seen; (seen = observer_wait(&observer, file->reload_ms)) != OBSERVED_LOSS;) {
        if (seen == OBSERVED_CHANGE) {
            registry_warn_of_directory(&observer.scan);
            observer.repeat_ms = upstream_update(&upstream, &observer.scan, outage_last_ms(), clock_boot_ms());
            if (!install_upstream(file, &upstream))
                observer_repeat(&observer);
        }
        generated_reload(file);
    }
    upstream_clear(&upstream);
    return EXIT_FAILED;
}

int recipe_service_discovery(char **words)
{
    const char *registry, *path;
    if (!take_path(&words, "REGISTRY", &registry) || !take_path(&words, "FILE", &path) ||
        (*words != NULL && !take_command(&words)))
        return WRONG_ARGUMENTS;
    struct generated file = {.layout = LAYOUT_DISCOVERY, .reload = *words != NULL ? words : NULL};
    if (require_mount(registry) != EXIT_DONE || !generated_open(&file, path) || require_source(registry) != EXIT_DONE)
        return EXIT_FAILED;
    outage_monitor_start(registry, path);
    return follow_registry(registry, &file);
}

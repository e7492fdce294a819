#include "fs/pactctl/setup/replica_config.h"

#include <dirent.h>
#include <unistd.h>

#include "fs/pactctl/setup/data_dir.h"
#include "fs/pactctl/setup/overrides.h"
#include "fs/pactctl/setup/place.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"
#include "proto/base/text.h"
#include "proto/net/port.h"
#include "proto/os/config.h"

#define LISTEN_ANYWHERE "listen = 0.0.0.0"
#define ADOPT           "adopt = yes"
#define SETUP_COMMENT   "\n" CONFIG_SETUP_MARK " The ensemble itself records later changes of its members.\n"

/* --- the data directory --- */

static int inspect_data(struct replica_config *config)
{
    DIR *directory = opendir(config->data);
    if (directory == NULL)
        return errno == ENOENT ? EXIT_DONE : fail("%s: %s", config->data, strerror(errno));
    config->has_data_directory = true;
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;)
        config->has_data |= is_replica_file(entry->d_name);
    closedir(directory);
    return EXIT_DONE;
}

void replica_config_delete_new_data(const struct replica_config *config)
{
    DIR *directory = config->has_data ? NULL : opendir(config->data);
    if (directory == NULL)
        return;
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;)
        if (is_replica_file(entry->d_name))
            unlinkat(dirfd(directory), entry->d_name, 0);
    closedir(directory);
    if (!config->has_data_directory)
        rmdir(config->data);
}

/* --- pactd.conf --- */

static int read_settings(const char *path, char *text, struct replica_config *config)
{
    char *id = NULL, *ensemble = NULL, *name, *value;
    size_t len = strlen(text), number = 0;
    const char *wrong = text_clean(text, &len);
    if (wrong != NULL)
        return fail("%s: %s", path, wrong);
    for (char *line; (line = strsep(&text, "\n")) != NULL;) {
        number++;
        if ((wrong = config_cut(line, &name, &value)) != NULL)
            return fail("%s:%zu: %s", path, number, wrong);
        if (name == NULL)
            continue;
        if (strcmp(name, "id") == 0)
            id = value;
        else if (strcmp(name, "ensemble") == 0)
            ensemble = value;
        else if (strcmp(name, "key") == 0)
            config->is_configured = true;
        else if (strcmp(name, "adopt") == 0)
            config->sets_adopt = true;
        else if (strcmp(name, "listen") == 0)
            snprintf(config->listen, sizeof config->listen, "%s", value);
        else if (strcmp(name, "data") == 0)
            config->sets_data = snprintf(config->data, sizeof config->data, "%s", value) > 0;
    }
    config->is_configured |= id != NULL || ensemble != NULL;
    if (id != NULL && ensemble != NULL)
        config->id = find_own_member(id, ensemble, &config->members, &config->place);
    return EXIT_DONE;
}

int replica_config_read(const struct config_dir *dir, struct replica_config *config)
{
    const char *old = dir->files[FILE_PACTD_CONF].old;
    *config = (struct replica_config){.data = DEFAULT_DATA};
    if (!dir->is_default) /* Several such directories on one host must not share their data. */
        snprintf(config->data, sizeof config->data, "%s/data", dir->path);
    char *text = mem_text(old != NULL ? old : "");
    config->is_from_setup = strstr(text, CONFIG_SETUP_MARK) != NULL;
    const int code = read_settings(dir->files[FILE_PACTD_CONF].path, text, config);
    free(text);
    return code == EXIT_DONE ? inspect_data(config) : code;
}

int replica_config_forget_saved(const struct config_dir *dir)
{
    char *file = mem_format("%s" CONFIG_SAVED_MEMBERS, dir->files[FILE_PACTD_CONF].path);
    const int code = unlink(file) == 0 || errno == ENOENT ? EXIT_DONE : fail("%s: %s", file, strerror(errno));
    free(file);
    return code;
}

int replica_config_delete_saved(const struct config_dir *dir)
{
    char *directory = mem_format("%s" CONFIG_SAVED, dir->files[FILE_PACTD_CONF].path);
    const int code = replica_config_forget_saved(dir);
    rmdir(directory);
    free(directory);
    return code;
}

static void print_path_setting(FILE *to, const char *name, const char *path)
{
    const char *quote = strpbrk(path, " #;'") != NULL ? "\"" : "";
    fprintf(to, "%s = %s%s%s\n", name, quote, path, quote);
}

static void print_ensemble(FILE *to, const struct membership *members)
{
    fputs("ensemble = ", to);
    for (size_t i = 0; i < members->count; i++) {
        const struct listed *member = &members->list[i];
        fprintf(to, "%s%u=%s", i > 0 ? "," : "", member->id, place_text(&member->place).text);
    }
    fputc('\n', to);
}

int replica_config_stage(struct config_dir *dir, const struct replica_config *config, const struct membership *members)
{
    const char *old = dir->files[FILE_PACTD_CONF].old;
    char *text = NULL;
    size_t len;
    if (replica_config_delete_saved(dir) != EXIT_DONE)
        return EXIT_FAILED;
    FILE *to = mem_check(open_memstream(&text, &len));
    fputs(old != NULL ? old : "# The replica of this host. pactd(8) describes each line.\nhistory = 24h\n", to);
    fprintf(to, SETUP_COMMENT "id = %u\n", config->id);
    print_ensemble(to, members);
    print_path_setting(to, "key", dir->files[FILE_REPLICA_KEY].path);
    if (!config->sets_data)
        print_path_setting(to, "data", config->data);
    if (*config->listen == '\0' && place_is_aliased_to_loopback(&config->place))
        fputs(LISTEN_ANYWHERE "\n", to);
    fclose(to);
    const int code = config_dir_stage(dir, FILE_PACTD_CONF, mem_check(text));
    free(text);
    return code;
}

/* Splits the line in place. Returns false if the line is no setting. */
static bool cut_setting(char *line, char **name, char **value)
{
    size_t len = strlen(line);
    return text_clean(line, &len) == NULL && config_cut(line, name, value) == NULL && *name != NULL;
}

/* --- moving --- */

/* What the replica has saved beside pactd.conf. */
struct saved_list {
    struct membership members;    /* empty if there is no such list */
    struct membership configured; /* the setting `ensemble` with which the replica ran */
};

/* Returns the rest of the line after `name`, or "". `text` may be NULL. The caller frees the result. */
static char *copy_value(const char *text, const char *name)
{
    const char *line = text != NULL ? strstr(text, name) : NULL;
    const char *value = line != NULL ? line + strlen(name) : "";
    return mem_format("%.*s", (int)strcspn(value, "\n"), value);
}

static void read_saved_list(const struct config_dir *dir, struct saved_list *saved)
{
    char reason[PATH_MAX];
    char *path = mem_format("%s" CONFIG_SAVED_MEMBERS, dir->files[FILE_PACTD_CONF].path);
    char *text = read_config_file(path, reason, sizeof reason);
    char *members = copy_value(text, "\nmembers = "), *configured = copy_value(text, "\nensemble = ");
    if (membership_read(bytes_of_text(members), &saved->members) != ERR_OK)
        saved->members.count = 0;
    find_own_member("", configured, &saved->configured, &(struct member_place){0});
    free(configured);
    free(members);
    free(text);
    free(path);
}

static bool have_same_places(const struct membership *a, const struct membership *b)
{
    bool are_same = a->count == b->count;
    for (size_t i = 0; i < a->count && are_same; i++)
        are_same = a->list[i].id == b->list[i].id && member_is_same_place(&a->list[i].place, &b->list[i].place);
    return are_same;
}

bool replica_config_has_saved(const struct config_dir *dir, const struct membership *ensemble)
{
    struct saved_list saved;
    read_saved_list(dir, &saved);
    return have_same_places(&saved.configured, ensemble);
}

/* If `ensemble` has changed since the list was saved, as by an earlier part of a renumbering, its addresses are newer.
 */
void replica_config_known_members(const struct config_dir *dir, const struct replica_config *config,
                                  struct membership *members)
{
    struct saved_list saved;
    read_saved_list(dir, &saved);
    const bool is_current = have_same_places(&saved.configured, &config->members);
    *members = saved.members;
    bool is_usable = members->count > 0;
    for (size_t i = 0; i < config->members.count && is_usable; i++) {
        const struct listed *configured = &config->members.list[i];
        struct listed *known = membership_find(members, configured->id);
        if (is_current && configured->id != config->id)
            continue;
        if (known != NULL)
            known->place = configured->place;
        else
            is_usable = membership_put(members, configured);
    }
    if (!is_usable)
        *members = config->members;
}

/* Returns what follows the host in a setting that must move with the replica, or NULL. A port for monitoring or for
 * ZooKeeper's clients that was on loopback must not become public. */
static const char *after_old_host(const char *name, const char *value, const struct member_place *old)
{
    const size_t len = strlen(old->host);
    if (strncmp(value, old->host, len) != 0 || (value[len] != '\0' && value[len] != ':'))
        return NULL;
    if (strcmp(name, "listen") == 0)
        return value + len;
    const bool is_port =
        strcmp(name, "http") == 0 || strcmp(name, "zookeeper") == 0 || strcmp(name, "zookeeper-tls") == 0;
    return is_port && !address_is_loopback(place_client_address(old).text) ? value + len : NULL;
}

/* `host configure` finds its lines by their comments. A line that it has replaced moves too, because that line may
 * return. */
static void print_moved_line(FILE *to, const char *line, const struct replica_config *config,
                             struct membership *members)
{
    const char *setting = overrides_unwrap(line), *comment = strstr(setting, " #");
    char *copy = mem_text(setting), *name, *value;
    const bool is_setting = cut_setting(copy, &name, &value);
    const char *port = is_setting ? after_old_host(name, value, &config->place) : NULL;
    if (port != NULL)
        fprintf(to, "%.*s%s = %s%s%s\n", (int)(setting - line), line, name,
                membership_find(members, config->id)->place.host, port, comment != NULL ? comment : "");
    else if (is_setting && strcmp(name, "ensemble") == 0)
        print_ensemble(to, members);
    else if (is_setting && strcmp(name, "adopt") == 0)
        fputs(ADOPT "\n", to);
    else
        fprintf(to, "%s\n", line);
    free(copy);
}

/* The comment makes pactd adopt only its own address, so an outdated list can remove nobody. */
char *replica_config_moved(const struct config_dir *dir, const struct replica_config *config,
                           struct membership *members)
{
    char *old = mem_text(dir->files[FILE_PACTD_CONF].old), *text = NULL;
    size_t len;
    FILE *to = mem_check(open_memstream(&text, &len));
    for (char *rest = old; rest != NULL && *rest != '\0';)
        print_moved_line(to, strsep(&rest, "\n"), config, members);
    if (!config->is_from_setup)
        fputs(SETUP_COMMENT, to);
    if (*config->listen == '\0' && place_is_aliased_to_loopback(&membership_find(members, config->id)->place))
        fputs(LISTEN_ANYWHERE "\n", to);
    if (!config->sets_adopt)
        fputs(ADOPT "\n", to);
    fclose(to);
    free(old);
    return mem_check(text);
}

/* --- leaving --- */

/* A repair of the former cluster must not act on the next one. */
bool replica_config_is_about_member(const char *line)
{
    static const char *const names[] = {"id", "ensemble", "key", "adopt", "recover", "restore"};
    char *copy = mem_text(line), *name, *value;
    bool found = false;
    if (cut_setting(copy, &name, &value))
        for (size_t i = 0; i < sizeof names / sizeof *names; i++)
            found |= strcmp(name, names[i]) == 0;
    free(copy);
    return found;
}

int replica_config_stage_without_member(struct config_dir *dir)
{
    char *old = mem_text(dir->files[FILE_PACTD_CONF].old), *rest = old, *text = NULL;
    size_t len;
    bool is_after_mark = false;
    FILE *to = mem_check(open_memstream(&text, &len));
    for (const char *line; rest != NULL && *rest != '\0';) {
        line = strsep(&rest, "\n");
        const bool is_mark = strstr(line, CONFIG_SETUP_MARK) == line;
        const bool precedes_mark = *line == '\0' && rest != NULL && strstr(rest, CONFIG_SETUP_MARK) == rest;
        is_after_mark |= is_mark;
        if (!is_mark && !precedes_mark && !replica_config_is_about_member(line) &&
            !(is_after_mark && strcmp(line, LISTEN_ANYWHERE) == 0))
            fprintf(to, "%s\n", line);
    }
    fclose(to);
    const int code = config_dir_stage(dir, FILE_PACTD_CONF, mem_check(text));
    free(text);
    free(old);
    return code;
}

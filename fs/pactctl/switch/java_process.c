#include "fs/pactctl/switch/java_process.h"

#include <glob.h>
#include <sys/stat.h>

#include "fs/pactctl/switch/properties.h"
#include "proto/base/bytes.h"
#include "proto/base/memory.h"

static bool argument_names(const char *process, const char *argument, const struct stat *cfg)
{
    struct stat file;
    char *path = *argument == '/' ? mem_text(argument) : mem_format("%s/cwd/%s", process, argument);
    const bool is_same = stat(path, &file) == 0 && file.st_dev == cfg->st_dev && file.st_ino == cfg->st_ino;
    free(path);
    return is_same;
}

/* `process` is /proc/PID. The configuration follows the name of the server's class. */
static bool read_command_line(const char *process, const struct stat *cfg, json_t *options)
{
    char *path = mem_format("%s/cmdline", process), *word = NULL;
    FILE *file = fopen(path, "re");
    free(path);
    if (file == NULL)
        return false;
    size_t capacity = 0;
    bool follows_class = false, is_server = false;
    while (!is_server && getdelim(&word, &capacity, '\0', file) > 0) {
        is_server = follows_class && argument_names(process, word, cfg);
        follows_class = bytes_begin_with(bytes_of_text(word), "org.apache.zookeeper.server.");
        if (bytes_begin_with(bytes_of_text(word), "-D"))
            properties_take_option(word, options);
    }
    free(word);
    fclose(file);
    return is_server;
}

/* Any user can start a process with such arguments, so the owner is checked. */
json_t *java_process_options(const char *cfg_path, uid_t user)
{
    struct stat cfg, owner;
    glob_t processes;
    if (stat(cfg_path, &cfg) != 0 || glob("/proc/[0-9]*", GLOB_NOSORT, NULL, &processes) != 0)
        return NULL;
    json_t *options = mem_check(json_object());
    bool is_found = false;
    for (char **process = processes.gl_pathv; *process != NULL && !is_found; process++) {
        json_object_clear(options);
        if (stat(*process, &owner) == 0 && (owner.st_uid == 0 || owner.st_uid == user))
            is_found = read_command_line(*process, &cfg, options);
    }
    globfree(&processes);
    if (is_found)
        return options;
    json_decref(options);
    return NULL;
}

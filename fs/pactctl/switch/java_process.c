#include "fs/pactctl/switch/java_process.h"

#include <glob.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs/pactctl/switch/properties.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"

#define OPTIONS_FILE "-XX:VMOptionsFile="

/* In this file, `process` is /proc/PID. */

/* Returns a path of the process as this process can reach it. The caller frees it. Another user's root is closed. */
static char *path_in_process(const char *process, const char *path)
{
    char *root = mem_format("%s/root/", process);
    const bool sees_root = access(root, X_OK) == 0;
    free(root);
    if (*path != '/')
        return mem_format("%s/cwd/%s", process, path);
    return sees_root ? mem_format("%s/root%s", process, path) : mem_text(path);
}

static bool process_names_file(const char *process, const char *its_path, const char *own_path)
{
    struct stat its, own;
    char *path = path_in_process(process, its_path);
    const bool is_same =
        stat(path, &its) == 0 && stat(own_path, &own) == 0 && its.st_dev == own.st_dev && its.st_ino == own.st_ino;
    free(path);
    return is_same;
}

/* Returns NULL unless it is a readable plain file. The caller frees the text. */
static char *read_process_file(const char *process, const char *its_path)
{
    char text[PATH_MAX];
    struct stat file;
    char *path = path_in_process(process, its_path);
    char *content = stat(path, &file) == 0 && S_ISREG(file.st_mode) ? read_config_file(path, text, sizeof text) : NULL;
    free(path);
    return content;
}

/* Returns an array with the words of cmdline or environ, or NULL. The caller releases it. */
static json_t *read_process_words(const char *process, const char *name)
{
    char *path = mem_format("%s/%s", process, name), *word = NULL;
    FILE *file = fopen(path, "re");
    free(path);
    if (file == NULL)
        return NULL;
    json_t *words = mem_check(json_array());
    for (size_t capacity = 0; getdelim(&word, &capacity, '\0', file) > 0;)
        json_array_append_new(words, json_string_nocheck(word));
    free(word);
    fclose(file);
    return words;
}

static const char *word_at(const json_t *words, size_t index)
{
    return json_string_value(json_array_get(words, index));
}

/* --- finding the server --- */

/* The configuration follows the name of the server's class. Returns its index, or 0. */
static size_t find_cfg_argument(const json_t *arguments)
{
    for (size_t i = 1; i < json_array_size(arguments); i++)
        if (bytes_begin_with(bytes_of_text(word_at(arguments, i - 1)), "org.apache.zookeeper.server."))
            return i;
    return 0;
}

/* Returns the settings of the server's zoo.cfg, which are empty if that is `cfg_path`. Returns NULL for another server.
 */
static json_t *read_server_cfg(const char *process, const char *argument, const char *cfg_path, const char *data_dir)
{
    json_t *settings = mem_check(json_object());
    if (process_names_file(process, argument, cfg_path))
        return settings;
    char *content = read_process_file(process, argument);
    if (content != NULL)
        properties_parse(content, settings);
    free(content);
    const char *its_data_dir = json_string_value(json_object_get(settings, "dataDir"));
    if (its_data_dir != NULL && process_names_file(process, its_data_dir, data_dir))
        return settings;
    json_decref(settings);
    return NULL;
}

/* --- its options --- */

static void scan_variable(const json_t *environment, const char *assignment, json_t *options)
{
    for (size_t i = 0; i < json_array_size(environment); i++)
        if (bytes_begin_with(bytes_of_text(word_at(environment, i)), assignment))
            properties_scan_script(word_at(environment, i), options);
}

static void scan_options_file(const char *process, const char *path, json_t *options, json_t *unread)
{
    char *content = read_process_file(process, path);
    if (content != NULL)
        properties_scan_script(content, options);
    else
        json_array_append_new(unread, json_string_nocheck(path));
    free(content);
}

/* The order is that in which Java lets one source override another. */
static json_t *read_server_options(const char *process, const json_t *arguments, size_t count, json_t *unread)
{
    json_t *options = mem_check(json_object()), *environment = read_process_words(process, "environ");
    if (environment == NULL)
        json_array_append_new(unread, json_sprintf("%s/environ", process));
    scan_variable(environment, "JAVA_TOOL_OPTIONS=", options);
    scan_variable(environment, "JDK_JAVA_OPTIONS=", options);
    for (size_t i = 1; i < count; i++) {
        const char *word = word_at(arguments, i);
        if (bytes_begin_with(bytes_of_text(word), "-D"))
            properties_take_option(word, options);
        else if (*word == '@')
            scan_options_file(process, word + 1, options, unread);
        else if (bytes_begin_with(bytes_of_text(word), OPTIONS_FILE))
            scan_options_file(process, word + strlen(OPTIONS_FILE), options, unread);
    }
    scan_variable(environment, "_JAVA_OPTIONS=", options);
    json_decref(environment);
    return options;
}

static json_t *read_server(const char *process, const char *cfg_path, const char *data_dir, json_t *unread)
{
    json_t *arguments = read_process_words(process, "cmdline");
    const size_t at = find_cfg_argument(arguments);
    json_t *settings = at > 0 ? read_server_cfg(process, word_at(arguments, at), cfg_path, data_dir) : NULL;
    if (settings != NULL) {
        json_t *options = read_server_options(process, arguments, at, unread);
        json_object_update_missing(settings, options);
        json_decref(options);
    }
    json_decref(arguments);
    return settings;
}

static bool is_in_other_network(const char *process)
{
    struct stat its, own;
    char *path = mem_format("%s/ns/net", process);
    const bool differs = stat(path, &its) == 0 && stat("/proc/self/ns/net", &own) == 0 && its.st_ino != own.st_ino;
    free(path);
    return differs;
}

/* Any user can start a process with such arguments, so the owner is checked. A wrapper such as sudo repeats the
 * server's arguments, and may lack its environment. Its pid is usually lower, so the last match counts. */
json_t *java_process_options(const char *cfg_path, const char *data_dir, json_t *unread, bool *has_own_network)
{
    struct stat owner;
    glob_t processes;
    char *files = mem_format("%s/version-2", data_dir);
    const uid_t user = stat(files, &owner) == 0 ? owner.st_uid : 0;
    free(files);
    *has_own_network = false;
    if (glob("/proc/[0-9]*", GLOB_NOSORT, NULL, &processes) != 0)
        return NULL;
    json_t *options = NULL;
    for (size_t i = processes.gl_pathc; i-- > 0 && options == NULL;) {
        if (stat(processes.gl_pathv[i], &owner) == 0 && (owner.st_uid == 0 || owner.st_uid == user))
            options = read_server(processes.gl_pathv[i], cfg_path, data_dir, unread);
        *has_own_network = options != NULL && is_in_other_network(processes.gl_pathv[i]);
    }
    globfree(&processes);
    return options;
}

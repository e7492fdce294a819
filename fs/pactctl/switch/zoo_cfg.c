#include "fs/pactctl/switch/zoo_cfg.h"

#include <inttypes.h>
#include <strings.h>
#include <unistd.h>

#include "fs/pactctl/switch/java_process.h"
#include "fs/pactctl/switch/properties.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"
#include "proto/base/text.h"
#include "replica/state/base/hash.h"

#define SERVER "server."

/* --- values --- */

const char *zoo_cfg_text(const struct zoo_cfg *cfg, const char *name, const char *otherwise)
{
    const char *value = json_string_value(json_object_get(cfg->values, name));
    return value != NULL && *value != '\0' ? value : otherwise;
}

bool zoo_cfg_is_unreadable(const struct zoo_cfg *cfg, const char *name)
{
    return json_is_null(json_object_get(cfg->values, name));
}

/* Java reads the number of a property as C does, so a leading 0 means octal. */
uint64_t zoo_cfg_number(const struct zoo_cfg *cfg, const char *name, uint64_t otherwise)
{
    char *end;
    const long long number = strtoll(zoo_cfg_text(cfg, name, ""), &end, *name == '-' ? 0 : 10);
    return number > 0 && number <= INT32_MAX && *end == '\0' ? (uint64_t)number : otherwise;
}

bool zoo_cfg_is_on(const struct zoo_cfg *cfg, const char *name)
{
    return strcasecmp(zoo_cfg_text(cfg, name, ""), "true") == 0;
}

uint64_t zoo_cfg_max_buffer(const struct zoo_cfg *cfg)
{
    return zoo_cfg_number(cfg, "-Djute.maxbuffer", MIB - 1);
}

struct zk_seat zoo_cfg_seat(const struct zoo_cfg *cfg)
{
    struct zk_seat seat = {.server = cfg->self->id,
                           .votes = cfg->self->votes,
                           .quorum = (uint32_t)(cfg->has_custom_quorums ? cfg->voter_count : cfg->voter_count / 2 + 1)};
    for (size_t i = 0; i < cfg->server_count; i++)
        if (cfg->servers[i].votes)
            seat.voters += hash_mix(cfg->servers[i].id + 1);
    return seat;
}

/* --- servers --- */

static bool parse_port(const char *text, uint16_t *port)
{
    int64_t number;
    if (text == NULL || !parse_number(text, &number) || number > UINT16_MAX)
        return false;
    *port = (uint16_t)number;
    return true;
}

static void set_host(struct zoo_address *address, const char *host)
{
    const bool needs_brackets = *host != '[' && strchr(host, ':') != NULL;
    snprintf(address->host, sizeof address->host, needs_brackets ? "[%s]" : "%s", host);
}

/* Takes "HOST:" from the beginning of the text, if the text has a colon. Returns the rest. */
static char *take_host(char *text, struct zoo_address *address)
{
    char *colon = strchr(*text == '[' ? text + strcspn(text, "]") : text, ':');
    if (colon == NULL)
        return text;
    *colon = '\0';
    set_host(address, text);
    return colon + 1;
}

/* The form is [[HOST:]PORT]. The text may be NULL. */
static bool parse_client_address(char *text, struct zoo_address *address)
{
    return text == NULL || *text == '\0' || parse_port(take_host(text, address), &address->port);
}

/* The form is HOST:PORT:PORT[:ROLE][|…][;PLAIN[;TLS]]. 3.10 has added the address for TLS. */
static bool parse_server(char *text, struct zoo_server *server)
{
    uint16_t quorum_port;
    text_tighten(text, ":;|");
    char *addresses = strsep(&text, ";"), *client = strsep(&text, ";"), *secure_client = strsep(&text, ";");
    server->votes = strcasestr(addresses, ":observer") == NULL;
    char *ports = take_host(strsep(&addresses, "|"), &server->election);
    if (!parse_port(strsep(&ports, ":"), &quorum_port) || !parse_port(strsep(&ports, ":"), &server->election.port))
        return false;
    return parse_client_address(client, &server->client) && parse_client_address(secure_client, &server->secure_client);
}

static int add_server(struct zoo_cfg *cfg, const char *name, const char *value)
{
    int64_t id = 0;
    struct zoo_server *server = &cfg->servers[cfg->server_count++];
    char *copy = mem_text(value);
    const bool is_valid = parse_number(name + strlen(SERVER), &id) && parse_server(copy, server);
    free(copy);
    server->id = (uint64_t)id;
    cfg->voter_count += server->votes;
    return is_valid ? EXIT_DONE : fail("%s: %s=%s is not server.ID=HOST:PORT:PORT", cfg->path, name, value);
}

static int read_servers(struct zoo_cfg *cfg)
{
    cfg->servers = mem_array(json_object_size(cfg->values) + 1, sizeof *cfg->servers);
    for (void *at = json_object_iter(cfg->values); at != NULL; at = json_object_iter_next(cfg->values, at)) {
        const char *name = json_object_iter_key(at);
        cfg->has_custom_quorums |= bytes_begin_with(bytes_of_text(name), "group.") || strcmp(name, "oraclePath") == 0;
        if (bytes_begin_with(bytes_of_text(name), SERVER) &&
            add_server(cfg, name, zoo_cfg_text(cfg, name, "")) != EXIT_DONE)
            return EXIT_FAILED;
    }
    if (cfg->server_count == 0) {
        cfg->servers[0] = (struct zoo_server){.id = 1, .votes = true};
        cfg->server_count = cfg->voter_count = 1;
    }
    return cfg->voter_count > 0 ? EXIT_DONE : fail("%s lists only observers", cfg->path);
}

static int find_self(struct zoo_cfg *cfg)
{
    char text[PATH_MAX];
    int64_t id;
    if (cfg->server_count == 1) {
        cfg->self = cfg->servers;
        return EXIT_DONE;
    }
    char *path = mem_format("%s/myid", cfg->data_dir), *content = read_config_file(path, text, sizeof text);
    free(path);
    if (content == NULL)
        return fail("%s", text);
    content[strcspn(content, " \r\n")] = '\0';
    const bool is_number = parse_number(content, &id);
    free(content);
    for (size_t i = 0; is_number && i < cfg->server_count; i++)
        if (cfg->servers[i].id == (uint64_t)id)
            cfg->self = &cfg->servers[i];
    return cfg->self != NULL ? EXIT_DONE : fail("%s has no server with the id in %s/myid", cfg->path, cfg->data_dir);
}

/* ZooKeeper does not start if its settings contradict the server's line. Such settings are therefore the operator's, in
 * the copy for a container, and they count. To ZooKeeper, all addresses with the line's port are no contradiction. */
static void complete_from_line(struct zoo_address *address, const struct zoo_address *of_line)
{
    if (of_line->port == 0)
        return;
    if (address->port == 0)
        address->port = of_line->port;
    if (*address->host == '\0' || (zoo_address_is_any_host(address->host) && address->port == of_line->port))
        set_host(address, of_line->host);
}

static int find_client_ports(struct zoo_cfg *cfg)
{
    set_host(&cfg->client, zoo_cfg_text(cfg, "clientPortAddress", ""));
    set_host(&cfg->secure_client, zoo_cfg_text(cfg, "secureClientPortAddress", ""));
    if (!parse_port(zoo_cfg_text(cfg, "clientPort", "0"), &cfg->client.port) ||
        !parse_port(zoo_cfg_text(cfg, "secureClientPort", "0"), &cfg->secure_client.port))
        return fail("%s: clientPort or secureClientPort is not the number of a port", cfg->path);
    complete_from_line(&cfg->client, &cfg->self->client);
    complete_from_line(&cfg->secure_client, &cfg->self->secure_client);
    if (cfg->client.port == 0 && cfg->secure_client.port == 0)
        return fail("%s gives this server no port for clients", cfg->path);
    return EXIT_DONE;
}

/* --- files --- */

static int read_properties(const char *path, json_t *into)
{
    char text[PATH_MAX];
    char *content = read_config_file(path, text, sizeof text);
    if (content == NULL)
        return fail("%s", text);
    properties_parse(content, into);
    free(content);
    return EXIT_DONE;
}

/* Returns the options in the scripts that ZooKeeper reads at its start. The caller releases them. */
static json_t *read_scripts(const char *cfg_path, json_t *unread)
{
    static const char *const scripts[] = {"environment", "zookeeper-env.sh", "java.env"};
    char text[PATH_MAX];
    json_t *options = mem_check(json_object());
    const char *slash = strrchr(cfg_path, '/');
    for (size_t i = 0; i < sizeof scripts / sizeof *scripts; i++) {
        char *path = mem_format("%.*s%s", slash != NULL ? (int)(slash + 1 - cfg_path) : 0, cfg_path, scripts[i]);
        char *content = read_config_file(path, text, sizeof text);
        if (content != NULL)
            properties_scan_script(content, options);
        else if (access(path, F_OK) == 0)
            json_array_append_new(unread, json_string_nocheck(text));
        free(content);
        free(path);
    }
    return options;
}

/* The conversion must give the same tree after ZooKeeper has stopped, so enforceQuota counts only in a file. */
static void take_quotas_from_files(struct zoo_cfg *cfg, json_t *running, json_t *scripts)
{
    static const char name[] = "enforceQuota";
    if (json_object_get(cfg->values, name) != NULL)
        return;
    cfg->has_unsaved_quotas = zoo_cfg_is_on(&(struct zoo_cfg){.values = running}, name) !=
                              zoo_cfg_is_on(&(struct zoo_cfg){.values = scripts}, name);
    json_object_del(running, name);
    if (json_object_get(scripts, name) != NULL)
        json_object_set(running, name, json_object_get(scripts, name));
}

/* zoo.cfg overrides Java's options. A script may have changed since the server's start, or may not be used at all. */
static void add_java_options(struct zoo_cfg *cfg)
{
    json_t *running = java_process_options(cfg->path, cfg->data_dir, cfg->unread, &cfg->has_own_network);
    json_t *scripts = read_scripts(cfg->path, running != NULL ? NULL : cfg->unread);
    json_t *options = running != NULL ? running : scripts;
    cfg->has_command_line = running != NULL;
    if (running != NULL)
        take_quotas_from_files(cfg, running, scripts);
    for (void *at = json_object_iter(cfg->values); at != NULL; at = json_object_iter_next(cfg->values, at))
        json_object_del(scripts, json_object_iter_key(at));
    json_object_update_missing(cfg->values, options);
    json_decref(running);
    cfg->scripts = scripts;
}

/* For the timeouts, -1 asks for the default. */
static void mark_unreadable_numbers(struct zoo_cfg *cfg)
{
    static const char *const names[] = {"tickTime", "minSessionTimeout", "maxSessionTimeout", "-Djute.maxbuffer"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(zoo_cfg_text(cfg, names[i], "-1"), "-1") != 0 && zoo_cfg_number(cfg, names[i], 0) == 0)
            json_object_set_new(cfg->values, names[i], json_null());
}

int zoo_cfg_read(const char *path, struct zoo_cfg *cfg)
{
    *cfg = (struct zoo_cfg){.path = path, .values = mem_check(json_object()), .unread = mem_check(json_array())};
    if (read_properties(path, cfg->values) != EXIT_DONE)
        return EXIT_FAILED;
    const char *dynamic = zoo_cfg_text(cfg, "dynamicConfigFile", NULL);
    if (dynamic != NULL && read_properties(dynamic, cfg->values) != EXIT_DONE)
        return EXIT_FAILED;
    cfg->data_dir = zoo_cfg_text(cfg, "dataDir", NULL);
    cfg->log_dir = zoo_cfg_text(cfg, "dataLogDir", cfg->data_dir);
    if (cfg->data_dir == NULL)
        return fail("%s has no dataDir; is it ZooKeeper's zoo.cfg?", path);
    if (read_servers(cfg) != EXIT_DONE || find_self(cfg) != EXIT_DONE || find_client_ports(cfg) != EXIT_DONE)
        return EXIT_FAILED;
    add_java_options(cfg);
    mark_unreadable_numbers(cfg);
    return EXIT_DONE;
}

void zoo_cfg_free(struct zoo_cfg *cfg)
{
    json_decref(cfg->values);
    json_decref(cfg->unread);
    json_decref(cfg->scripts);
    free(cfg->servers);
    *cfg = (struct zoo_cfg){0};
}

#include "replica/pactd/options.h"

#include <errno.h>
#include <getopt.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/base/memory.h"
#include "proto/base/quantity.h"
#include "proto/base/text.h"
#include "replica/net/port.h"
#include "replica/os/report.h"
#include "replica/os/stderr_line.h"
#include "replica/pactd/config.h"
#include "replica/pactd/listen.h"
#include "replica/pactd/options_internal.h"
#include "replica/state/state.h"

static const char help[] =
    "Usage: pactd --id N --data DIR --ensemble ID=HOST:PEERPORT:CLIENTPORT[,...]\n"
    "             [--key FILE] [--config FILE] [--log-level LEVEL] [--state-version N]\n"
    "             [--silence MS] [--snapshot-every N] [--listen HOST] [--adopt] [--recover]\n"
    "             [--restore FILE]\n"
    "\n"
    "A replica of pactfs: keeps the namespace, its log and snapshots, and serves mounts.\n"
    "It stays in the foreground, logs to stderr and ends cleanly on SIGTERM, SIGINT or SIGHUP.\n"
    "\n"
    "  --id N             which member of the ensemble this replica is (1 to 255)\n"
    "  --data DIR         where log and snapshots are kept; made if missing\n"
    "  --ensemble LIST    all members; IPv6 addresses in brackets: 1=[::1]:7281:7181\n"
    "  --key FILE         replica.key of `pactctl keygen`; needed unless every address is loopback\n"
    "  --listen HOST      listens at this address of the host instead of the one in LIST, which may be\n"
    "                     translated (NAT, a container); 0.0.0.0: all of IPv4, :: of IPv6, too\n"
    "  --state-version N  do not go beyond this version of the semantics, though the program could: for\n"
    "                     an upgrade that can still be undone\n"
    "  --silence MS       a member that has been silent this long counts as down (150; 50 to 30000): for\n"
    "                     networks with longer delays; all the ensemble's other waits follow it\n"
    "  --snapshot-every N\n"
    "                     makes a snapshot after so many entries of the log, from which the next start\n"
    "                     begins (100000; 100 to 10000000)\n"
    "  --history TIME     keeps the past for .pact/at and `pactctl export --at` at least this far back, as 36h\n"
    "  --history-size SIZE\n"
    "                     but in no more of the disk than this (1G)\n"
    "  --zookeeper [HOST:]PORT\n"
    "                     serves ZooKeeper's own clients there; HOST is where this replica listens\n"
    "  --zookeeper-timeouts MIN-MAX\n"
    "                     moves the timeouts that they ask for into these limits (1000-300000 ms)\n"
    "  --zookeeper-plain  allows them an address that other hosts reach: their connections are not encrypted\n"
    "  --zookeeper-tls [HOST:]PORT\n"
    "                     serves those of them that speak TLS there, on any address\n"
    "  --zookeeper-cert FILE, --zookeeper-cert-key FILE\n"
    "                     the certificate for that, with those between it and its authority, and its key: PEM\n"
    "  --zookeeper-ca FILE\n"
    "                     clients need a certificate that one of these authorities has signed\n"
    "  --zookeeper-super FILE\n"
    "                     holds the digest, USER:HASH, of a client that may do everything\n"
    "  --zookeeper-as NAME\n"
    "                     they may do what this principal of `pactctl grant` may, if the lists allow it, too; who\n"
    "                     shows a certificate with the name (CN) of another acts for that one\n"
    "  --http [HOST:]PORT metrics for Prometheus at /metrics, also /health, /ready and a page at /; HOST is\n"
    "                     127.0.0.1\n"
    "  --http-locks       the page shows who holds which locks, too: names of files, hosts and commands\n"
    "  --first-epoch N    a new ensemble begins with this epoch: one more than that of the ZooKeeper that it\n"
    "                     replaces, so that its clients see zxids grow (pactctl import tells the number)\n"
    "  --restore FILE     a new ensemble begins with what this backup of `pactctl backup` has; later starts, with\n"
    "                     data there, pass it over\n"
    "  --adopt            takes over a data directory of another replica, or of an ensemble of other\n"
    "                     members or addresses: what lost members acknowledged may be lost. Acts once\n"
    "  --recover          goes on as an ensemble of one, with this replica's data, when the majority is lost\n"
    "                     for good: what only the others acknowledged is lost. Acts once\n"
    "  --config FILE      lines of `name = value` with the names above; the command line wins\n"
    "  --log-level LEVEL  error, warn, info (the default) or debug\n"
    "  --help, --version\n"
    "\n"
    "Exit status: 0 after SIGTERM, SIGINT or SIGHUP, 1 if it cannot go on, 2 for a bad option or value.\n";

static const struct setting {
    const char *name;
    size_t at; /* of its field in struct raw */
} settings[] = {{"id", offsetof(struct raw, id)},
                {"data", offsetof(struct raw, data)},
                {"ensemble", offsetof(struct raw, ensemble)},
                {"key", offsetof(struct raw, key)},
                {"config", offsetof(struct raw, config)},
                {"log-level", offsetof(struct raw, log_level)},
                {"state-version", offsetof(struct raw, state_version)},
                {"silence", offsetof(struct raw, silence)},
                {"snapshot-every", offsetof(struct raw, snapshot_every)},
                {"history", offsetof(struct raw, history)},
                {"history-size", offsetof(struct raw, history_size)},
                {"listen", offsetof(struct raw, listen)},
                {"zookeeper", offsetof(struct raw, zookeeper)},
                {"zookeeper-timeouts", offsetof(struct raw, zookeeper_timeouts)},
                {"zookeeper-plain", offsetof(struct raw, zookeeper_plain)},
                {"zookeeper-super", offsetof(struct raw, zookeeper_super)},
                {"zookeeper-as", offsetof(struct raw, zookeeper_as)},
                {"zookeeper-tls", offsetof(struct raw, zookeeper_tls)},
                {"zookeeper-cert", offsetof(struct raw, zookeeper_cert)},
                {"zookeeper-cert-key", offsetof(struct raw, zookeeper_cert_key)},
                {"zookeeper-ca", offsetof(struct raw, zookeeper_ca)},
                {"http", offsetof(struct raw, http)},
                {"http-locks", offsetof(struct raw, http_locks)},
                {"first-epoch", offsetof(struct raw, first_epoch)},
                {"adopt", offsetof(struct raw, adopt)},
                {"recover", offsetof(struct raw, recover)},
                {"restore", offsetof(struct raw, restore)}};
enum { SETTINGS = sizeof settings / sizeof *settings };

__attribute__((format(printf, 1, 2), noreturn)) static void usage_error(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    stderr_vline("pactd", format, args);
    va_end(args);
    exit(2);
}

/* The line of the configuration file that each effective setting comes from, for error messages. */
static struct {
    const char *path;
    unsigned lines[SETTINGS]; /* from 1; 0: not from the file */
} configured;

static unsigned line_of(const char *name)
{
    for (size_t i = 0; i < SETTINGS; i++)
        if (strcmp(name, settings[i].name) == 0)
            return configured.lines[i];
    return 0;
}

void value_error(const char *name, const char *format, ...)
{
    va_list args;
    const unsigned line = line_of(name);
    char *prefix =
        line > 0 ? mem_format("pactd: %s, line %u: %s", configured.path, line, name) : mem_format("pactd: --%s", name);
    va_start(args, format);
    stderr_vline(prefix, format, args);
    free(prefix);
    va_end(args);
    exit(2);
}

static char **field_of(struct raw *raw, const struct setting *setting)
{
    return (char **)(void *)((char *)raw + setting->at);
}

/* A flag takes no value on the command line, where it means "yes". */
static bool is_flag(const struct setting *setting)
{
    return setting->at == offsetof(struct raw, zookeeper_plain) || setting->at == offsetof(struct raw, http_locks) ||
           setting->at == offsetof(struct raw, adopt) || setting->at == offsetof(struct raw, recover);
}

static char **raw_field(struct raw *raw, const char *name)
{
    for (size_t i = 0; i < SETTINGS; i++)
        if (strcmp(name, settings[i].name) == 0)
            return field_of(raw, &settings[i]);
    return NULL;
}

/* --- the two sources --- */

static void read_command_line(int argc, char **argv, struct raw *raw)
{
    struct option options[SETTINGS + 3] = {{"help", no_argument, NULL, 'h'}, {"version", no_argument, NULL, 'V'}};
    for (size_t i = 0; i < SETTINGS; i++)
        options[2 + i] =
            (struct option){settings[i].name, is_flag(&settings[i]) ? no_argument : required_argument, NULL, 0};
    static char name[] = "pactd", yes[] = "yes";
    int index = 0;
    argv[0] = name; /* getopt uses this name in its messages. */
    for (int option; (option = getopt_long(argc, argv, "", options, &index)) != -1;) {
        if (option == 'h' || option == 'V') {
            fputs(option == 'h' ? help : "pactd " PACT_VERSION "\n", stdout);
            exit(0);
        }
        if (option == 0)
            *raw_field(raw, options[index].name) = optarg ? optarg : yes;
        else
            exit(2); /* getopt has printed the error. */
    }
    if (optind < argc)
        usage_error("not an option: %s (see --help)", argv[optind]);
}

/* A directory needs no check here, because reading it fails later. */
static FILE *open_config(const char *path)
{
    struct stat stat;
    FILE *file = fopen(path, "r");
    if (!file || fstat(fileno(file), &stat) != 0)
        usage_error("--config: %s: %s", path, strerror(errno));
    if (S_ISCHR(stat.st_mode) || S_ISBLK(stat.st_mode) || stat.st_size > LIMIT_CONFIG_BYTES)
        usage_error("--config: %s: a device, or larger than %u bytes", path, LIMIT_CONFIG_BYTES);
    return file;
}

/* Returns the whole file. The text is never freed, because the settings point into it. */
static char *read_text(const char *path)
{
    FILE *file = open_config(path);
    char *text = malloc(LIMIT_CONFIG_BYTES + 2);
    size_t len = text ? fread(text, 1, LIMIT_CONFIG_BYTES + 1, file) : 0;
    if (!text || ferror(file))
        usage_error("--config: %s: %s", path, strerror(errno));
    fclose(file);
    if (len > LIMIT_CONFIG_BYTES)
        usage_error("--config: %s: larger than %u bytes", path, LIMIT_CONFIG_BYTES);
    const char *wrong = text_clean(text, &len);
    if (!wrong && strlen(text) < len)
        wrong = "it has a NUL byte and is no text";
    if (wrong)
        usage_error("--config: %s: %s", path, wrong);
    return text;
}

/*
 * Applies one line, unless the command line has given that setting. Returns an error message or NULL. Sets *name to the
 * line's setting if it could be parsed.
 */
static const char *take_line(struct raw *raw, char *line, unsigned number, char **name)
{
    static bool seen[SETTINGS];
    char *value;
    size_t i = 0;
    const char *wrong = config_cut(line, name, &value);
    if (wrong || !*name)
        return wrong;
    while (i < SETTINGS && strcmp(*name, settings[i].name) != 0)
        i++;
    if (i == SETTINGS || strcmp(*name, "config") == 0)
        return "there is no such setting";
    if (seen[i])
        return "it was there before";
    seen[i] = true;
    char **field = field_of(raw, &settings[i]);
    if (!*field) {
        *field = value;
        configured.lines[i] = number;
    }
    return NULL;
}

static void read_config(struct raw *raw)
{
    char *rest = read_text(raw->config), *name;
    configured.path = raw->config;
    for (unsigned number = 1; rest; number++) {
        const char *wrong = take_line(raw, strsep(&rest, "\n"), number, &name);
        if (wrong)
            usage_error("%s, line %u: %s%s%s", raw->config, number, name ? name : "", name ? ": " : "", wrong);
    }
}

/* --- the values --- */

static int by_id(const void *a, const void *b)
{
    const struct member *left = a, *right = b;
    return left->id < right->id ? -1 : left->id > right->id;
}

static void take_ensemble(const struct raw *raw, struct options *options)
{
    char text[200];
    if (!raw->ensemble)
        usage_error("--ensemble is missing");
    if (ensemble_parse(raw->ensemble, options->members, &options->member_count, text, sizeof text) != ERR_OK)
        value_error("ensemble", "%s", text);
    qsort(options->members, options->member_count, sizeof *options->members, by_id);
    for (size_t i = 0; i < options->member_count; i++) {
        const struct member *member = &options->members[i];
        if (member->id == options->id)
            options->self = member;
        if (options->member_count > 1 && member->peer_port == 0)
            value_error("ensemble", "member %u needs a port for its peers", member->id);
        snprintf(options->addresses[i], sizeof options->addresses[i], "%s:%u", member->host, member->client_port);
        snprintf(options->peer_addresses[i], sizeof options->peer_addresses[i], "%s:%u", member->host,
                 member->peer_port);
    }
    if (!options->self)
        value_error("ensemble", "it has no member %u", options->id);
}

static void take_listen(const struct raw *raw, struct options *options)
{
    char host[HOST_BYTES];
    if (!host_parse(raw->listen ? raw->listen : options->self->host, host))
        value_error("listen", "not a host: %s", raw->listen);
    listen_at(options, host);
    options->listen_told = raw->listen != NULL;
}

static void take_key(const struct raw *raw, struct options *options)
{
    char text[512];
    for (size_t i = 0; !raw->key && i < options->member_count; i++)
        if (!address_is_loopback(options->addresses[i]))
            usage_error("%s is not a loopback address: a --key is needed", options->addresses[i]);
    if (!raw->key && raw->listen && !address_is_loopback(options->listen))
        value_error("listen", "%s is not a loopback address: a --key is needed", raw->listen);
    if (!raw->key)
        return;
    if (keys_read(raw->key, &options->keys, text, sizeof text) != ERR_OK)
        value_error("key", "%s", text);
    if (!options->keys.replica)
        value_error("key", "%s is the key of mounts; a replica needs replica.key", raw->key);
    options->key_file = raw->key;
}

bool take_flag(const char *name, const char *value)
{
    if (value && strcmp(value, "yes") != 0 && strcmp(value, "no") != 0)
        value_error(name, "not yes or no: %s", value);
    return value && strcmp(value, "yes") == 0;
}

/* The HTTP port has no authentication, so it listens on loopback unless a host is given. */
static void take_http(const struct raw *raw, struct options *options)
{
    options->http_locks = take_flag("http-locks", raw->http_locks);
    if (options->http_locks && !raw->http)
        value_error("http-locks", "it is for the page of --http, which is missing");
    if (raw->http && !address_complete(raw->http, "127.0.0.1", options->http, sizeof options->http))
        value_error("http", "not [HOST:]PORT: %s", raw->http);
}

static void take_history(const struct raw *raw, struct replica_history *history)
{
    const char *span = raw->history, *size = raw->history_size;
    if (span &&
        (duration_parse(span, strlen(span), &history->span_ms) != ERR_OK || history->span_ms > LIMIT_HISTORY_MS))
        value_error("history", "not a time such as 90m, 36h or 7d, of at most ten years: %s", span);
    if (size && size_parse(size, strlen(size), &history->max_bytes) != ERR_OK)
        value_error("history-size", "not a size such as 512M or 4G: %s", size);
    if (size && !span)
        value_error("history-size", "it is for --history, which is missing");
}

static void take_recovery(const struct raw *raw, struct options *options)
{
    options->adopt = take_flag("adopt", raw->adopt);
    options->recover = take_flag("recover", raw->recover);
    options->recover_stays = line_of("recover") > 0;
    options->restore = raw->restore;
    if (options->recover && options->state_version_max != 0 && options->state_version_max < STATE_VERSION_MEMBERSHIP)
        value_error("recover", "it needs state version %d, which --state-version rules out", STATE_VERSION_MEMBERSHIP);
}

/* Owns the file's values for the process's life. */
static struct raw gathered;

const char *options_gather(int argc, char **argv, bool *repairs)
{
    read_command_line(argc, argv, &gathered);
    if (gathered.config)
        read_config(&gathered);
    *repairs = gathered.adopt || gathered.recover || gathered.restore;
    return gathered.data;
}

void options_check(struct options *options)
{
    const struct raw raw = gathered;
    enum report_level level;
    *options = (struct options){0};
    if (!raw.id)
        usage_error("--id is missing");
    if (!number_parse(raw.id, 1, 255, &options->id))
        value_error("id", "not a number from 1 to 255: %s", raw.id);
    if (!raw.data || !*raw.data)
        usage_error("--data is missing");
    if (raw.log_level && !report_parse_level(raw.log_level, &level))
        value_error("log-level", "not error, warn, info or debug: %s", raw.log_level);
    if (raw.state_version &&
        !number_parse(raw.state_version, STATE_VERSION_MIN, STATE_VERSION, &options->state_version_max))
        value_error("state-version", "not a number from %d to %d: %s", STATE_VERSION_MIN, STATE_VERSION,
                    raw.state_version);
    if (raw.silence && !number_parse(raw.silence, SILENCE_MIN_MS, SILENCE_MAX_MS, &options->silence_ms))
        value_error("silence", "not a number of milliseconds from %d to %d: %s", SILENCE_MIN_MS, SILENCE_MAX_MS,
                    raw.silence);
    if (raw.snapshot_every &&
        !number_parse(raw.snapshot_every, SNAPSHOT_EVERY_MIN, SNAPSHOT_EVERY_MAX, &options->snapshot_every))
        value_error("snapshot-every", "not a number of entries from %d to %d: %s", SNAPSHOT_EVERY_MIN,
                    SNAPSHOT_EVERY_MAX, raw.snapshot_every);
    if (raw.first_epoch && !number_parse(raw.first_epoch, 1, EPOCH_MAX, &options->first_epoch))
        value_error("first-epoch", "not a number from 1 to %d: %s", EPOCH_MAX, raw.first_epoch);
    if (strncmp(raw.data, "~/", 2) == 0)
        value_error("data", "only a shell knows what ~ is: write the whole path, not %s", raw.data);
    options->data = raw.data;
    options->log_level = raw.log_level;
    take_recovery(&raw, options);
    take_ensemble(&raw, options);
    take_listen(&raw, options);
    take_key(&raw, options);
    options_take_zookeeper(&raw, options);
    take_http(&raw, options);
    take_history(&raw, &options->history);
}

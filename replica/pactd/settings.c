/* settings.c - collects pactd's settings from the command line, the environment and the configuration file. The first
 * of these sources that has a setting wins. options.c checks the values. */
#include <ctype.h>
#include <errno.h>
#include <getopt.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/base/memory.h"
#include "proto/base/text.h"
#include "proto/os/config.h"
#include "proto/os/help_text.h"
#include "proto/os/report.h"
#include "proto/os/stderr_line.h"
#include "replica/pactd/options_internal.h"

static const char help[] =
    "Usage: pactd [--id N] --data DIR --ensemble LIST [OPTION...]\n"
    "\n"
    "Runs a replica of pactfs, which stores the tree and serves mounts. pactd stays in the foreground, logs to "
    "standard error, and exits cleanly on SIGTERM, SIGINT or SIGHUP.\n"
    "\n"
    "Identity and addresses:\n"
    "  --id N                 this replica's id, from 1 to 255 (default: the member that has this host's name)\n"
    "  --id ordinal           the number at the end of the host name, plus one: name-0 has the id 1\n"
    "  --data DIR             the directory for the log and the snapshots; a missing directory is created\n"
    "  --ensemble LIST        all members, as ID=HOST:PEERPORT:CLIENTPORT[,...]; write an IPv6 address in brackets, as "
    "in 1=[::1]:7281:7181\n"
    "  --key FILE             replica.key from `pactctl keygen`; required unless every address is loopback\n"
    "  --listen HOST          listen on this address instead of the one in LIST; 0.0.0.0 or :: means all\n"
    "\n"
    "Configuration and tuning:\n"
    "  --config FILE          read options from this file, as lines of `name = value`\n"
    "  --check                test the configuration and exit, without starting the replica\n"
    "  --log-level LEVEL      error, warn, info (default) or debug\n"
    "  --state-version N      stay at this state version or below, so that an upgrade can be rolled back\n"
    "  --silence MS           consider a member down after this much silence (50 to 30000; default: measured)\n"
    "  --snapshot-every N     write a snapshot after this many log entries (100 to 10000000; default: by size)\n"
    "  --history TIME         keep at least this much history, such as 36h, for .pact/at and pactctl\n"
    "  --history-size SIZE    use at most this much disk space for the history (default 1G)\n"
    "\n"
    "Monitoring:\n"
    "  --http [HOST:]PORT     serve /metrics, /health, /ready and a status page (default HOST: 127.0.0.1)\n"
    "  --http-locks           show locks and hosts on the status page, with the names of files and commands\n"
    "\n"
    "Repair (each option takes effect only once):\n"
    "  --restore FILE         start a new ensemble from this file of `pactctl backup`\n"
    "  --adopt                record a new address, or take over the data directory of another replica; "
    "writes that only the lost members acknowledged may be lost\n"
    "  --recover              continue as an ensemble of one member after the majority is permanently lost; "
    "writes that only the other members acknowledged are lost\n"
    "\n";

/* This is a second string, because C11 promises only 4,095 characters for one. */
static const char help_continued[] =
    "ZooKeeper clients:\n"
    "  --zookeeper [HOST:]PORT       serve ZooKeeper clients without TLS (default HOST: where pactd listens)\n"
    "  --zookeeper-plain             allow that unencrypted port on an address that other hosts can reach\n"
    "  --zookeeper-timeouts MIN-MAX  the range of their session timeouts in ms (default 4000-300000)\n"
    "  --zookeeper-max-write SIZE    refuse their larger writes, as ZooKeeper's jute.maxbuffer does (default 17M)\n"
    "  --zookeeper-way-back          let their new sessions survive `pactctl to-zookeeper`, with guessable passwords\n"
    "  --zookeeper-await-switch      keep their ports closed until `pactctl from-zookeeper` has converted the tree\n"
    "  --zookeeper-tls [HOST:]PORT   serve ZooKeeper clients with TLS, on any address\n"
    "  --zookeeper-cert FILE         the certificate for TLS and any intermediate certificates, in PEM format\n"
    "  --zookeeper-cert-key FILE     the private key of that certificate, in PEM format\n"
    "  --zookeeper-ca FILE           require a client certificate that one of these authorities has signed\n"
    "  --zookeeper-crl FILE          refuse client certificates that are on these revocation lists, in PEM format\n"
    "  --zookeeper-words LIST        also answer these four-letter commands from other hosts, such as mntr,conf or *\n"
    "  --zookeeper-ensemble NAMES    disconnect a client that expects an ensemble whose name is not in this list\n"
    "  --zookeeper-sasl FILE         authenticate clients by SASL, with the section Server of this JAAS file\n"
    "  --zookeeper-keytab FILE       authenticate clients by Kerberos, with the service keys in FILE\n"
    "  --zookeeper-sasl-remove LIST  remove these parts from Kerberos principals: host, realm or host,realm\n"
    "  --zookeeper-sasl-super NAME   give all permissions to the client with this SASL name\n"
    "  --zookeeper-require-auth      serve only clients that have authenticated by SASL\n"
    "  --zookeeper-super FILE        give all permissions to the client whose digest, USER:HASH, is in FILE\n"
    "  --zookeeper-as NAME           restrict clients to the permissions of this principal of `pactctl grant`; "
    "the common name (CN) of a client certificate can select another principal\n"
    "  --first-epoch N               start a new ensemble with this epoch, which `pactctl import` prints\n"
    "\n"
    "  --help, --version\n"
    "\n"
    "Each option can also be set in the environment: --log-level is PACTD_LOG_LEVEL. The command line overrides "
    "the environment, and the environment overrides the file.\n"
    "\n"
    "Exit status: 0 after a signal, 1 if pactd cannot start or continue, 2 for an invalid option or value.\n";

static const struct setting {
    const char *name;
    size_t at; /* the offset of its field in struct raw */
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
                {"zookeeper-way-back", offsetof(struct raw, zookeeper_way_back)},
                {"zookeeper-await-switch", offsetof(struct raw, zookeeper_await_switch)},
                {"zookeeper-super", offsetof(struct raw, zookeeper_super)},
                {"zookeeper-as", offsetof(struct raw, zookeeper_as)},
                {"zookeeper-tls", offsetof(struct raw, zookeeper_tls)},
                {"zookeeper-cert", offsetof(struct raw, zookeeper_cert)},
                {"zookeeper-cert-key", offsetof(struct raw, zookeeper_cert_key)},
                {"zookeeper-ca", offsetof(struct raw, zookeeper_ca)},
                {"zookeeper-crl", offsetof(struct raw, zookeeper_crl)},
                {"zookeeper-max-write", offsetof(struct raw, zookeeper_max_write)},
                {"zookeeper-words", offsetof(struct raw, zookeeper_words)},
                {"zookeeper-ensemble", offsetof(struct raw, zookeeper_ensemble)},
                {"zookeeper-sasl", offsetof(struct raw, zookeeper_sasl)},
                {"zookeeper-keytab", offsetof(struct raw, zookeeper_keytab)},
                {"zookeeper-sasl-remove", offsetof(struct raw, zookeeper_sasl_remove)},
                {"zookeeper-sasl-super", offsetof(struct raw, zookeeper_sasl_super)},
                {"zookeeper-require-auth", offsetof(struct raw, zookeeper_require_auth)},
                {"http", offsetof(struct raw, http)},
                {"http-locks", offsetof(struct raw, http_locks)},
                {"first-epoch", offsetof(struct raw, first_epoch)},
                {"adopt", offsetof(struct raw, adopt)},
                {"recover", offsetof(struct raw, recover)},
                {"restore", offsetof(struct raw, restore)}};
enum { SETTINGS = sizeof settings / sizeof *settings };

void usage_error(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    stderr_vline("pactd", format, args);
    va_end(args);
    exit(2);
}

/* Where each effective setting comes from, for error messages. */
static struct {
    const char *path;
    unsigned lines[SETTINGS]; /* the line of each setting, from 1; 0: not from the file */
    bool from_environment[SETTINGS];
} configured;

/* Returns SETTINGS if there is no such setting. */
static size_t index_of(const char *name)
{
    size_t i = 0;
    while (i < SETTINGS && strcmp(name, settings[i].name) != 0)
        i++;
    return i;
}

bool setting_persists(const char *name)
{
    const size_t i = index_of(name);
    return i < SETTINGS && (configured.lines[i] > 0 || configured.from_environment[i]);
}

/*
 * Adds the value of an option that names superusers to its earlier values, as a further line. Returns false for any
 * other option.
 */
static bool add_superuser(struct raw *raw, const struct setting *setting, const char *value)
{
    char **field = setting->at == offsetof(struct raw, zookeeper_super)        ? &raw->zookeeper_super
                   : setting->at == offsetof(struct raw, zookeeper_sasl_super) ? &raw->zookeeper_sasl_super
                                                                               : NULL;
    if (!field)
        return false;
    char *before = *field;
    *field = before ? mem_format("%s\n%s", before, value) : mem_text(value);
    free(before);
    return true;
}

/* The caller frees the result. */
static char *variable_of(const char *name)
{
    char *variable = mem_format("PACTD_%s", name);
    for (char *at = variable; *at; at++)
        *at = (char)(*at == '-' ? '_' : toupper((unsigned char)*at));
    return variable;
}

/* Names a setting as the user has written it. The caller frees the result. */
static char *name_as_written(const char *name)
{
    const size_t i = index_of(name);
    if (i < SETTINGS && configured.lines[i] > 0)
        return mem_format("%s, line %u: %s", configured.path, configured.lines[i], name);
    return i < SETTINGS && configured.from_environment[i] ? variable_of(name) : mem_format("--%s", name);
}

void value_error(const char *name, const char *format, ...)
{
    va_list args;
    char *origin = name_as_written(name), *prefix = mem_format("pactd: %s", origin);
    free(origin);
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

/* On the command line, a flag without a value means "yes". */
static bool is_flag(const struct setting *setting)
{
    return setting->at == offsetof(struct raw, zookeeper_plain) ||
           setting->at == offsetof(struct raw, zookeeper_way_back) ||
           setting->at == offsetof(struct raw, zookeeper_await_switch) ||
           setting->at == offsetof(struct raw, zookeeper_require_auth) ||
           setting->at == offsetof(struct raw, http_locks) || setting->at == offsetof(struct raw, adopt) ||
           setting->at == offsetof(struct raw, recover);
}

/* Each repair appends one of these settings to the file, so a later line replaces an earlier one. */
static bool is_repair(const struct setting *setting)
{
    return setting->at == offsetof(struct raw, adopt) || setting->at == offsetof(struct raw, recover) ||
           setting->at == offsetof(struct raw, restore);
}

/* --- the three sources --- */

/* The last value counts, so that a command line can override the options of a wrapper or a unit. */
static void take_option(struct raw *raw, const struct setting *setting, char *value)
{
    char **field = field_of(raw, setting);
    if (*field && strcmp(*field, value) != 0)
        report(REPORT_WARN, "--%s is given twice, and only the last value counts: %s is ignored", setting->name,
               *field);
    *field = value;
}

static void read_command_line(int argc, char **argv, struct raw *raw)
{
    enum { ACTIONS = 3 }; /* These options are not settings, so only the command line has them. */
    struct option options[ACTIONS + SETTINGS + 1] = {
        {"help", no_argument, NULL, 'h'}, {"version", no_argument, NULL, 'V'}, {"check", no_argument, NULL, 'c'}};
    for (size_t i = 0; i < SETTINGS; i++)
        options[ACTIONS + i] =
            (struct option){settings[i].name, is_flag(&settings[i]) ? optional_argument : required_argument, NULL, 0};
    static char name[] = "pactd", yes[] = "yes";
    int index = 0;
    argv[0] = name; /* getopt uses this name in its messages. */
    for (int option; (option = getopt_long(argc, argv, "", options, &index)) != -1;) {
        if (option == 0 && add_superuser(raw, &settings[index - ACTIONS], optarg))
            continue;
        switch (option) {
        case 'h':
            help_print(stdout, 0, help);
            help_print(stdout, 0, help_continued);
            exit(0);
        case 'V':
            puts("pactd " PACT_VERSION);
            exit(0);
        case 'c':
            raw->check = true;
            break;
        case 0:
            take_option(raw, &settings[index - ACTIONS], optarg ? optarg : yes);
            break;
        default:
            exit(2); /* getopt has printed the error. */
        }
    }
    if (optind < argc)
        usage_error("not an option: %s (see --help)", argv[optind]);
}

/* Other variables that begin with PACTD_ are ignored, because Kubernetes sets some for a Service named pactd. */
static void read_environment(struct raw *raw)
{
    for (size_t i = 0; i < SETTINGS; i++) {
        char *variable = variable_of(settings[i].name), *value = getenv(variable);
        char **field = field_of(raw, &settings[i]);
        free(variable);
        configured.from_environment[i] = !*field && value && *value;
        if (configured.from_environment[i])
            *field = value;
    }
}

/* A directory needs no check here, because reading it fails later. */
static FILE *open_config(const char *path)
{
    struct stat stat;
    FILE *file = fopen(path, "r");
    if (!file || fstat(fileno(file), &stat) != 0)
        value_error("config", "%s: %s", path, strerror(errno));
    if (S_ISCHR(stat.st_mode) || S_ISBLK(stat.st_mode) || stat.st_size > LIMIT_CONFIG_BYTES)
        value_error("config", "%s: a device, or larger than %u bytes", path, LIMIT_CONFIG_BYTES);
    return file;
}

/* Returns the whole file. The text is never freed, because the settings point into it. */
static char *read_text(const char *path)
{
    FILE *file = open_config(path);
    char *text = malloc(LIMIT_CONFIG_BYTES + 2);
    size_t len = text ? fread(text, 1, LIMIT_CONFIG_BYTES + 1, file) : 0;
    if (!text || ferror(file))
        value_error("config", "%s: %s", path, strerror(errno));
    fclose(file);
    if (len > LIMIT_CONFIG_BYTES)
        value_error("config", "%s: larger than %u bytes", path, LIMIT_CONFIG_BYTES);
    const char *wrong = text_clean(text, &len);
    if (!wrong && strlen(text) < len)
        wrong = "it has a NUL byte, so it is not a text file";
    if (wrong)
        value_error("config", "%s: %s", path, wrong);
    return text;
}

/*
 * Applies one line, unless another source has given that setting. Returns an error message or NULL. Sets *name to the
 * line's setting if it could be parsed.
 */
static const char *take_line(struct raw *raw, char *line, unsigned number, char **name)
{
    static const char *seen[SETTINGS]; /* the value of each setting's last line */
    char *value;
    const char *wrong = config_cut(line, name, &value);
    if (wrong || !*name)
        return wrong;
    const size_t i = index_of(*name);
    if (i == SETTINGS || strcmp(*name, "config") == 0)
        return "there is no such setting";
    if (seen[i] && strcmp(seen[i], value) != 0 && !is_repair(&settings[i]))
        return "it was there before, with another value";
    seen[i] = value;
    char **field = field_of(raw, &settings[i]);
    if (field == &raw->recover && configured.lines[i] > 0 && ++raw->recover_repeats == UINT8_MAX)
        return "there are too many of these lines: delete the earlier ones";
    if (!*field || configured.lines[i] > 0) {
        *field = value;
        configured.lines[i] = number;
    }
    return NULL;
}

static void read_config(struct raw *raw)
{
    char *rest = read_text(raw->config), *name;
    const bool is_from_setup = strstr(rest, CONFIG_SETUP_MARK) != NULL;
    configured.path = raw->config;
    for (unsigned number = 1; rest; number++) {
        const char *wrong = take_line(raw, strsep(&rest, "\n"), number, &name);
        if (wrong)
            usage_error("%s, line %u: %s%s%s", raw->config, number, name ? name : "", name ? ": " : "", wrong);
    }
    if (is_from_setup && configured.lines[index_of("ensemble")] > 0)
        raw->saved_members = mem_format("%s" CONFIG_SAVED_MEMBERS, raw->config);
}

void settings_read(int argc, char **argv, struct raw *raw)
{
    read_command_line(argc, argv, raw);
    read_environment(raw);
    if (raw->config)
        read_config(raw);
}

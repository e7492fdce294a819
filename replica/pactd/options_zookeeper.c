/* options_zookeeper.c - checks the options for ZooKeeper clients. */
#include <stdio.h>
#include <string.h>

#include "proto/base/errors.h"
#include "proto/base/limits.h"
#include "proto/base/memory.h"
#include "proto/base/quantity.h"
#include "proto/base/text.h"
#include "proto/net/port.h"
#include "replica/pactd/options_internal.h"
#include "replica/zk/convert/identity.h"
#include "replica/zk/policy.h"
#include "replica/zk/port/port_tls.h"
#include "replica/zk/sasl/cyrus.h"
#include "replica/zk/secrets/secret_file.h"
#include "replica/zk/words.h"

/* The host defaults to the one at which this replica listens. */
static void take_address(const struct options *options, const char *name, const char *spec, char to[HOST_PORT_BYTES])
{
    char host[HOST_PORT_BYTES];
    memcpy(host, options->listen, sizeof host);
    *strrchr(host, ':') = '\0';
    if (!address_complete(spec, host, to, HOST_PORT_BYTES))
        value_error(name, "not [HOST:]PORT: %s", spec);
}

static void take_plain(const struct raw *raw, struct options *options)
{
    if (!raw->zookeeper)
        return;
    take_address(options, "zookeeper", raw->zookeeper, options->zookeeper);
    if (!options->zookeeper_plain && !address_is_loopback(options->zookeeper))
        value_error("zookeeper",
                    "%s is not a loopback address, and these connections are not encrypted: --zookeeper-plain allows "
                    "it where the network is trusted, --zookeeper-tls encrypts",
                    options->zookeeper);
    options->zookeeper_follows = options->zookeeper_plain && !strchr(raw->zookeeper, ':');
}

/* Refuses certificates without --zookeeper-tls, because the operator might assume that the plain port is encrypted. */
static void refuse_unused(const struct raw *raw)
{
    static const char unused[] = "this option is for --zookeeper-tls, which is missing";
    if (raw->zookeeper_cert)
        value_error("zookeeper-cert", unused);
    if (raw->zookeeper_cert_key)
        value_error("zookeeper-cert-key", unused);
    if (raw->zookeeper_ca)
        value_error("zookeeper-ca", unused);
    if (raw->zookeeper_crl)
        value_error("zookeeper-crl", unused);
}

static void take_tls(const struct raw *raw, struct options *options)
{
    const struct port_tls_files files = {raw->zookeeper_cert, raw->zookeeper_cert_key, raw->zookeeper_ca,
                                         raw->zookeeper_crl};
    char text[512];
    if (!raw->zookeeper_tls) {
        refuse_unused(raw);
        return;
    }
    take_address(options, "zookeeper-tls", raw->zookeeper_tls, options->zookeeper_tls);
    options->zookeeper_tls_follows = !strchr(raw->zookeeper_tls, ':');
    if (!files.certificate || !files.key)
        value_error("zookeeper-tls", "this option needs --zookeeper-cert and --zookeeper-cert-key");
    if (files.revoked && !files.authorities)
        value_error("zookeeper-crl", "this option needs --zookeeper-ca");
    if (port_tls_open(&files, &options->tls, text, sizeof text) != ERR_OK)
        value_error("zookeeper-tls", "%s", text);
    if (raw->check)
        port_tls_warn(options->tls);
}

/* Parses MIN-MAX. */
static void take_zookeeper_timeouts(const char *spec, struct options *options)
{
    const char *dash = strchr(spec, '-');
    if (!dash ||
        !milliseconds_parse((struct bytes){spec, (size_t)(dash - spec)}, LIMIT_SESSION_TIMEOUT_MIN_MS,
                            LIMIT_CLIENT_TIMEOUT_MAX_MS, &options->zookeeper_min_ms) ||
        !milliseconds_parse(bytes_of_text(dash + 1), options->zookeeper_min_ms, LIMIT_CLIENT_TIMEOUT_MAX_MS,
                            &options->zookeeper_max_ms))
        value_error("zookeeper-timeouts", "not MIN-MAX in milliseconds, from %u to %u: %s",
                    LIMIT_SESSION_TIMEOUT_MIN_MS, LIMIT_CLIENT_TIMEOUT_MAX_MS, spec);
}

/* Returns NULL if a line has the format of ZooKeeper's superDigest, or else the reason. The reason never quotes the
 * line, which may have a password. */
static const char *check_super_digest(const char *line)
{
    static const char base64[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    const char *colon = strchr(line, ':');
    if (!colon || colon == line)
        return "not USER:HASH";
    if (strstr(line, "superDigest="))
        return "write only USER:HASH, without the name of ZooKeeper's property";
    if (strstr(colon, "->"))
        return "write only the USER:HASH that follows the arrow";
    const size_t digits = strspn(colon + 1, base64);
    if (digits != DIGEST_TEXT_BYTES - 2 || strcmp(colon + 1 + digits, "=") != 0)
        return "not USER:HASH, where HASH is the SHA-1 hash of USER:PASSWORD in base64";
    return NULL;
}

/* Appends the digests of one file to policy->supers. */
static void take_super_file(const char *path, struct zk_policy *policy)
{
    const char *why;
    char *text = secret_file_read(path, true, &why), *rest = text;
    unsigned count = 0;
    if (!text)
        value_error("zookeeper-super", "%s: %s", path, why);
    for (unsigned number = 1; rest; number++) {
        char *line = strsep(&rest, "\n"), *before = policy->supers;
        text_tighten(line, "");
        if (*line == '\0' || *line == '#')
            continue;
        if ((why = check_super_digest(line)))
            value_error("zookeeper-super", "%s: line %u: %s", path, number, why);
        policy->supers = mem_format("%s%s\n", before ? before : "", line);
        free(before);
        count++;
    }
    secret_file_free(text);
    if (count == 0)
        value_error("zookeeper-super", "%s: the file has no line USER:HASH", path);
}

/* `paths` has a line for each time that the option was given. */
static void take_supers(const char *paths, struct zk_policy *policy)
{
    char *copy = paths ? mem_text(paths) : NULL;
    for (char *rest = copy; rest;)
        take_super_file(strsep(&rest, "\n"), policy);
    free(copy);
}

/* Returns a copy of a list without the blanks around its items, or NULL if the option is not given. */
static char *take_list(const char *name, const char *value)
{
    if (!value)
        return NULL;
    char *list = mem_text(value);
    text_tighten(list, ",");
    if (!*list)
        value_error(name, "the list is empty");
    return list;
}

static void check_words(const char *list)
{
    for (size_t len; list && *list; list += len + (list[len] == ',')) {
        len = strcspn(list, ",");
        if (len == 4 ? !words_is_one(list) : !bytes_are((struct bytes){list, len}, "*"))
            value_error("zookeeper-words", "\"%.*s\" is not a four-letter command", (int)len, list);
    }
}

static void take_sasl_removals(const char *value, struct cyrus_options *sasl)
{
    char *list = take_list("zookeeper-sasl-remove", value);
    sasl->removes_host = policy_lists(list, bytes_of_text("host"));
    sasl->removes_realm = policy_lists(list, bytes_of_text("realm"));
    if (list && !policy_lists("host,realm", bytes_of_text(list)) && strcmp(list, "host,realm") != 0 &&
        strcmp(list, "realm,host") != 0)
        value_error("zookeeper-sasl-remove", "not \"host\", \"realm\" or \"host,realm\": %s", value);
    free(list);
}

static void take_sasl(const struct raw *raw, struct zk_policy *policy)
{
    struct cyrus_options sasl = {
        .jaas = raw->zookeeper_sasl, .keytab = raw->zookeeper_keytab, .supers = raw->zookeeper_sasl_super};
    char text[512];
    take_sasl_removals(raw->zookeeper_sasl_remove, &sasl);
    const char *dependent = policy->requires_sasl        ? "zookeeper-require-auth"
                            : sasl.supers                ? "zookeeper-sasl-super"
                            : raw->zookeeper_sasl_remove ? "zookeeper-sasl-remove"
                                                         : NULL;
    if (sasl.jaas || sasl.keytab) {
        policy->sasl = cyrus_open(&sasl, text, sizeof text);
        if (!policy->sasl)
            value_error(!sasl.jaas || (sasl.keytab && strstr(text, sasl.keytab)) ? "zookeeper-keytab"
                                                                                 : "zookeeper-sasl",
                        "%s", text);
    } else if (dependent) {
        value_error(dependent, "this option needs --zookeeper-sasl or --zookeeper-keytab");
    }
}

static void take_max_write(const char *value, uint64_t *bytes)
{
    if (value &&
        (size_parse(value, strlen(value), bytes) != ERR_OK || *bytes < KIB || *bytes > LIMIT_CLIENT_WRITE_BYTES))
        value_error("zookeeper-max-write", "not a size from 1K to %uM: %s", LIMIT_CLIENT_WRITE_BYTES / MIB, value);
}

static void take_policy(const struct raw *raw, struct options *options)
{
    struct zk_policy *policy = options->zookeeper_policy = mem_new(sizeof *policy);
    policy->words = take_list("zookeeper-words", raw->zookeeper_words);
    check_words(policy->words);
    policy->ensembles = take_list("zookeeper-ensemble", raw->zookeeper_ensemble);
    take_supers(raw->zookeeper_super, policy);
    take_max_write(raw->zookeeper_max_write, &policy->max_write_bytes);
    policy->requires_sasl = options->zookeeper_require_auth;
    take_sasl(raw, policy);
    policy->keeps_way_back = options->zookeeper_way_back;
    policy->awaits_switch = options->zookeeper_await_switch;
}

void options_free_zookeeper(struct options *options)
{
    struct zk_policy *policy = options->zookeeper_policy;
    port_tls_close(options->tls);
    options->tls = NULL;
    if (!policy)
        return;
    cyrus_close(policy->sasl);
    free(policy->supers);
    free(policy->words);
    free(policy->ensembles);
    free(policy);
    options->zookeeper_policy = NULL;
}

void options_take_zookeeper(const struct raw *raw, struct options *options)
{
    take_plain(raw, options);
    take_tls(raw, options);
    take_policy(raw, options);
    if (raw->zookeeper_as && (strcmp(raw->zookeeper_as, "mount") == 0 || strcmp(raw->zookeeper_as, "replica") == 0))
        value_error("zookeeper-as", "%s is not a principal of `pactctl grant`", raw->zookeeper_as);
    options->zookeeper_as = raw->zookeeper_as;
    if (raw->zookeeper_timeouts)
        take_zookeeper_timeouts(raw->zookeeper_timeouts, options);
}

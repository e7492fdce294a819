#include "replica/zk/sasl/cyrus.h"

#include <errno.h>
#include <pthread.h>
#include <sasl/sasl.h>
#include <sasl/saslplug.h>
#include <sys/stat.h>
#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/lsan_interface.h>
#endif

#include "proto/base/memory.h"
#include "replica/zk/convert/identity.h"
#include "replica/zk/sasl/kerberos.h"
#include "replica/zk/secrets/jaas.h"
#include "replica/zk/secrets/secret_file.h"

/* ZooKeeper's clients use these fixed names for DIGEST-MD5. */
#define SERVICE "zookeeper"
#define SERVER  "zk-sasl-md5"

#define DIGEST    "DIGEST-MD5"
#define KERBEROS  "GSSAPI"
#define PASSWORDS "pactd-jaas" /* the name of our plugin, through which Cyrus SASL gets the passwords */

/* Cyrus SASL declares all callbacks with one type. */
#define CALLBACK(function) ((sasl_callback_ft)(void (*)(void))(function))

struct cyrus {
    struct authenticator authenticator; /* It comes first, so that the pointers convert. */
    struct jaas jaas;
    char *keytab, *supers; /* Each may be NULL. */
    const char *principal; /* the only service principal that is accepted, or NULL for all in the keytab */
    unsigned removed;      /* enum kerberos_part */
    bool is_loaded;
    sasl_callback_t callbacks[4];
};

struct exchange {
    sasl_conn_t *connection;
    gss_cred_id_t credentials; /* GSS_C_NO_CREDENTIAL for DIGEST-MD5 */
    sasl_callback_t callbacks[2];
    char gssapi_error[sizeof((struct auth_step *)NULL)->why]; /* the first one that was logged, or empty */
};

/* --- callbacks --- */

/* These settings take precedence over the configuration files of Cyrus SASL. */
static int give_setting(void *context, const char *plugin, const char *name, const char **value, unsigned *len)
{
    static const char *const settings[][2] = {
        {"mech_list", DIGEST " " KERBEROS}, {"auxprop_plugin", PASSWORDS}, {"reauth_timeout", "0"}};
    (void)context, (void)plugin;
    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++) {
        if (strcmp(name, settings[i][0]) != 0)
            continue;
        *value = settings[i][1];
        if (len)
            *len = (unsigned)strlen(*value);
        return SASL_OK;
    }
    return SASL_FAIL;
}

/* Without this callback, the library would write to syslog. The port logs the reason for each refusal itself. */
static int ignore_message(void *context, int level, const char *message)
{
    (void)context, (void)level, (void)message;
    return SASL_OK;
}

/* The mechanism only logs what Kerberos has said, and returns an error that names nothing but the failed function. */
static int keep_gssapi_error(void *context, int level, const char *message)
{
    struct exchange *exchange = context;
    (void)level;
    if (!*exchange->gssapi_error && bytes_begin_with(bytes_of_text(message), "GSSAPI Error: "))
        snprintf(exchange->gssapi_error, sizeof exchange->gssapi_error, "%.*s", (int)sizeof exchange->gssapi_error - 1,
                 message);
    return SASL_OK;
}

/* A client may ask to act under any name. That name is never used: the client gets the name that it has proved. */
static int allow_any_name(sasl_conn_t *connection, void *context, const char *wanted, unsigned wanted_len,
                          const char *proved, unsigned proved_len, const char *realm, unsigned realm_len,
                          struct propctx *properties)
{
    (void)connection, (void)context, (void)wanted, (void)wanted_len, (void)proved, (void)proved_len;
    (void)realm, (void)realm_len, (void)properties;
    return SASL_OK;
}

/* Cyrus SASL passes no context to a plugin, so the plugin finds the users through the context of a callback. */
static int give_password(void *global, sasl_server_params_t *params, unsigned flags, const char *user, unsigned len)
{
    const sasl_utils_t *utils = params->utils;
    sasl_callback_ft unused;
    void *jaas;
    (void)global;
    if (flags & SASL_AUXPROP_AUTHZID)
        return SASL_OK;
    if (utils->getcallback(utils->conn, SASL_CB_PROXY_POLICY, &unused, &jaas) != SASL_OK)
        return SASL_FAIL;
    const char *password = jaas_password(jaas, user, len);
    if (!password)
        return SASL_NOUSER;
    utils->prop_erase(params->propctx, SASL_AUX_PASSWORD);
    utils->prop_set(params->propctx, SASL_AUX_PASSWORD, password, (int)strlen(password));
    return SASL_OK;
}

static int load_passwords(const sasl_utils_t *utils, int most, int *version, sasl_auxprop_plug_t **plugin,
                          const char *name)
{
    static char own_name[] = PASSWORDS;
    static sasl_auxprop_plug_t passwords = {.auxprop_lookup = give_password, .name = own_name};
    (void)utils, (void)name;
    *version = SASL_AUXPROP_PLUG_VERSION;
    *plugin = &passwords;
    return most < SASL_AUXPROP_PLUG_VERSION ? SASL_BADVERS : SASL_OK;
}

/* --- an exchange --- */

static void end_exchange(void *arg)
{
    struct exchange *exchange = arg;
    sasl_dispose(&exchange->connection);
    kerberos_release(&exchange->credentials);
    free(exchange);
}

/* No security layer is offered, because ZooKeeper's protocol cannot carry one. */
static bool begin_exchange(const struct cyrus *cyrus, bool is_kerberos, struct auth_step *step)
{
    static const sasl_security_properties_t no_layer = {.security_flags = SASL_SEC_NOANONYMOUS};
    struct exchange *exchange = step->exchange = mem_new(sizeof *exchange);
    if (is_kerberos ? !cyrus->keytab : cyrus->jaas.count == 0) {
        snprintf(step->why, sizeof step->why, "the client uses %s",
                 is_kerberos ? "Kerberos, and the replica has no --zookeeper-keytab"
                             : DIGEST ", and the replica has no users from --zookeeper-sasl");
        return false;
    }
    if (is_kerberos &&
        !kerberos_acquire(cyrus->keytab, cyrus->principal, &exchange->credentials, step->why, sizeof step->why))
        return false;
    exchange->callbacks[0] = (sasl_callback_t){SASL_CB_LOG, CALLBACK(keep_gssapi_error), exchange};
    exchange->callbacks[1] = (sasl_callback_t){SASL_CB_LIST_END, NULL, NULL};
    int code = sasl_server_new(SERVICE, SERVER, NULL, NULL, NULL, exchange->callbacks, SASL_SUCCESS_DATA,
                               &exchange->connection);
    if (code == SASL_OK)
        code = sasl_setprop(exchange->connection, SASL_SEC_PROPS, &no_layer);
    if (code == SASL_OK && is_kerberos)
        code = sasl_setprop(exchange->connection, SASL_GSS_CREDS, exchange->credentials);
    if (code != SASL_OK)
        snprintf(step->why, sizeof step->why, "%s", sasl_errstring(code, NULL, NULL));
    return code == SASL_OK;
}

/* As in ZooKeeper, the user "super" of the JAAS file has all permissions. */
static bool name_client(const struct cyrus *cyrus, const struct exchange *exchange, struct auth_step *step)
{
    const bool is_kerberos = exchange->credentials != GSS_C_NO_CREDENTIAL;
    const void *name = NULL;
    if (sasl_getprop(exchange->connection, SASL_AUTHUSER, &name) != SASL_OK || !name)
        return false;
    const bool fits = is_kerberos
                          ? kerberos_name(name, cyrus->removed, step->name, sizeof step->name)
                          : snprintf(step->name, sizeof step->name, "%s", (const char *)name) < (int)sizeof step->name;
    step->is_super =
        identity_is_listed(cyrus->supers, step->name) || (!is_kerberos && strcmp(step->name, "super") == 0);
    return fits;
}

static void explain_refusal(const struct exchange *exchange, struct auth_step *step)
{
    const char *reason = *exchange->gssapi_error ? exchange->gssapi_error : sasl_errdetail(exchange->connection);
    const void *name = NULL;
    if (sasl_getprop(exchange->connection, SASL_AUTHUSER, &name) == SASL_OK && name)
        snprintf(step->why, sizeof step->why, "%.300s (user:%.100s)", reason, (const char *)name);
    else
        snprintf(step->why, sizeof step->why, "%s", reason);
}

/* The protocol does not name the mechanism. The first token of DIGEST-MD5 is empty, and that of Kerberos is not. */
static enum auth_verdict pass_token(const struct cyrus *cyrus, struct auth_step *step)
{
    const bool is_first = !step->exchange, is_empty = step->token.len == 0;
    const char *token = is_empty ? "" : step->token.at, *answer = NULL;
    const unsigned token_len = (unsigned)step->token.len;
    unsigned len = 0;
    if (is_first && !begin_exchange(cyrus, !is_empty, step))
        return AUTH_REFUSED;
    const struct exchange *exchange = step->exchange;
    const int code = is_first ? sasl_server_start(exchange->connection, is_empty ? DIGEST : KERBEROS,
                                                  is_empty ? NULL : token, token_len, &answer, &len)
                              : sasl_server_step(exchange->connection, token, token_len, &answer, &len);
    if (code != SASL_OK && code != SASL_CONTINUE) {
        explain_refusal(exchange, step);
        return AUTH_REFUSED;
    }
    if (code == SASL_OK && !name_client(cyrus, exchange, step)) {
        snprintf(step->why, sizeof step->why, "the client's name is too long, or its realm is unknown");
        return AUTH_REFUSED;
    }
    /* Java's client takes a null token for the end of the exchange, and an empty one for a further step. */
    step->answer = len > 0 || code == SASL_CONTINUE ? mem_copy(answer, len) : NULL;
    step->answer_len = len;
    return code == SASL_OK ? AUTH_ACCEPTED : AUTH_CONTINUES;
}

static void do_step(const struct authenticator *authenticator, struct auth_step *step)
{
    step->verdict = pass_token((const struct cyrus *)authenticator, step);
    if (step->verdict == AUTH_CONTINUES)
        return;
    end_exchange(step->exchange);
    step->exchange = NULL;
}

/* --- opening and closing --- */

static bool read_jaas(struct cyrus *cyrus, const char *path, char *text, size_t text_len)
{
    char parsed[192];
    const char *why;
    char *content = secret_file_read(path, false, &why);
    if (content) {
        if (!jaas_parse(content, &cyrus->jaas, parsed, sizeof parsed))
            why = parsed;
        else if (cyrus->jaas.count == 0 && !cyrus->jaas.keytab)
            why = "the section \"Server\" has neither user_NAME=\"PASSWORD\" nor keyTab";
        secret_file_free(content);
    }
    if (why)
        snprintf(text, text_len, "%s: %s", path, why);
    return !why;
}

static bool check_keytab(struct cyrus *cyrus, const char *path, char *text, size_t text_len)
{
    gss_cred_id_t credentials = GSS_C_NO_CREDENTIAL;
    struct stat stat_;
    const bool exists = stat(path, &stat_) == 0;
    if (!exists || !S_ISREG(stat_.st_mode)) {
        snprintf(text, text_len, "%s: %s", path, exists ? "not a regular file" : strerror(errno));
        return false;
    }
    if (!kerberos_acquire(path, cyrus->principal, &credentials, text, text_len))
        return false;
    kerberos_release(&credentials);
    cyrus->keytab = mem_text(path);
    char *realm = kerberos_default_realm();
    const bool has_realm = realm != NULL;
    free(realm);
    if (!has_realm)
        snprintf(text, text_len, "%s: Kerberos needs a default_realm in /etc/krb5.conf", path);
    return has_realm;
}

static bool has_mechanism(const char *name, const char *package, char *text, size_t text_len)
{
    for (const char **loaded = sasl_global_listmech(); loaded && *loaded; loaded++)
        if (strcmp(*loaded, name) == 0)
            return true;
    snprintf(text, text_len, "Cyrus SASL lacks the mechanism %s; install the package %s", name, package);
    return false;
}

static void *new_mutex(void)
{
    pthread_mutex_t *mutex = mem_new(sizeof(pthread_mutex_t));
    pthread_mutex_init(mutex, NULL);
    return mutex;
}

static int lock_mutex(void *mutex)
{
    return pthread_mutex_lock(mutex);
}

static int unlock_mutex(void *mutex)
{
    return pthread_mutex_unlock(mutex);
}

/* The library loads all installed plugins. The plugin GS2, which comes with GSSAPI, allocates one table and never frees
 * it. LeakSanitizer cannot suppress that table by the plugin's name, because the plugin is unloaded before the exit. */
static int load_plugins(const sasl_callback_t *callbacks)
{
#ifdef __SANITIZE_ADDRESS__
    __lsan_disable();
#endif
    const int code = sasl_server_init(callbacks, "pactd");
#ifdef __SANITIZE_ADDRESS__
    __lsan_enable();
#endif
    return code;
}

static bool load_library(struct cyrus *cyrus, char *text, size_t text_len)
{
    cyrus->callbacks[0] = (sasl_callback_t){SASL_CB_GETOPT, CALLBACK(give_setting), NULL};
    cyrus->callbacks[1] = (sasl_callback_t){SASL_CB_LOG, CALLBACK(ignore_message), NULL};
    cyrus->callbacks[2] = (sasl_callback_t){SASL_CB_PROXY_POLICY, CALLBACK(allow_any_name), &cyrus->jaas};
    cyrus->callbacks[3] = (sasl_callback_t){SASL_CB_LIST_END, NULL, NULL};
    sasl_set_mutex(new_mutex, lock_mutex, unlock_mutex, free);
    int code = load_plugins(cyrus->callbacks);
    cyrus->is_loaded = code == SASL_OK;
    if (code == SASL_OK)
        code = sasl_auxprop_add_plugin(PASSWORDS, load_passwords);
    if (code != SASL_OK) {
        snprintf(text, text_len, "Cyrus SASL does not start: %s", sasl_errstring(code, NULL, NULL));
        return false;
    }
    return (cyrus->jaas.count == 0 || has_mechanism(DIGEST, "libsasl2-modules", text, text_len)) &&
           (!cyrus->keytab || has_mechanism(KERBEROS, "libsasl2-modules-gssapi-mit", text, text_len));
}

struct authenticator *cyrus_open(const struct cyrus_options *options, char *text, size_t text_len)
{
    struct cyrus *cyrus = mem_new(sizeof *cyrus);
    cyrus->authenticator = (struct authenticator){do_step, end_exchange};
    cyrus->supers = options->supers ? mem_text(options->supers) : NULL;
    cyrus->removed = (options->removes_host ? KERBEROS_HOST : 0u) | (options->removes_realm ? KERBEROS_REALM : 0u);
    const bool has_read = !options->jaas || read_jaas(cyrus, options->jaas, text, text_len);
    const char *keytab = options->keytab ? options->keytab : cyrus->jaas.keytab;
    cyrus->principal = options->keytab ? NULL : cyrus->jaas.principal;
    if (has_read && (!keytab || check_keytab(cyrus, keytab, text, text_len)) && load_library(cyrus, text, text_len))
        return &cyrus->authenticator;
    cyrus_close(&cyrus->authenticator);
    return NULL;
}

void cyrus_close(struct authenticator *authenticator)
{
    struct cyrus *cyrus = (struct cyrus *)authenticator;
    if (!cyrus)
        return;
    if (cyrus->is_loaded)
        sasl_server_done();
    jaas_free(&cyrus->jaas);
    free(cyrus->keytab);
    free(cyrus->supers);
    free(cyrus);
}

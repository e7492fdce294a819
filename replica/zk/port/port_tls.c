#include "replica/zk/port/port_tls.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/errors.h"
#include "proto/base/memory.h"
#include "replica/zk/port/port_authorities.h"
#include "replica/zk/port/port_revocation.h"
#include "replica/zk/port/port_subject.h"

enum { CERTIFICATE, KEY, AUTHORITIES, REVOKED, FILES };

/* Identifies one version of a file. All fields are zero if the file does not exist. */
struct stamp {
    struct timespec changed, modified;
    dev_t device;
    ino_t inode;
    off_t size;
};

struct port_tls {
    char *paths[FILES]; /* paths[AUTHORITIES] and paths[REVOKED] may be NULL. */
    struct stamp stamps[FILES];
    SSL_CTX *context;
    BIO_METHOD *between; /* connects OpenSSL to a link's buffers instead of a socket */
};

struct tls_link {
    SSL *ssl;
    struct output kept; /* received bytes; OpenSSL has yet to read those from `taken` on */
    size_t taken;
    struct output unsent;
    X509 *culprit;   /* the certificate for which the client was refused, or NULL */
    size_t received; /* bytes that OpenSSL has read */
    bool failed;
};

/* --- the files --- */

static struct stamp stamp_file(const char *path)
{
    struct stat stat_;
    if (!path || stat(path, &stat_) != 0)
        return (struct stamp){0};
    return (struct stamp){stat_.st_ctim, stat_.st_mtim, stat_.st_dev, stat_.st_ino, stat_.st_size};
}

static bool is_same_time(struct timespec a, struct timespec b)
{
    return a.tv_sec == b.tv_sec && a.tv_nsec == b.tv_nsec;
}

/* Returns whether any file has changed since the last call. */
static bool stamp_files(struct port_tls *tls)
{
    bool changed = false;
    for (size_t i = 0; i < FILES; i++) {
        const struct stamp old = tls->stamps[i], new = stamp_file(tls->paths[i]);
        tls->stamps[i] = new;
        changed |= !is_same_time(old.changed, new.changed) || !is_same_time(old.modified, new.modified) ||
                   old.device != new.device || old.inode != new.inode || old.size != new.size;
    }
    return changed;
}

/* Accepts only regular files, because reading a pipe or a terminal would block the replica. */
static bool check_file(const char *path, char *text, size_t text_len)
{
    struct stat stat_ = {0};
    const int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    const bool found = file >= 0 && fstat(file, &stat_) == 0;
    if (!found)
        snprintf(text, text_len, "%s: %s", path, strerror(errno));
    else if (!S_ISREG(stat_.st_mode))
        snprintf(text, text_len, "%s: not a file", path);
    if (file >= 0)
        close(file);
    return found && S_ISREG(stat_.st_mode);
}

static bool explain_file(const char *path, const char *what, char *text, size_t text_len)
{
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    snprintf(text, text_len, "%s: %s%s%s%s", path, what, reason ? " (" : "", reason ? reason : "", reason ? ")" : "");
    return false;
}

/* Without this callback, OpenSSL would prompt for a password at the terminal. */
static int refuse_password(char *to, int size, int writing, void *arg)
{
    (void)to, (void)size, (void)writing, (void)arg;
    return -1;
}

/* Verifies a client's certificates, and notes which of them is at fault. */
static int verify_client(X509_STORE_CTX *chain, void *arg)
{
    struct tls_link *link = SSL_get_app_data(X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx()));
    (void)arg;
    assert(!link->culprit); /* Renegotiation is off. */
    if (X509_verify_cert(chain) != 1) {
        X509 *culprit = X509_STORE_CTX_get_current_cert(chain);
        link->culprit = culprit && X509_up_ref(culprit) == 1 ? culprit : NULL;
        return 0;
    }
    const int error = revocation_check(chain, &link->culprit);
    X509_STORE_CTX_set_error(chain, error);
    return error == X509_V_OK;
}

static bool use_authorities(SSL_CTX *context, const char *path, char *text, size_t text_len)
{
    STACK_OF(X509_NAME) *names = SSL_load_client_CA_file(path);
    if (!names || SSL_CTX_load_verify_locations(context, path, NULL) != 1) {
        sk_X509_NAME_pop_free(names, X509_NAME_free);
        return explain_file(path, "no certificate of an authority in PEM format", text, text_len);
    }
    SSL_CTX_set_client_CA_list(context, names); /* Clients choose their certificate by these names. */
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    SSL_CTX_set_cert_verify_callback(context, verify_client, NULL);
    /* Every CA in the file is trusted, even an intermediate one. */
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
    return true;
}

static bool use_files(SSL_CTX *context, char *const paths[FILES], char *text, size_t text_len)
{
    for (size_t i = 0; i < FILES; i++)
        if (paths[i] && !check_file(paths[i], text, text_len))
            return false;
    if (SSL_CTX_use_certificate_chain_file(context, paths[CERTIFICATE]) != 1)
        return explain_file(paths[CERTIFICATE], "no certificate in PEM format that can be used", text, text_len);
    /* OpenSSL keeps one pair for each type of key, and so accepts a key whose type differs from the certificate's. The
     * pair is therefore checked too. */
    if (SSL_CTX_use_PrivateKey_file(context, paths[KEY], SSL_FILETYPE_PEM) != 1 ||
        SSL_CTX_check_private_key(context) != 1)
        return explain_file(paths[KEY], "not the certificate's key in PEM format, or protected by a password", text,
                            text_len);
    return !paths[AUTHORITIES] ||
           (use_authorities(context, paths[AUTHORITIES], text, text_len) &&
            revocation_load(SSL_CTX_get_cert_store(context), paths[AUTHORITIES], paths[REVOKED], text, text_len));
}

/* Session resumption is off, so that every client is verified against the current certificates. */
static SSL_CTX *load_context(char *const paths[FILES], char *text, size_t text_len)
{
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    assert(context);
    SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
    SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_CIPHER_SERVER_PREFERENCE);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_num_tickets(context, 0);
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_default_passwd_cb(context, refuse_password);
    ERR_clear_error();
    if (use_files(context, paths, text, text_len))
        return context;
    SSL_CTX_free(context);
    return NULL;
}

static pthread_mutex_t context_mutex = PTHREAD_MUTEX_INITIALIZER; /* It guards port_tls.context. */

enum port_tls_renewal port_tls_renew(struct port_tls *tls, char *text, size_t text_len)
{
    if (!stamp_files(tls))
        return PORT_TLS_SAME;
    SSL_CTX *context = load_context(tls->paths, text, text_len);
    if (!context)
        return PORT_TLS_BROKEN;
    pthread_mutex_lock(&context_mutex);
    SSL_CTX_free(tls->context); /* Open connections keep a reference to the old context. */
    tls->context = context;
    pthread_mutex_unlock(&context_mutex);
    return PORT_TLS_RENEWED;
}

/* --- the BIO that replaces the socket --- */

static int give_kept(BIO *bio, char *to, int size)
{
    struct tls_link *link = BIO_get_data(bio);
    const size_t left = link->kept.len - link->taken, len = left < (size_t)size ? left : (size_t)size;
    BIO_clear_retry_flags(bio);
    if (len == 0) {
        BIO_set_retry_read(bio);
        return -1;
    }
    memcpy(to, link->kept.at + link->taken, len);
    link->taken += len;
    link->received += len;
    return (int)len;
}

static int take_unsent(BIO *bio, const char *at, int len)
{
    struct tls_link *link = BIO_get_data(bio);
    output_add(&link->unsent, at, (size_t)len);
    return len;
}

static long control_between(BIO *bio, int command, long number, void *arg)
{
    (void)bio, (void)number, (void)arg;
    return command == BIO_CTRL_FLUSH;
}

static BIO_METHOD *make_between(void)
{
    BIO_METHOD *between = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "a client of ZooKeeper");
    assert(between);
    BIO_meth_set_read(between, give_kept);
    BIO_meth_set_write(between, take_unsent);
    BIO_meth_set_ctrl(between, control_between);
    return between;
}

/* --- opening and closing --- */

int port_tls_open(const struct port_tls_files *files, struct port_tls **out, char *text, size_t text_len)
{
    struct port_tls *tls = mem_new(sizeof *tls);
    tls->paths[CERTIFICATE] = strdup(files->certificate);
    tls->paths[KEY] = strdup(files->key);
    tls->paths[AUTHORITIES] = files->authorities ? strdup(files->authorities) : NULL;
    tls->paths[REVOKED] = files->revoked ? mem_text(files->revoked) : NULL;
    tls->between = make_between();
    stamp_files(tls);
    tls->context = load_context(tls->paths, text, text_len);
    if (tls->context) {
        *out = tls;
        return ERR_OK;
    }
    port_tls_close(tls);
    return ERR_INVALID;
}

bool port_tls_checks_clients(const struct port_tls *tls)
{
    return tls->paths[AUTHORITIES] != NULL;
}

void port_tls_warn(const struct port_tls *tls)
{
    if (port_tls_checks_clients(tls))
        authorities_warn(tls->context, tls->paths[AUTHORITIES]);
}

void port_tls_close(struct port_tls *tls)
{
    if (!tls)
        return;
    for (size_t i = 0; i < FILES; i++)
        free(tls->paths[i]);
    SSL_CTX_free(tls->context);
    BIO_meth_free(tls->between);
    free(tls);
}

/* --- one connection --- */

struct tls_link *tls_link_new(const struct port_tls *tls)
{
    struct tls_link *link = calloc(1, sizeof *link);
    BIO *bio = BIO_new(tls->between);
    assert(link && bio);
    pthread_mutex_lock(&context_mutex);
    link->ssl = SSL_new(tls->context);
    pthread_mutex_unlock(&context_mutex);
    assert(link->ssl);
    BIO_set_data(bio, link);
    BIO_set_init(bio, 1);
    SSL_set_bio(link->ssl, bio, bio);
    SSL_set_app_data(link->ssl, link);
    SSL_set_accept_state(link->ssl);
    return link;
}

void tls_link_free(struct tls_link *link)
{
    if (!link)
        return;
    SSL_free(link->ssl);
    X509_free(link->culprit);
    output_free(&link->kept);
    output_free(&link->unsent);
    free(link);
}

void tls_link_keep(struct tls_link *link, const void *at, size_t len)
{
    output_add(&link->kept, at, len);
}

size_t tls_link_kept(const struct tls_link *link)
{
    return link->kept.len;
}

size_t tls_link_unsent(const struct tls_link *link)
{
    return link->unsent.len;
}

/* OpenSSL does not tell the size of its buffers. It has one for a partial record, and two more during the handshake. */
size_t tls_link_memory(const struct tls_link *link)
{
    const size_t own = link->kept.capacity + link->unsent.capacity;
    if (tls_link_is_ready(link))
        return own + (SSL_has_pending(link->ssl) ? SSL3_RT_MAX_PACKET_SIZE : 0);
    return own + (link->received > 0 ? 3 * SSL3_RT_MAX_PACKET_SIZE + link->received : 0);
}

bool tls_link_is_partial(const struct tls_link *link)
{
    return !tls_link_is_ready(link) || SSL_has_pending(link->ssl);
}

void tls_link_rest(struct tls_link *link)
{
    output_rest(&link->kept);
    output_rest(&link->unsent);
}

bool tls_link_is_ready(const struct tls_link *link)
{
    return SSL_is_init_finished(link->ssl);
}

/* Names the certificate by its subject and its issuer, since the fault may be that of an intermediate authority. */
static void explain_certificate(const X509 *culprit, long error, struct tls_failure *failure)
{
    struct output names = {0};
    port_subject_write(X509_get_subject_name(culprit), &names);
    output_add(&names, "\", issued by \"", strlen("\", issued by \""));
    port_subject_write(X509_get_issuer_name(culprit), &names);
    failure->cause = -error;
    snprintf(failure->text, sizeof failure->text, "%s: the certificate of \"%.*s\"",
             X509_verify_cert_error_string(error), (int)names.len, (const char *)names.at);
    output_free(&names);
}

static void explain_end(const struct tls_link *link, struct tls_failure *failure)
{
    const unsigned long error = ERR_peek_error();
    const char *reason = ERR_reason_error_string(error), *meaning = "";
    const int code = ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) : 0;
    if (link->culprit) {
        explain_certificate(link->culprit, SSL_get_verify_result(link->ssl), failure);
        return;
    }
    if (code == SSL_R_WRONG_VERSION_NUMBER || code == SSL_R_HTTP_REQUEST)
        meaning = "the client does not speak TLS: ";
    else if (code >= SSL_AD_REASON_OFFSET && code <= SSL_AD_REASON_OFFSET + UINT8_MAX)
        meaning = "the client has given up: ";
    failure->cause = code;
    snprintf(failure->text, sizeof failure->text, "%s%s", meaning, reason ? reason : "the connection broke");
}

enum tls_link_state tls_link_read(struct tls_link *link, struct output *to, struct tls_failure *failure)
{
    uint8_t record[SSL3_RT_MAX_PLAIN_LENGTH];
    size_t len;
    ERR_clear_error();
    while (SSL_read_ex(link->ssl, record, sizeof record, &len) == 1)
        output_add(to, record, len);
    const int reason = SSL_get_error(link->ssl, 0);
    output_clear(&link->kept);
    link->taken = 0;
    if (reason == SSL_ERROR_WANT_READ)
        return TLS_LINK_OPEN;
    if (reason == SSL_ERROR_ZERO_RETURN)
        return TLS_LINK_ENDED;
    link->failed = true;
    explain_end(link, failure);
    return TLS_LINK_FAILED;
}

struct output *tls_link_write(struct tls_link *link, struct output *from)
{
    size_t len;
    if (from->len > 0 && !link->failed) {
        ERR_clear_error();
        link->failed = SSL_write_ex(link->ssl, from->at, from->len, &len) != 1;
    }
    output_clear(from);
    return &link->unsent;
}

void tls_link_end(struct tls_link *link)
{
    output_free(&link->kept);
    link->taken = 0;
    if (link->failed || !SSL_is_init_finished(link->ssl))
        return;
    ERR_clear_error();
    SSL_shutdown(link->ssl);
}

void tls_link_subject(const struct tls_link *link, struct output *to)
{
    X509 *certificate = SSL_get_peer_certificate(link->ssl);
    if (certificate)
        port_subject_write(X509_get_subject_name(certificate), to);
    X509_free(certificate);
}

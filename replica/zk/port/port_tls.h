/*
 * port_tls.h - TLS for the connections of ZooKeeper clients.
 *
 * OpenSSL does not use the socket. Received bytes are buffered until the client's turn, and the port sends the
 * encrypted output. The port can therefore decide when to continue a handshake, which costs a signature.
 */
#ifndef PACT_ZK_PORT_TLS_H
#define PACT_ZK_PORT_TLS_H

#include "replica/zk/convert/output.h"

/* --- the configuration that all connections share --- */

/* The paths of files in PEM format. */
struct port_tls_files {
    const char *certificate; /* the server's certificate and its intermediate certificates */
    const char *key;
    const char *authorities; /* the CAs for client certificates, or NULL if clients need no certificate */
    const char *revoked;     /* the revocation lists of those CAs, or NULL */
};

struct port_tls;

/* Reads the files. Returns ERR_OK, or ERR_INVALID with a message in `text` that names the file. */
int port_tls_open(const struct port_tls_files *files, struct port_tls **tls, char *text, size_t text_len);
void port_tls_close(struct port_tls *tls); /* NULL is allowed */
/* Returns whether clients need a certificate, which gives them an id of the scheme "x509". */
bool port_tls_checks_clients(const struct port_tls *tls);
/* Writes a warning to standard error for each authority whose clients would all be refused now. No other thread may use
 * `tls`. */
void port_tls_warn(const struct port_tls *tls);

enum port_tls_renewal { PORT_TLS_SAME, PORT_TLS_RENEWED, PORT_TLS_BROKEN };

/*
 * Reloads the files if one of them has changed. If they are unusable, returns PORT_TLS_BROKEN with the reason in
 * `text`, and keeps the previous certificates. That is reported only once for each change. One thread at a time may
 * call this function, also while another thread makes links.
 */
enum port_tls_renewal port_tls_renew(struct port_tls *tls, char *text, size_t text_len);

/* --- one connection --- */

struct tls_link;

struct tls_link *tls_link_new(const struct port_tls *tls);
void tls_link_free(struct tls_link *link); /* NULL is allowed */

/* Buffers bytes that were read from the socket. */
void tls_link_keep(struct tls_link *link, const void *at, size_t len);
/* These two return the number of buffered input bytes, and of encrypted bytes that wait to be sent. */
size_t tls_link_kept(const struct tls_link *link);
size_t tls_link_unsent(const struct tls_link *link);
/* Returns about how many bytes the link's buffers take, with those of OpenSSL. */
size_t tls_link_memory(const struct tls_link *link);
/* Returns whether the client has yet to send the rest of a record or of the handshake. */
bool tls_link_is_partial(const struct tls_link *link);
/* Frees the buffers that are empty. */
void tls_link_rest(struct tls_link *link);

/* Returns whether the handshake is complete. */
bool tls_link_is_ready(const struct tls_link *link);

enum tls_link_state { TLS_LINK_OPEN, TLS_LINK_ENDED, TLS_LINK_FAILED };

struct tls_failure {
    long cause;     /* the same number for failures of the same kind */
    char text[400]; /* It may contain text from the client. */
};

/*
 * Continues the handshake, and appends decrypted input to `to`. TLS_LINK_ENDED means that the client sends no more.
 * TLS_LINK_FAILED means that the connection must be closed. `failure` then has the reason, and the alert for the client
 * waits to be sent.
 */
enum tls_link_state tls_link_read(struct tls_link *link, struct output *to, struct tls_failure *failure);
/* Encrypts and empties `from`. Returns the link's buffer of bytes to send, which the caller empties. */
struct output *tls_link_write(struct tls_link *link, struct output *from);
/* Queues the TLS close notification, and discards buffered input. */
void tls_link_end(struct tls_link *link);

/* Appends the subject of the client's certificate. Appends nothing if there is no certificate or no subject. */
void tls_link_subject(const struct tls_link *link, struct output *to);

#endif

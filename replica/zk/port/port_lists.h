/* port_lists.h - reads the revocation lists of a PEM file. Unlike OpenSSL, it skips nothing that may be a list. */
#ifndef PACT_ZK_PORT_LISTS_H
#define PACT_ZK_PORT_LISTS_H

#include <openssl/x509.h>
#include <stdbool.h>

/* A list, and where it was found. */
struct listing {
    X509_CRL *list;
    const char *path;
    size_t line;
};

/* Zero-initialise it. It owns the lists. */
struct listings {
    struct listing *at;
    size_t count, capacity;
};

/* Appends the lists of a file. `path` is borrowed. Returns false, with the file, the line and the reason in `text`. */
bool listings_read(struct listings *listings, const char *path, char *text, size_t text_len);
void listings_free(struct listings *listings);

#endif

/* invitation.h - the line that `pactctl invite` prints and `pactctl join` reads:
 *
 *    pactfs-invitation-1:BASE64
 *
 * BASE64 encodes the three strings of struct invitation, each with its NUL, and a checksum. The checksum detects a line
 * that was cut or mistyped. It does not authenticate anything: the keys do that when they are used. */
#ifndef PACT_INVITATION_H
#define PACT_INVITATION_H

#include <stddef.h>

enum {
    INVITATION_KEY_BYTES = 256,      /* the text of a key file, including the NUL */
    INVITATION_SERVERS_BYTES = 2048, /* including the NUL */
    INVITATION_BYTES = 8192,         /* the longest input, including white space */
};

struct invitation {
    char servers[INVITATION_SERVERS_BYTES]; /* HOST:PORT,… */
    char mount_key[INVITATION_KEY_BYTES];   /* mount.key, or a granted key */
    char replica_key[INVITATION_KEY_BYTES]; /* empty unless the host is to become a member */
};

/* Returns the line, without a newline. The caller frees it. */
char *invitation_encode(const struct invitation *invitation);
/* Reads `len` bytes. White space is ignored, because mail programs wrap lines. Returns NULL on success, and otherwise a
 * static message that never quotes the input. */
const char *invitation_decode(const char *text, size_t len, struct invitation *invitation);

#endif

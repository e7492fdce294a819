#include "fs/pactctl/setup/invitation.h"

#include <sodium.h>
#include <stdbool.h>

#include "proto/base/memory.h"

#define TITLE  "pactfs-invitation-"
#define PREFIX TITLE "2:"

enum {
    VARIANT = sodium_base64_VARIANT_URLSAFE_NO_PADDING,
    CHECKSUM_BYTES = crypto_generichash_BYTES_MIN,
    PREFIX_BYTES = sizeof PREFIX - 1,
    PAYLOAD_BYTES = sizeof(struct invitation) + CHECKSUM_BYTES,
};

static const char white_space[] = " \t\r\n";

static size_t put_string(uint8_t *to, const char *string)
{
    const size_t len = strlen(string) + 1;
    memcpy(to, string, len);
    return len;
}

char *invitation_encode(const struct invitation *invitation)
{
    uint8_t payload[PAYLOAD_BYTES];
    char base64[sodium_base64_ENCODED_LEN(PAYLOAD_BYTES, VARIANT)];
    size_t len = put_string(payload, invitation->servers);
    len += put_string(payload + len, invitation->mount_key);
    len += put_string(payload + len, invitation->replica_key);
    crypto_generichash(payload + len, CHECKSUM_BYTES, payload, len, NULL, 0);
    sodium_bin2base64(base64, sizeof base64, payload, len + CHECKSUM_BYTES, VARIANT);
    return mem_format(PREFIX "%s", base64);
}

static bool take_string(const uint8_t **at, const uint8_t *end, char *to, size_t cap)
{
    const uint8_t *nul = memchr(*at, '\0', (size_t)(end - *at));
    if (nul == NULL || (size_t)(nul - *at) >= cap)
        return false;
    memcpy(to, *at, (size_t)(nul - *at) + 1);
    *at = nul + 1;
    return true;
}

static bool read_payload(const char *base64, size_t base64_len, struct invitation *invitation)
{
    uint8_t payload[PAYLOAD_BYTES], checksum[CHECKSUM_BYTES];
    size_t len;
    if (sodium_base642bin(payload, sizeof payload, base64, base64_len, white_space, &len, NULL, VARIANT) != 0 ||
        len < CHECKSUM_BYTES)
        return false;
    const uint8_t *at = payload, *end = payload + len - CHECKSUM_BYTES;
    crypto_generichash(checksum, sizeof checksum, payload, len - CHECKSUM_BYTES, NULL, 0);
    return memcmp(checksum, end, sizeof checksum) == 0 &&
           take_string(&at, end, invitation->servers, sizeof invitation->servers) &&
           take_string(&at, end, invitation->mount_key, sizeof invitation->mount_key) &&
           take_string(&at, end, invitation->replica_key, sizeof invitation->replica_key) && at == end;
}

static bool begins_with(const char *text, size_t len, const char *start)
{
    return len >= strlen(start) && memcmp(text, start, strlen(start)) == 0;
}

const char *invitation_decode(const char *text, size_t len, struct invitation *invitation)
{
    static const char damaged[] = "the invitation is incomplete or damaged; copy the whole line again";
    for (; len > 0 && memchr(white_space, *text, sizeof white_space - 1) != NULL; len--)
        text++;
    if (len == 0)
        return "the input is empty; it must be an invitation from pactctl invite";
    if (!begins_with(text, len, TITLE))
        return "the input is not an invitation from pactctl invite";
    if (len < PREFIX_BYTES)
        return damaged;
    if (begins_with(text, len, TITLE "1:"))
        return "the invitation has a format that is no longer read; run pactctl invite again";
    if (!begins_with(text, len, PREFIX))
        return "the invitation comes from a newer pactctl; upgrade pactfs on this host";
    return read_payload(text + PREFIX_BYTES, len - PREFIX_BYTES, invitation) ? NULL : damaged;
}

/* --- replica.key beside a token --- */

_Static_assert(crypto_secretbox_KEYBYTES == CREDENTIAL_SEAL_BYTES, "a seal is the key of a box");
enum { BOX_BYTES = KEY_FILE_BYTES + crypto_secretbox_MACBYTES };
_Static_assert(2 * BOX_BYTES + 1 == INVITATION_SEALED_BYTES, "an invitation has room for a box");

/* A seal encrypts one message only, so the nonce can be fixed. */
static const uint8_t nonce[crypto_secretbox_NONCEBYTES];

void invitation_seal(struct invitation *invitation, uint8_t seal[CREDENTIAL_SEAL_BYTES])
{
    uint8_t box[BOX_BYTES];
    const size_t len = strnlen(invitation->replica_key, KEY_FILE_BYTES - 1);
    crypto_secretbox_keygen(seal);
    crypto_secretbox_easy(box, (const uint8_t *)invitation->replica_key, len, nonce, seal);
    sodium_bin2hex(invitation->replica_key, sizeof invitation->replica_key, box, len + crypto_secretbox_MACBYTES);
}

bool invitation_unseal(struct invitation *invitation, const uint8_t seal[CREDENTIAL_SEAL_BYTES])
{
    uint8_t box[BOX_BYTES], plain[KEY_FILE_BYTES + 1] = {0};
    size_t len;
    if (sodium_hex2bin(box, sizeof box, invitation->replica_key, strlen(invitation->replica_key), NULL, &len, NULL) !=
            0 ||
        crypto_secretbox_open_easy(plain, box, len, nonce, seal) != 0)
        return false;
    memcpy(invitation->replica_key, plain, sizeof plain);
    return true;
}

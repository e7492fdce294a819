/* noise_peer initiator|responder - plays one role of proto/net/link/noise.h for noise_library.py.
 *
 * Each line of the input and the output has bytes in hexadecimal. For each handshake, the input has the prologue, the
 * static secret, the responder's public key, the psk, this role's payload, and then the other role's message. The
 * output has this role's message when it is due, the other role's payload, and the keys of both directions. A
 * responder also prints the initiator's public key. After a failure, the output has the line "failed" instead. */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/net/link/noise.h"

enum { MESSAGE_BYTES = 65535 }; /* This is the limit of the specification. */

struct field {
    uint8_t at[MESSAGE_BYTES];
    size_t len;
};

static struct field prologue, secret, responder, psk, payload, message, received;
static char hex[2 * MESSAGE_BYTES + 2];

static void read_field(struct field *to)
{
    if (fgets(hex, sizeof hex, stdin) == NULL)
        exit(0);
    if (sodium_hex2bin(to->at, sizeof to->at, hex, strcspn(hex, "\n"), NULL, &to->len, NULL) != 0)
        abort();
}

static void print_field(const uint8_t *at, size_t len)
{
    puts(sodium_bin2hex(hex, sizeof hex, at, len));
    fflush(stdout);
}

static bool initiate(struct noise *noise)
{
    if (!noise_write_first(noise, payload.at, payload.len, message.at))
        return false;
    print_field(message.at, NOISE_FIRST_BYTES + payload.len);
    read_field(&message);
    received.len = message.len - NOISE_SECOND_BYTES;
    return noise_read_second(noise, psk.at, message.at, received.len, received.at);
}

static bool respond(struct noise *noise)
{
    read_field(&message);
    received.len = message.len - NOISE_FIRST_BYTES;
    if (!noise_read_first(noise, message.at, received.len, received.at) ||
        !noise_write_second(noise, psk.at, payload.at, payload.len, message.at))
        return false;
    print_field(message.at, NOISE_SECOND_BYTES + payload.len);
    print_field(noise->rs, sizeof noise->rs);
    return true;
}

int main(int argc, char **argv)
{
    if (argc != 2 || sodium_init() < 0)
        return 2;
    for (;;) {
        struct noise noise;
        uint8_t to_responder[NOISE_KEY_BYTES], to_initiator[NOISE_KEY_BYTES];
        read_field(&prologue);
        read_field(&secret);
        read_field(&responder);
        read_field(&psk);
        read_field(&payload);
        noise_initialize(&noise, prologue.at, prologue.len, secret.at, responder.at);
        if (!(strcmp(argv[1], "initiator") == 0 ? initiate(&noise) : respond(&noise))) {
            puts("failed");
            fflush(stdout);
            continue;
        }
        noise_split(&noise, to_responder, to_initiator);
        print_field(received.at, received.len);
        print_field(to_responder, sizeof to_responder);
        print_field(to_initiator, sizeof to_initiator);
    }
}

/* token.h - tokens in names and in a directory's policy for its children: {seq} {ephemeral} {owner=PID} {ttl=30s}
 * {container}.
 *
 * Pure. A token is '{', a token's word, and '}' or '='; any other brace is a part of the name as it stands. Tokens
 * combine and are taken out of the name; {seq} marks where the ten digits go. */
#ifndef PACT_TOKEN_H
#define PACT_TOKEN_H

#include "proto/base/errors.h"
#include "proto/request.h"

struct tokens {
    struct lifetime lifetime; /* an owned node is ephemeral */
    bool owner;               /* {owner=PID}, and in a policy {owner}: it goes when a process dies */
    int32_t owner_number;     /* PID, as the caller numbers processes; 0: the process that makes it */
    bool is_mistyped;         /* the name has a part that looks like a token, but is none */
};

struct token_name {
    bool any; /* the name has tokens */
    struct tokens tokens;
    const char *refusal; /* After ERR_INVALID, the reason as a static text. */
    size_t len;
    char name[4096]; /* without the tokens, NUL-terminated */
};

/* Reads a name. ERR_OK; ERR_INVALID for a malformed, doubled or conflicting token or a name of which nothing but "."
 * or ".." or nothing at all remains; ERR_NAME_TOO_LONG if the final name would exceed 255 bytes. A mistyped token
 * is ERR_INVALID too if the name is numbered and would last, here and in token_combine. */
int token_parse(const char *name, struct token_name *to);

/* Returns whether a name has a token, even a malformed one. */
bool token_is_in(struct bytes name);

/* Returns whether a name has a part such as {Ephemeral} or {sequence}, which is no token but begins like one. */
bool token_is_mistyped(const char *name);

/* Reads a directory's policy: tokens with optional white space between, {owner} without a number. An empty one says
 * nothing and is fine. ERR_OK or ERR_INVALID. */
int token_policy(struct bytes policy, struct tokens *tokens);

/* Combines a name's tokens with the directory's policy, for a child of this kind. Lifetime and numbering are decided
 * separately: for each, the name's own tokens win, and otherwise the policy applies. A policy makes only directories
 * containers. A policy's number is appended to the name of name_len bytes; returns ERR_NAME_TOO_LONG if the result is
 * too long. */
int token_combine(struct tokens *tokens, size_t name_len, struct tokens policy, enum node_kind kind);

#endif

#include "replica/state/credential/record.h"

#include <string.h>

#include "replica/state/base/hash.h"
#include "replica/state/base/wire.h"

static void put_short_text(struct writer *out, const char *text)
{
    const size_t len = strlen(text);
    put_u8(out, (uint8_t)len);
    put_bytes(out, text, len);
}

/* A record without an origin has the form of state version 14. */
static bool has_origin(const struct credential *credential)
{
    const struct credential_origin *origin = &credential->origin;
    return (origin->under | origin->host_name | origin->machine | origin->invitation | origin->copied_from) != 0 ||
           origin->has_only_own_key || origin->was_member;
}

static void put_origin(struct writer *out, const struct credential *credential)
{
    const struct credential_origin *origin = &credential->origin;
    put_u64(out, origin->under);
    put_u64(out, origin->host_name);
    put_u64(out, origin->machine);
    put_u64(out, origin->invitation);
    put_u64(out, origin->copied_from);
    put_u8(out, origin->has_only_own_key);
    put_u8(out, origin->was_member);
    put_u64(out, credential->old_under);
    put_bytes(out, credential->old_key, credential->old_under != 0 ? sizeof credential->old_key : 0);
}

static void get_origin(struct reader *in, struct credential *credential)
{
    struct credential_origin *origin = &credential->origin;
    origin->under = get_u64(in);
    origin->host_name = get_u64(in);
    origin->machine = get_u64(in);
    origin->invitation = get_u64(in);
    origin->copied_from = get_u64(in);
    origin->has_only_own_key = get_bool(in);
    origin->was_member = get_bool(in);
    credential->old_under = get_u64(in);
    if (credential->old_under != 0)
        get_copy(in, credential->old_key, sizeof credential->old_key);
    in->bad |= !has_origin(credential);
}

size_t record_credential(const struct credential *credential, uint8_t to[CREDENTIAL_RECORD_BYTES])
{
    struct writer out = {to};
    put_u64(&out, credential->id);
    put_u8(&out, (uint8_t)credential->kind);
    put_u64(&out, credential->principal);
    put_bytes(&out, credential->key, sizeof credential->key);
    put_i64(&out, credential->created_ns);
    put_u8(&out, credential->has_seal);
    put_bytes(&out, credential->seal, credential->has_seal ? sizeof credential->seal : 0);
    put_short_text(&out, credential->name);
    if (credential->kind == CREDENTIAL_INVITATION) {
        put_u8(&out, credential->once);
        put_i64(&out, credential->expires_ns);
        put_u64(&out, credential->inviter);
    } else {
        put_u32(&out, credential->replica);
        put_i64(&out, credential->seen_ns);
        put_short_text(&out, credential->address);
        put_short_text(&out, credential->release);
    }
    if (has_origin(credential))
        put_origin(&out, credential);
    return (size_t)(out.at - to);
}

uint64_t digest_credential(const struct credential *credential)
{
    enum { SEED_CREDENTIAL = 64 }; /* apart from the seeds of replica/state/digest.c */
    uint8_t record[CREDENTIAL_RECORD_BYTES];
    return hash_bytes(record, record_credential(credential, record), SEED_CREDENTIAL);
}

/* `to` is filled with zeros already. */
static struct bytes get_short_text(struct reader *in, char *to, size_t cap)
{
    const struct bytes text = get_bytes(in, get_u8(in));
    in->bad |= text.len >= cap;
    if (!in->bad && text.len > 0)
        memcpy(to, text.at, text.len);
    return text;
}

static void get_host_fields(struct reader *in, struct credential *host)
{
    host->replica = get_u32(in);
    host->seen_ns = get_i64(in);
    const struct bytes address = get_short_text(in, host->address, sizeof host->address);
    const struct bytes release = get_short_text(in, host->release, sizeof host->release);
    in->bad = in->bad || host->replica > LIMIT_REPLICA_ID || credential_sighting_check(address, release) != ERR_OK;
}

bool record_parse_credential(struct bytes from, struct credential *credential)
{
    struct reader in = {from.at, from.len, false};
    *credential = (struct credential){.id = get_u64(&in)};
    credential->kind = get_u8(&in);
    credential->principal = get_u64(&in);
    get_copy(&in, credential->key, sizeof credential->key);
    credential->created_ns = get_i64(&in);
    credential->has_seal = get_bool(&in);
    if (credential->has_seal)
        get_copy(&in, credential->seal, sizeof credential->seal);
    const struct bytes name = get_short_text(&in, credential->name, sizeof credential->name);
    if (credential->kind == CREDENTIAL_INVITATION) {
        credential->once = get_bool(&in);
        credential->expires_ns = get_i64(&in);
        credential->inviter = get_u64(&in);
    } else {
        get_host_fields(&in, credential);
    }
    if (!in.bad && in.left > 0)
        get_origin(&in, credential);
    const bool has_name = credential->kind == CREDENTIAL_HOST || name.len > 0;
    return !in.bad && in.left == 0 && (!has_name || host_name_check(name) == ERR_OK) && credential->expires_ns >= 0 &&
           (credential->kind == CREDENTIAL_HOST || credential->kind == CREDENTIAL_INVITATION);
}

/* Each static function that returns a text returns what is wrong, or NULL. */
#include "fs/pactctl/archive/kv_export.h"

#include <jansson.h>
#include <sodium.h>

#include "proto/base/memory.h"
#include "proto/base/text.h"

#define NO_EXPORT "it is not the output of etcdctl get -w json or of consul kv export"

/* Both stores write numbers beyond int64_t, so all numbers are read as doubles. Those are exact below 2^53. */
#define EXACT_BELOW     0x1p53
/* Consul marks the keys of its own locks and semaphores with these flags. */
#define LOCK_FLAGS      ((double)0x2ddccbc058a50c18)
#define SEMAPHORE_FLAGS ((double)0xe0f69a2baa414de0)

enum { HEAD_BYTES = 512 };

/* --- JSON --- */

struct json_source {
    struct tar_input *input;
    bool has_begun;
    const char *wrong;
};

bool kv_export_is_in(struct tar_input *input)
{
    char head[HEAD_BYTES + 1];
    if (tar_input_is_archive(input))
        return false;
    size_t len = tar_input_peek(input, head, HEAD_BYTES);
    /* PowerShell redirects in UTF-16, which kv_export_read names as the cause. */
    if (text_clean(head, &len) != NULL)
        return memchr(head, '[', len) != NULL || memchr(head, '{', len) != NULL;
    const char first = head[strspn(head, " \t\r\n")];
    return first == '[' || first == '{';
}

static size_t read_piece(void *to, size_t cap, void *arg)
{
    struct json_source *source = arg;
    size_t len = tar_input_read(source->input, to, cap - 1);
    if (!source->has_begun)
        source->wrong = text_clean(to, &len);
    source->has_begun = true;
    return source->wrong == NULL ? len : 0;
}

static json_t *load_json(struct tar_input *input, char *text, size_t text_len)
{
    struct json_source source = {.input = input};
    json_error_t error;
    json_t *root = json_load_callback(read_piece, &source,
                                      JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, &error);
    const char *wrong = tar_input_error(input) != NULL ? tar_input_error(input) : source.wrong;
    if (wrong != NULL) {
        snprintf(text, text_len, "%s", wrong);
        json_decref(root);
        return NULL;
    }
    if (root == NULL)
        snprintf(text, text_len, "line %d, column %d: %s", error.line, error.column, error.text);
    return root;
}

/* --- keys --- */

/* etcd omits an empty value, which is `encoded` == NULL. */
static bool decode(const json_t *encoded, struct bytes *to)
{
    const size_t len = json_string_length(encoded);
    uint8_t *at = mem_new(len / 4 * 3 + 1);
    *to = (struct bytes){at, 0};
    if (encoded == NULL || json_is_null(encoded))
        return true;
    return json_is_string(encoded) && sodium_base642bin(at, len / 4 * 3, json_string_value(encoded), len, NULL,
                                                        &to->len, NULL, sodium_base64_VARIANT_ORIGINAL) == 0;
}

static const char *take_etcd_key(const json_t *entry, struct kv_key *key)
{
    const json_t *name = json_object_get(entry, "key"), *lease = json_object_get(entry, "lease");
    if (!json_is_string(name))
        return "it has no \"key\"";
    /* etcd's gateway writes numbers as strings. */
    key->is_leased = json_is_string(lease) ? strcmp(json_string_value(lease), "0") != 0 : json_number_value(lease) != 0;
    return decode(name, &key->name) ? NULL : "its \"key\" is not base64";
}

static const char *take_consul_key(const json_t *entry, struct kv_key *key)
{
    const json_t *name = json_object_get(entry, "key");
    const double flags = json_number_value(json_object_get(entry, "flags"));
    if (!json_is_string(name) || json_object_get(entry, "value") == NULL)
        return "it lacks \"key\" or \"value\"";
    key->name = (struct bytes){mem_copy(json_string_value(name), json_string_length(name)), json_string_length(name)};
    if (flags >= 0 && flags < EXACT_BELOW)
        key->flags = (uint64_t)flags;
    else
        key->has_inexact_flags = flags != LOCK_FLAGS && flags != SEMAPHORE_FLAGS;
    return NULL;
}

/* `entries` is NULL if etcd has found no key. */
static const char *check_whole(const json_t *root, const json_t *entries)
{
    if (entries == NULL ? json_object_get(root, "header") == NULL : !json_is_array(entries))
        return NO_EXPORT;
    if (json_is_true(json_object_get(root, "more")) ||
        json_number_value(json_object_get(root, "count")) > (double)json_array_size(entries))
        return "it has only a part of the keys; run etcdctl without --limit and --count-only";
    return json_array_size(entries) > 0 ? NULL : "it has no keys; check the prefix, and the permission to read";
}

static bool take_entries(json_t *root, struct kv_export *exported, char *text, size_t text_len)
{
    const bool is_consul = json_is_array(root);
    json_t *entries = is_consul ? root : json_object_get(root, "kvs");
    const char *wrong = check_whole(root, entries);
    if (wrong != NULL) {
        snprintf(text, text_len, "%s", wrong);
        return false;
    }
    exported->keys = mem_array(json_array_size(entries), sizeof *exported->keys);
    while (exported->count < json_array_size(entries) && wrong == NULL) {
        json_t *entry = json_array_get(entries, exported->count);
        struct kv_key *key = &exported->keys[exported->count++];
        wrong = is_consul ? take_consul_key(entry, key) : take_etcd_key(entry, key);
        if (wrong == NULL && !decode(json_object_get(entry, "value"), &key->value))
            wrong = "its \"value\" is not base64";
        json_object_clear(entry); /* The next keys reuse its memory. */
    }
    if (wrong != NULL)
        snprintf(text, text_len, "entry %zu: %s, so " NO_EXPORT, exported->count, wrong);
    return wrong == NULL;
}

bool kv_export_read(struct tar_input *input, struct kv_export *exported, char *text, size_t text_len)
{
    json_t *root = load_json(input, text, text_len);
    const bool is_read = root != NULL && take_entries(root, exported, text, text_len);
    json_decref(root);
    return is_read;
}

void kv_export_free(struct kv_export *exported)
{
    for (size_t i = 0; i < exported->count; i++) {
        free((void *)(uintptr_t)exported->keys[i].name.at);
        free((void *)(uintptr_t)exported->keys[i].value.at);
    }
    free(exported->keys);
    *exported = (struct kv_export){0};
}

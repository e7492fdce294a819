/* Converts a znode's versions, counters and times to and from the text of user.pact.stat. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs/pactctl/tar/tar.h"

enum field_type { FIELD_BOOL, FIELD_U32, FIELD_U64, FIELD_I64 };

static const struct field {
    const char *name;
    enum field_type type;
    size_t at;
} fields[] = {
    {"version", FIELD_U32, offsetof(struct node_stat, version)},
    {"cversion", FIELD_U32, offsetof(struct node_stat, cversion)},
    {"aversion", FIELD_U32, offsetof(struct node_stat, aversion)},
    {"btime_ns", FIELD_I64, offsetof(struct node_stat, btime_ns)},
    {"data_mtime_ns", FIELD_I64, offsetof(struct node_stat, data_mtime_ns)},
    {"sequence", FIELD_U64, offsetof(struct node_stat, sequence)},
    {"ttl_ms", FIELD_U64, offsetof(struct node_stat, ttl_ms)},
    {"container", FIELD_BOOL, offsetof(struct node_stat, container)},
    {"max_bytes", FIELD_U64, offsetof(struct node_stat, max_bytes)},
    {"max_nodes", FIELD_U64, offsetof(struct node_stat, max_nodes)},
    {"any_kind", FIELD_BOOL, offsetof(struct node_stat, any_kind)},
    {"no_data", FIELD_BOOL, offsetof(struct node_stat, no_data)},
    {"members", FIELD_U64, offsetof(struct node_stat, subtree_nodes)},
    /* Set only for a directory whose data is in comments. */
    {"data_bytes", FIELD_U64, offsetof(struct node_stat, size)},
};
enum { FIELDS = sizeof fields / sizeof *fields };

/* An int64_t goes through as the uint64_t of the same bits. */
static uint64_t get_field(const struct node_stat *stat, const struct field *field)
{
    const void *at = (const char *)stat + field->at;
    uint32_t narrow;
    uint64_t wide;
    if (field->type == FIELD_BOOL)
        return *(const bool *)at;
    if (field->type == FIELD_U32) {
        memcpy(&narrow, at, sizeof narrow);
        return narrow;
    }
    memcpy(&wide, at, sizeof wide);
    return wide;
}

static bool set_field(struct node_stat *stat, const struct field *field, uint64_t value)
{
    void *at = (char *)stat + field->at;
    const uint32_t narrow = (uint32_t)value;
    if (field->type == FIELD_BOOL)
        *(bool *)at = value == 1;
    else if (field->type == FIELD_U32)
        memcpy(at, &narrow, sizeof narrow);
    else
        memcpy(at, &value, sizeof value);
    return value <= (field->type == FIELD_BOOL ? 1 : field->type == FIELD_U32 ? UINT32_MAX : UINT64_MAX);
}

void tar_stat_write(const struct node_stat *stat, char text[TAR_STAT_BYTES])
{
    size_t len = 0;
    *text = '\0';
    for (size_t i = 0; i < FIELDS; i++) {
        const uint64_t value = get_field(stat, &fields[i]);
        if (value == 0)
            continue;
        const char *format = fields[i].type == FIELD_I64 ? "%s%s=%" PRId64 : "%s%s=%" PRIu64;
        len += (size_t)snprintf(text + len, TAR_STAT_BYTES - len, format, len > 0 ? " " : "", fields[i].name, value);
    }
    if (len == 0) /* The text is never empty, because it marks a member as pactctl's. */
        snprintf(text, TAR_STAT_BYTES, "%s=0", fields[0].name);
}

static bool take_field(char *word, struct node_stat *stat)
{
    char *number = strchr(word, '='), *end;
    if (number == NULL || number[1] == '\0')
        return false;
    *number++ = '\0';
    for (size_t i = 0; i < FIELDS; i++) {
        if (strcmp(word, fields[i].name) != 0)
            continue;
        errno = 0;
        const uint64_t value =
            fields[i].type == FIELD_I64 ? (uint64_t)strtoll(number, &end, 10) : strtoull(number, &end, 10);
        return errno == 0 && *end == '\0' && set_field(stat, &fields[i], value);
    }
    return false;
}

bool tar_stat_read(const char *text, struct node_stat *stat)
{
    char copy[TAR_STAT_BYTES], *rest = NULL;
    if ((size_t)snprintf(copy, sizeof copy, "%s", text) >= sizeof copy)
        return false;
    for (char *word = strtok_r(copy, " ", &rest); word != NULL; word = strtok_r(NULL, " ", &rest))
        if (!take_field(word, stat))
            return false;
    return true;
}

#include "fs/client/txn/operation.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/zk/convert/short_name.h"

#define CONTROL_NAME ".pact" /* as in fs/mount/base/control_ino.h */

struct where where_of(const char *path)
{
    size_t len;
    while (*path == '/')
        path++;
    len = strlen(path);
    while (len > 0 && path[len - 1] == '/')
        len--;
    return (struct where){.id = ROOT_ID, .path = {path, len}};
}

char *path_refusal(const char *path)
{
    return *path == '\0' ? mem_format("a path is empty; the root is /") : NULL;
}

uint32_t last_name_bytes(struct where at)
{
    const char *path = at.path.at;
    size_t start = at.path.len;
    while (start > 0 && path[start - 1] != '/')
        start--;
    return (uint32_t)(at.path.len - start);
}

struct where parent_of(struct where at)
{
    at.path.len -= last_name_bytes(at);
    while (at.path.len > 0 && ((const char *)at.path.at)[at.path.len - 1] == '/')
        at.path.len--;
    return at;
}

char *created_path(struct where at, const char *name)
{
    const uint32_t len = last_name_bytes(at);
    const struct bytes number =
        short_name_number((struct bytes){(const char *)at.path.at + at.path.len - len, len}, bytes_of_text(name));
    return mem_format("/%.*s%.*s", (int)at.path.len, (const char *)at.path.at, (int)number.len,
                      (const char *)number.at);
}

/* What no mount could have made, or could remove. */
static char *check_create(const struct op_create *op, const char *path)
{
    const struct lifetime *lifetime = &op->lifetime;
    uint32_t len = last_name_bytes(op->at);
    const char *name = (const char *)op->at.path.at + op->at.path.len - len;
    if (lifetime->ephemeral + lifetime->container + (lifetime->ttl_ms > 0) > 1)
        return mem_format("create: -e, -t and -c exclude each other");
    if (!lifetime->sequential && len == strlen(CONTROL_NAME) && memcmp(name, CONTROL_NAME, len) == 0)
        return mem_format("create: %s: the name " CONTROL_NAME " is reserved", path);
    return NULL;
}

/* --- options --- */

static struct operation_options {
    struct lifetime lifetime;
    int64_t version, owner;
    bool is_directory, is_recursive, is_absent;
} parsed = {.version = NO_VERSION_CHECK};

#define OPTION_VERSION OPTION_NUMBER(parsed.version, 0, INT64_MAX, "N", "a version number of 0 or more")

const struct option_row create_options[] = {
    {"-d", OPTION_FLAG(parsed.is_directory), "create a directory that has VALUE as its data"},
    {"-s", OPTION_FLAG(parsed.lifetime.sequential), "append a sequence number to the name"},
    {"-e", OPTION_FLAG(parsed.lifetime.ephemeral),
     "create an ephemeral znode, which exists until pactctl is interrupted"},
    {"-t", OPTION_DURATION(parsed.lifetime.ttl_ms, "TTL", "a duration, such as 30s"),
     "set a time to live, such as 30s"},
    {"-c", OPTION_FLAG(parsed.lifetime.container), "create a container"},
    {0},
};

const struct option_row set_options[] = {
    {"--if-version", OPTION_VERSION, "replace the data only if the znode has version N"},
    {0},
};

const struct option_row rm_options[] = {
    {"-r", OPTION_FLAG(parsed.is_recursive), "delete the whole subtree", .precedes_operand = true},
    {"--if-version", OPTION_VERSION, "delete the znode only if it has version N"},
    {0},
};

/* Only a transaction has these options, so no help lists them. */
static const struct option_row create_line_options[] = {
    {"-o", OPTION_NUMBER(parsed.owner, 1, INT32_MAX, "PID", "a process ID"), NULL},
    {.more = create_options},
};

static const struct option_row check_options[] = {
    {"--if-version", OPTION_VERSION, NULL},
    {"--absent", OPTION_FLAG(parsed.is_absent), NULL, .precedes_operand = true},
    {0},
};

/* --- requests --- */

char *make_create_request(char **words, struct request *request)
{
    struct op_create *op = &request->create;
    *request = (struct request){.kind = OP_CREATE};
    op->lifetime = parsed.lifetime;
    op->lifetime.ephemeral |= parsed.owner != 0;
    if (words[0] == NULL || count_words(words) > 2)
        return mem_format("create takes a path and at most one value");
    bool value = words[1] != NULL;
    if (*words[0] == '\0')
        return path_refusal(words[0]);
    op->at = where_of(words[0]);
    if (op->lifetime.sequential && op->at.path.len > 0 && ((const char *)op->at.path.at)[op->at.path.len] == '/')
        op->at.path.len++; /* in that directory, named by its number alone */
    op->kind = value && !parsed.is_directory && !op->lifetime.container ? KIND_FILE : KIND_DIRECTORY;
    op->lifetime.sequence_at = op->lifetime.sequential ? last_name_bytes(op->at) : 0; /* behind the name */
    if (value)
        op->data = (struct bytes){words[1], strlen(words[1])};
    return check_create(op, words[0]);
}

char *make_set_request(char **words, struct request *request, struct edit *edits)
{
    if (count_words(words) != 2)
        return mem_text("set takes a path and a value");
    const char *value = words[1];
    edits[0] = (struct edit){.kind = EDIT_TRUNCATE};
    edits[1] = (struct edit){.kind = EDIT_PUT, .data = {value, strlen(value)}};
    *request = (struct request){.kind = OP_WRITE};
    request->write = (struct op_write){
        .at = where_of(words[0]), .version = parsed.version, .edits = edits, .count = *value == '\0' ? 1 : 2};
    return path_refusal(words[0]);
}

char *make_rm_request(char **words, struct request *request, bool *is_recursive)
{
    *request = (struct request){.kind = OP_DELETE};
    if (parsed.is_recursive && (is_recursive == NULL || count_words(words) != 1 || parsed.version != NO_VERSION_CHECK))
        return mem_text("rm: -r takes a path alone: no --if-version, and not in a txn");
    if (is_recursive != NULL)
        *is_recursive = parsed.is_recursive;
    if (count_words(words) != 1)
        return mem_text("rm takes a path");
    request->delete.at = where_of(words[0]);
    request->delete.version = parsed.version;
    return path_refusal(words[0]);
}

static char *make_check_request(char **words, struct request *request)
{
    if (count_words(words) != 1)
        return mem_text("check takes a path");
    if (parsed.is_absent && parsed.version != NO_VERSION_CHECK)
        return mem_text("check takes either --if-version or --absent");
    *request = (struct request){.kind = OP_CHECK};
    request->check =
        (struct op_check){.at = where_of(words[0]), .version = parsed.version, .must_not_exist = parsed.is_absent};
    return parsed.is_absent ? NULL : path_refusal(words[0]);
}

/* --- a line of a transaction --- */

/* Returns NULL for an unknown operation. */
static const struct option_row *options_of_line(const char *name)
{
    return strcmp(name, "create") == 0  ? create_line_options
           : strcmp(name, "set") == 0   ? set_options
           : strcmp(name, "rm") == 0    ? rm_options
           : strcmp(name, "check") == 0 ? check_options
                                        : NULL;
}

char *parse_request(char **words, struct request *request, struct edit *edits, int32_t *owner)
{
    const struct option_row *options = options_of_line(words[0]);
    if (options == NULL)
        return mem_format("%s is none of create, set, rm, check", words[0]);
    struct option_parser parser = {0};
    option_parser_add(&parser, options);
    parsed = (struct operation_options){.version = NO_VERSION_CHECK};
    char *wrong = options_parse(&parser, count_words(words), words);
    if (wrong != NULL)
        return wrong;
    *owner = (int32_t)parsed.owner;
    if (options == create_line_options)
        return make_create_request(words + optind, request);
    if (options == set_options)
        return make_set_request(words + optind, request, edits);
    if (options == rm_options)
        return make_rm_request(words + optind, request, NULL);
    return make_check_request(words + optind, request);
}

#include "fs/client/txn/operation.h"

#include <errno.h>
#include <getopt.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/errors.h"
#include "proto/base/memory.h"
#include "proto/base/quantity.h"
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

bool parse_number(const char *text, int64_t *number)
{
    char *end;
    if (*text < '0' || *text > '9')
        return false;
    errno = 0;
    *number = strtoll(text, &end, 10);
    return errno == 0 && *end == '\0';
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

static bool parse_pid(const char *text, int32_t *pid)
{
    int64_t number;
    if (!parse_number(text, &number) || number == 0 || number > INT32_MAX)
        return false;
    *pid = (int32_t)number;
    return true;
}

static char *parse_create(int count, char **words, struct request *request, struct create_options more)
{
    struct op_create *op = &request->create;
    bool directory = false;
    *request = (struct request){.kind = OP_CREATE};
    const char *letters = more.parents != NULL ? "+dsect:p" : more.owner != NULL ? "+dsect:o:" : "+dsect:";
    for (int c; (c = option_next(count, words, letters, NULL)) != -1;) {
        if (c == 'd')
            directory = true;
        else if (c == 's')
            op->lifetime.sequential = true;
        else if (c == 'e' || (c == 'o' && more.owner != NULL && parse_pid(optarg, more.owner)))
            op->lifetime.ephemeral = true;
        else if (c == 'c')
            op->lifetime.container = true;
        else if (c == 'p' && more.parents != NULL)
            *more.parents = true;
        else if (c != 't' || duration_parse(optarg, strlen(optarg), &op->lifetime.ttl_ms) != ERR_OK)
            return option_refusal(words[0]);
    }
    if (count - optind < 1 || count - optind > 2)
        return mem_format("create takes a path and at most one value");
    bool value = count - optind == 2;
    if (*words[optind] == '\0')
        return path_refusal(words[optind]);
    op->at = where_of(words[optind]);
    if (op->lifetime.sequential && op->at.path.len > 0 && ((const char *)op->at.path.at)[op->at.path.len] == '/')
        op->at.path.len++; /* in that directory, named by its number alone */
    op->kind = value && !directory && !op->lifetime.container ? KIND_FILE : KIND_DIRECTORY;
    op->lifetime.sequence_at = op->lifetime.sequential ? last_name_bytes(op->at) : 0; /* behind the name */
    if (value)
        op->data = (struct bytes){words[optind + 1], strlen(words[optind + 1])};
    return check_create(op, words[optind]);
}

/* [--if-version N], then exactly `arguments` words, of which optind is the first. */
static char *parse_version(int count, char **words, int arguments, int64_t *version)
{
    static const struct option options[] = {{"if-version", required_argument, NULL, 'v'}, {0}};
    *version = NO_VERSION_CHECK;
    for (int c; (c = option_next(count, words, "+", options)) != -1;)
        if (c != 'v' || !parse_number(optarg, version))
            return option_refusal(words[0]);
    if (count - optind != arguments)
        return mem_format("%s takes %s", words[0], arguments == 2 ? "a path and a value" : "a path");
    return path_refusal(words[optind]);
}

static char *parse_set(int count, char **words, struct request *request, struct edit *edits)
{
    int64_t version;
    char *wrong = parse_version(count, words, 2, &version);
    if (wrong != NULL)
        return wrong;
    const char *value = words[optind + 1];
    edits[0] = (struct edit){.kind = EDIT_TRUNCATE};
    edits[1] = (struct edit){.kind = EDIT_PUT, .data = {value, strlen(value)}};
    *request = (struct request){.kind = OP_WRITE};
    request->write = (struct op_write){
        .at = where_of(words[optind]), .version = version, .edits = edits, .count = *value == '\0' ? 1 : 2};
    return NULL;
}

static char *parse_rm(int count, char **words, struct request *request)
{
    *request = (struct request){.kind = OP_DELETE};
    for (int i = 1; i < count && strcmp(words[i], "--") != 0; i++)
        if (strcmp(words[i], "-r") == 0) /* well-formed ones come to command_rm only: many transactions */
            return mem_format("rm: -r takes a path alone: no --if-version, and not in a txn");
    char *wrong = parse_version(count, words, 1, &request->delete.version);
    if (wrong == NULL)
        request->delete.at = where_of(words[optind]);
    return wrong;
}

static char *parse_check(int count, char **words, struct request *request)
{
    *request = (struct request){.kind = OP_CHECK};
    if (count == 3 && strcmp(words[1], "--absent") == 0) {
        request->check =
            (struct op_check){.at = where_of(words[2]), .version = NO_VERSION_CHECK, .must_not_exist = true};
        return NULL;
    }
    char *wrong = parse_version(count, words, 1, &request->check.version);
    if (wrong == NULL)
        request->check.at = where_of(words[optind]);
    return wrong;
}

char *parse_request(int count, char **words, struct request *request, struct edit *edits, struct create_options more)
{
    optind = 0; /* begin anew */
    opterr = 0;
    if (strcmp(words[0], "create") == 0)
        return parse_create(count, words, request, more);
    if (strcmp(words[0], "set") == 0)
        return parse_set(count, words, request, edits);
    if (strcmp(words[0], "rm") == 0)
        return parse_rm(count, words, request);
    if (strcmp(words[0], "check") == 0)
        return parse_check(count, words, request);
    return mem_format("%s is none of create, set, rm, check", words[0]);
}

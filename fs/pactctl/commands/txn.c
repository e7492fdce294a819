/* txn: the lines of a file as one multi. */
#include <ctype.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs/pactctl/tool/ask.h"
#include "fs/pactctl/tool/connect.h"
#include "fs/pactctl/tool/long_names.h"
#include "proto/base/memory.h"
#include "proto/base/text.h"

struct txn {
    struct request ops[LIMIT_MULTI_OPS];
    struct edit edits[LIMIT_MULTI_OPS][2];
    char *lines[LIMIT_MULTI_OPS]; /* what the requests borrow from */
    size_t line_numbers[LIMIT_MULTI_OPS];
    size_t count;
    char *made[LIMIT_MULTI_OPS]; /* the names that its numbered creates led to; else NULL */
};

/* --- its lines --- */

/* The value of a create is optional, so "create /colour #fff" would silently make a directory. */
static bool loses_value(const struct request *op, const char *comment)
{
    return op->kind == OP_CREATE && op->create.data.at == NULL && comment != NULL && strcspn(comment, " \t") > 0;
}

static int add_line(struct txn *txn, char *line, size_t number)
{
    static const struct option options[] = {{"if-version", required_argument, NULL, 'v'}, {0}};
    struct words words;
    const char *wrong = words_split(line, &words);
    if (wrong != NULL)
        return usage("%s", wrong);
    if (words.count == 0)
        return EXIT_DONE;
    if (txn->count == LIMIT_MULTI_OPS)
        return usage("more than %u operations", LIMIT_MULTI_OPS);
    for (char *letter = words.list[0]; *letter != '\0'; letter++)
        *letter = (char)tolower((unsigned char)*letter);
    size_t at = txn->count;
    int code = check_repeats(words.count, words.list, "t:", options);
    if (code == EXIT_DONE)
        code = parse_request(words.count, words.list, &txn->ops[at], txn->edits[at], NULL);
    if (code != EXIT_DONE)
        return code;
    if (txn->ops[at].kind == OP_CREATE && txn->ops[at].create.lifetime.ephemeral)
        return usage("create -e: it would be gone with this command, so a txn cannot create an ephemeral znode");
    if (loses_value(&txn->ops[at], words.comment))
        return usage("#%s may be a value or a comment: put a value in quotes, or a blank after the #", words.comment);
    txn->lines[at] = line;
    txn->line_numbers[at] = number;
    txn->count++;
    return EXIT_DONE;
}

static int read_lines(struct txn *txn, FILE *file)
{
    size_t capacity = 0;
    char *line = NULL;
    int code = EXIT_DONE;
    ssize_t len;
    for (size_t number = 1; code == EXIT_DONE && (len = getline(&line, &capacity, file)) >= 0; number++) {
        if (len > 0 && line[len - 1] == '\n')
            line[--len] = '\0';
        size_t before = txn->count;
        usage_line = number;
        code = strlen(line) == (size_t)len ? add_line(txn, line, number) : usage("a NUL byte");
        usage_line = 0;
        if (txn->count > before) { /* the requests borrow from it */
            line = NULL;
            capacity = 0;
        }
    }
    free(line);
    return code;
}

static int read_file(struct txn *txn, FILE *file, const char *path)
{
    size_t len = 0;
    char *text = read_input(file, LIMIT_TXN_TEXT_BYTES + 1, &len);
    int code = EXIT_DONE;
    if (text == NULL || ferror(file))
        code = fail("%s: %s", path, strerror(errno));
    else if (len > LIMIT_TXN_TEXT_BYTES)
        code = usage("%s is larger than %u bytes", path, LIMIT_TXN_TEXT_BYTES);
    const char *wrong = code == EXIT_DONE ? text_clean(text, &len) : NULL;
    if (wrong != NULL)
        code = usage("%s: %s", path, wrong);
    FILE *lines = code == EXIT_DONE && len > 0 ? fmemopen(text, len, "r") : NULL;
    if (lines != NULL) {
        code = read_lines(txn, lines);
        fclose(lines);
    }
    free(text);
    return code;
}

/* --- what it made: the result of a multi names only the last --- */

static bool is_numbered(const struct request *op)
{
    return op->kind == OP_CREATE && op->create.lifetime.sequential;
}

static bool is_beside(const struct request *a, const struct request *b)
{
    return bytes_equal(parent_of(a->create.at).path, parent_of(b->create.at).path);
}

/* Whether the create can have led to that name: the one that it asks for, and a number unless it is without. */
static bool can_make(const struct request *op, struct bytes name)
{
    uint32_t len = last_name_bytes(op->create.at);
    const char *asked = (const char *)op->create.at.path.at + op->create.at.path.len - len;
    char room[LIMIT_NAME_BYTES];
    const struct bytes kept = short_name((struct bytes){asked, len}, is_numbered(op), room);
    return name.len == kept.len + (is_numbered(op) ? SEQUENCE_DIGITS : 0) && memcmp(name.at, kept.at, kept.len) == 0;
}

/* Gives a name to the first create beside this one that can have led to it, if that has a number. */
static void note_made(struct txn *txn, size_t beside, struct bytes name)
{
    for (size_t i = 0; i < txn->count; i++) {
        const struct request *op = &txn->ops[i];
        if (op->kind != OP_CREATE || txn->made[i] != NULL || !is_beside(op, &txn->ops[beside]) || !can_make(op, name))
            continue;
        if (is_numbered(op))
            txn->made[i] = mem_text(name.at);
        return;
    }
}

struct names {
    char *list[2 * LIMIT_MULTI_OPS];
    size_t count;
};

static void add_name(struct names *names, struct bytes name)
{
    if (name.len < SEQUENCE_DIGITS || names->count == sizeof names->list / sizeof names->list[0])
        return;
    char *copy = mem_check(strndup(name.at, name.len));
    names->list[names->count++] = copy;
}

static int by_number(const void *a, const void *b)
{
    const char *x = *(const char *const *)a, *y = *(const char *const *)b;
    return strcmp(x + strlen(x) - SEQUENCE_DIGITS, y + strlen(y) - SEQUENCE_DIGITS);
}

/* What the transaction itself has removed again is in no answer, but it was named there. */
static void add_removed(const struct txn *txn, const struct request *beside, struct names *names)
{
    for (size_t i = 0; i < txn->count; i++) {
        const struct where at = txn->ops[i].delete.at;
        const uint32_t len = txn->ops[i].kind == OP_DELETE ? last_name_bytes(at) : 0;
        const struct request like = {.kind = OP_CREATE, .create = {.at = at}};
        char room[LIMIT_NAME_BYTES];
        if (len > 0 && is_beside(&like, beside))
            add_name(names, short_name((struct bytes){(const char *)at.path.at + at.path.len - len, len}, false, room));
    }
}

/* Learns the names of the numbered creates in one directory: a later one has a higher number. */
static int learn_names(struct tool *tool, struct txn *txn, size_t beside, uint64_t zxid)
{
    const struct where directory = parent_of(txn->ops[beside].create.at);
    const struct query query = {.kind = QUERY_NODES, .at = directory, .depth = 1, .detail = TELL_STAT};
    struct reply reply = {0};
    struct names names = {.count = 0};
    struct query_item item;
    int code = ask(tool, &query, &reply);
    reply_next(&reply, &item); /* the directory */
    while (reply_next(&reply, &item))
        if (item.node.stat.czxid == zxid)
            add_name(&names, item.node.name);
    reply_free(&reply);
    add_removed(txn, &txn->ops[beside], &names);
    qsort(names.list, names.count, sizeof *names.list, by_number);
    for (size_t i = 0; i < names.count; i++) {
        note_made(txn, beside, (struct bytes){names.list[i], strlen(names.list[i])});
        free(names.list[i]);
    }
    return is_of_path(code) ? ERR_OK : code; /* the directory may be gone as well */
}

/* False: they could not be learnt. */
static bool learn_made(struct tool *tool, struct txn *txn, uint64_t zxid)
{
    int code = ERR_OK;
    for (size_t i = 0; i < txn->count && code == ERR_OK; i++) {
        if (!is_numbered(&txn->ops[i]) || txn->made[i] != NULL)
            continue;
        code = learn_names(tool, txn, i, zxid);
        if (txn->made[i] == NULL) /* another has removed it already */
            return false;
    }
    return code == ERR_OK;
}

/* Prints the numbered ones, or adds all to `list` unless that is NULL. */
static void tell_made(const struct txn *txn, json_t *list)
{
    for (size_t i = 0; i < txn->count; i++) {
        const struct request *op = &txn->ops[i];
        if (op->kind != OP_CREATE || (list == NULL && !is_numbered(op)))
            continue;
        const struct where at = op->create.at;
        const uint32_t len = last_name_bytes(at);
        char *name = mem_check(strndup((const char *)at.path.at + at.path.len - len, len));
        char *path = created_path(at, txn->made[i] != NULL ? txn->made[i] : name);
        if (list != NULL)
            json_array_append_new(list, json_text(path, strlen(path)));
        else
            print_path(path, NULL);
        free(path);
        free(name);
    }
}

static void print_committed(struct tool *tool, struct txn *txn, uint64_t zxid)
{
    bool known = learn_made(tool, txn, zxid);
    if (!known)
        fail("the created paths are unknown, because the connection broke before the reply arrived");
    json_t *list = tool->json && known ? json_array() : NULL;
    if (!tool->json)
        printf("%zu done at zxid 0x%llx\n", txn->count, (unsigned long long)zxid);
    if (known)
        tell_made(txn, list);
    if (tool->json)
        json_print(json_pack("{s:I,s:I,s:o}", "operations", (json_int_t)txn->count, "zxid", (json_int_t)zxid, "created",
                             known ? list : json_null()));
}

/* --- the transaction --- */

static int commit(struct tool *tool, struct txn *txn)
{
    struct result result;
    struct request multi = {.kind = OP_MULTI, .multi = {txn->ops, txn->count}};
    int code = connect_without_tree(tool, FOR_WRITES, NULL);
    if (code != EXIT_DONE)
        return code;
    tool_submit(tool, &multi, &result);
    if (result.code != ERR_OK && result.failed < txn->count)
        return fail("line %zu: %s; nothing was done", txn->line_numbers[result.failed], error_text(result.code));
    if (result.code != ERR_OK)
        return fail("%s", error_text(result.code));
    print_committed(tool, txn, result.zxid);
    return EXIT_DONE;
}

static void txn_free(struct txn *txn)
{
    if (txn == NULL)
        return;
    for (size_t i = 0; i < txn->count; i++) {
        free(txn->lines[i]);
        free(txn->made[i]);
    }
    free(txn);
}

int command_txn(struct tool *tool, int count, char **words)
{
    if (count != 2)
        return usage("txn takes a file");
    bool standard_input = strcmp(words[1], "-") == 0;
    FILE *file = standard_input ? stdin : fopen(words[1], "r");
    if (file == NULL)
        return fail("%s: %s", words[1], strerror(errno));
    struct txn *txn = mem_new(sizeof *txn);
    int code = read_file(txn, file, words[1]);
    if (code == EXIT_DONE && txn->count == 0)
        code = usage("%s has no operation", words[1]);
    if (code == EXIT_DONE)
        code = commit(tool, txn);
    tool_close(tool); /* ends the callbacks before what they use goes */
    txn_free(txn);
    if (!standard_input)
        fclose(file);
    return code;
}

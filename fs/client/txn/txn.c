#include "fs/client/txn/txn.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"

/* The value of a create is optional, so "create /colour #fff" would silently make a directory. */
static bool loses_value(const struct request *op, const char *comment)
{
    return op->kind == OP_CREATE && op->create.data.at == NULL && comment != NULL && strcspn(comment, " \t") > 0;
}

/* parse_request ends a word at its first NUL byte. Returns false if a word that is no value has such a byte. */
static bool take_whole_value(struct request *op, struct edit *edits, const struct words *words)
{
    if (strlen(words->list[words->count - 1]) == words->last_len)
        return true;
    if (op->kind == OP_WRITE) {
        edits[1].data.len = words->last_len;
        op->write.count = 2;
        return true;
    }
    if (op->kind != OP_CREATE || op->create.data.at == NULL)
        return false;
    op->create.data.len = words->last_len;
    return true;
}

static char *add_operation(struct txn *txn, char *line, size_t number)
{
    struct words words;
    const char *unsplit = words_split(line, &words);
    if (unsplit != NULL)
        return mem_text(unsplit);
    if (words.count == 0)
        return NULL;
    if (txn->count == LIMIT_MULTI_OPS)
        return mem_format("more than %u operations", LIMIT_MULTI_OPS);
    for (char *letter = words.list[0]; *letter != '\0'; letter++)
        *letter = (char)tolower((unsigned char)*letter);
    size_t at = txn->count;
    char *wrong = parse_request(words.list, &txn->ops[at], txn->lines[at].edits, &txn->lines[at].owner);
    if (wrong != NULL)
        return wrong;
    if (!take_whole_value(&txn->ops[at], txn->lines[at].edits, &words))
        return mem_text(NUL_REFUSAL);
    if (!txn->is_in_mount && txn->ops[at].kind == OP_CREATE && txn->ops[at].create.lifetime.ephemeral)
        return mem_format("create -%c: it would be gone with this command, so a txn cannot create an ephemeral znode; "
                          ".pact/txn in a mount can",
                          txn->lines[at].owner != 0 ? 'o' : 'e');
    if (loses_value(&txn->ops[at], words.comment))
        return mem_format("#%s may be a value or a comment: put a value in quotes, or a blank after the #",
                          words.comment);
    txn->lines[at].number = number;
    txn->count++;
    return NULL;
}

size_t txn_count_newlines(const char *text, size_t len)
{
    size_t count = 0;
    for (size_t i = 0; i < len; i++)
        count += text[i] == '\n';
    return count;
}

char *txn_parse(struct txn *txn, size_t len)
{
    char *wrong = NULL;
    size_t number = 0;
    const size_t room = (size_t)number_min(txn_count_newlines(txn->text, len) + 1, LIMIT_MULTI_OPS);
    txn->ops = mem_array(room, sizeof *txn->ops);
    txn->lines = mem_array(room, sizeof *txn->lines);
    for (size_t at = 0; wrong == NULL && at < len;) {
        char *line = txn->text + at;
        const char *end = memchr(line, '\n', len - at);
        const size_t line_len = end != NULL ? (size_t)(end - line) : len - at;
        line[line_len] = '\0';
        number++;
        wrong = strlen(line) == line_len ? add_operation(txn, line, number) : mem_text("a NUL byte");
        at += line_len + 1;
    }
    char *message = wrong != NULL ? mem_format("line %zu: %s", number, wrong) : NULL;
    free(wrong);
    return message;
}

void txn_free(struct txn *txn)
{
    if (txn == NULL)
        return;
    for (size_t i = 0; i < txn->count; i++)
        free(txn->lines[i].made);
    free(txn->lines);
    free(txn->ops);
    free(txn->text);
    free(txn);
}

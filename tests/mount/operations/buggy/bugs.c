/* bugs.c - gives pactd and pactctl bugs of the kind that all replicas share. The linker puts these functions in front
 * of the real ones. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "replica/state/apply/apply.h"
#include "replica/state/load/record_read.h"
#include "replica/zk/convert/convert.h"
#include "tests/sim/wrap.h"

WRAP(state_apply);
WRAP(record_read_node);
WRAP(snapshot_read);
WRAP(convert_find);

/* The result is all zeros if the znode does not exist. */
static struct node_stat stat_at(const struct state *state, const char *path)
{
    struct node_stat stat = {0};
    int code;
    const struct node *node = state_find(state, (struct where){ROOT_ID, bytes_of_text(path)}, &code);
    if (node != NULL)
        node_stat(node, &stat);
    return stat;
}

/* The line tells the test when to send its signal. */
static void hang(void)
{
    fputs("planted: the entry hangs\n", stderr);
    for (;;)
        pause();
}

/* The creation of /poison aborts, and that of /endless never ends. The end of the session that owns /expiry aborts, and
 * so does the end of the TTL of /jobs/timer. */
void __wrap_state_apply(struct state *state, const struct entry *entry, struct result *result, struct changes *changes)
{
    const struct request *request = &entry->request;
    if (request->kind == OP_CREATE && bytes_are(request->create.at.path, "poison"))
        abort();
    if (request->kind == OP_CREATE && bytes_are(request->create.at.path, "endless"))
        hang();
    if (request->kind == OP_CLOSE_SESSION && request->close_session.session == stat_at(state, "expiry").ephemeral_owner)
        abort();
    if (request->kind == OP_DELETE && entry->session == 0 && request->delete.at.id == stat_at(state, "jobs/timer").id)
        abort();
    __real_state_apply(state, entry, result, changes);
}

/* A znode with the name "unloadable" is refused, and one with the name "unreadable" aborts the loader. */
int __wrap_record_read_node(struct bytes from, struct node **node, uint64_t *parent, size_t *head_len)
{
    const int code = __real_record_read_node(from, node, parent, head_len);
    if (code == ERR_OK && bytes_are(node_name(*node), "unreadable"))
        abort();
    if (code != ERR_OK || !bytes_are(node_name(*node), "unloadable"))
        return code;
    node_free(*node);
    return ERR_CORRUPT;
}

/* The writing of a snapshot aborts at the word "unwritable". */
size_t __wrap_snapshot_read(struct snapshot_cursor *cursor, void *to, size_t cap)
{
    static const char word[] = "unwritable";
    const size_t len = __real_snapshot_read(cursor, to, cap);
    if (memmem(to, len, word, strlen(word)) != NULL)
        abort();
    return len;
}

/* A ZooKeeper client's read of /deadly aborts. */
const struct node *__wrap_convert_find(const struct state *state, struct jute_bytes path)
{
    if (bytes_are(convert_jute(path), "/deadly"))
        abort();
    return __real_convert_find(state, path);
}

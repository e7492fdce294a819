/* subscriptions_files.c - decides how much of a file's content a view is sent: see subscriptions.h.
 *
 * For each holder a table lists the files in its view that are large or have several names. The table says whether the
 * view has the content. Other files are small and have one name, so sending one again costs little. */
#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/view/subscriptions_internal.h"

struct sent_file {
    uint64_t id;
    bool has_content;
    bool used;           /* the mount has asked for the content, or for that of the file which this one replaced */
    bool owed;           /* the mount has asked for the content, and no record has brought it since */
    uint64_t content_at; /* how many bytes of records precede the last one that brought all content */
    UT_hash_handle hh;
};

/* --- the table --- */

static struct sent_file *find_file(const struct holder *holder, uint64_t id)
{
    struct sent_file *sent;
    HASH_FIND(hh, holder->files, &id, sizeof id, sent);
    return sent;
}

static void set_has_content(struct holder *holder, struct sent_file *sent, bool has_content)
{
    holder->absent -= !sent->has_content;
    sent->has_content = has_content;
    holder->absent += !sent->has_content;
}

static struct sent_file *add_file(struct holder *holder, uint64_t id)
{
    struct sent_file *sent = mem_new(sizeof *sent);
    sent->id = id;
    holder->absent++;
    HASH_ADD(hh, holder->files, id, sizeof sent->id, sent);
    return sent;
}

bool holder_has_file(const struct holder *holder, uint64_t id)
{
    return find_file(holder, id);
}

void holder_forget_file(struct holder *holder, uint64_t id)
{
    struct sent_file *sent = find_file(holder, id);
    if (!sent)
        return;
    holder->absent -= !sent->has_content;
    HASH_DELETE(hh, holder->files, sent);
    free(sent);
}

void holder_forget_files(struct holder *holder)
{
    while (holder->files)
        holder_forget_file(holder, holder->files->id);
}

/* --- what the mount asks for --- */

bool holder_want_content(struct holder *holder, uint64_t id)
{
    struct sent_file *sent = find_file(holder, id);
    if (sent)
        sent->used = sent->owed = true;
    return sent;
}

bool holder_uses_content(const struct holder *holder, uint64_t id)
{
    const struct sent_file *sent = find_file(holder, id);
    return sent && sent->used;
}

void holder_write_content(struct holds *holds, struct holder *holder, const struct state *state,
                          const struct node *file)
{
    const struct sent_file *sent = find_file(holder, node_own_id(file));
    if (sent && sent->owed)
        holder_write_file(holds, holder, state, file, NULL);
}

/*
 * If new content was in transit when the mount dropped the old content, the view has the new content. The file may be
 * open by now, so the request is ignored.
 */
void holder_let_go_content(const struct holds *holds, struct holder *holder, const struct state *state, uint64_t id,
                           uint64_t installed)
{
    struct sent_file *sent = find_file(holder, id);
    const struct node *file = state_node(state, id);
    if (!sent || !file || !holder->knows_content || !node_is_large_file(file) || sent->content_at >= installed)
        return;
    set_has_content(holder, sent, false);
    sent->used = sent->owed;
    /* One of the names may have come under a kept path while the request was on its way. */
    while (file && !holder_keeps(holds, state, holder, file))
        file = node_next_name(file);
    if (file)
        holder_ask(holder, HOLD_CONTENT, id, 0);
}

/* --- records --- */

/* A listing asks once for each large file, so the last answer is kept until the tree changes. */
static bool is_in_large_directory(struct holds *holds, const struct state *state, const struct node *name)
{
    if (holds->sized != node_parent_id(name) || holds->sized_zxid != state_zxid(state)) {
        holds->sized = node_parent_id(name);
        holds->sized_zxid = state_zxid(state);
        holds->sized_large = node_is_large_directory(node_parent(state, name));
    }
    return holds->sized_large;
}

/* Returns whether a file that the view lacks, or has without content, is sent with its content because of the name that
 * brings it. */
static bool comes_whole(struct holds *holds, const struct holder *holder, const struct state *state,
                        const struct node *name)
{
    return holder_keeps(holds, state, holder, name) || !is_in_large_directory(holds, state, name);
}

bool holder_had_data(const struct holder *holder, const struct state *state, const struct told *told)
{
    return told->before && (!holder->jobs || HOLDS_BUG(HALF_TOLD)) && !holder_is_user(holder, state);
}

/* A file that the view had while it was small may be open, so it keeps its content when it grows. Other hosts cannot
 * have opened an unborn file. */
static bool may_be_open(const struct holder *holder, const struct file_news *news)
{
    return news->told->before && (!news->touched->born || news->touched->session == holder->session);
}

static bool needs_content(struct holds *holds, const struct holder *holder, const struct state *state,
                          const struct node *name, const struct sent_file *sent, const struct file_news *news)
{
    if (!holder->knows_content || !node_is_large_file(name) || (news && news->told->needs_content))
        return true;
    if (!sent)
        return (news && may_be_open(holder, news)) || comes_whole(holds, holder, state, name);
    const bool arrives = !news || news->touched->placed;
    return sent->has_content || sent->owed || (arrives && comes_whole(holds, holder, state, name));
}

static enum view_content choose_content(struct holds *holds, struct holder *holder, const struct state *state,
                                        const struct node *name, const struct file_news *news)
{
    const struct node *file = node_znode(name);
    struct sent_file *sent = find_file(holder, node_own_id(file));
    const bool had = sent ? sent->has_content && !sent->owed && !HOLDS_BUG(CONTENT_AGAIN)
                          : news && holder_had_data(holder, state, news->told);
    const bool needs = needs_content(holds, holder, state, name, sent, news);
    const bool written = news && news->touched->written;
    const enum view_content content = !needs ? VIEW_ABSENT : !had ? VIEW_WHOLE : written ? VIEW_PATCHED : VIEW_KEPT;
    if (!node_is_large_file(file) && !node_next_name(file)) {
        holder_forget_file(holder, node_own_id(file));
        return content;
    }
    sent = sent ? sent : add_file(holder, node_own_id(file));
    set_has_content(holder, sent, needs);
    sent->used |= news && news->told->needs_content;
    sent->owed = false;
    /* A view that has just dropped the content ignores a patch. */
    if (content == VIEW_WHOLE || (content == VIEW_PATCHED && !view_patch_pays(file, news->touched->before)))
        sent->content_at = holder->owed_from + holder->owed.len;
    return content;
}

void holder_write_file(struct holds *holds, struct holder *holder, const struct state *state, const struct node *name,
                       const struct file_news *news)
{
    const struct node *file = node_znode(name);
    struct view_form form = {.before = news ? news->touched->before : NULL,
                             .withheld = holder_withholds(holder, state, file),
                             .says_withheld = holder->knows_withheld,
                             .masked = acl_is_masked(state, holder->principal, file),
                             .shelved = holder_sight(holder, state, file, true) == SIGHT_SHELF};
    if (form.withheld)
        holder_forget_file(holder, node_own_id(file));
    else
        form.content = choose_content(holds, holder, state, name, news);
    holder_note_indirect(holds, holder, state, file, form.withheld);
    /* The view drops a record whose directory it lacks, and the table would be wrong then. */
    if (!form.shelved && (name != file || holder_has_file(holder, node_own_id(file))))
        holder_write_way(holds, holder, state, node_parent(state, file));
    if (news && !form.withheld && !form.masked && !form.shelved)
        holder_write_shared(holds, holder, file, form.content, news->touched);
    else
        view_write_file(holder_step(holds, holder), file, &form);
}

void holder_write_linked(struct holds *holds, struct holder *holder, const struct state *state, const struct node *name)
{
    const uint64_t id = node_own_id(node_znode(name));
    const struct sent_file *sent = find_file(holder, id);
    const bool is_new = !sent || HOLDS_BUG(CONTENT_AGAIN);
    if (is_new || (!sent->has_content && comes_whole(holds, holder, state, name)))
        holder_write_file(holds, holder, state, name, NULL);
    if (is_new)
        view_write_locks(holder_step(holds, holder), state, id);
}

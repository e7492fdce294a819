#include "replica/state/load/excerpt.h"

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/state/apply/apply.h"
#include "replica/state/base/hash.h"
#include "replica/state/load/loader.h"
#include "replica/state/load/pager.h"

enum {
    SMALL_BYTES = 64,   /* Content of this size is always kept, since the rest of its record is larger. */
    ANSWER_BYTES = 64,  /* A znode's record in an answer has at least this many bytes. */
    LOST_BITS = 1 << 23 /* Two znodes that share a bit cost at worst a needless second pass. */
};

/* Numbers that are collected in the first pass, and sorted for the second. */
struct numbers {
    uint64_t *at;
    size_t count, capacity;
};

struct excerpt {
    struct excerpt_options options; /* owns the path */
    bool is_second;
    /* The znodes of the directory that have content. A znode that changes its kind gets another id, but keeps its
     * czxid and its content. */
    struct numbers ids, czxids;
    uint64_t kept;  /* bytes that count against options.spare_content */
    uint8_t *lost;  /* a bitmap by hash of czxid; a set bit means that the content may have been dropped */
    uint64_t grown; /* bytes that the entries since the last sweep may have added */
    uint64_t swept; /* the memory after the last sweep */
    struct pager *pager;
    struct snapshot_loader *loader; /* NULL unless a snapshot is being read */
    struct state *state;
    bool needs_second;
    uint64_t answer, memory; /* bytes of the directory, as far as it was gathered */
};

static void numbers_add(struct numbers *numbers, uint64_t number)
{
    numbers->at = mem_reserve(numbers->at, &numbers->capacity, numbers->count + 1, sizeof number);
    numbers->at[numbers->count++] = number;
}

static bool numbers_have(const struct numbers *numbers, uint64_t number)
{
    return bsearch(&number, numbers->at, numbers->count, sizeof number, number_compare) != NULL;
}

/* --- what the pager keeps --- */

static uint8_t *lost_byte(const struct excerpt *excerpt, const struct node *node, uint8_t *bit)
{
    const uint64_t index = hash_mix(node->attr.czxid) % LOST_BITS;
    *bit = (uint8_t)(1u << index % 8);
    return &excerpt->lost[index / 8];
}

static bool is_in_directory(void *arg, const struct node *node)
{
    const struct excerpt *excerpt = arg;
    return excerpt->is_second && numbers_have(&excerpt->ids, node->id);
}

static bool keeps_content(void *arg, const struct node *node)
{
    struct excerpt *excerpt = arg;
    const size_t size = data_size(node->attr.data);
    uint8_t bit;
    if (size <= SMALL_BYTES)
        return true;
    if (excerpt->is_second)
        return numbers_have(&excerpt->czxids, node->attr.czxid);
    excerpt->kept += size;
    if (excerpt->kept <= excerpt->options.spare_content)
        return true;
    uint8_t *byte = lost_byte(excerpt, node, &bit);
    *byte |= bit;
    return false;
}

/* --- a pass --- */

static void begin_pass(struct excerpt *excerpt)
{
    excerpt->grown = excerpt->swept = excerpt->answer = excerpt->memory = 0;
    excerpt->needs_second = false;
    excerpt->pager = pager_new(&(struct pager_options){.scratch = excerpt->options.scratch,
                                                       .max_memory = excerpt->options.max_memory,
                                                       .arg = excerpt,
                                                       .keeps_content = keeps_content,
                                                       .stays = is_in_directory});
}

static void end_pass(struct excerpt *excerpt)
{
    loader_free(excerpt->loader);
    state_free(excerpt->state);
    pager_free(excerpt->pager);
    excerpt->loader = NULL;
    excerpt->state = NULL;
    excerpt->pager = NULL;
}

struct excerpt *excerpt_new(const struct excerpt_options *options)
{
    struct excerpt *excerpt = mem_new(sizeof *excerpt);
    excerpt->options = *options;
    excerpt->options.path.at = mem_copy(options->path.at, options->path.len);
    excerpt->lost = mem_new(LOST_BITS / 8);
    begin_pass(excerpt);
    return excerpt;
}

void excerpt_free(struct excerpt *excerpt)
{
    if (excerpt == NULL)
        return;
    end_pass(excerpt);
    free((void *)(uintptr_t)excerpt->options.path.at);
    free(excerpt->ids.at);
    free(excerpt->czxids.at);
    free(excerpt->lost);
    free(excerpt);
}

int excerpt_load(struct excerpt *excerpt, struct bytes part)
{
    int code = ERR_OK;
    if (part.len > 0) {
        if (excerpt->loader == NULL) {
            excerpt->loader = loader_new();
            loader_use_pager(excerpt->loader, excerpt->pager);
        }
        code = loader_feed(excerpt->loader, part.at, part.len);
    } else if (excerpt->loader == NULL) {
        excerpt->state = state_new();
        pager_attach(excerpt->pager, excerpt->state, 0);
    } else if ((code = loader_finish(excerpt->loader, &excerpt->state)) == ERR_OK) {
        excerpt->loader = NULL;
    }
    return pager_error(excerpt->pager) != ERR_OK ? pager_error(excerpt->pager) : code;
}

uint64_t excerpt_zxid(const struct excerpt *excerpt)
{
    return state_zxid(excerpt->state);
}

/* Returns about how much memory a request may take beside its own bytes. An edit of one byte takes a block. */
static uint64_t growth_of(const struct request *request)
{
    uint64_t bytes = request->kind == OP_WRITE ? request->write.count * LIMIT_BLOCK_BYTES : VIEW_NODE_BYTES;
    for (size_t i = 0; request->kind == OP_MULTI && i < request->multi.count; i++)
        bytes += growth_of(&request->multi.ops[i]);
    return bytes;
}

/*
 * A sweep visits every node that stays in memory, so sweeps become rarer as that memory grows. Memory that was paged in
 * counts only half. Otherwise each entry at the end of the deepest path would page that whole path in and out.
 */
int excerpt_replay(struct excerpt *excerpt, const struct entry *entry, size_t len, struct result *result,
                   struct changes *changes)
{
    state_apply(excerpt->state, entry, result, changes);
    excerpt->grown += len + growth_of(&entry->request);
    const uint64_t growth = excerpt->grown + (pager_memory(excerpt->pager) - excerpt->swept) / 2;
    if (growth >= excerpt->options.sweep_bytes && (excerpt->options.sweep_bytes == 0 || growth >= excerpt->swept / 4)) {
        pager_sweep(excerpt->pager);
        excerpt->swept = pager_memory(excerpt->pager);
        excerpt->grown = 0;
    }
    return pager_error(excerpt->pager);
}

int excerpt_apply(struct excerpt *excerpt, const struct entry *entry, size_t len)
{
    struct result result;
    return excerpt_replay(excerpt, entry, len, &result, NULL);
}

const struct state *excerpt_state(const struct excerpt *excerpt)
{
    return excerpt->state;
}

int excerpt_error(const struct excerpt *excerpt)
{
    return pager_error(excerpt->pager);
}

/* --- gathering the directory --- */

static bool is_too_much(const struct excerpt *excerpt, uint64_t answer, uint64_t memory)
{
    const struct excerpt_options *options = &excerpt->options;
    return (options->max_answer != 0 && answer > options->max_answer) || memory > options->max_memory;
}

static int compare_node_ids(const void *one, const void *other)
{
    return number_compare(&(*(struct node *const *)one)->id, &(*(struct node *const *)other)->id);
}

/* Orders the children by id, so that the same moment gives the same answer from any snapshot. */
static void sort_children(struct directory *directory)
{
    size_t count = 0;
    if (directory->first == NULL)
        return;
    struct node **children = mem_array(directory->children, sizeof(struct node *));
    for (struct node *child = directory->first; child != NULL; child = child->next)
        children[count++] = child;
    qsort(children, count, sizeof(struct node *), compare_node_ids);
    for (size_t i = 0; i < count; i++) {
        children[i]->prev = i == 0 ? NULL : children[i - 1];
        children[i]->next = i + 1 == count ? NULL : children[i + 1];
    }
    directory->first = children[0];
    directory->last = children[count - 1];
    free(children);
}

static void note_name(struct excerpt *excerpt, const struct node *name)
{
    const struct node *node = node_target(name);
    const size_t size = data_size(node->attr.data);
    uint8_t bit;
    excerpt->answer += ANSWER_BYTES + size + node_xattrs(node).len;
    excerpt->memory += pager_node_memory(name) + size;
    if (size == 0 || excerpt->is_second)
        return;
    numbers_add(&excerpt->ids, node->id);
    numbers_add(&excerpt->czxids, node->attr.czxid);
    const uint8_t *byte = lost_byte(excerpt, node, &bit);
    excerpt->needs_second |= (*byte & bit) != 0;
}

/* The depth of the recursion is at most LIMIT_DEPTH. */
static int gather(struct excerpt *excerpt, const struct node *name, uint32_t depth)
{
    note_name(excerpt, name);
    if (is_too_much(excerpt, excerpt->answer, excerpt->memory))
        return ERR_TOO_BIG;
    if (!node_is_directory(name) || depth == 0)
        return ERR_OK;
    pager_find_children(excerpt->pager, name);
    sort_children(node_directory(name));
    int code = pager_error(excerpt->pager);
    for (const struct node *child = node_first_child(name); child != NULL && code == ERR_OK; child = child->next)
        code = gather(excerpt, child, depth - 1);
    return code;
}

/* Checks the subtree sums first, so that most directories that are too large are refused before being paged in. */
static int gather_path(struct excerpt *excerpt)
{
    int code;
    int64_t bytes, nodes;
    const struct node *top = tree_find(excerpt->state, (struct where){ROOT_ID, excerpt->options.path}, &code);
    if (top == NULL || pager_error(excerpt->pager) != ERR_OK)
        return pager_error(excerpt->pager);
    tree_weight(top, &bytes, &nodes);
    if (excerpt->options.depth >= tree_reach(top) &&
        is_too_much(excerpt, (uint64_t)(bytes + nodes * ANSWER_BYTES),
                    (uint64_t)bytes + (uint64_t)nodes * sizeof(struct node)))
        return ERR_TOO_BIG;
    return gather(excerpt, top, excerpt->options.depth);
}

int excerpt_finish(struct excerpt *excerpt, struct state **state)
{
    const int code = gather_path(excerpt);
    *state = NULL;
    if (code != ERR_OK)
        return code;
    if (!excerpt->needs_second) {
        *state = excerpt->state;
        (*state)->pager = NULL;
        excerpt->state = NULL;
        return ERR_OK;
    }
    qsort(excerpt->ids.at, excerpt->ids.count, sizeof(uint64_t), number_compare);
    qsort(excerpt->czxids.at, excerpt->czxids.count, sizeof(uint64_t), number_compare);
    excerpt->is_second = true;
    end_pass(excerpt);
    begin_pass(excerpt);
    return ERR_OK;
}

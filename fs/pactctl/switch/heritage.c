#include "fs/pactctl/switch/heritage.h"

#include "proto/base/memory.h"
#include "replica/state/access/access_internal.h"
#include "replica/state/internal.h"
#include "replica/zk/convert/convert.h"

/* A running mount must not meet an id that it knows for another znode. The other members went on after this one had
 * stopped, so a block of ids is skipped. An empty cluster uses few ids, and inode numbers should fit into 32 bits. */
enum { IDS_OF_EMPTY_CLUSTER = 1 << 20, IDS_OF_USED_CLUSTER = 1 << 28 };

struct kept_directory *heritage_find(const struct heritage *heritage, const char *path)
{
    struct kept_directory *found;
    HASH_FIND_STR(heritage->directories, path, found);
    return found;
}

void heritage_copy_settings(const struct node *from, struct node *to)
{
    const struct directory_attr *old = &node_directory(from)->attr;
    struct directory_attr *directory = &node_directory(to)->attr;
    to->attr.uid = from->attr.uid;
    to->attr.gid = from->attr.gid;
    to->attr.mode = from->attr.mode;
    to->more->attr.xattrs = blob_ref(from->more->attr.xattrs);
    directory->policy = blob_ref(old->policy);
    directory->max_bytes = old->max_bytes;
    directory->max_nodes = old->max_nodes;
}

/* Returns NULL if the path is too long for ZooKeeper's clients. The caller frees the path. */
static char *client_path(const struct state *state, const struct node *node)
{
    struct bytes path;
    char *room = mem_alloc(LIMIT_CLIENT_PATH_BYTES);
    char *copy = convert_path_of(state, node, room, &path) ? mem_copy(path.at, path.len) : NULL;
    free(room);
    return copy;
}

static void keep_directory(struct heritage *heritage, const struct state *former, const struct node *node)
{
    char *path = node != NULL && node_is_directory(node) ? client_path(former, node) : NULL;
    if (path == NULL || heritage_find(heritage, path) != NULL) {
        free(path);
        return;
    }
    keep_directory(heritage, former, node->parent);
    struct kept_directory *kept = mem_new(sizeof *kept);
    kept->path = path;
    kept->node = node_new(node->id, KIND_DIRECTORY);
    kept->node->attr.btime_ns = node->attr.btime_ns;
    heritage_copy_settings(node, kept->node);
    access_set(kept->node, node_acl(node), node);
    HASH_ADD_KEYPTR(hh, heritage->directories, kept->path, strlen(kept->path), kept);
}

static void keep_directories(struct heritage *heritage, const struct state *former)
{
    keep_directory(heritage, former, former->root);
    for (size_t i = 0; i < former->principal_count; i++)
        for (uint32_t j = 0; j < former->principals[i].grant_count; j++)
            keep_directory(heritage, former, state_node(former, former->principals[i].grants[j].id));
}

static void keep_keys(struct state *state, const struct state *former)
{
    for (size_t i = 0; i < former->principal_count; i++)
        principal_put(state, &former->principals[i]);
    for (const struct credential *each = credential_next(&former->credentials, 0); each != NULL;
         each = credential_next(&former->credentials, each->id))
        credential_put(&state->credentials, each);
}

void heritage_take(struct heritage *heritage, const struct state *former, bool was_given_back)
{
    struct state *state = state_blank();
    *heritage = (struct heritage){.state = state,
                                  .was_given_back = was_given_back,
                                  .former_zxid = former->zxid,
                                  .tree_limit_bytes = former->tree_limit.bytes};
    const uint64_t block = was_given_back ? IDS_OF_USED_CLUSTER : IDS_OF_EMPTY_CLUSTER;
    state->version = STATE_VERSION_ZK_ORIGIN;
    state->next_id = (former->next_id / block + 2) * block;
    if (was_given_back)
        state->next_session = former->next_session;
    memcpy(state->zk_origin.cluster, state_is_pending(former) ? former->zk_origin.cluster : former->cluster,
           CLUSTER_ID_BYTES);
    state->file_limit = former->file_limit;
    if (former->tree_limit.set_bytes != 0)
        state->tree_limit = former->tree_limit;
    keep_keys(state, former);
    keep_directories(heritage, former);
}

void heritage_free(struct heritage *heritage)
{
    struct kept_directory *kept = heritage->directories, *next;
    HASH_CLEAR(hh, heritage->directories); /* The items stay linked. */
    for (; kept != NULL; kept = next) {
        next = kept->hh.next;
        node_free(kept->node);
        free(kept->path);
        free(kept);
    }
    state_free(heritage->state);
    *heritage = (struct heritage){0};
}

bool tree_has_own_data(const struct state *state)
{
    struct heritage heritage = {0};
    keep_directories(&heritage, state);
    const bool has_more = state_nodes(state) > HASH_COUNT(heritage.directories) || state_bytes(state) > 0;
    heritage_free(&heritage);
    return has_more;
}

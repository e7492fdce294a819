#include "tests/sim/drafts.h"

#include <assert.h>
#include <inttypes.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/state/apply/split.h"
#include "replica/state/internal.h"
#include "tests/sim/faults.h"
#include "tests/sim/mount.h"
#include "tests/sim/wrap.h"

enum { FILES = 2, WRITES_MAX = 6, OPEN_MAX = 64 };

/* A draft as the log shows it. */
struct open_draft {
    uint64_t session, last_number;
    uint64_t hash, size;
    uint64_t zxid; /* of its first part */
};

struct drafts {
    unsigned writes;
    struct open_draft open[OPEN_MAX];
    size_t count;
};

static const char *const file_names[FILES] = {"large0", "large1"};
static bool splits_next;

WRAP(request_is_large);
WRAP(split_count);
WRAP(split_request);

bool __wrap_request_is_large(const struct request *request)
{
    return splits_next || __real_request_is_large(request);
}

static size_t pieces_of(const struct request *part)
{
    return part->kind == OP_DRAFT ? (part->draft.data.len + SIM_PART_BYTES - 1) / SIM_PART_BYTES : 1;
}

size_t __wrap_split_count(const struct split *split)
{
    size_t count = 0;
    for (size_t i = 0; i < __real_split_count(split); i++) {
        struct request part;
        __real_split_request(split, i, &part);
        count += pieces_of(&part);
    }
    return count;
}

void __wrap_split_request(const struct split *split, size_t index, struct request *to)
{
    __real_split_request(split, 0, to);
    for (size_t i = 1; index >= pieces_of(to); i++) {
        index -= pieces_of(to);
        __real_split_request(split, i, to);
    }
    if (to->kind != OP_DRAFT)
        return;
    const struct bytes data = to->draft.data;
    const size_t at = index * SIM_PART_BYTES;
    to->draft.offset += (uint32_t)at;
    to->draft.data = (struct bytes){(const uint8_t *)data.at + at, (size_t)number_min(data.len - at, SIM_PART_BYTES)};
}

struct drafts *drafts_new(void)
{
    return mem_new(sizeof(struct drafts));
}

void drafts_free(struct drafts *drafts)
{
    free(drafts);
}

/* --- the workload --- */

/* Content is an array of words. The first word is the array's length, and all later words are derived from the
 * second. */
static uint64_t *content_new(uint64_t words, uint64_t seed)
{
    uint64_t *content = mem_alloc(words * sizeof *content);
    for (uint64_t i = 0; i < words; i++)
        content[i] = i == 0 ? words : seed + ((i - 1) << 32);
    return content;
}

void drafts_turn(struct mount *mount)
{
    struct cluster *cluster = mount->cluster;
    const uint64_t uid = check_next_uid(cluster);
    if (!cluster->has_drafts || mount->key_name != KEY_OF_MOUNT || cluster->drafts->writes == WRITES_MAX ||
        !chance(cluster, 30))
        return;
    const bool exceeds_entry = cluster->large_files && cluster->drafts->writes % 4 == 1;
    const uint64_t bytes = (exceeds_entry ? LIMIT_DATA_BYTES : 3 * SIM_PART_BYTES) + 8 * pick_between(cluster, 1, 3000);
    uint64_t *content = content_new(bytes / sizeof *content, uid);
    const struct where at = {ROOT_ID, bytes_of_text(file_names[pick(cluster, FILES)])};
    const struct edit edits[] = {{.kind = EDIT_TRUNCATE}, {.kind = EDIT_PUT, .data = {content, bytes}}};
    const struct request ops[] = {
        {.kind = OP_CREATE, .create = {.at = at, .kind = KIND_FILE, .mode = 0644, .open_existing = true}},
        {.kind = OP_WRITE, .write = {.at = at, .version = NO_VERSION_CHECK, .edits = edits, .count = 2}}};
    cluster->drafts->writes++;
    work_submit(mount, (struct op){.type = DO_LARGE}, &(struct request){.kind = OP_MULTI, .multi = {ops, 2}});
    free(content);
}

static void encode_to(struct buffer *encoded, const struct request *request)
{
    const int code = encode_request(request, encoded);
    assert(code == ERR_OK);
}

/* A request is recognized by its own bytes and, if it was split, by a hash of its parts. */
static void add_hash(struct buffer *encoded, uint64_t hash)
{
    buffer_append(encoded, (struct bytes){&hash, sizeof hash});
}

struct bytes drafts_prepare(struct mount *mount, enum op_type type, const struct request *request)
{
    struct cluster *cluster = mount->cluster;
    struct buffer *encoded = &cluster->encoded;
    struct split *split;
    const bool may_split = type == DO_PUT || type == DO_SWAP || type == DO_TREE;
    splits_next = type == DO_LARGE || (cluster->has_drafts && may_split && chance(cluster, 150));
    const int code = split_new(request, &split);
    assert(code == ERR_OK);
    if (split == NULL)
        encode_to(encoded, request);
    for (uint64_t i = 0, hash = 0; split != NULL && i < __wrap_split_count(split); i++) {
        struct request part;
        __wrap_split_request(split, i, &part);
        encode_to(encoded, &part);
        if (part.kind == OP_DRAFT)
            hash = fingerprint(encoded->at, encoded->len, hash);
        else
            add_hash(encoded, hash);
    }
    split_free(split);
    return (struct bytes){encoded->at, encoded->len};
}

void drafts_submitted(void)
{
    splits_next = false;
}

/* --- the checks --- */

static struct open_draft *find_open(struct drafts *drafts, uint64_t session)
{
    for (size_t i = 0; i < drafts->count; i++)
        if (drafts->open[i].session == session)
            return &drafts->open[i];
    return NULL;
}

bool drafts_recognize(struct cluster *cluster, const struct entry *entry, struct buffer *encoded)
{
    struct drafts *drafts = cluster->drafts;
    struct open_draft *open = find_open(drafts, entry->session);
    const struct request *request = &entry->request;
    if (request->drafted != 0 && open != NULL) {
        add_hash(encoded, open->hash);
        cluster->outcome->counts.resumed_drafts += open->zxid >> 32 != entry->zxid >> 32;
        *open = drafts->open[--drafts->count];
        cluster->outcome->counts.drafts++;
    }
    if (request->kind != OP_DRAFT)
        return true;
    if (request->draft.offset == 0) {
        assert(drafts->count < OPEN_MAX);
        cluster->outcome->counts.cut_drafts += open != NULL;
        open = open != NULL ? open : &drafts->open[drafts->count++];
        *open = (struct open_draft){.session = entry->session, .size = request->draft.size, .zxid = entry->zxid};
        if (open->size > (uint64_t)LIMIT_DRAFT_WINDOW * SIM_PART_BYTES)
            faults_at_draft(cluster, entry->session);
    }
    if (open != NULL) {
        open->hash = fingerprint(encoded->at, encoded->len, open->hash);
        open->last_number = entry->number;
    }
    return false;
}

void drafts_overtaken(struct cluster *cluster, const struct entry *entry)
{
    struct open_draft *open = find_open(cluster->drafts, entry->session);
    if (open == NULL)
        return;
    open->last_number = entry->number;
    trace(cluster, "entry %" PRIx64 " lies between the parts of a draft", entry->zxid);
}

static void check_whole(struct cluster *cluster, const struct change *change)
{
    const struct data *data = node_data(state_node(check_state(cluster), change->id));
    uint64_t head[2] = {0};
    data_read(data, 0, head, sizeof head);
    bool is_whole = head[0] > 0 && data_size(data) == head[0] * sizeof *head;
    if (is_whole) {
        uint64_t *content = content_new(head[0], head[1]), *found = mem_alloc(data_size(data));
        is_whole = memcmp(content, found, data_read(data, 0, found, data_size(data))) == 0;
        free(content);
        free(found);
    }
    if (!is_whole)
        violated(cluster, "Whole", "%s is not what any request wrote, at %" PRIx64, change->name,
                 check_committed(cluster));
}

void drafts_applied(struct cluster *cluster, const struct changes *changes)
{
    struct drafts *drafts = cluster->drafts;
    uint64_t bytes = 0;
    for (const struct change *change = changes->list; change < changes->list + changes->count; change++)
        for (size_t i = 0; i < FILES; i++)
            if (change->parent == ROOT_ID && strcmp(change->name, file_names[i]) == 0)
                check_whole(cluster, change);
    for (size_t i = drafts->count; i-- > 0;) {
        struct session_info info;
        if (state_session(check_state(cluster), drafts->open[i].session, &info) &&
            info.last_number == drafts->open[i].last_number) {
            bytes += drafts->open[i].size;
            continue;
        }
        drafts->open[i] = drafts->open[--drafts->count];
        cluster->outcome->counts.cut_drafts++;
    }
    if (check_state(cluster)->draft_bytes > bytes)
        violated(cluster, "Leftover",
                 "drafts take %" PRIu64 " bytes at %" PRIx64 ", but only %" PRIu64 " are under way",
                 check_state(cluster)->draft_bytes, check_committed(cluster), bytes);
}

/* random_entries VERSION - writes random logs for each state version up to VERSION, for apply_entries. Each entry
 * follows its length. The length 0 ends a log.
 *
 * Rare results need several requests that build on each other. So some of the workload's requests are replaced by
 * requests about a znode that has just been changed. */
#include <assert.h>
#include <stdio.h>

#include "proto/codec.h"
#include "replica/state/apply/apply.h"
#include "replica/state/old_rules.h"
#include "tests/support/effort.h"
#include "tests/support/seed.h"
#include "tests/support/state_workload.h"

enum { ENTRIES = 1000, LOGS = TIMES(2), NEWEST_LOGS = TIMES(20), RECENT = 2, FOLLOW_UP_PERCENT = 30 };
enum { LEAST_IMPORTS = 3, MOST_LOGS = 10 * NEWEST_LOGS };

struct log {
    struct workload workload;
    struct state *state;
    uint32_t version;        /* The state rises to this version. */
    uint64_t recent[RECENT]; /* the ids of znodes that have been changed */
};

/* 1.6.0 has changed the result of such an import, and kept the state version. */
static unsigned imports_below_open_files;

static void follow_up(struct log *log, const struct node *node, struct request *request)
{
    static const char *const names[] = {"new", "draft", "a"};
    struct workload *workload = &log->workload;
    const struct bytes name = bytes_of_text(names[workload_random(workload, sizeof names / sizeof *names)]);
    struct node_stat stat;
    node_stat(node, &stat);
    const struct where at = {stat.id, {"", 0}}, below = {stat.id, name}, beside = {node_parent_id(node), name};
    const struct request choices[] = {
        {.kind = OP_CREATE,
         .create = {.at = beside, .kind = KIND_FILE, .mode = 0644, .unborn = true, .backup_id = stat.id}},
        {.kind = OP_RESTORE, .restore.create = {.at = below, .kind = KIND_DIRECTORY, .mode = 0755, .any_kind = true}},
        {.kind = OP_WRITE,
         .write = {.at = at,
                   .version = NO_VERSION_CHECK,
                   .end = (enum write_end)workload_random(workload, WRITE_REOPENS + 1)}},
        {.kind = OP_DELETE,
         .delete = {.at = at,
                    .version = NO_VERSION_CHECK,
                    .type = (enum delete_type)workload_random(workload, DELETE_UNUSED + 1)}},
        {.kind = OP_CHECK, .check = {.at = beside, .version = NO_VERSION_CHECK, .expect_id = stat.id}},
    };
    *request = choices[workload_random(workload, sizeof choices / sizeof *choices)];
}

static void vary_request(struct log *log, unsigned index, struct entry *entry)
{
    struct request *request = &entry->request;
    const struct node *node = state_node(log->state, log->recent[workload_random(&log->workload, RECENT)]);
    if (index == 0 || index == ENTRIES / 10) {
        const uint32_t version = index > 0 ? log->version : 1 + (uint32_t)workload_random(&log->workload, log->version);
        *entry = (struct entry){.zxid = entry->zxid,
                                .stamp_ns = entry->stamp_ns,
                                .request = {.kind = OP_SET_STATE_VERSION, .state_version = version}};
    } else if (entry->session != 0 && node != NULL && workload_random(&log->workload, 100) < FOLLOW_UP_PERCENT) {
        follow_up(log, node, request);
    } else if (request->kind == OP_SET_STATE_VERSION) {
        *request = (struct request){.kind = OP_NOOP};
    }
    if (request_check(request) != ERR_OK || !state_knows(log->state, request)) /* No leader logs such a request. */
        *request = (struct request){.kind = OP_NOOP};
}

static void put_entry(const void *at, size_t len)
{
    const uint32_t short_len = (uint32_t)len;
    if (fwrite(&short_len, sizeof short_len, 1, stdout) != 1 || fwrite(at, 1, len, stdout) != len)
        abort();
}

static void write_entry(const struct entry *entry)
{
    struct buffer request = {0}, encoded = {0};
    if (encode_request(&entry->request, &request) != ERR_OK ||
        encode_entry(entry, (struct bytes){request.at, request.len}, &encoded) != ERR_OK)
        abort();
    put_entry(encoded.at, encoded.len);
    buffer_free(&request);
    buffer_free(&encoded);
}

static bool imports_below_open_file(const struct state *state, const struct request *request)
{
    struct node_stat stat = {0};
    const struct node *parent = request->kind == OP_RESTORE ? state_node(state, request->restore.create.at.id) : NULL;
    if (parent != NULL && request->restore.create.at.path.len > 0)
        node_stat(parent, &stat);
    return stat.unborn_of != 0;
}

static void write_log(uint32_t version, uint64_t seed)
{
    struct log log = {
        .workload = {.random = seed * 7919 + version, .clients = version >= STATE_VERSION_CLIENTS && seed % 4 > 0},
        .state = state_new(),
        .version = version};
    for (unsigned i = 0; i < ENTRIES; i++) {
        struct result result;
        struct work *work = workload_next(&log.workload, log.state);
        vary_request(&log, i, &work->entry);
        write_entry(&work->entry);
        const bool is_rare_import = imports_below_open_file(log.state, &work->entry.request);
        state_apply(log.state, &work->entry, &result, NULL);
        if (!result.none && result.code == ERR_OK && result.id != 0) {
            imports_below_open_files += is_rare_import;
            log.recent[workload_random(&log.workload, RECENT)] = result.id;
        }
        free(work);
    }
    put_entry("", 0);
    state_free(log.state);
}

int main(int argc, char **argv)
{
    const uint32_t newest = argc == 2 ? (uint32_t)strtoul(argv[1], NULL, 10) : 0;
    assert(newest >= STATE_VERSION_NAME_RIGHTS && newest <= STATE_VERSION);
    for (uint32_t version = STATE_VERSION_MIN; version <= newest; version++)
        FOR_SEEDS (seed, version < newest ? LOGS : NEWEST_LOGS)
            write_log(version, seed);
    for (uint64_t more = NEWEST_LOGS; imports_below_open_files < LEAST_IMPORTS && more < MOST_LOGS; more++)
        write_log(newest, first_seed() + more);
    fprintf(stderr, "%u imports below an open file\n", imports_below_open_files);
    return 0;
}

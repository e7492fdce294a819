#include "tests/support/zab_logs.h"

#include "proto/base/memory.h"

void logs_init(struct logs *logs, uint8_t founders)
{
    *logs = (struct logs){.count = 1};
    logs->at = mem_reserve(NULL, &logs->capacity, 1, sizeof *logs->at);
    logs->at[0] = (struct logs_entry){.content.members.voters = founders};
}

void logs_free(struct logs *logs)
{
    free(logs->at);
}

static bool are_same_members(const struct logs_members *a, const struct logs_members *b)
{
    return a->voters == b->voters && memcmp(a->disks, b->disks, sizeof a->disks) == 0;
}

static bool is_same_content(const struct logs_content *a, const struct logs_content *b)
{
    return a->zxid == b->zxid && a->kind == b->kind && a->proposer == b->proposer && strcmp(a->text, b->text) == 0 &&
           are_same_members(&a->members, &b->members);
}

uint32_t logs_append(struct logs *logs, uint32_t log, struct logs_content content)
{
    const struct logs_entry parent = logs->at[log];
    if (content.kind == ENTRY_WRITE)
        content.members = parent.content.members;
    for (uint32_t child = parent.child; child != 0; child = logs->at[child].sibling)
        if (is_same_content(&logs->at[child].content, &content))
            return child;

    const uint32_t added = (uint32_t)logs->count++;
    const bool is_list = content.kind == ENTRY_LIST;
    const bool repeats = parent.list != 0 && are_same_members(&parent.content.members, &content.members);
    logs->at = mem_reserve(logs->at, &logs->capacity, logs->count, sizeof *logs->at);
    logs->at[added] = (struct logs_entry){.content = content,
                                          .parent = log,
                                          .length = parent.length + 1,
                                          .list = is_list ? added : parent.list,
                                          .change = is_list && !repeats ? added : parent.change,
                                          .sibling = parent.child};
    logs->at[log].child = added;
    return added;
}

uint32_t logs_up_to(const struct logs *logs, uint32_t log, uint64_t zxid)
{
    while (logs_zxid(logs, log) > zxid)
        log = logs->at[log].parent;
    return log;
}

uint32_t logs_first(const struct logs *logs, uint32_t log, uint32_t length)
{
    while (logs_length(logs, log) > length)
        log = logs->at[log].parent;
    return log;
}

uint32_t logs_common(const struct logs *logs, uint32_t log, uint32_t other)
{
    while (log != other) {
        if (logs_length(logs, log) > logs_length(logs, other))
            log = logs->at[log].parent;
        else
            other = logs->at[other].parent;
    }
    return log;
}

bool logs_begins_with(const struct logs *logs, uint32_t log, uint32_t beginning)
{
    return logs_first(logs, log, logs_length(logs, beginning)) == beginning;
}

/* draft.c - keeps the drafts of sessions, and the limit of files. See state.h. */
#include "replica/state/internal.h"

#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/state/base/wire.h"

/* --- the limit of files --- */

uint64_t file_size_max(uint32_t state_version)
{
    return state_version < STATE_VERSION_DRAFTS ? LIMIT_DATA_BYTES : LIMIT_FILE_BYTES;
}

uint64_t state_file_limit(const struct state *state)
{
    return state->file_limit != 0 ? state->file_limit : file_size_max(state->version);
}

bool state_file_fits(const struct state *state, uint64_t size_before, uint64_t size_after)
{
    return size_after <= size_before || size_after <= state_file_limit(state);
}

int file_limit_check(uint64_t bytes)
{
    if (bytes > LIMIT_FILE_BYTES)
        return ERR_TOO_BIG;
    return bytes != 0 && bytes < LIMIT_FILE_MIN_BYTES ? ERR_INVALID : ERR_OK;
}

size_t file_limit_record(const struct state *state, uint8_t to[FILE_LIMIT_RECORD_BYTES])
{
    put_u64(&(struct writer){to}, state->file_limit);
    return state->file_limit == 0 ? 0 : FILE_LIMIT_RECORD_BYTES;
}

/* --- drafts --- */

static uint64_t reserved_bytes(const struct draft *draft)
{
    return draft->refusal == ERR_OK ? draft->size : 0;
}

void draft_begin(struct state *state, struct session *session, uint32_t size, int refusal)
{
    session->draft = mem_new(sizeof *session->draft);
    *session->draft = (struct draft){.size = size, .refusal = refusal};
    session->account->draft_bytes += reserved_bytes(session->draft);
    state->draft_bytes += reserved_bytes(session->draft);
}

void draft_free(struct draft *draft)
{
    if (draft != NULL)
        data_unref(draft->data);
    free(draft);
}

void draft_end(struct state *state, struct session *session)
{
    if (session->draft == NULL)
        return;
    session->account->draft_bytes -= reserved_bytes(session->draft);
    state->draft_bytes -= reserved_bytes(session->draft);
    draft_free(session->draft);
    session->draft = NULL;
}

size_t draft_record(const struct session *session, uint8_t to[DRAFT_RECORD_BYTES])
{
    const struct draft *draft = session->draft;
    struct writer out = {to};
    put_u64(&out, session->info.id);
    put_u32(&out, draft->size);
    put_u32(&out, (uint32_t)draft->refusal);
    put_u32(&out, (uint32_t)data_size(draft->data));
    put_u64(&out, data_hash(draft->data));
    return (size_t)(out.at - to);
}

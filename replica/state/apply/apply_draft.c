/* apply_draft.c - collects the parts of a draft, and applies the request that they belong to. See state.h. */
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/state/apply/apply_internal.h"
#include "replica/state/apply/request_fields.h"
#include "replica/state/base/plant.h"
#include "replica/state/base/wire.h"
#include "replica/state/internal.h"

/* --- parts --- */

static int admit_draft(const struct apply *apply, const struct session *session, uint64_t size)
{
    const uint64_t room = LIMIT_DRAFT_BYTES + state_tree_room(apply->state) / 2, own = session->account->draft_bytes;
    const bool is_limited = apply->actor.limits != NULL || apply->client != NULL;
    if (!grant_may_write(apply->actor.limits))
        return ERR_ACCESS;
    if (apply->state->draft_bytes + size > room || (is_limited && own > 0 && own + size > room / 2))
        return ERR_TREE_FULL;
    return ERR_OK;
}

static int add_part(struct apply *apply, struct session *session, const struct op_draft *op)
{
    if (op->offset == 0) {
        draft_end(apply->state, session);
        draft_begin(apply->state, session, op->size, admit_draft(apply, session, op->size));
    }
    struct draft *draft = session->draft;
    if (draft != NULL && draft->refusal != ERR_OK)
        return draft->refusal;
    if (draft == NULL || draft->size != op->size || data_size(draft->data) != op->offset) {
        draft_end(apply->state, session);
        return ERR_INVALID;
    }
    struct data *longer = data_append(draft->data, op->data);
    data_unref(draft->data);
    draft->data = longer;
    return ERR_OK;
}

int apply_draft(struct apply *apply, const struct op_draft *op)
{
    struct session *session = session_find(apply->state, apply->entry->session);
    session_before_change(apply->state, session);
    const int code = add_part(apply, session, op);
    session_after_change(apply->state, session);
    return code;
}

static void finish_draft(struct state *state, struct session *session)
{
    session_before_change(state, session);
    draft_end(state, session);
    session_after_change(state, session);
}

void apply_drop_draft(struct apply *apply, struct session *session)
{
    const struct request *request = &apply->entry->request;
    const bool is_beside = request->beside_draft && apply->state->version >= STATE_VERSION_BESIDE_DRAFT;
    if (session->draft != NULL && request->kind != OP_DRAFT && request->drafted == 0 && !is_beside &&
        !STATE_BUG(DRAFT_LEFT))
        finish_draft(apply->state, session);
}

void apply_refuse_draft(struct apply *apply, uint32_t size, int code)
{
    struct session *session = session_find(apply->state, apply->entry->session);
    session_before_change(apply->state, session);
    draft_end(apply->state, session);
    draft_begin(apply->state, session, size, code);
    session_after_change(apply->state, session);
}

/* --- the last entry --- */

/* The body stays in its blocks, so its field has no address. */
static bool is_body(struct bytes field)
{
    return field.at == NULL && field.len > 0;
}

struct filler {
    struct reader in;
    size_t body_len; /* 0 once a field has got the body */
    size_t names_bytes, levels;
};

static void fill_field(void *arg, struct bytes *field, enum field_kind kind)
{
    struct filler *filler = arg;
    const uint32_t len = get_u32(&filler->in);
    if (len == DRAFT_BODY) {
        filler->in.bad |= kind != FIELD_DATA || filler->body_len == 0;
        *field = (struct bytes){NULL, filler->body_len};
        filler->body_len = 0;
        return;
    }
    *field = get_bytes(&filler->in, len);
    filler->names_bytes += kind == FIELD_DATA ? 0 : field->len;
    for (size_t i = 0; kind == FIELD_PATH && filler->names_bytes <= LIMIT_DRAFT_NAMES_BYTES && i < field->len; i++)
        filler->levels += ((const char *)field->at)[i] == '/';
}

/* The paths may have only as many levels as fit into one entry, because the number of levels decides how long applying
 * takes. */
static int fill_request(struct request *request, struct bytes rest, size_t body_len)
{
    struct filler filler = {.in = {rest.at, rest.len, false}, .body_len = body_len};
    request_each_field(request, fill_field, &filler);
    request->drafted = 0;
    if (filler.in.bad || filler.in.left > 0 || filler.body_len > 0)
        return ERR_INVALID;
    return filler.names_bytes > LIMIT_DRAFT_NAMES_BYTES || filler.levels > LIMIT_REQUEST_BYTES / 2 ? ERR_TOO_BIG
                                                                                                   : ERR_OK;
}

/* Sets apply->body, and copies the rest of the draft to *rest, which the caller frees. */
static int open_draft(struct apply *apply, const struct draft *draft, const struct request *request, uint8_t **rest)
{
    if (draft->refusal != ERR_OK)
        return draft->refusal;
    if (data_size(draft->data) != draft->size || request->drafted > draft->size)
        return ERR_INVALID;
    const size_t body_len = draft->size - request->drafted;
    *rest = mem_alloc(request->drafted);
    data_read(draft->data, body_len, *rest, request->drafted);
    return data_edit(draft->data, &(struct edit){.kind = EDIT_TRUNCATE, .offset = body_len}, 1, &apply->body);
}

int state_peek_draft(const struct state *state, uint64_t session, struct request *copy, uint8_t **rest)
{
    const struct session *sender = session_find(state, session);
    struct apply apply = {0};
    int code = sender != NULL && sender->draft != NULL ? open_draft(&apply, sender->draft, copy, rest) : ERR_INVALID;
    if (code == ERR_OK)
        code = fill_request(copy, (struct bytes){*rest, copy->drafted}, data_size(apply.body));
    data_unref(apply.body);
    return code;
}

static void note_body(const struct apply *apply, struct touches *touches)
{
    touches->body.session = apply->entry->session;
    touches->body.number = apply->entry->number;
    touches->body.size = data_size(apply->body);
    touches->body.hash = data_hash(apply->body);
}

/* The draft ends before the request is applied, so that the request's data can take its memory. */
int apply_drafted(struct apply *apply, const struct request *request, request_handler *handle)
{
    struct session *session = session_find(apply->state, apply->entry->session);
    struct request_copy copy;
    uint8_t *rest = NULL;
    if (session == NULL || session->draft == NULL)
        return ERR_INVALID;
    int code = open_draft(apply, session->draft, request, &rest);
    finish_draft(apply->state, session);
    request_copy_init(&copy, request);
    if (code == ERR_OK)
        code = fill_request(&copy.request, (struct bytes){rest, request->drafted}, data_size(apply->body));
    if (code == ERR_OK)
        code = handle(apply, &copy.request);
    if (code == ERR_OK && apply->state->touches != NULL)
        note_body(apply, apply->state->touches);
    request_copy_free(&copy);
    free(rest);
    data_unref(apply->body);
    apply->body = NULL;
    return code;
}

/* --- data --- */

struct data *apply_new_data(const struct apply *apply, struct bytes bytes)
{
    return is_body(bytes) ? data_ref(apply->body) : data_new(bytes.at, bytes.len);
}

/* Earlier state versions also refuse data that is too large only between two edits. */
static int check_sizes(const struct state *state, uint64_t before, const struct op_write *op)
{
    uint64_t size = before, largest = 0;
    for (const struct edit *edit = op->edits; edit < op->edits + op->count; edit++) {
        if (edit->kind == EDIT_APPEND)
            size += edit->data.len;
        else if (edit->kind == EDIT_PUT)
            size = edit->data.len > 0 ? number_max(size, edit->offset + edit->data.len) : size;
        else if (edit->kind == EDIT_GROW)
            size = number_max(size, edit->offset);
        else if (edit->kind == EDIT_REMOVE_HEAD)
            size -= number_min(size, edit->offset);
        else
            size = edit->kind == EDIT_TRUNCATE ? edit->offset : 0;
        largest = number_max(largest, size);
    }
    return state_file_fits(state, before, state->version < STATE_VERSION_DRAFTS ? largest : size) ? ERR_OK
                                                                                                  : ERR_TOO_BIG;
}

/* Replaces *data by its next version, unless the edits fail. */
static int edit_in_place(struct data **data, const struct edit *edits, size_t count)
{
    struct data *before = *data;
    const int code = data_edit(before, edits, count, data);
    if (code == ERR_OK)
        data_unref(before);
    return code;
}

/* A block's hash depends on its place, so only a body at the start of the data can be shared. */
static int put_body(struct data **data, struct data *body, uint64_t offset)
{
    if (offset == 0 && data_size(*data) <= data_size(body)) {
        data_unref(*data);
        *data = data_ref(body);
        return ERR_OK;
    }
    uint8_t *part = mem_alloc(DRAFT_PART_BYTES);
    int code = ERR_OK;
    for (size_t done = 0; done < data_size(body) && code == ERR_OK; done += DRAFT_PART_BYTES) {
        const struct edit edit = {EDIT_PUT, offset + done, {part, data_read(body, done, part, DRAFT_PART_BYTES)}};
        code = edit_in_place(data, &edit, 1);
    }
    free(part);
    return code;
}

int apply_edits(const struct apply *apply, const struct data *from, const struct op_write *op, struct data **to)
{
    const struct edit *body = op->edits, *end = op->edits + op->count;
    int code = check_sizes(apply->state, data_size(from), op);
    if (code != ERR_OK)
        return code;
    while (body < end && !is_body(body->data))
        body++;
    code = data_edit(from, op->edits, (size_t)(body - op->edits), to);
    if (code != ERR_OK || body == end)
        return code;
    code = put_body(to, apply->body, body->kind == EDIT_APPEND ? data_size(*to) : body->offset);
    if (code == ERR_OK)
        code = edit_in_place(to, body + 1, (size_t)(end - body - 1));
    if (code != ERR_OK)
        data_unref(*to);
    return code;
}

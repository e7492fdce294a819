#include "tests/support/tar_tree.h"

#include <assert.h>
#include <sys/mman.h>

#include "fs/pactctl/tar/tar.h"
#include "replica/state/apply/apply.h"
#include "replica/state/apply/state_check.h"

static const struct where top = {ROOT_ID, {"top", 3}};

FILE *tar_tree_file(void)
{
    FILE *file = fdopen(memfd_create("archive", MFD_CLOEXEC), "w+");
    assert(file != NULL);
    return file;
}

static int apply(void *arg, const char *place, const struct request *request, size_t bytes)
{
    struct state *state = arg;
    struct result result;
    int code = request_check(request);
    (void)place;
    (void)bytes;
    if (code != ERR_OK)
        return code;
    const struct entry entry = {.zxid = state_zxid(state) + 1, .stamp_ns = 1, .request = *request};
    state_apply(state, &entry, &result, NULL);
    return result.code;
}

static int find_id(void *arg, const char *place, struct where at, uint64_t *id)
{
    int code;
    struct node_stat stat;
    const struct node *node = state_find(arg, at, &code);
    (void)place;
    if (node == NULL)
        return code;
    node_stat(node, &stat);
    *id = stat.id;
    return ERR_OK;
}

static int make_tree(struct state *state, struct tar *tar)
{
    const struct tar_maker maker = {.take = apply, .find = find_id, .arg = state};
    const struct request newest = {.kind = OP_SET_STATE_VERSION, .state_version = STATE_VERSION};
    int code = apply(state, NULL, &newest, 0);
    assert(code == ERR_OK);
    tar_place(tar, "/top");
    return tar_make(tar, &maker);
}

struct state *tar_tree_import(FILE *archive, char *text, size_t text_len)
{
    char path[64];
    struct tar tar = {0};
    struct state *state = state_new();
    fflush(archive);
    snprintf(path, sizeof path, "/proc/self/fd/%d", fileno(archive));
    struct tar_input *input = tar_input_open(path);
    bool is_made = tar_read(input, &tar, text, text_len);
    tar_input_close(input);
    if (is_made) {
        const int code = make_tree(state, &tar);
        is_made = code == ERR_OK;
        snprintf(text, text_len, "%s", is_made ? "" : error_text(code));
    }
    tar_free(&tar);
    const char *wrong = state_check(state);
    if (wrong != NULL)
        fprintf(stderr, "%s\n", wrong);
    assert(wrong == NULL);
    if (is_made)
        return state;
    state_free(state);
    return NULL;
}

FILE *tar_tree_export(const struct state *state)
{
    struct tar_written written;
    char text[1024];
    int code;
    FILE *file = tar_tree_file();
    bool is_written = tar_write(state_find(state, top, &code), file, &written, text, sizeof text);
    if (!is_written)
        fprintf(stderr, "%s\n", text);
    assert(is_written && fflush(file) == 0);
    return file;
}

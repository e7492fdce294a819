#include "tests/support/tar_tree.h"

#include <assert.h>
#include <sys/mman.h>

#include "fs/pactctl/tar.h"
#include "tests/support/state_check.h"

static const struct where top = {ROOT_ID, {"top", 3}};

FILE *tar_tree_file(void)
{
    FILE *file = fdopen(memfd_create("archive", MFD_CLOEXEC), "w+");
    assert(file != NULL);
    return file;
}

static int apply(void *arg, const struct tar_znode *znode, const struct request *request, size_t bytes)
{
    struct state *state = arg;
    struct result result;
    int code = request_check(request);
    (void)znode;
    (void)bytes;
    if (code != ERR_OK)
        return code;
    const struct entry entry = {.zxid = state_zxid(state) + 1, .stamp_ns = 1, .request = *request};
    state_apply(state, &entry, &result, NULL);
    return result.code;
}

/* An archive of other programs need not have the directory that its members are in. */
static int make_top(struct state *state, const struct tar *tar)
{
    const struct op_create op = {.at = top, .kind = KIND_DIRECTORY, .mode = 0755};
    const struct request request = {.kind = OP_CREATE, .create = op};
    return tar_find(tar, "", 0) != NULL ? ERR_OK : apply(state, NULL, &request, 0);
}

static int make_tree(struct state *state, struct tar *tar)
{
    const struct tar_maker maker = {.take = apply, .arg = state};
    const struct request newest = {.kind = OP_SET_STATE_VERSION, .state_version = STATE_VERSION};
    int code = apply(state, NULL, &newest, 0);
    assert(code == ERR_OK);
    tar_place(tar, "/top");
    code = make_top(state, tar);
    return code == ERR_OK ? tar_make(tar, &maker) : code;
}

struct state *tar_tree_import(FILE *archive, char *text, size_t text_len)
{
    char path[64];
    struct tar tar = {0};
    struct state *state = state_new();
    fflush(archive);
    snprintf(path, sizeof path, "/proc/self/fd/%d", fileno(archive));
    bool is_made = tar_read(path, &tar, text, text_len);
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

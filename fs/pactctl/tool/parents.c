/* Creates the missing directories of a path, as mkdir -p does. */
#include <string.h>

#include "fs/pactctl/tool/ask.h"
#include "fs/pactctl/tool/long_names.h"

bool has_lock_reserve(struct tool *tool)
{
    const bool known = state_version(client_lock(tool->client)) >= STATE_VERSION_LIMITS;
    client_unlock(tool->client);
    return known;
}

/* Makes one directory unless it is there. */
static int make_directory(struct tool *tool, struct where at, bool for_lock)
{
    struct request request = {.kind = OP_CREATE, .create = {.at = at, .kind = KIND_DIRECTORY, .mode = DIRECTORY_MODE}};
    struct node_stat stat;
    struct result result;
    int code = ask_stat(tool, at, &stat);
    if (code != ERR_NO_NODE)
        return code;
    request.create.for_lock = for_lock;
    tool_submit(tool, &request, &result);
    return result.code == ERR_EXISTS ? ERR_OK : result.code;
}

static int make_way(struct tool *tool, struct where at, bool for_lock)
{
    const char *path = at.path.at;
    struct node_stat stat;
    int code = ask_stat(tool, at, &stat);
    if (code == ERR_NO_NODE) {
        code = ERR_OK;
        for (size_t len = 1; len <= at.path.len && code == ERR_OK; len++)
            if (len == at.path.len || (path[len] == '/' && path[len - 1] != '/'))
                code = make_directory(tool, (struct where){at.id, {path, len}}, for_lock);
        if (code == ERR_OK)
            code = ask_stat(tool, at, &stat);
        if (code == ERR_NO_NODE) /* Another client has removed it meanwhile, which is not our failure. */
            return ERR_OK;
    }
    return code == ERR_OK && stat.kind != KIND_DIRECTORY ? ERR_NOT_DIR : code;
}

int make_directories(struct tool *tool, struct where at)
{
    return make_way(tool, at, false);
}

int make_lock_directories(struct tool *tool, struct where at)
{
    return make_way(tool, at, has_lock_reserve(tool));
}

#include "replica/zk/builtin.h"

#include <string.h>

static const struct builtin {
    const char *path;
    const char *children[2];
    bool is_config;
} builtins[] = {{.path = "/zookeeper", .children = {"config", "quota"}},
                {.path = "/zookeeper/config", .is_config = true},
                {.path = "/zookeeper/quota"}};

static const struct builtin *builtin_find(struct jute_bytes path)
{
    for (size_t i = 0; i < sizeof builtins / sizeof *builtins; i++)
        if (bytes_are(convert_jute(path), builtins[i].path))
            return &builtins[i];
    return NULL;
}

bool builtin_has(struct jute_bytes path)
{
    static const char top[] = "/" BUILTIN_NAME;
    const int32_t len = (int32_t)strlen(top);
    return path.len >= len && memcmp(path.at, top, (size_t)len) == 0 &&
           (path.len == len || ((const char *)path.at)[len] == '/');
}

static int32_t fill_builtin_names(const struct builtin *builtin, struct output *scratch, struct zk_reply *reply)
{
    scratch->len = 0;
    for (size_t i = 0; i < 2 && builtin->children[i]; i++)
        answer_add_text(scratch, &reply->texts, convert_bytes(bytes_of_text(builtin->children[i])));
    return reply->texts.count;
}

/* These znodes are read-only for everybody. */
static void fill_builtin_acl(struct output *scratch, struct zk_reply *reply)
{
    static const struct zk_acl acl = {ZK_READ, {{"world", 5}, {"anyone", 6}}};
    struct jute_writer writer;
    scratch->len = 0;
    do {
        writer = output_begin(scratch);
        jute_write_acl(&writer, &acl);
    } while (!output_end(scratch, &writer));
    reply->acl = (struct jute_list){1, scratch->at, scratch->len};
}

enum zk_error builtin_read(const struct asking *asking, const struct zk_request *request, struct output *scratch,
                           struct zk_reply *reply)
{
    const struct builtin *builtin = builtin_find(request->path);
    if (!builtin)
        return ZK_NONODE;
    *reply = (struct zk_reply){.op = request->op};
    reply->stat.children = reply->number = fill_builtin_names(builtin, scratch, reply);
    if (builtin->is_config) {
        reply->data = (struct jute_bytes){asking->config, (int32_t)strlen(asking->config)};
        reply->stat.mzxid = (int64_t)asking->config_zxid;
        reply->stat.data_bytes = reply->data.len;
    }
    if (request->op == ZK_OP_GET_ACL)
        fill_builtin_acl(scratch, reply);
    return ZK_OK;
}

enum zk_error builtin_refusal(struct jute_bytes path, enum op_kind kind)
{
    if (!builtin_find(path))
        return kind == OP_CREATE ? ZK_NOAUTH : ZK_NONODE;
    return kind == OP_CREATE ? ZK_NODEEXISTS : kind == OP_DELETE ? ZK_BADARGUMENTS : ZK_NOAUTH;
}

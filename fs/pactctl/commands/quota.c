/* quota: prints or sets the quota of a directory, as its file .pact/quota does in a mount. */
#include <inttypes.h>
#include <string.h>

#include "fs/pactctl/commands/commands.h"
#include "fs/pactctl/tool/ask.h"
#include "fs/pactctl/tool/connect.h"
#include "fs/pactctl/tool/explain.h"
#include "fs/pactctl/tool/mount_path.h"
#include "proto/base/quantity.h"

static bool read_bytes_limit(const char *word, uint64_t *bytes)
{
    if (!bytes_begin_with(bytes_of_text(word), "bytes="))
        return false;
    return size_parse_or_zero(bytes_of_text(word + strlen("bytes=")), bytes) == ERR_OK && *bytes <= INT64_MAX;
}

static bool read_nodes_limit(const char *word, uint64_t *nodes)
{
    int64_t number;
    if (!bytes_begin_with(bytes_of_text(word), "nodes=") || !parse_number(word + strlen("nodes="), &number))
        return false;
    *nodes = (uint64_t)number;
    return true;
}

/* One request replaces both limits, so both must be given. Their order is free. */
static bool read_quota(char **words, struct op_set_quota *quota)
{
    if (read_bytes_limit(words[0], &quota->max_bytes))
        return read_nodes_limit(words[1], &quota->max_nodes);
    return read_nodes_limit(words[0], &quota->max_nodes) && read_bytes_limit(words[1], &quota->max_bytes);
}

static void print_use(const char *name, uint64_t used, uint64_t limit)
{
    if (limit == 0)
        printf("%s %" PRIu64 ", no limit\n", name, used);
    else
        printf("%s %" PRIu64 " of %" PRIu64 "\n", name, used, limit);
}

static json_t *use_as_json(uint64_t used, uint64_t limit)
{
    return json_pack("{s:I,s:I}", "used", (json_int_t)used, "limit", (json_int_t)limit);
}

static int show_quota(struct tool *tool, const char *path)
{
    struct node_stat stat;
    const int code = ask_stat(tool, where_of(path), &stat);
    if (code != ERR_OK)
        return fail_to_ask(tool, path, code);
    if (stat.kind != KIND_DIRECTORY)
        return fail_to_ask(tool, path, ERR_NOT_DIR);
    const uint64_t bytes = stat.subtree_bytes - stat.size, nodes = stat.subtree_nodes - 1;
    if (tool->json) {
        json_print(json_pack("{s:o,s:o}", "bytes", use_as_json(bytes, stat.max_bytes), "nodes",
                             use_as_json(nodes, stat.max_nodes)));
    } else {
        print_use("bytes", bytes, stat.max_bytes);
        print_use("nodes", nodes, stat.max_nodes);
    }
    return EXIT_DONE;
}

/* With this empty table, a word that begins with a dash is refused as an option. */
const struct option_row quota_options[] = {{0}};

int command_quota(struct tool *tool, char **words)
{
    struct request request = {.kind = OP_SET_QUOTA};
    struct result result;
    const bool sets = words[1] != NULL;
    if (sets && (words[2] == NULL || !read_quota(words + 1, &request.set_quota)))
        return WRONG_ARGUMENTS;
    const char *path = words[0];
    if (check_path(path) != EXIT_DONE)
        return EXIT_USAGE;
    request.set_quota.at = where_of(path);
    mount_path_warn(request.set_quota.at);
    int code = connect_without_tree(tool, sets ? FOR_WRITES : FOR_QUERIES, NULL);
    if (code == EXIT_DONE && sets)
        code = tool_call(tool, &request, path, &result);
    return code == EXIT_DONE ? show_quota(tool, path) : code;
}

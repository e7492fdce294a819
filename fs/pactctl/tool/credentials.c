#include "fs/pactctl/tool/credentials.h"

#include "fs/pactctl/tool/connect.h"
#include "fs/pactctl/tool/long_names.h"

int credentials_ask(struct tool *tool, enum query_kind kind, const char *what, struct reply *reply)
{
    const int code = ask(tool, &(struct query){.kind = kind}, reply);
    if (code == ERR_NOT_SUPPORTED)
        return fail_as_too_old();
    if (code == ERR_ACCESS)
        return fail("%s needs a key with full access", what);
    return code == ERR_OK ? EXIT_DONE : fail("%s: %s", tool->address, refusal_text(tool, code));
}

int credentials_open_session(struct tool *tool)
{
    tool_close(tool);
    int code = connect_without_tree(tool, FOR_WRITES, NULL);
    if (code != EXIT_DONE)
        return code;
    code = need_version(client_lock(tool->client), STATE_VERSION_CREDENTIALS);
    client_unlock(tool->client);
    return code;
}

int credentials_submit(struct tool *tool, const struct op_credential *op, const char *what, const char *missing,
                       struct result *result)
{
    tool_submit(tool, &(struct request){.kind = OP_CREDENTIAL, .credential = *op}, result);
    switch (result->code) {
    case ERR_OK:
        return EXIT_DONE;
    case ERR_NO_NODE:
    case ERR_INVALID:
        return fail("%s: %s", what, missing);
    case ERR_NOT_PERMITTED:
        return fail("%s: this needs a key with full access", what);
    case ERR_TOO_MANY:
        return fail("%s: there are too many hosts and invitations; revoke or withdraw some", what);
    default:
        return fail("%s: %s", what, error_text(result->code));
    }
}

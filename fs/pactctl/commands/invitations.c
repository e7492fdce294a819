/* invitations: lists the invitations that can still admit a host, and withdraws one. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "fs/pactctl/commands/commands.h"
#include "fs/pactctl/tool/connect.h"
#include "fs/pactctl/tool/credentials.h"

#define INVITATION_ROW "%-18s %-7s %-16s %-5s %-20s %-20s %s\n"

static void print_invitation_text(const struct item_credential *item, const char *id)
{
    const struct credential *invitation = &item->is;
    char created[TIME_TEXT_BYTES], expires[TIME_TEXT_BYTES] = "never";
    time_text(invitation->created_ns, created);
    if (invitation->expires_ns != 0)
        time_text(invitation->expires_ns, expires);
    printf(INVITATION_ROW, id, invitation->has_seal ? "member" : "client", item->principal,
           invitation->once ? "once" : "any", created, expires, *invitation->name != '\0' ? invitation->name : "-");
}

static void print_invitation_json(const struct item_credential *item, const char *id)
{
    const struct credential *invitation = &item->is;
    json_print(json_pack("{s:s,s:s,s:s,s:b,s:I,s:o,s:s?}", "id", id, "role", invitation->has_seal ? "member" : "client",
                         "principal", item->principal, "once", (int)invitation->once, "created_ns",
                         (json_int_t)invitation->created_ns, "expires_ns",
                         invitation->expires_ns != 0 ? json_integer(invitation->expires_ns) : json_null(), "by",
                         *invitation->name != '\0' ? invitation->name : NULL));
}

static int list_invitations(struct tool *tool)
{
    struct reply reply = {0};
    char id[sizeof "ffffffffffffffff"];
    int code = connect_without_tree(tool, FOR_QUERIES, NULL);
    if (code == EXIT_DONE)
        code = credentials_ask(tool, QUERY_CREDENTIALS, "invitations", &reply);
    if (code == EXIT_DONE && !tool->json)
        printf(INVITATION_ROW, "ID", "ROLE", "PRINCIPAL", "USES", "CREATED", "EXPIRES", "BY");
    for (struct query_item item; code == EXIT_DONE && reply_next(&reply, &item);) {
        if (item.kind != ITEM_CREDENTIAL || !credentials_can_admit(&item.credential))
            continue;
        snprintf(id, sizeof id, "%" PRIx64, item.credential.is.id);
        if (tool->json)
            print_invitation_json(&item.credential, id);
        else
            print_invitation_text(&item.credential, id);
    }
    reply_free(&reply);
    return code;
}

/* The message does not quote a word that is no id, because that word could be a whole invitation. */
static int withdraw_invitation(struct tool *tool, const char *id)
{
    struct op_credential op = {.action = CREDENTIAL_WITHDRAW};
    struct result result;
    const size_t digits = strspn(id, "0123456789abcdefABCDEF");
    if (digits == 0 || digits > 2 * sizeof op.id || id[digits] != '\0')
        return usage("invitations withdraw takes an id from the list of pactctl invitations");
    op.id = strtoull(id, NULL, 16);
    int code = credentials_open_session(tool);
    if (code == EXIT_DONE)
        code = credentials_submit(tool, &op, id, "no such invitation", &result);
    if (code == EXIT_DONE && tool->json)
        json_print(json_pack("{s:s,s:I}", "id", id, "zxid", (json_int_t)result.zxid));
    return code;
}

int command_invitations(struct tool *tool, char **words)
{
    if (words[0] == NULL)
        return list_invitations(tool);
    const char *id = operand_after("withdraw", words);
    return id != NULL ? withdraw_invitation(tool, id) : WRONG_ARGUMENTS;
}

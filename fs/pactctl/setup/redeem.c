#include "fs/pactctl/setup/redeem.h"

#include "fs/pactctl/tool/credentials.h"

/* Returns whether the host has all that the invitation gives. */
static bool has_everything(const struct host_key *key, struct invitation *invitation)
{
    if (key->state < HOST_KEY_PENDING)
        return false;
    return *invitation->replica_key == '\0' ||
           (key->known.is.has_seal && invitation_unseal(invitation, key->known.is.seal));
}

/* `offer` is what the cluster says about the token, or NULL if it refuses the token. */
static int check_fits(const struct host_key *key, const struct item_credential *offer, const char *name)
{
    if (key->state == HOST_KEY_NONE)
        return EXIT_DONE;
    if (offer != NULL && strcmp(offer->principal, key->known.principal) != 0)
        return fail("%s/%s " OTHER_KEY_ADVICE, key->dir->path,
                    key->state == HOST_KEY_PENDING ? "joining.key" : "mount.key");
    if (name != NULL && key->state != HOST_KEY_SHARED && strcmp(name, key->known.is.name) != 0)
        return fail("this host has the name %s already", key->known.is.name);
    return EXIT_DONE;
}

static int check_copy(struct host_key *key, bool can_admit, const char *name)
{
    if (!host_key_is_copied(key, name))
        return EXIT_DONE;
    if (can_admit)
        return host_key_give_up_copy(key);
    fail("warning: mount.key was made for the host %s, and the invitation has ended; to give this host a key of its "
         "own, "
         "run pactctl host rekey",
         key->known.is.name);
    return EXIT_DONE;
}

int redeem(struct redemption *redemption, const struct config_dir *dir, struct invitation *invitation, const char *name)
{
    struct host_key *key = &redemption->key;
    struct item_credential offer;
    struct link_keys token;
    keys_parse(invitation->mount_key, &token);
    const int asked = host_key_ask(invitation->servers, &token, &offer);
    if (asked != ERR_OK && asked != ERR_BAD_KEY)
        return fail("cannot join the cluster of the invitation: %s: %s", invitation->servers, error_text(asked));
    redemption->can_repeat = asked == ERR_OK && !offer.is.once;
    int code = host_key_find(key, dir, invitation->servers);
    const bool can_admit = asked == ERR_OK && credentials_can_admit(&offer);
    if (code == EXIT_DONE)
        code = check_copy(key, can_admit, name);
    if (code == EXIT_DONE)
        code = check_fits(key, asked == ERR_OK ? &offer : NULL, name);
    if (code == EXIT_DONE && !has_everything(key, invitation)) {
        code = host_key_register(key, &token, token.public_key, name);
        if (code == EXIT_DONE && !has_everything(key, invitation))
            code = fail("the invitation has an invalid key");
    } else if (code == EXIT_DONE && asked == ERR_OK && offer.is.once) {
        code = host_key_use_up(key, &token);
    }
    if (code == EXIT_DONE)
        memcpy(invitation->mount_key, key->content, sizeof invitation->mount_key);
    return code;
}

void redeem_undo(const struct redemption *redemption)
{
    const struct host_key *key = &redemption->key;
    if (key->state != HOST_KEY_NEW && key->state != HOST_KEY_PENDING)
        return;
    if (redemption->can_repeat)
        host_key_abandon(key);
    else
        fail("the invitation is used up, and its key is kept in %s/joining.key; run the command again with the same "
             "invitation",
             key->dir->path);
}

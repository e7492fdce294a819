#include "replica/zk/auth.h"

#include "proto/base/memory.h"
#include "replica/zk/convert/identity.h"
#include "replica/zk/refusal.h"

/* Ids that the client has already are not added, so they need no log entry. Returns false if the ids do not fit. */
static bool grant_ids(struct zk_queue *queue, struct bytes added)
{
    if (identity_has((struct bytes){queue->ids, queue->ids_len}, added))
        return true;
    if (queue->ids_len + added.len > LIMIT_IDS_BYTES) {
        refusal_log(queue, "authentication failed, because the client's ids exceed %u bytes", LIMIT_IDS_BYTES);
        return false;
    }
    queue->ids = mem_grow(queue->ids, queue->ids_len + added.len);
    memcpy(queue->ids + queue->ids_len, added.at, added.len);
    queue->ids_len += added.len;
    return true;
}

/* As in ZooKeeper, a client of another ensemble gets no reply, so that it tries the next address in its list. */
static enum zk_error check_ensemble(struct zk_queue *queue, struct bytes name)
{
    const char *names = queue->common->host->policy.ensembles;
    if (!names || name.len == 0 || policy_lists(names, name))
        return ZK_OK;
    refusal_log(queue, "closing the connection, because the client expects the ensemble \"%.*s\"", (int)name.len,
                (const char *)name.at);
    queue->ended = true;
    return ZK_AUTHFAILED;
}

enum zk_error auth_add(struct call *call)
{
    struct zk_queue *queue = call->queue;
    const struct zk_request *request = &call->request;
    uint8_t added[LIMIT_IDS_BYTES];
    size_t len = 0;
    if (bytes_are(convert_jute(request->scheme), "ensemble"))
        return check_ensemble(queue, convert_jute(request->data));
    if (identity_is_shown((struct bytes){queue->ids, queue->ids_len}, request->scheme))
        return ZK_OK;
    if (!identity_add(request->scheme, request->data, queue->common->host->policy.supers, added, &len)) {
        refusal_log(queue, "authentication failed, because addAuth has an unknown scheme or overlong credentials");
        return ZK_AUTHFAILED;
    }
    return grant_ids(queue, (struct bytes){added, len}) ? ZK_OK : ZK_AUTHFAILED;
}

enum zk_error auth_sasl(struct call *call)
{
    const struct zk_queue *queue = call->queue;
    if (!queue->common->host->policy.sasl)
        refusal_log(queue,
                    "SASL authentication failed: this replica has neither --zookeeper-sasl nor --zookeeper-keytab");
    else if (call->request.data.len > (int32_t)LIMIT_SASL_TOKEN_BYTES)
        refusal_log(queue, "SASL authentication failed: a token exceeds %u bytes", LIMIT_SASL_TOKEN_BYTES);
    else if (queue->has_sasl)
        refusal_log(queue, "SASL authentication failed: the client has authenticated already");
    else
        return ZK_OK;
    return ZK_AUTHFAILED;
}

/* The libraries give reasons only as text. Its words of small letters tell them apart, whatever names and numbers it
 * has. */
static long hash_plain_words(const char *text)
{
    uint32_t hash = 0;
    for (size_t len; *text; text += len + (text[len] == ' ')) {
        len = strcspn(text, " ");
        for (size_t i = 0; i < len && strspn(text, "abcdefghijklmnopqrstuvwxyz") == len; i++)
            hash = hash * 31 + (uint8_t)text[i];
    }
    return (long)(hash / 2);
}

enum zk_error auth_conclude(struct zk_queue *queue, const struct auth_step *step)
{
    const struct zk_host *host = queue->common->host;
    const struct bytes name = bytes_of_text(step->name);
    uint8_t added[LIMIT_IDS_BYTES];
    size_t len = 0;
    if (step->verdict == AUTH_CONTINUES)
        return ZK_OK;
    if (step->verdict == AUTH_REFUSED) {
        refusal_log_cause(queue, hash_plain_words(step->why), "SASL authentication failed: %s", step->why);
        return ZK_AUTHFAILED;
    }
    ids_add(added, &len, bytes_of_text("sasl"), name);
    if (step->is_super)
        ids_add(added, &len, bytes_of_text("super"), bytes_of_text(""));
    if (!host->authenticated(host->arg, queue->watcher.owner, name, &queue->principal) ||
        !grant_ids(queue, (struct bytes){added, len}))
        return ZK_AUTHFAILED;
    queue->has_sasl = true;
    return ZK_OK;
}

#include "fs/pactctl/setup/inquiry.h"

static void *ask_server(void *arg)
{
    struct inquiry *inquiry = arg;
    char text[PATH_MAX];
    struct message message;
    if (client_status(inquiry->server, inquiry->keys, inquiry->timeout_ms, &inquiry->reply, text, sizeof text) ==
            ERR_OK &&
        decode_message((struct bytes){inquiry->reply.at, inquiry->reply.len}, inquiry->arena, &message) == ERR_OK &&
        message.kind == MESSAGE_STATUS_REPLY)
        inquiry->status = message.status;
    return NULL;
}

void inquiry_begin(struct inquiry *inquiry, const char *server, const struct link_keys *keys, uint32_t timeout_ms)
{
    *inquiry = (struct inquiry){.keys = keys, .timeout_ms = timeout_ms, .arena = arena_new()};
    snprintf(inquiry->server, sizeof inquiry->server, "%s", server);
    inquiry->has_thread = pthread_create(&inquiry->thread, NULL, ask_server, inquiry) == 0;
}

bool inquiry_await(struct inquiry *inquiry)
{
    if (inquiry->has_thread)
        pthread_join(inquiry->thread, NULL);
    else
        ask_server(inquiry);
    return inquiry->status.replica != 0;
}

void inquiry_free(struct inquiry *inquiry)
{
    arena_free(inquiry->arena);
    buffer_free(&inquiry->reply);
}

/* garbling_member OWN_ADDRESS PEER_ADDRESS acts as member 1, and sends member 2 a message that cannot be decoded. */
#include <poll.h>
#include <stdio.h>

#include "proto/base/errors.h"
#include "proto/net/mesh.h"
#include "proto/os/clock.h"

enum { POLL_MS = 20, MESSAGES_PER_TURN = 16, TEXT_BYTES = 256 };

static void send_garbage(void *arg, uint32_t peer)
{
    struct mesh **mesh = arg;
    (void)mesh_send(*mesh, peer, "\xff", 1, clock_ms());
}

static void ignore_down(void *arg, uint32_t peer, int code)
{
    (void)arg, (void)peer, (void)code;
}

static void ignore_message(void *arg, uint32_t peer, const void *message, size_t len)
{
    (void)arg, (void)peer, (void)message, (void)len;
}

int main(int argc, char **argv)
{
    if (argc != 3)
        return 2;
    char text[TEXT_BYTES];
    struct mesh *mesh;
    const struct mesh_peer peer = {2, argv[2]};
    const struct mesh_options options = {.id = 1, .address = argv[1], .peers = &peer, .peer_count = 1};
    const struct mesh_events events = {
        .arg = &mesh, .up = send_garbage, .down = ignore_down, .message = ignore_message};
    if (mesh_open(&options, &events, &mesh, text, sizeof text) != ERR_OK) {
        puts(text);
        return 1;
    }
    for (bool more;; poll(&(struct pollfd){.fd = mesh_fd(mesh), .events = POLLIN}, 1, POLL_MS))
        mesh_run(mesh, clock_ms(), MESSAGES_PER_TURN, &more);
}

#include "fs/pactfs/offer.h"

#include <stdio.h>
#include <string.h>

#include "fs/mount/base/handover.h"
#include "fs/pactfs/packet.h"
#include "replica/state/base/hash.h"

static struct carried_file_id identify_file(const char *path)
{
    struct stat file;
    if (!path || stat(path, &file) != 0)
        return (struct carried_file_id){0};
    return (struct carried_file_id){file.st_dev, file.st_ino};
}

static uint64_t hash_clock_offsets(void)
{
    char text[256];
    FILE *file = fopen("/proc/self/timens_offsets", "re");
    if (!file)
        return 0;
    const size_t len = fread(text, 1, sizeof text, file);
    fclose(file);
    return hash_bytes(text, len, 0);
}

/* Needless slashes do not count. */
static uint64_t hash_root(const char *path)
{
    uint64_t hash = 0;
    while (*(path += strspn(path, "/"))) {
        const size_t len = strcspn(path, "/");
        hash = hash_bytes(path, len, hash_bytes("/", 1, hash));
        path += len;
    }
    return hash;
}

/* The order does not count. */
static uint64_t hash_flags(const char *const *flag)
{
    uint64_t hash = 0;
    for (; *flag; flag++)
        hash ^= hash_bytes(*flag, strlen(*flag), 0);
    return hash;
}

static void make_offer(const struct options *options, struct carried_offer *offer)
{
    const struct mount_options *mount = &options->mount;
    *offer = (struct carried_offer){.word = OFFER_WORD,
                                    .format = HANDOVER_FORMAT,
                                    .pids = identify_file("/proc/self/ns/pid"),
                                    .users = identify_file("/proc/self/ns/user"),
                                    .clock_offsets = hash_clock_offsets(),
                                    .directory = identify_file(options->directory),
                                    .root = hash_root(mount->root),
                                    .flags = hash_flags(mount->flags),
                                    .read_only = mount->read_only,
                                    .versioned = mount->versioned,
                                    .literal = mount->literal,
                                    .linearizable = mount->linearizable,
                                    .close_to_open = mount->close_to_open,
                                    .writes_through = mount->writes_through};
    snprintf(offer->servers, sizeof offer->servers, "%s", mount->name);
    snprintf(offer->mountpoint, sizeof offer->mountpoint, "%s", options->launch.mountpoint);
}

bool offer_send(int successor, const struct options *options)
{
    const int fds[OFFER_FDS] = {[OFFER_DEVICE] = options->mount.device,
                                [OFFER_HANDOVER] = options->handover_fd,
                                [OFFER_CHECKPOINT] = options->mount.checkpoint,
                                [OFFER_VERSIONS] = options->versions_fd};
    struct carried_offer offer;
    make_offer(options, &offer);
    return packet_send(successor, &offer, sizeof offer, fds, OFFER_FDS);
}

static bool is_same_file(struct carried_file_id one, struct carried_file_id other)
{
    return one.device == other.device && one.inode == other.inode;
}

/* Returns NULL if there is none. */
static const char *find_difference(const struct carried_offer *offer, const struct options *options)
{
    struct carried_offer own;
    make_offer(options, &own);
    const struct {
        const char *name;
        bool is_same;
    } terms[] = {
        {"the pid namespace", is_same_file(own.pids, offer->pids)},
        {"the user namespace", is_same_file(own.users, offer->users)},
        {"the offsets of the time namespace", own.clock_offsets == offer->clock_offsets},
        {"embedded:DIR",
         is_same_file(own.directory, offer->directory) && options->mount.embedded == (own.directory.inode != 0)},
        {"root=", own.root == offer->root},
        {"the options of mount(8)", own.flags == offer->flags},
        {"ro", own.read_only == offer->read_only},
        {"versions", own.versioned == offer->versioned},
        {"templates=", own.literal == offer->literal},
        {"consistency=", own.linearizable == offer->linearizable && own.close_to_open == offer->close_to_open},
        {"commit=0", own.writes_through == offer->writes_through},
    };
    for (size_t i = 0; i < sizeof terms / sizeof *terms; i++)
        if (!terms[i].is_same)
            return terms[i].name;
    return NULL;
}

int offer_check(const struct carried_offer *offer, size_t len, const struct options *options, char *text,
                size_t text_len)
{
    if (len != sizeof *offer || offer->word != OFFER_WORD || offer->format != HANDOVER_FORMAT ||
        !memchr(offer->servers, 0, sizeof offer->servers) || !memchr(offer->mountpoint, 0, sizeof offer->mountpoint))
        return error_say(ERR_BAD_FORMAT, text, text_len, UNREADABLE_FORMAT, PACT_VERSION, offer->format);
    const char *difference = find_difference(offer, options);
    if (difference)
        return error_say(ERR_INVALID, text, text_len, "the running mount differs in %s", difference);
    return ERR_OK;
}

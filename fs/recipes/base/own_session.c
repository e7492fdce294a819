#include "fs/recipes/base/own_session.h"

#include <stdlib.h>

#include "fs/recipes/base/mounted.h"
#include "fs/recipes/base/place.h"
#include "proto/base/limits.h"

/* Returns 0 unless the znode is ephemeral. */
static uint64_t session_of_znode(const char *path)
{
    uint64_t session;
    return mounted_number(path, "user.pact.ephemeral_owner", &session) == 0 ? session : 0;
}

/* Only the root of a mount names the session. The caller frees the text, which is NULL if that root is out of sight. */
static char *read_session_file(const char *directory)
{
    struct file_data text = {0};
    struct pathname at = pathname_resolve(pathname_join(directory, ".pact").text);
    do
        at = pathname_parent(at.text);
    while (file_data_load(&text, pathname_join(at.text, ".pact/session").text, LIMIT_FILE_BYTES) != 0 &&
           mounted_error(at.text) == 0 && strlen(at.text) > 1);
    return text.at;
}

/* Returns 0 if the session is not known. */
static uint64_t session_of_mount(const char *directory)
{
    char *text = read_session_file(directory);
    const char *line = text != NULL ? strstr(text, "session ") : NULL;
    const uint64_t session = line != NULL ? strtoull(line + strlen("session "), NULL, 0) : 0;
    free(text);
    return session;
}

static uint64_t session_of_probe(const char *directory)
{
    const struct pathname name = pathname_format(".%s", unique_name().text);
    const struct pathname probe = pathname_join(directory, name.text);
    if (mkdir(owned_path(directory, name.text).text, 0777) != 0)
        return 0;
    const uint64_t session = session_of_znode(probe.text);
    place_remove(probe.text);
    return session;
}

bool session_owns(const char *path)
{
    const struct pathname directory = pathname_parent(path);
    const uint64_t owner = session_of_znode(path);
    if (owner == 0)
        return false;
    const uint64_t session = session_of_mount(directory.text);
    return owner == (session != 0 ? session : session_of_probe(directory.text));
}

bool session_is_rejected(const char *directory)
{
    char *text = read_session_file(directory);
    const bool is_rejected = text != NULL && strstr(text, "\nrejected 1\n") != NULL;
    free(text);
    return is_rejected;
}

bool session_is_disconnected(const char *directory)
{
    char *text = read_session_file(directory);
    const bool is_disconnected = text != NULL && strstr(text, "\nstate connected\n") == NULL;
    free(text);
    return is_disconnected;
}

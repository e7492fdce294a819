#include "replica/zk/secrets/secret_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/limits.h"
#include "proto/base/memory.h"
#include "proto/base/text.h"

enum { ROOM_BYTES = LIMIT_SASL_FILE_BYTES + 2 }; /* One more byte shows that the file is too large. */

/* Returns NULL, or the reason why the file is no usable text. */
static const char *read_secret_text(int file, char text[ROOM_BYTES])
{
    size_t len = 0;
    for (ssize_t got; len < ROOM_BYTES - 1 && (got = read(file, text + len, ROOM_BYTES - 1 - len)) != 0;) {
        if (got < 0)
            return strerror(errno);
        len += (size_t)got;
    }
    if (len > LIMIT_SASL_FILE_BYTES)
        return "the file is larger than 1 MiB";
    const char *wrong = text_clean(text, &len);
    return wrong || strlen(text) == len ? wrong : "the file has a NUL byte, so it is not a text file";
}

char *secret_file_read(const char *path, bool may_wait, const char **why)
{
    char *text = mem_new(ROOM_BYTES);
    struct stat stat_;
    const int file = open(path, O_RDONLY | O_CLOEXEC | (may_wait ? 0 : O_NONBLOCK));
    if (file < 0 || fstat(file, &stat_) != 0)
        *why = strerror(errno);
    else if (!may_wait && !S_ISREG(stat_.st_mode))
        *why = "not a regular file";
    else
        *why = read_secret_text(file, text);
    if (file >= 0)
        close(file);
    if (!*why)
        return text;
    secret_file_free(text);
    return NULL;
}

void secret_file_free(char *text)
{
    explicit_bzero(text, ROOM_BYTES);
    free(text);
}

/* lock_herd FILE shared|exclusive COUNT: COUNT threads each open FILE and flock it. They keep their locks until this
 * process is killed. */
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

enum { STACK_BYTES = 128 * 1024 };

static const char *path;
static int kind;

static void *take(void *unused)
{
    int file = open(path, O_RDWR | O_CLOEXEC);
    if (file < 0 || flock(file, kind) != 0) {
        perror(path);
        exit(1);
    }
    pause();
    return unused;
}

int main(int count, char **words)
{
    pthread_attr_t small;
    if (count != 4)
        return 2;
    path = words[1];
    kind = strcmp(words[2], "shared") == 0 ? LOCK_SH : LOCK_EX;
    pthread_attr_init(&small);
    pthread_attr_setstacksize(&small, STACK_BYTES);
    for (long left = strtol(words[3], NULL, 10); left > 0; left--) {
        pthread_t thread;
        if (pthread_create(&thread, &small, take, NULL) != 0)
            return 1;
    }
    for (;;)
        pause();
}

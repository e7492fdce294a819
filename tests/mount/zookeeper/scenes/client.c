/* client SERVERS - obeys the commands of clients.py with ZooKeeper's C library. */
#define THREADED
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zookeeper/zookeeper.h>

enum { SESSIONS = 64 };
static zhandle_t *sessions[SESSIONS];

static void say(zhandle_t *const *session, const char *word, const char *path)
{
    printf("%td %s %s\n", session - sessions, word, path);
}

static void on_event(zhandle_t *zk, int type, int state, const char *path, void *session)
{
    (void)zk;
    if (type != ZOO_SESSION_EVENT)
        say(session, "event", path);
    else if (state == ZOO_CONNECTED_STATE)
        say(session, "connected", "");
    else
        say(session, state == ZOO_EXPIRED_SESSION_STATE ? "expired" : "disconnected", "");
}

static void on_created(int code, const char *path, const void *session)
{
    (void)path;
    say(session, code == ZOK ? "ok" : "failed", "");
}

int main(int argc, char **argv)
{
    char command[16], argument[256];
    unsigned index;
    setvbuf(stdout, NULL, _IOLBF, 0);
    zoo_set_debug_level(ZOO_LOG_LEVEL_ERROR);
    while (argc == 2 && scanf("%u %15s %255s", &index, command, argument) == 3 && index < SESSIONS) {
        zhandle_t **session = &sessions[index];
        if (strcmp(command, "open") == 0)
            *session = zookeeper_init(argv[1], on_event, atoi(argument), NULL, session, 0);
        else if (strcmp(command, "watch") == 0)
            say(session, zoo_exists(*session, argument, 1, NULL) == ZNONODE ? "ok" : "failed", "");
        else if (zoo_acreate(*session, argument, "", 0, &ZOO_OPEN_ACL_UNSAFE, 0, on_created, session) != ZOK)
            say(session, "failed", "");
    }
    return 0;
}

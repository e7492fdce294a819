#include "replica/backup/switch_journal.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include "proto/base/errors.h"
#include "proto/base/memory.h"

enum { FORMAT = 1, JOURNAL_BYTES = PATH_MAX + 256 };

const char *switch_journal_name(enum switch_phase phase)
{
    static const char *const names[] = {[SWITCH_CONVERTING] = SWITCH_PREFIX "converting",
                                        [SWITCH_CLEARING] = SWITCH_PREFIX "clearing",
                                        [SWITCH_INSTALLING] = SWITCH_PREFIX "installing",
                                        [SWITCH_DONE] = SWITCH_PREFIX "done"};
    assert(phase > SWITCH_NONE && phase <= SWITCH_DONE);
    return names[phase];
}

char *switch_journal_format(const struct switch_journal *journal)
{
    const struct zk_seat *seat = &journal->seat;
    return mem_format("pactfs-switch %d\nattempt %" PRIu64 "\nserver %" PRIu64 "\nvotes %d\nquorum %" PRIu32
                      "\nvoters %" PRIu64 "\nkeys-zxid %" PRIu64 "\ndirectory %s\n",
                      FORMAT, journal->attempt, seat->server, seat->votes, seat->quorum, seat->voters, seat->keys_zxid,
                      journal->directory);
}

/* Moves *at to the value of the next line, and returns the value as a number. */
static uint64_t next_value(const char **at)
{
    *at += strcspn(*at, " ");
    *at += **at == ' ';
    return strtoull(*at, NULL, 10);
}

/* A journal is valid if writing it again gives the same text. */
static bool parse_journal(const char *content, struct switch_journal *journal)
{
    const char *at = content;
    next_value(&at);
    journal->attempt = next_value(&at);
    journal->seat.server = next_value(&at);
    journal->seat.votes = next_value(&at) != 0;
    journal->seat.quorum = (uint32_t)next_value(&at);
    journal->seat.voters = next_value(&at);
    journal->seat.keys_zxid = next_value(&at);
    next_value(&at);
    snprintf(journal->directory, sizeof journal->directory, "%.*s", (int)strlen(at) - 1, at);
    char *again = switch_journal_format(journal);
    const bool is_valid = strcmp(again, content) == 0;
    free(again);
    return is_valid;
}

/* Returns ERR_NO_NODE if the file does not exist. */
static int read_journal(const char *path, struct switch_journal *journal, char *text, size_t text_len)
{
    char content[JOURNAL_BYTES + 1];
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return errno == ENOENT ? ERR_NO_NODE : error_say(ERR_IO, text, text_len, "%s: %s", path, strerror(errno));
    content[fread(content, 1, JOURNAL_BYTES, file)] = '\0';
    fclose(file);
    if (!parse_journal(content, journal))
        return error_say(ERR_BAD_FORMAT, text, text_len, "%s is damaged, or a later release has written it", path);
    return ERR_OK;
}

int switch_journal_read(const char *data, struct switch_journal *journal, char *text, size_t text_len)
{
    for (*journal = (struct switch_journal){.phase = SWITCH_DONE}; journal->phase != SWITCH_NONE; journal->phase--) {
        char *path = mem_format("%s/%s", data, switch_journal_name(journal->phase));
        const int code = read_journal(path, journal, text, text_len);
        free(path);
        if (code != ERR_NO_NODE)
            return code;
    }
    return ERR_OK;
}

/* Returns 0 or an errno. */
static int find_given_back(const char *data)
{
    char *path = mem_format("%s/" SWITCH_GIVEN_BACK, data);
    const int error = access(path, F_OK) == 0 ? 0 : errno;
    free(path);
    return error;
}

int switch_admit_replica(const char *data, struct zk_seat *seat, char *text, size_t text_len)
{
    struct switch_journal journal;
    const int code = switch_journal_read(data, &journal, text, text_len);
    if (code != ERR_OK)
        return code;
    if (journal.phase != SWITCH_NONE && journal.phase != SWITCH_DONE)
        return error_say(ERR_BUSY, text, text_len,
                         "%s: a switch was interrupted: run pactctl from-zookeeper or pactctl to-zookeeper", data);
    const int error = find_given_back(data);
    if (error != 0 && error != ENOENT)
        return error_say(ERR_IO, text, text_len, "%s/" SWITCH_GIVEN_BACK ": %s", data, strerror(error));
    if (error == 0)
        return error_say(ERR_OTHER_CLUSTER, text, text_len,
                         "%s: pactctl to-zookeeper has given this data to ZooKeeper. Keep the directory; "
                         "pactctl from-zookeeper switches to pactd again",
                         data);
    *seat = journal.seat;
    return ERR_OK;
}

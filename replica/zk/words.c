#include "replica/zk/words.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "replica/zk/opcodes.h"

/*
 * Clients parse the numbers before the '-' as the supported ZooKeeper version. The Go client treats a server as down
 * unless the date has exactly this format, which ZooKeeper used up to 3.6. The date is that of version 3.8.4.
 */
#define VERSION "3.8.4-pactfs-" PACT_VERSION ", built on 02/12/2024 22:16 GMT"

struct answer {
    const struct words_figures *figures;
    void (*add)(void *to, const void *at, size_t len);
    void *to;
};

/* Appends a line or part of a line. Text beyond the buffer, which has room for a path, is cut off. */
__attribute__((format(printf, 2, 3))) static void say(const struct answer *answer, const char *format, ...)
{
    char text[8192];
    va_list list;
    va_start(list, format);
    const int len = vsnprintf(text, sizeof text, format, list);
    va_end(list);
    if (len > 0)
        answer->add(answer->to, text, (size_t)len < sizeof text ? (size_t)len : sizeof text - 1);
}

/* A fraction as Java writes it: at least one digit after the point. */
static void say_fraction(const struct answer *answer, double value)
{
    char text[32];
    int len = snprintf(text, sizeof text, "%.4f", value);
    while (len > 2 && text[len - 1] == '0' && text[len - 2] != '.')
        text[--len] = '\0';
    say(answer, "%s", text);
}

/* --- clients --- */

static void say_client(const struct answer *answer, const struct words_client *client, bool brief)
{
    const char *open = strchr(client->address, ':') == NULL ? "" : "[", *close = *open == '\0' ? "" : "]";
    say(answer, " /%s%s%s:%u[1](queued=%" PRIu64 ",recved=%" PRIu64 ",sent=%" PRIu64, open, client->address, close,
        client->port, client->queued, client->received, client->sent);
    if (!brief && client->session != 0) {
        say(answer, ",sid=0x%" PRIx64 ",lop=%s,est=%" PRId64 ",to=%" PRIu32, client->session,
            opcode_find(client->last_op)->abbreviation, client->connected_ms, client->timeout_ms);
        if (client->last_xid >= 0)
            say(answer, ",lcxid=0x%" PRIx32, (uint32_t)client->last_xid);
        say(answer,
            ",lzxid=0x%" PRIx64 ",lresp=%" PRId64 ",llat=%" PRIu64 ",minlat=%" PRIu64 ",avglat=%.0f,maxlat=%" PRIu64,
            client->last_zxid, client->answered_ms, client->last_latency_ms, client->latency.min_ms,
            client->latency.average_ms, client->latency.max_ms);
    }
    say(answer, ")\n");
}

static void say_clients(const struct answer *answer, bool brief)
{
    struct words_client client;
    while (answer->figures->next_client(answer->figures->arg, &client))
        say_client(answer, &client, brief);
    say(answer, "\n");
}

/* --- the words --- */

static void say_srvr(const struct answer *answer)
{
    const struct words_figures *figures = answer->figures;
    say(answer, "Latency min/avg/max: %" PRIu64 "/", figures->latency.min_ms);
    say_fraction(answer, figures->latency.average_ms);
    say(answer, "/%" PRIu64 "\nReceived: %" PRIu64 "\nSent: %" PRIu64 "\nConnections: %" PRIu64 "\n",
        figures->latency.max_ms, figures->received, figures->sent, figures->connections);
    say(answer, "Outstanding: %" PRIu64 "\nZxid: 0x%" PRIx64 "\nMode: %s\nNode count: %" PRIu64 "\n",
        figures->outstanding, figures->zxid, figures->mode, figures->znodes);
}

static void answer_srvr(const struct answer *answer)
{
    say(answer, "Zookeeper version: " VERSION "\n");
    say_srvr(answer);
}

/* kazoo's server_version() reads this. ZooKeeper also reveals details of the host, which are deliberately omitted. */
static void answer_envi(const struct answer *answer)
{
    say(answer, "Environment:\nzookeeper.version=" VERSION "\n");
}

static void answer_word_stat(const struct answer *answer)
{
    say(answer, "Zookeeper version: " VERSION "\nClients:\n");
    say_clients(answer, true);
    say_srvr(answer);
}

static void answer_cons(const struct answer *answer)
{
    say_clients(answer, false);
}

static void say_metric(void *arg, const char *name, double value)
{
    const struct answer *answer = arg;
    say(answer, "zk_%s\t", name);
    if (strcmp(name, "avg_latency") == 0)
        say_fraction(answer, value);
    else
        say(answer, "%.0f", value);
    say(answer, "\n");
}

static void answer_mntr(const struct answer *answer)
{
    say(answer, "zk_version\t" VERSION "\nzk_server_state\t%s\n", answer->figures->mode);
    words_metrics(answer->figures, say_metric, (void *)(uintptr_t)answer);
}

static void answer_conf(const struct answer *answer)
{
    const struct words_figures *figures = answer->figures;
    say(answer, "clientPort=%d\nsecureClientPort=%d\n", figures->port ? figures->port : -1,
        figures->tls_port ? figures->tls_port : -1);
    say(answer, "dataDir=%s\ndataDirSize=%" PRIu64 "\n", figures->data_directory, figures->data_directory_bytes);
    say(answer, "dataLogDir=%s\ndataLogSize=%" PRIu64 "\n", figures->data_directory, figures->data_directory_bytes);
    say(answer, "tickTime=%" PRIu32 "\nmaxClientCnxns=0\n", figures->min_timeout_ms / 2);
    say(answer, "minSessionTimeout=%" PRIu32 "\nmaxSessionTimeout=%" PRIu32 "\n", figures->min_timeout_ms,
        figures->max_timeout_ms);
    say(answer, "clientPortListenBacklog=-1\nserverId=%" PRIu32 "\n", figures->id);
}

static void answer_wchs(const struct answer *answer)
{
    const struct words_figures *figures = answer->figures;
    say(answer, "%" PRIu64 " connections watching %" PRIu64 " paths\nTotal watches:%" PRIu64 "\n", figures->watchers,
        figures->watched_paths, figures->watches);
}

void words_metrics(const struct words_figures *figures, void (*visit)(void *arg, const char *name, double value),
                   void *arg)
{
    const struct {
        const char *name;
        double value;
        bool is_told;
    } metrics[] = {
        {"avg_latency", figures->latency.average_ms, true},
        {"max_latency", (double)figures->latency.max_ms, true},
        {"min_latency", (double)figures->latency.min_ms, true},
        {"packets_received", (double)figures->received, true},
        {"packets_sent", (double)figures->sent, true},
        {"num_alive_connections", (double)figures->connections, true},
        {"outstanding_requests", (double)figures->outstanding, true},
        {"uptime", (double)figures->uptime_ms, true},
        {"znode_count", (double)figures->znodes, true},
        {"watch_count", (double)figures->watches, true},
        {"ephemerals_count", (double)figures->ephemerals, true},
        {"approximate_data_size", (double)figures->data_bytes, true},
        {"global_sessions", (double)figures->sessions, true},
        {"open_file_descriptor_count", (double)figures->open_files, true},
        {"max_file_descriptor_count", (double)figures->max_files, true},
        {"quorum_size", figures->quorum_size, figures->quorum_size != 0},
        {"learners", figures->learners, strcmp(figures->mode, "leader") == 0},
        {"synced_followers", figures->synced_followers, strcmp(figures->mode, "leader") == 0},
        {"leader_uptime", (double)figures->leader_uptime_ms, strcmp(figures->mode, "leader") == 0},
    };
    for (size_t i = 0; i < sizeof metrics / sizeof *metrics; i++)
        if (metrics[i].is_told)
            visit(arg, metrics[i].name, metrics[i].value);
}

struct word {
    char text[5];
    bool is_for_all;                             /* Remote clients may use the command too. */
    void (*answer)(const struct answer *answer); /* NULL for a command that ZooKeeper disables by default */
};

static const struct word words[] = {
    {"srvr", true, answer_srvr},  {"stat", false, answer_word_stat},
    {"cons", false, answer_cons}, {"mntr", false, answer_mntr},
    {"conf", false, answer_conf}, {"wchs", false, answer_wchs},
    {"crst", false, NULL},        {"dirs", false, NULL},
    {"dump", false, NULL},        {"envi", true, answer_envi},
    {"gtmk", false, NULL},        {"hash", false, NULL},
    {"srst", false, NULL},        {"stmk", false, NULL},
    {"wchc", false, NULL},        {"wchp", false, NULL},
};

static const struct word *word_find(const void *four)
{
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (memcmp(words[i].text, four, 4) == 0)
            return &words[i];
    return NULL;
}

static bool is_word(const void *four, const char *text)
{
    return memcmp(four, text, 4) == 0;
}

bool words_is_one(const void *four)
{
    return is_word(four, "ruok") || is_word(four, "isro") || word_find(four) != NULL;
}

void words_answer(const void *four, bool is_trusted, const struct words_figures *figures,
                  void (*add)(void *to, const void *at, size_t len), void *to)
{
    const struct answer answer = {figures, add, to};
    const struct word *word = word_find(four);
    if (is_word(four, "ruok")) /* ruok and isro always answer, and without a newline. */
        say(&answer, "imok");
    else if (is_word(four, "isro"))
        say(&answer, figures->is_serving ? "rw" : figures->is_read_only ? "ro" : "null");
    else if (word == NULL || word->answer == NULL || (!is_trusted && !word->is_for_all))
        say(&answer, "%.4s is not executed because it is not in the whitelist.\n", (const char *)four);
    else if (!figures->is_serving)
        say(&answer, "This ZooKeeper instance is not currently serving requests\n");
    else
        word->answer(&answer);
}

/* The four-letter commands must answer with the texts of a real ZooKeeper 3.8.0, filled with our metrics. */
#include "replica/zk/words.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "proto/jute/jute.h"

static char said[4096];
static size_t said_len;

static void add(void *to, const void *at, size_t len)
{
    (void)to;
    assert_in_range(said_len + len, 0, sizeof said - 1);
    memcpy(said + said_len, at, len);
    said_len += len;
    said[said_len] = '\0';
}

/* Returns two connections: a new one and a busy one. */
static bool next_client(void *arg, struct words_client *client)
{
    int *told = arg;
    *client = (struct words_client){.address = "127.0.0.1", .port = 44592, .received = 1};
    if (*told == 1)
        *client = (struct words_client){.address = "fd00::7",
                                        .port = 51234,
                                        .queued = 2,
                                        .received = 30,
                                        .sent = 28,
                                        .session = 0x1f,
                                        .last_op = ZK_OP_SET_DATA,
                                        .last_xid = 10,
                                        .last_zxid = 0x100000002,
                                        .connected_ms = 1700000000000,
                                        .answered_ms = 1700000000123,
                                        .timeout_ms = 10000,
                                        .last_latency_ms = 1,
                                        .latency = {0, 7, 1.4}};
    if (*told == 2) {
        *told = 0;
        return false;
    }
    ++*told;
    return true;
}

static struct words_figures sample(void)
{
    static int told;
    told = 0;
    return (struct words_figures){.is_serving = true,
                                  .mode = "follower",
                                  .zxid = 0x30000000a,
                                  .received = 70,
                                  .sent = 71,
                                  .connections = 2,
                                  .outstanding = 3,
                                  .latency = {0, 12, 0.25},
                                  .uptime_ms = 5000000000,
                                  .znodes = 9,
                                  .ephemerals = 4,
                                  .data_bytes = 10000000000,
                                  .sessions = 6,
                                  .watchers = 1,
                                  .watched_paths = 2,
                                  .watches = 5,
                                  .open_files = 40,
                                  .max_files = 1024,
                                  .quorum_size = 3,
                                  .data_directory = "/var/lib/pactd",
                                  .data_directory_bytes = 457,
                                  .port = 2181,
                                  .id = 2,
                                  .min_timeout_ms = 1000,
                                  .max_timeout_ms = 300000,
                                  .next_client = next_client,
                                  .arg = &told};
}

static const char *ask_of(const struct words_figures *figures, const char *word, bool is_local)
{
    assert_true(words_is_one(word));
    said_len = 0;
    said[0] = '\0';
    words_answer(word, is_local, figures, add, NULL);
    return said;
}

static const char *ask(const char *word)
{
    const struct words_figures figures = sample();
    return ask_of(&figures, word, true);
}

#define VERSION "3.8.4-pactfs-" PACT_VERSION ", built on 02/12/2024 22:16 GMT\n"
#define SRVR                                                                                                           \
    "Latency min/avg/max: 0/0.25/12\nReceived: 70\nSent: 71\nConnections: 2\nOutstanding: 3\nZxid: 0x30000000a\n"      \
    "Mode: follower\nNode count: 9\n"

static void texts_are_those_of_zookeeper(void **state)
{
    (void)state;
    assert_string_equal(ask("ruok"), "imok");
    assert_string_equal(ask("isro"), "rw");
    assert_string_equal(ask("srvr"), "Zookeeper version: " VERSION SRVR);
    assert_string_equal(ask("stat"), "Zookeeper version: " VERSION "Clients:\n"
                                     " /127.0.0.1:44592[1](queued=0,recved=1,sent=0)\n"
                                     " /[fd00::7]:51234[1](queued=2,recved=30,sent=28)\n\n" SRVR);
    assert_string_equal(ask("cons"), " /127.0.0.1:44592[1](queued=0,recved=1,sent=0)\n"
                                     " /[fd00::7]:51234[1](queued=2,recved=30,sent=28,sid=0x1f,lop=SETD,"
                                     "est=1700000000000,to=10000,lcxid=0xa,lzxid=0x100000002,lresp=1700000000123,"
                                     "llat=1,minlat=0,avglat=1,maxlat=7)\n\n");
    assert_string_equal(ask("wchs"), "1 connections watching 2 paths\nTotal watches:5\n");
    assert_string_equal(ask("conf"), "clientPort=2181\nsecureClientPort=-1\ndataDir=/var/lib/pactd\ndataDirSize=457\n"
                                     "dataLogDir=/var/lib/pactd\ndataLogSize=457\ntickTime=500\nmaxClientCnxns=0\n"
                                     "minSessionTimeout=1000\nmaxSessionTimeout=300000\nclientPortListenBacklog=-1\n"
                                     "serverId=2\n");
}

static void mntr_is_names_and_numbers(void **state)
{
    (void)state;
    assert_string_equal(ask("mntr"),
                        "zk_version\t" VERSION "zk_server_state\tfollower\nzk_avg_latency\t0.25\nzk_max_latency\t12\n"
                        "zk_min_latency\t0\nzk_packets_received\t70\nzk_packets_sent\t71\nzk_num_alive_connections\t2\n"
                        "zk_outstanding_requests\t3\nzk_uptime\t5000000000\nzk_znode_count\t9\nzk_watch_count\t5\n"
                        "zk_ephemerals_count\t4\nzk_approximate_data_size\t10000000000\nzk_global_sessions\t6\n"
                        "zk_open_file_descriptor_count\t40\nzk_max_file_descriptor_count\t1024\nzk_quorum_size\t3\n");
    struct words_figures figures = sample();
    figures.mode = "leader";
    figures.learners = 2;
    figures.latency.average_ms = 3;
    const char *text = ask_of(&figures, "mntr", true);
    assert_non_null(strstr(text, "\nzk_avg_latency\t3.0\n"));
    assert_non_null(strstr(text, "\nzk_learners\t2\nzk_synced_followers\t0\nzk_leader_uptime\t0\n"));
}

static void others_are_told_little(void **state)
{
    (void)state;
    struct words_figures figures = sample();
    assert_string_equal(ask_of(&figures, "ruok", false), "imok");
    assert_string_equal(ask_of(&figures, "srvr", false), "Zookeeper version: " VERSION SRVR);
    assert_string_equal(ask_of(&figures, "cons", false), "cons is not executed because it is not in the whitelist.\n");
    assert_string_equal(ask_of(&figures, "dump", true), "dump is not executed because it is not in the whitelist.\n");
    figures.is_serving = false;
    assert_string_equal(ask_of(&figures, "isro", true), "null");
    assert_string_equal(ask_of(&figures, "srvr", true), "This ZooKeeper instance is not currently serving requests\n");
    assert_false(words_is_one("\0\0\0\x2d"));
    assert_false(words_is_one("GET "));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(texts_are_those_of_zookeeper),
        cmocka_unit_test(mntr_is_names_and_numbers),
        cmocka_unit_test(others_are_told_little),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

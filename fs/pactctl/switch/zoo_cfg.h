/* zoo_cfg.h - the configuration of this host's ZooKeeper: zoo.cfg, its dynamic part, myid, and the Java options of the
 * running server. If no server runs, the options come from the scripts beside zoo.cfg. */
#ifndef PACT_SWITCH_ZOO_CFG_H
#define PACT_SWITCH_ZOO_CFG_H

#include <jansson.h>

#include "fs/pactctl/switch/zoo_address.h"
#include "proto/message.h"

#define JAAS_PROPERTY "-Djava.security.auth.login.config"

struct zoo_server {
    uint64_t id;
    bool votes;
    struct zoo_address election, client, secure_client;
};

struct zoo_cfg {
    const char *path; /* borrowed */
    json_t *values;   /* as in properties.h */
    json_t *scripts;  /* the scripts' options that zoo.cfg does not override; they count unless a server runs */
    json_t *unread;   /* an array that names the sources of Java's options that cannot be read */
    const char *data_dir, *log_dir; /* borrowed from `values` */
    struct zoo_server *servers;     /* A standalone ZooKeeper has one. */
    size_t server_count, voter_count;
    const struct zoo_server *self;
    bool has_custom_quorums; /* Groups, weights or an oracle replace the majority. */
    struct zoo_address client, secure_client;
    bool has_command_line;   /* The running server was found. */
    bool has_own_network;    /* That server is in another network namespace, as in a container. */
    bool has_unsaved_quotas; /* The files and that server disagree on enforceQuota. */
};

/* Returns EXIT_DONE, or prints a message and returns EXIT_FAILED. Call zoo_cfg_free in either case. */
int zoo_cfg_read(const char *path, struct zoo_cfg *cfg);
void zoo_cfg_free(struct zoo_cfg *cfg);

/* Returns whether the setting exists, and its value is not known. The functions below treat it as missing. */
bool zoo_cfg_is_unreadable(const struct zoo_cfg *cfg, const char *name);
/* Returns a borrowed value, or `otherwise` if the setting is missing or empty. */
const char *zoo_cfg_text(const struct zoo_cfg *cfg, const char *name, const char *otherwise);
/* Returns `otherwise` unless the value is a positive number. */
uint64_t zoo_cfg_number(const struct zoo_cfg *cfg, const char *name, uint64_t otherwise);
bool zoo_cfg_is_on(const struct zoo_cfg *cfg, const char *name);
/* Returns jute.maxbuffer in bytes. */
uint64_t zoo_cfg_max_buffer(const struct zoo_cfg *cfg);
/* Leaves the fields about keys at 0. */
struct zk_seat zoo_cfg_seat(const struct zoo_cfg *cfg);

#endif

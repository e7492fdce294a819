/* replica_config.h - this host's replica, as pactd.conf and its data directory describe it. */
#ifndef PACT_REPLICA_CONFIG_H
#define PACT_REPLICA_CONFIG_H

#include "fs/pactctl/setup/config_dir.h"
#include "replica/state/base/membership.h"

#define DEFAULT_DATA "/var/lib/pactfs"

struct replica_config {
    bool is_configured;             /* pactd.conf sets id, ensemble or key. */
    uint32_t id;                    /* 0 unless `ensemble` has an entry for this replica's id */
    struct member_place place;      /* that entry */
    struct membership members;      /* the entries in `ensemble` */
    bool is_from_setup;             /* pactd.conf has CONFIG_SETUP_MARK. */
    char listen[MEMBER_HOST_BYTES]; /* empty if it is not set */
    char data[PATH_MAX];            /* the data directory from pactd.conf, or else the default */
    bool sets_data, sets_adopt;
    bool has_data;           /* A replica has written to the data directory. */
    bool has_data_directory; /* The directory exists. */
};

/* Reads pactd.conf, which may be missing. Returns EXIT_DONE, or prints a message and returns EXIT_FAILED. */
int replica_config_read(const struct config_dir *dir, struct replica_config *config);
/* Stages pactd.conf: its old text, followed by the settings for config->id in this list of members. Returns an exit
 * code, as above. */
int replica_config_stage(struct config_dir *dir, const struct replica_config *config, const struct membership *members);
/* Gets the newest list that this host knows: the one that its replica has saved, or else `ensemble`. This host's own
 * address is always that of `ensemble`. A vote is 0 if it is not known. config->id must not be 0. */
void replica_config_known_members(const struct config_dir *dir, const struct replica_config *config,
                                  struct membership *members);
/* Returns whether the replica has saved a list while it ran with this setting `ensemble`. With `adopt`, the replica
 * asks for its address until that is so. */
bool replica_config_has_saved(const struct config_dir *dir, const struct membership *ensemble);
/* Deletes that list, but leaves its directory to the replica's user. Returns an exit code, as above. */
int replica_config_forget_saved(const struct config_dir *dir);
/* Returns pactd.conf with this list, which must have config->id, and with `adopt`. Settings that listen at the
 * replica's old host follow it to the new one. The caller frees the text. */
char *replica_config_moved(const struct config_dir *dir, const struct replica_config *config,
                           struct membership *members);
/* Stages the existing pactd.conf without the lines that make this host a member. The operator's other settings and the
 * data directory stay. Returns an exit code, as above. */
int replica_config_stage_without_member(struct config_dir *dir);
/* Deletes the members that an earlier replica has saved beside pactd.conf, as replica_config_stage does. A new replica
 * would wait for those members. Returns an exit code, as above. */
int replica_config_delete_saved(const struct config_dir *dir);
/* Deletes the files that a replica has written since replica_config_read, provided that there were none before. */
void replica_config_delete_new_data(const struct replica_config *config);
/* Returns whether a line of pactd.conf sets the id, the members, the key or a repair. */
bool replica_config_is_about_member(const char *line);

#endif

/*
 * disk_room.h - keeps enough space free for the next snapshot. Only a snapshot lets the log shrink, so a replica whose
 * log has taken that space stays full until an operator helps. The history gives way first. If that is not enough, the
 * next snapshot is due early (checkpoint.c). At last the log stops short of that space, and the replica is full until
 * the snapshot is written. The log does not stop if that snapshot would free nothing, or if the last one did not fit.
 */
#ifndef PACT_DISK_ROOM_H
#define PACT_DISK_ROOM_H

#include "replica/runtime/loop/runtime.h"

/* Estimates the size of a snapshot of the present tree. */
uint64_t disk_room_snapshot_bytes(const struct replica *replica);
/* Drops history until a snapshot, a few segments and the trail fit. If they do not fit even without the trail,
 * sets disk_room.is_short and removes the trail's file. */
void disk_room_make(struct replica *replica);
/* Runs in each turn. Makes room if the log has begun a segment, and returns true if that has left too little. Tells
 * the store what the log must leave free. Reports lost history to the operator and to Zab. */
bool disk_room_look(struct replica *replica);

#endif

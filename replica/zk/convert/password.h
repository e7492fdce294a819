/* password.h - the only password that ZooKeeper accepts for a session. Anybody who knows the id can compute it. */
#ifndef PACT_ZK_PASSWORD_H
#define PACT_ZK_PASSWORD_H

#include "proto/message.h"

void password_derive(uint64_t session, uint8_t password[SESSION_SECRET_BYTES]);

#endif

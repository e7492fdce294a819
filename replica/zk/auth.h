/*
 * auth.h - the handlers of addAuth and SASL. The ids that the client has proved are appended to its queue's. An
 * error ends the connection.
 */
#ifndef PACT_ZK_AUTH_H
#define PACT_ZK_AUTH_H

#include "replica/zk/authenticator.h"
#include "replica/zk/call.h"

call_handler auth_add, auth_sasl;

/* Gives the client the ids of an accepted SASL exchange, or logs a refused one. Returns ZK_OK or ZK_AUTHFAILED. */
enum zk_error auth_conclude(struct zk_queue *queue, const struct auth_step *step);

#endif

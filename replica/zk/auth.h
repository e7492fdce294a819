/*
 * auth.h - the handlers of addAuth and SASL. They append the ids that the client has proved to those of its queue. An
 * error ends the connection.
 */
#ifndef PACT_ZK_AUTH_H
#define PACT_ZK_AUTH_H

#include "replica/zk/call.h"

call_handler auth_add, auth_sasl;

#endif

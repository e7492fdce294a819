/* upstream_address.h - checks the arguments of nginx's directive `server`. nginx refuses its whole configuration for
 * one malformed server. Only nginx knows which names resolve, and which parameters its version has. */
#ifndef PACT_RECIPES_UPSTREAM_ADDRESS_H
#define PACT_RECIPES_UPSTREAM_ADDRESS_H

enum upstream_role { UPSTREAM_MALFORMED, UPSTREAM_PRIMARY, UPSTREAM_BACKUP };

/* Gets an address with optional parameters. A text that could add a directive is malformed. */
enum upstream_role upstream_address_check(const char *text);

#endif

/* registry.h - a registry is a directory with one file for each service. The file holds the service's address. */
#ifndef PACT_RECIPES_REGISTRY_H
#define PACT_RECIPES_REGISTRY_H

#include <stdio.h>

#include "fs/recipes/follow/scan.h"

/* Creates an entry through `path`, which has the entry's lifetime as a token. Returns 0 or an errno. */
int registry_create_entry(const char *path, const char *entry, const char *address);
/* Returns what `print` writes for the entries, which the caller frees. `print` gets a name that is safe to print, and
 * the address as it is stored, less NULs and final newlines. */
char *registry_format(const struct scan *scan, void (*print)(FILE *to, const char *name, const char *address));
/* Works like the functions of arguments.h. An address may be empty. */
bool take_address(char ***words, const char **address);

#endif

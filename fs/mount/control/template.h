/* template.h - remembers a name with tokens for a moment after the create.
 *
 * `mkdir -m 700 'q/{seq}'` and `install -d` look up the name that they gave, so the creating thread group must find its
 * node under that name. But it may also create by that name again, and a create looks the name up as well.
 * /proc/TID/syscall tells which of the two the caller is doing. */
#ifndef PACT_TEMPLATE_H
#define PACT_TEMPLATE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct templates;

struct templates *templates_new(void);
void templates_free(struct templates *templates);
/* These two carry the table across a reload. No handler may run meanwhile. */
struct checkpoint;
void templates_export(const struct templates *templates, struct checkpoint *checkpoint);
void templates_import(struct templates *templates, struct checkpoint *checkpoint);

/* Remembers that thread `tid` made a znode by this name. */
void templates_add(struct templates *templates, uint64_t parent, const char *name, pid_t tid, uint64_t id);
/* Returns the znode that the thread group of `tid` made by this name, or 0 if there is none or it is about to make
 * another. */
uint64_t templates_find(struct templates *templates, uint64_t parent, const char *name, pid_t tid);

#endif

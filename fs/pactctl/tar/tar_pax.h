/* tar_pax.h - reads the records of pax headers: "LENGTH KEY=VALUE\n". Names are taken as bytes, never converted. */
#ifndef PACT_TAR_PAX_H
#define PACT_TAR_PAX_H

#include "fs/pactctl/tar/tar_block.h"

/* Returns whether the content of a pax header consists of whole records. The functions below need that. */
bool pax_is_sound(struct bytes records);
/* Takes the first record off. False at the end. */
bool pax_next(struct bytes *records, struct bytes *key, struct bytes *value);
/* Finds the last record with this key. False if there is none, or if its value is empty, which withdraws the key. */
bool pax_find(struct bytes records, const char *key, struct bytes *value);

/* Parses "SECONDS[.FRACTION]", and returns false if the text is not a time. A time beyond int64_t is clamped. Set
 * `counts_forward` for libarchive, whose fractions count forward from the seconds even before 1970. */
bool pax_time(struct bytes text, bool counts_forward, int64_t *ns);
/* Converts seconds and nanoseconds to nanoseconds, and clamps the result as pax_time does. */
int64_t pax_ns(int64_t seconds, int64_t ns);

/* Appends the extended attributes of the records to *xattrs, which the caller frees with tar_free_xattrs in any case.
 * False if a name or a value is damaged. */
bool pax_xattrs(struct bytes records, struct tar_xattr **xattrs, size_t *count);

#endif

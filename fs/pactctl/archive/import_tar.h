/* import_tar.h - `pactctl import` of a tar archive, or of the keys that etcd or Consul has exported. */
#ifndef PACT_IMPORT_TAR_H
#define PACT_IMPORT_TAR_H

#include "fs/pactctl/tool/pactctl.h"

struct tar_import {
    const char *source; /* A file, or "-" for standard input. */
    const char *below;  /* The destination: "" or "/a/b". */
    bool replace;       /* Existing names are deleted first, or get the values of keys. Otherwise the import fails. */
    bool only_look;     /* Only check the archive, and change nothing. */
};

/* Returns whether the source is an archive or an export, judging by its name or its first bytes. */
bool import_is_tar(const char *source);
/* Runs the import, prints the summary or an error, and returns the exit code. */
int import_tar(struct tool *tool, const struct tar_import *import);

#endif

/* template.h - keeps the template of config-render, so that every run of the command can read it.
 *
 * A file is read again by its path. A pipe may never end, as under some supervisors. Until a pipe has ended, the
 * command gets an input that blocks. So a command that ignores its input runs, and no command gets half a template.
 * Once a run has succeeded with that input, a pipe that has sent nothing counts as empty. */
#ifndef PACT_RECIPES_TEMPLATE_H
#define PACT_RECIPES_TEMPLATE_H

#include "fs/recipes/base/files.h"

enum template_state {
    TEMPLATE_WHOLE,
    TEMPLATE_ARRIVING, /* The pipe has not ended yet. */
    TEMPLATE_SILENT,   /* The pipe has sent nothing, and the command can do without it. */
    TEMPLATE_BROKEN,   /* The input is unreadable, or larger than LIMIT_FILE_BYTES. A message has said so. */
};

struct template_input {
    enum template_state state;
    struct file_data text;
    struct pathname path; /* It is empty unless the input is a file. */
    int blocking[2];      /* An empty pipe. */
};

/* Takes over the standard input. A terminal counts as empty. The parent process can still read a file, or a pipe
 * whose writer has finished at once. */
void template_init(struct template_input *input);
/* Takes the template from a path instead, and leaves the standard input alone. It waits for the end of a pipe. */
void template_init_from(struct template_input *input, const char *path);
/* Returns whether the template or its state has changed. It does not wait for a pipe. */
bool template_update(struct template_input *input);
void template_note_success(struct template_input *input);
/* Returns a descriptor for one run, which the caller closes. Returns -1 and sets errno on failure. */
int template_open(const struct template_input *input);

#endif

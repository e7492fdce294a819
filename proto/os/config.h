/* config.h - the lines of the file that `pactd --config` reads: `name = value`. */
#ifndef PACT_CONFIG_H
#define PACT_CONFIG_H

/*
 * Splits a line into its name and value, in place. `name: value` is accepted too. The name is converted to lower case,
 * with '-' for '_' and for blanks. A value may be in single or double quotes. After a blank, # and ; begin a comment.
 * Returns NULL, or a static error message. *name is NULL for an empty line, a comment or the header [pactd].
 */
const char *config_cut(char *line, char **name, char **value);

/* pactctl init and join write a comment that begins like this. pactd then saves the ensemble's members in the file
 * CONFIG_SAVED_MEMBERS. Both paths are suffixes for the path of the configuration file. */
#define CONFIG_SETUP_MARK    "# pactctl has added these lines."
#define CONFIG_SAVED         ".saved"
#define CONFIG_SAVED_MEMBERS CONFIG_SAVED "/members"

#endif

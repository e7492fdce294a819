/* secret_file.h - reads a text file that has passwords or digests. */
#ifndef PACT_ZK_SECRET_FILE_H
#define PACT_ZK_SECRET_FILE_H

#include <stdbool.h>

/*
 * Returns the text of a file of at most LIMIT_SASL_FILE_BYTES, as text_clean leaves it. The caller frees the text with
 * secret_file_free. Returns NULL on failure, with a static reason in *why. A pipe is read to its end if `may_wait`.
 */
char *secret_file_read(const char *path, bool may_wait, const char **why);
/* Overwrites the text and frees it. */
void secret_file_free(char *text);

#endif

/* html.h - escapes untrusted text for a page: names, hosts and commands stay plain text, whatever they contain. */
#ifndef PACT_HTML_H
#define PACT_HTML_H

#include <stdio.h>

#include "proto/request.h"

/* Prints at most `most` bytes of the text, and an ellipsis if there are more. Invalid UTF-8, invisible characters,
 * characters that reorder others, and the backslash are printed as \ooo. */
void html_print(FILE *to, struct bytes text, size_t most);

/* 1234567 → 1,234,567 */
void html_print_count(FILE *to, uint64_t count);
/* 3.2 MiB; 90 s; 5 min; 3 days */
void html_print_bytes(FILE *to, uint64_t bytes);
void html_print_time(FILE *to, uint64_t seconds);

#endif

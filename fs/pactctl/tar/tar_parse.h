/* tar_parse.h - the members of a tar archive, one after the other. It takes the formats v7, ustar, pax and GNU, with
 * GNU's long names, labels and incremental directories, and sparse files in all four of their forms. Nothing that is
 * read is trusted. */
#ifndef PACT_TAR_PARSE_H
#define PACT_TAR_PARSE_H

#include "fs/pactctl/tar/tar_block.h"
#include "fs/pactctl/tar/tar_input.h"

struct tar_parser;

/* The parser borrows `input`. Never returns NULL: tar_parse_next reports an error of the input. */
struct tar_parser *tar_parse_open(struct tar_input *input);
/* Fills *member, which borrows from the parser until the next call. At the archive's end, returns false and sets *wrong
 * to NULL. On an error, returns false and sets *wrong to a message. member->path is then the name of the faulty member,
 * or NULL. */
bool tar_parse_next(struct tar_parser *parser, struct tar_member *member, const char **wrong);
void tar_parse_close(struct tar_parser *parser);

#endif

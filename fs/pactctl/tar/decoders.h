/* decoders.h - the compressions and encodings in which an archive may come.
 *
 * The filters of libarchive 3.6 cannot replace these. They do not verify the checksum of gzip, and do not recognise
 * lzma with its largest dictionary. libarchive also loads the same five libraries, and XML and ICU besides. */
#ifndef PACT_DECODERS_H
#define PACT_DECODERS_H

#include "fs/pactctl/tar/layer.h"

/* decode_library.c */
extern const struct decoder gzip_decoder, bzip2_decoder, xz_decoder, lzip_decoder, lzma_decoder, zstd_decoder;
extern const struct decoder lz4_decoder, legacy_lz4_decoder;
/* decode_program.c */
extern const struct decoder compress_decoder, lzop_decoder;
/* decode_uu.c */
extern const struct decoder uu_decoder;

#endif

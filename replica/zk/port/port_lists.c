#include "replica/zk/port/port_lists.h"

#include <openssl/pem.h>

#include "proto/base/limits.h"
#include "proto/base/memory.h"

/* Returns whether a line outside a PEM block shows that something was meant to be loaded. OpenSSL would skip the line.
 * The control characters are tags of DER.
 */
static bool is_stray(const char *line, size_t len)
{
    return strcspn(line, "\1\2\3\4\5\6") < len || strstr(line, "-----BEGIN") || strstr(line, "-----END");
}

/* Reads the block whose first line is `begin`. Keys and certificates are skipped. Returns NULL or the reason. */
static const char *take_block(struct listings *listings, struct listing place, const char *begin, BIO *block)
{
    if (strstr(begin, "CERTIFICATE-----") || strstr(begin, "KEY-----") || strstr(begin, "PARAMETERS-----"))
        return NULL;
    place.list = PEM_read_bio_X509_CRL(block, NULL, NULL, NULL);
    if (!place.list)
        return "not a list of revoked certificates in PEM format";
    listings->at = mem_reserve(listings->at, &listings->capacity, listings->count + 1, sizeof *listings->at);
    listings->at[listings->count++] = place;
    return NULL;
}

/* A PEM file that is being read line by line. */
struct pem_reader {
    struct listing place; /* of the open block, or else of the last line */
    char begin[80];       /* the first line of the open block, or empty */
    BIO *block;           /* the lines of the open block */
    size_t lines, bytes;
};

static const char *take_pem_line(struct pem_reader *reader, struct listings *listings, const char *line, size_t len)
{
    const char *start = strncmp(line, "\xef\xbb\xbf", 3) == 0 ? line + 3 : line;
    const bool ends = strncmp(start, "-----END ", 9) == 0;
    reader->lines++;
    if ((reader->bytes += len) > LIMIT_PORT_PEM_FILE_BYTES)
        return "the file is too large";
    if (!*reader->begin) {
        reader->place.line = reader->lines;
        if (strncmp(start, "-----BEGIN ", 11) != 0)
            return is_stray(line, len) ? "neither text nor the beginning of a block in PEM format" : NULL;
        snprintf(reader->begin, sizeof reader->begin, "%s", start);
        (void)BIO_reset(reader->block);
    } else if (strstr(line, "-----BEGIN")) {
        return "the block has no proper end";
    }
    BIO_puts(reader->block, start);
    if (!ends)
        return NULL;
    const char *wrong = take_block(listings, reader->place, reader->begin, reader->block);
    *reader->begin = '\0';
    return wrong;
}

bool listings_read(struct listings *listings, const char *path, char *text, size_t text_len)
{
    struct pem_reader reader = {.place.path = path, .block = mem_check(BIO_new(BIO_s_mem()))};
    FILE *file = fopen(path, "re");
    const char *wrong = NULL;
    char *line = NULL;
    size_t capacity = 0;
    for (ssize_t len; file && !wrong && (len = getline(&line, &capacity, file)) > 0;)
        wrong = take_pem_line(&reader, listings, line, (size_t)len);
    if (!wrong && (!file || !feof(file)))
        wrong = "the file could not be read to its end";
    if (!wrong && *reader.begin)
        wrong = "the block has no proper end";
    if (wrong)
        snprintf(text, text_len, "%s: line %zu: %s", path, reader.place.line, wrong);
    if (file)
        fclose(file);
    free(line);
    BIO_free(reader.block);
    return !wrong;
}

void listings_free(struct listings *listings)
{
    for (size_t i = 0; i < listings->count; i++)
        X509_CRL_free(listings->at[i].list);
    free(listings->at);
}

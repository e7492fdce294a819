/* Reads any bytes as an archive for `pactctl import`. The checksums of the headers are corrected first, so that the
 * damage reaches the parser. The resulting requests are applied to an empty tree, which must stay sound. If all of them
 * succeed, an export of the tree must survive another import unchanged. `pactctl export` made the seeds. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/support/tar_tree.h"

enum { BLOCK_BYTES = 512, SIZE_AT = 124, SIZE_BYTES = 12, SUM_AT = 148, SUM_BYTES = 8, TEXT_BYTES = 8192 };

int LLVMFuzzerTestOneInput(const uint8_t *input, size_t size);

static void mend_sums(uint8_t *bytes, size_t len)
{
    for (size_t at = 0; len - at >= BLOCK_BYTES;) {
        char number[SIZE_BYTES + 1] = "";
        unsigned sum = 0;
        memcpy(number, bytes + at + SIZE_AT, SIZE_BYTES);
        memset(bytes + at + SUM_AT, ' ', SUM_BYTES);
        for (size_t i = 0; i < BLOCK_BYTES; i++)
            sum += bytes[at + i];
        if (sum == SUM_BYTES * ' ') /* A block of zeros ends the archive. */
            memset(bytes + at + SUM_AT, 0, SUM_BYTES);
        else
            snprintf((char *)bytes + at + SUM_AT, SUM_BYTES, "%06o", sum);
        const size_t content = strtoul(number, NULL, 8);
        at += BLOCK_BYTES;
        if (content > len - at)
            return;
        at += (content + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
        if (at > len)
            return;
    }
}

static void assert_same(FILE *a, FILE *b)
{
    int from_a, from_b;
    rewind(a);
    rewind(b);
    do {
        from_a = getc(a);
        from_b = getc(b);
        assert(from_a == from_b);
    } while (from_a != EOF);
}

int LLVMFuzzerTestOneInput(const uint8_t *input, size_t size)
{
    char text[TEXT_BYTES];
    FILE *file = tar_tree_file();
    uint8_t *bytes = malloc(size + 1);
    memcpy(bytes, input, size);
    mend_sums(bytes, size);
    fwrite(bytes, 1, size, file);
    free(bytes);
    struct state *state = tar_tree_import(file, text, sizeof text);
    fclose(file);
    if (state == NULL)
        return 0;
    FILE *first = tar_tree_export(state);
    struct state *copy = tar_tree_import(first, text, sizeof text);
    assert(copy != NULL);
    FILE *second = tar_tree_export(copy);
    assert_same(first, second);
    fclose(first);
    fclose(second);
    state_free(state);
    state_free(copy);
    return 0;
}

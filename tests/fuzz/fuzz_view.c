/* Damaged records of a view may be refused or accepted, but must never cause a crash. The first byte chooses a set of
 * correct records. Each further four bytes damage them: an offset (u24) and a new value. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "tests/support/view_sample.h"

enum { SAMPLES = 8, CHANGE_BYTES = 4 };

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t len)
{
    static struct view_bytes samples[SAMPLES];
    if (len == 0)
        return 0;
    struct view_bytes *sample = &samples[at[0] % SAMPLES];
    if (sample->len == 0)
        view_sample(1 + at[0] % SAMPLES, sample);
    uint8_t *copy = malloc(sample->len);
    assert(copy != NULL);
    memcpy(copy, sample->at, sample->len);
    for (size_t i = 1; i + CHANGE_BYTES <= len; i += CHANGE_BYTES)
        copy[(at[i] | (size_t)at[i + 1] << 8 | (size_t)at[i + 2] << 16) % sample->len] = at[i + 3];
    view_play((struct bytes){copy, sample->len});
    free(copy);
    return 0;
}

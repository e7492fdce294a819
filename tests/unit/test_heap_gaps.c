/* The trimmer leaves a heap of many small gaps alone, unless large gaps hold more memory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/memory.h"
#include "proto/os/heap_trimmer.h"

enum { BLOCKS = 40000, BLOCK_BYTES = 8000, FEW = 2000, MANY = 12000 };

/* glibc sorts the gaps by size when an allocation finds no exact fit, but only 10,000 at a time. */
static void free_blocks(void **blocks, size_t from, size_t to, size_t step)
{
    for (size_t i = from; i < to; i += step) {
        free(blocks[i]);
        blocks[i] = NULL;
    }
    void *volatile sorting = mem_alloc(3 * (size_t)BLOCK_BYTES);
    free(sorting);
}

static void test_only_many_small_gaps_prevent_a_trim(void **unused)
{
    static void *blocks[BLOCKS];
    (void)unused;
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
    skip(); /* A sanitizer has its own allocator. */
#endif
    for (size_t i = 0; i < BLOCKS; i++)
        blocks[i] = mem_alloc(BLOCK_BYTES);
    free_blocks(blocks, 0, FEW, 2);
    assert_true(heap_trim_is_worth_its_pause());
    free_blocks(blocks, FEW, MANY, 2);
    assert_false(heap_trim_is_worth_its_pause());
    free_blocks(blocks, MANY, BLOCKS - 1, 1);
    assert_true(heap_trim_is_worth_its_pause());
    free_blocks(blocks, 0, BLOCKS, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_many_small_gaps_prevent_a_trim)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The runtime uses one list for the actions of all steps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "proto/base/memory.h"
#include "replica/zab/zab.h"

enum { ACTIONS = 16, STALE = 77 };

static void an_action_keeps_no_field_of_an_earlier_one(void **unused)
{
    (void)unused;
    const struct zab_options options = {.id = 1, .tag = 1, .list = {.count = 1, .voters = {{.id = 1}}}};
    struct zab *zab = zab_new(&options, 0);
    struct zab_update update = {.list = mem_array(ACTIONS, sizeof *update.list), .capacity = ACTIONS};
    for (size_t i = 0; i < ACTIONS; i++)
        update.list[i].token = STALE;
    zab_step(zab, &(struct zab_event){.kind = ZAB_TICK, .now_ms = zab_deadline(zab)}, &update);
    assert_true(update.count > 0);
    for (size_t i = 0; i < update.count; i++)
        assert_int_equal(update.list[i].token, 0);
    free(update.list);
    zab_free(zab);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_action_keeps_no_field_of_an_earlier_one)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

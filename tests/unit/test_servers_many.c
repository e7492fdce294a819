/* A client's list of servers, when the ensemble has more members than that list can hold. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "fs/client/servers.h"

static void the_given_members_stay_in_the_list(void **state)
{
    (void)state;
    struct message_member members[LIMIT_ENSEMBLE];
    char addresses[LIMIT_ENSEMBLE][16], text[SERVERS_TEXT_BYTES];
    struct servers servers;
    for (unsigned i = 0; i < LIMIT_ENSEMBLE; i++) {
        snprintf(addresses[i], sizeof addresses[i], "m%u:1", i + 1);
        members[i] = (struct message_member){.id = i + 1, .address = bytes_of_text(addresses[i])};
    }
    assert_int_equal(servers_read(&servers, "m40:1,gone:1,m64:1", 0, text, sizeof text), ERR_OK);
    servers_follow(&servers, members, LIMIT_ENSEMBLE);
    servers_print(&servers, text);
    assert_string_equal(text, "m40:1,m64:1,m1:1,m2:1,m3:1,m4:1,m5:1,m6:1,m7:1,m8:1,m9:1,m10:1,m11:1,m12:1,m13:1,m14:1");
    assert_string_equal(servers_current(&servers)->address, "m40:1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_given_members_stay_in_the_list)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Subjects of certificates must be written as Java 17 writes them. The expected texts came from
 * X500Principal.getName(). */
#include <openssl/x509.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "replica/zk/port/port_subject.h"

/* Adds an attribute. With `same_part` it joins the part of the previous attribute. */
static void add(X509_NAME *name, const char *attribute, const char *value, bool same_part)
{
    const int added =
        X509_NAME_add_entry_by_txt(name, attribute, MBSTRING_UTF8, (const uint8_t *)value, -1, -1, same_part ? -1 : 0);
    assert_int_equal(added, 1);
}

static void assert_written(X509_NAME *name, const char *expected)
{
    struct output text = {0};
    port_subject_write(name, &text);
    output_add(&text, "", 1);
    assert_string_equal((const char *)text.at, expected);
    output_free(&text);
    X509_NAME_free(name);
}

static void the_last_part_is_first(void **state)
{
    X509_NAME *name = X509_NAME_new();
    (void)state;
    add(name, "C", "DE", false);
    add(name, "ST", "Bayern", false);
    add(name, "O", "Example, Inc.", false);
    add(name, "CN", "client #1", false);
    assert_written(name, "CN=client \\#1,O=Example\\, Inc.,ST=Bayern,C=DE");
}

static void parts_may_have_several_attributes(void **state)
{
    X509_NAME *name = X509_NAME_new();
    (void)state;
    add(name, "O", "M\xc3\xbcller <x>;\"q\"", false);
    add(name, "CN", "multi", false);
    add(name, "OU", "second", true);
    add(name, "UID", "third", true);
    assert_written(name, "CN=multi+OU=second+UID=third,O=M\xc3\xbcller \\<x\\>\\;\\\"q\\\"");
}

static void what_rfc_2253_has_no_name_for_is_encoded(void **state)
{
    X509_NAME *name = X509_NAME_new();
    (void)state;
    add(name, "DC", "org", false);
    add(name, "UID", "bob", false);
    add(name, "street", "Main 5", false);
    add(name, "serialNumber", "12", false);
    add(name, "emailAddress", "a@b.c", false);
    add(name, "CN", " x y ", false);
    assert_written(name, "CN=\\ x y\\ ,1.2.840.113549.1.9.1=#16056140622e63,2.5.4.5=#13023132,STREET=Main 5,UID=bob,"
                         "DC=org");
}

static void nothing_is_nothing(void **state)
{
    (void)state;
    assert_written(X509_NAME_new(), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_last_part_is_first),
        cmocka_unit_test(parts_may_have_several_attributes),
        cmocka_unit_test(what_rfc_2253_has_no_name_for_is_encoded),
        cmocka_unit_test(nothing_is_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

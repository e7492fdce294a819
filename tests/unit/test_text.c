/* What editors and other systems add to a text file is removed. The error for an unreadable encoding names that
 * encoding. */
#include "proto/base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static void expect_clean(const char *text, size_t len, const char *expected)
{
    char room[64];
    memcpy(room, text, len);
    memset(room + len, 'x', sizeof room - len);
    assert_null(text_clean(room, &len));
    assert_int_equal(len, strlen(expected));
    assert_string_equal(room, expected);
}

static void expect_refused(const char *text, size_t len, const char *encoding)
{
    char room[64];
    size_t left = len;
    memcpy(room, text, len);
    const char *wrong = text_clean(room, &left);
    assert_non_null(wrong);
    assert_non_null(strstr(wrong, encoding));
    assert_int_equal(left, len);
    assert_memory_equal(room, text, len);
}

static void line_ends_and_marks_go(void **state)
{
    (void)state;
    expect_clean("", 0, "");
    expect_clean("a\nb\n", 4, "a\nb\n");
    expect_clean("a\r\n\r\nb", 6, "a\n\nb");
    expect_clean("a\r\nb\r", 5, "a\nb");
    expect_clean("a\rb\r", 4, "a\nb\n");
    expect_clean("a\rb\n", 4, "a\rb\n"); /* A lone CR is data. */
    expect_clean("\xef\xbb\xbf", 3, "");
    expect_clean("\xef\xbb\xbfid\r\n", 7, "id\n");
    expect_clean("\xef\xbb", 2, "\xef\xbb");
}

static void other_encodings_are_named(void **state)
{
    (void)state;
    expect_refused("\xff\xfei\0", 4, "UTF-16");
    expect_refused("\xfe\xff\0i", 4, "UTF-16");
    expect_refused("i\0d\0", 4, "UTF-16");
    expect_refused("\0i\0d", 4, "UTF-16");
    expect_refused("\xff\xfe\0\0i\0\0\0", 8, "UTF-32");
    expect_refused("\0\0\xfe\xff\0\0\0i", 8, "UTF-32");
}

static void expect_tight(const char *list, const char *expected)
{
    char room[64];
    assert_true(snprintf(room, sizeof room, "%s", list) < (int)sizeof room);
    text_tighten(room, ",=");
    assert_string_equal(room, expected);
}

static void lists_lose_the_blanks_around_their_parts(void **state)
{
    (void)state;
    expect_tight("", "");
    expect_tight(" \t", "");
    expect_tight("a=b,c", "a=b,c");
    expect_tight(" a = b,\tc d , e ", "a=b,c d,e");
    expect_tight("a,,b ,", "a,,b,");
}

static void expect_escaped(const char *text, size_t cap, const char *expected)
{
    char room[64];
    assert_int_equal(text_escape(text, "", room, cap), strlen(expected));
    assert_string_equal(room, expected);
}

static void controls_are_escaped_and_letters_stay(void **state)
{
    (void)state;
    expect_escaped("a b\n\033\177\\", 64, "a b\\012\\033\\177\\134");
    expect_escaped("\xc2\x9b \x9b \xe2\x80\xa8", 64, "\\302\\233 \\233 \\342\\200\\250");
    expect_escaped("\xc3\x9f \xe2\x82\xac \xe9", 64, "\xc3\x9f \xe2\x82\xac \xe9");
    assert_true(text_has_control("a\xc2\x85"));
    assert_false(text_has_control("a\\\xc3\x85"));
}

static void an_escaped_text_is_cut_between_characters(void **state)
{
    (void)state;
    expect_escaped("a\n", 6, "a\\012");
    expect_escaped("a\n", 5, "a");
    expect_escaped("a\xe2\x82\xac", 4, "a");
    expect_escaped("a", 1, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(line_ends_and_marks_go),
        cmocka_unit_test(other_encodings_are_named),
        cmocka_unit_test(lists_lose_the_blanks_around_their_parts),
        cmocka_unit_test(controls_are_escaped_and_letters_stay),
        cmocka_unit_test(an_escaped_text_is_cut_between_characters),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Tests the locks on a replica's status page. Names are escaped, whatever they contain. The page lists a bounded number
 * of locks, and says how many it leaves out. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "replica/runtime/http/html.h"
#include "replica/runtime/http/page_locks.h"
#include "tests/support/state_story.h"

static const char *html_of(const char *text, size_t len, size_t most)
{
    static char room[4096];
    memset(room, 0, sizeof room);
    FILE *to = fmemopen(room, sizeof room, "w");
    assert_non_null(to);
    html_print(to, (struct bytes){text, len}, most);
    fclose(to);
    return room;
}

static void test_untrusted_text(void **data)
{
    static const struct {
        const char *text, *html;
    } cases[] = {
        {"plain", "plain"},
        {"<script>alert('1')</script>", "&#60;script&#62;alert(&#39;1&#39;)&#60;/script&#62;"},
        {"a\" onclick=\"b &amp;", "a&#34; onclick=&#34;b &#38;amp;"},
        {"line\nbell\a\x7f", "line\\012bell\\007\\177"},
        {"back\\slash", "back\\134slash"},
        {"Gr\u00fc\u00dfe \u65e5\u672c \U0001f512", "Gr\u00fc\u00dfe \u65e5\u672c \U0001f512"},
        {"\xff\xfe", "\\377\\376"},
        {"\xc0\xbc", "\\300\\274"},                        /* '<' in two bytes */
        {"\xed\xa0\x80", "\\355\\240\\200"},               /* half of a surrogate pair */
        {"\xe6\x97", "\\346\\227"},                        /* it ends too early */
        {"gpj.\u202eexe", "gpj.\\342\\200\\256exe"},       /* a right-to-left override */
        {"a\u200b\xc2\x85", "a\\342\\200\\213\\302\\205"}, /* a zero-width space, and a control character */
    };
    (void)data;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(html_of(cases[i].text, strlen(cases[i].text), 100), cases[i].html);
    assert_string_equal(html_of("a\0b", 3, 100), "a\\000b");
    assert_string_equal(html_of("abcdef", 6, 3), "abc\u2026");
    assert_string_equal(html_of("ab\u00fcf", 5, 3), "ab\u2026"); /* no character is cut in two */
}

static void test_numbers(void **data)
{
    char room[256] = "";
    FILE *to = fmemopen(room, sizeof room, "w");
    (void)data;
    assert_non_null(to);
    for (uint64_t count = 7; count < 10000000000; count *= 1001) {
        html_print_count(to, count);
        fputc(' ', to);
    }
    html_print_bytes(to, 1023);
    fputc(' ', to);
    html_print_bytes(to, 3 * 1024 * 1024 + 512 * 1024);
    fputc(' ', to);
    html_print_time(to, 119);
    fputc(' ', to);
    html_print_time(to, 3 * 24 * 3600);
    fclose(to);
    assert_string_equal(room, "7 7,007 7,014,007 7,021,021,007 1023 bytes 3.5 MiB 119 s 3 days");
}

/* --- locks --- */

enum { PAGE_BYTES = 256 * 1024 };

static struct story *with_sessions(void)
{
    struct story *story = story_new();
    story_version(story, STATE_VERSION);
    story_session(story, 1);
    return story;
}

static void lock(struct story *story, const char *path, uint64_t owner, bool exclusive, const char *command)
{
    const struct op_lock op = {.id = story_stat(story, path).id,
                               .space = LOCK_POSIX,
                               .exclusive = exclusive,
                               .wait = true,
                               .owner = owner,
                               .handle = owner,
                               .end = INT64_MAX,
                               .pid = (uint32_t)owner,
                               .command = {command, strlen(command)}};
    const int code = story_apply(story, (struct request){.kind = OP_LOCK, .lock = op});
    assert_true(code == ERR_OK || code == ERR_LOCK_WAITS);
}

/* The caller frees it. */
static char *locks_page(const struct story *story)
{
    char *text = calloc(1, PAGE_BYTES);
    assert_non_null(text);
    FILE *to = fmemopen(text, PAGE_BYTES, "w");
    assert_non_null(to);
    page_print_locks(story->state, story->now_ns, to);
    fclose(to);
    return text;
}

static size_t count_of(const char *text, const char *what)
{
    size_t count = 0;
    for (const char *at = text; (at = strstr(at, what)) != NULL; at++)
        count++;
    return count;
}

static void test_awaited_locks_come_first(void **data)
{
    struct story *story = with_sessions();
    (void)data;
    story_make(story, "a", KIND_FILE);
    story_make(story, "b<i>", KIND_FILE);
    char *none = locks_page(story);
    assert_non_null(strstr(none, "Nobody holds a lock."));
    lock(story, "a", 1, true, "quiet");
    lock(story, "b<i>", 2, true, "<b>");
    lock(story, "b<i>", 3, true, "later");
    char *page = locks_page(story);
    const char *holder = strstr(page, "&#60;b&#62;"), *waiter = strstr(page, "later"), *quiet = strstr(page, "quiet");
    assert_non_null(strstr(page, "/b&#60;i&#62;"));
    assert_true(holder != NULL && waiter > holder && quiet > waiter);
    assert_int_equal(count_of(page, ">holds"), 2);
    assert_int_equal(count_of(page, ">waits"), 1);
    assert_null(strstr(page, " more"));
    free(none);
    free(page);
    story_free(story);
}

static void test_many_locks(void **data)
{
    enum { FILES = 300, READERS = 200 };
    struct story *story = with_sessions();
    char name[32];
    (void)data;
    for (int i = 0; i < FILES; i++) {
        snprintf(name, sizeof name, "f%d", i);
        story_make(story, name, KIND_FILE);
        lock(story, name, 1, true, "sh");
    }
    story_make(story, "shared", KIND_FILE);
    for (uint64_t i = 1; i <= READERS; i++)
        lock(story, "shared", i + 1, false, "reader");
    lock(story, "shared", 1, true, "writer");
    char *page = locks_page(story);
    const size_t shown = count_of(page, ">holds") + count_of(page, ">waits");
    assert_non_null(strstr(page, "writer"));
    assert_non_null(strstr(page, "and 190 more holders, 0 more waiters"));
    assert_int_equal(shown, PAGE_LOCKS);
    snprintf(name, sizeof name, "and %d more: ", FILES + READERS + 1 - PAGE_LOCKS);
    assert_non_null(strstr(page, name));
    free(page);
    story_free(story);
}

static void test_a_deep_path(void **data)
{
    enum { DEPTH = 15 };
    struct story *story = with_sessions();
    char path[DEPTH * 256 + 8] = "";
    (void)data;
    for (int i = 0; i < DEPTH; i++) {
        char *end = path + strlen(path);
        if (i > 0)
            *end++ = '/';
        memset(end, 'a' + i, 250);
        assert_int_equal(story_make(story, path, KIND_DIRECTORY), ERR_OK);
    }
    lock(story, path, 1, true, "sh");
    char *page = locks_page(story);
    assert_non_null(strstr(page, "<bdi>\u2026/"));
    assert_non_null(strstr(page, "nnn/ooo"));
    assert_null(strstr(page, "aaa"));
    free(page);
    story_free(story);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_untrusted_text),
        cmocka_unit_test(test_numbers),
        cmocka_unit_test(test_awaited_locks_come_first),
        cmocka_unit_test(test_many_locks),
        cmocka_unit_test(test_a_deep_path),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The rules of the parser of options, and the usage that comes from the same rows. */
#include "fs/options/options.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "fs/client/txn/operation.h"
#include "fs/options/option_help.h"
#include "proto/base/memory.h"

static struct values {
    const char *text;
    int64_t number;
    uint64_t ms;
    unsigned items;
    bool flag, deep;
} parsed;

static bool count_item(const char *text, void *field)
{
    ++*(unsigned *)field;
    return *text != '\0';
}

static const struct option_row further_rows[] = {
    {"--wait", OPTION_DURATION(parsed.ms, "TIME", "a duration"), "wait"},
    {"--item", OPTION_CUSTOM(parsed.items, count_item, "NAME", "a name"), "add an item", .is_list = true},
    {0},
};

static const struct option_row rows[] = {
    {"-f", OPTION_FLAG(parsed.flag), "set the flag"},
    {"--no-flag", OPTION_FLAG_OFF(parsed.flag), NULL},
    {"-r", OPTION_FLAG(parsed.deep), "descend", .usage = "[-r | -t TEXT]", .precedes_operand = true},
    {"-t", OPTION_TEXT(parsed.text, "TEXT", "a text"), "set the text"},
    {"--number", OPTION_NUMBER(parsed.number, 1, 9, "N", "a digit"), "set the number"},
    {.more = further_rows},
};

/* Returns the refusal, or the stored values and the first operand. The caller frees the text. */
static char *describe_parse(const char *line)
{
    struct option_parser parser = {0};
    struct words words;
    char *copy = mem_format("c %s", line);
    assert_null(words_split(copy, &words));
    parsed = (struct values){.text = "-"};
    option_parser_add(&parser, rows);
    char *text = options_parse(&parser, words.count, words.list);
    if (text == NULL)
        text = mem_format("f%d r%d t%s n%d w%d i%u %s", parsed.flag, parsed.deep, parsed.text, (int)parsed.number,
                          (int)parsed.ms, parsed.items, optind < words.count ? words.list[optind] : "end");
    free(copy);
    return text;
}

#define UNKNOWN(name) "c: unknown option " name "; pactctl help all lists the options"

static void test_lines(void **state)
{
    static const char *const cases[][2] = {
        {"", "f0 r0 t- n0 w0 i0 end"},
        {"-f -t a --number 9 --wait 2s x", "f1 r0 ta n9 w2000 i0 x"},
        {"-fta --nu=1 x", "f1 r0 ta n1 w0 i0 x"},
        {"-f --no-flag x", "f0 r0 t- n0 w0 i0 x"},
        {"-t -f x", "f0 r0 t-f n0 w0 i0 x"},
        {"x -f", "f0 r0 t- n0 w0 i0 x"},
        {"-- -f", "f0 r0 t- n0 w0 i0 -f"},
        {"-", "f0 r0 t- n0 w0 i0 -"},
        {"-t a -ta --item a --item b", "f0 r0 ta n0 w0 i2 end"},
        {"-r -f", "f0 r1 t- n0 w0 i0 -f"},
        {"-r -f x", "f1 r1 t- n0 w0 i0 x"},
        {"-rf", "f1 r1 t- n0 w0 i0 end"},
        {"-t a -t b", "c: -t is given twice"},
        {"--number 1 --nu 2", "c: --number is given twice"},
        {"-t", "c: -t takes a text"},
        {"--w", "c: --wait takes a duration"},
        {"--no-flag=1", "c: --no-flag takes no value"},
        {"--number 0", "c: --number takes a digit, not \"0\""},
        {"--number 10", "c: --number takes a digit, not \"10\""},
        {"--number +1", "c: --number takes a digit, not \"+1\""},
        {"--wait 0", "c: --wait takes a duration, not \"0\""},
        {"--item=", "c: --item takes a name, not \"\""},
        {"-fx", UNKNOWN("-x")},
        {"-:", UNKNOWN("-:")},
        {"--n", UNKNOWN("--n")},
        {"--other=1", UNKNOWN("--other")},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char *text = describe_parse(cases[i][0]);
        if (strcmp(text, cases[i][1]) != 0)
            fail_msg("\"%s\" gives \"%s\"", cases[i][0], text);
        free(text);
    }
}

static void test_usage(void **state)
{
    static const struct option_row referring_rows[] = {{.more = rows, .help = "The options are as for c."}};
    static const struct {
        const struct option_row *rows;
        const char *operands, *usage;
    } cases[] = {
        {rows, "PATH", "[-f] [-r | -t TEXT] [--number N] [--wait TIME] [--item NAME]… PATH"},
        {further_rows, "", "[--wait TIME] [--item NAME]…"},
        {further_rows, "(--items | --wait TIME)", "[--item NAME]… (--items | --wait TIME)"},
        {referring_rows, "PATH", "PATH"},
        {NULL, "", ""},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char *usage = options_usage(cases[i].rows, cases[i].operands);
        assert_string_equal(usage, cases[i].usage);
        free(usage);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_lines), cmocka_unit_test(test_usage)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* pactfs-recipes: runs the recipe after which the program is named, or the recipe that the first argument names. */
#include <errno.h>
#include <locale.h>
#include <stdio.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "fs/job/runner.h"
#include "fs/recipes/base/files.h"
#include "fs/recipes/recipes.h"
#include "proto/base/limits.h"
#include "proto/os/descriptors.h"
#include "proto/os/help_text.h"

#define PREFIX "pactfs-"

static const struct recipe *recipe_named(const char *name)
{
    if (bytes_begin_with(bytes_of_text(name), PREFIX))
        name += strlen(PREFIX);
    for (const struct recipe *recipe = recipes; recipe->name != NULL; recipe++)
        if (strcmp(recipe->name, name) == 0)
            return recipe;
    return NULL;
}

/* A user's own symlink to a recipe may have any name. */
static const struct recipe *recipe_behind(const char *program)
{
    struct pathname path = pathname_format("%s", program != NULL ? program : "");
    const struct recipe *recipe = recipe_named(basename(path.text));
    for (unsigned links = 0; recipe == NULL && links < LIMIT_RECIPE_LINKS && pathname_follow_link(&path); links++)
        recipe = recipe_named(basename(path.text));
    return recipe;
}

static void print_recipe_usage(const struct recipe *recipe, FILE *to)
{
    if (recipe != NULL) {
        help_print_usage(to, pathname_format("usage: %s", recipe->name).text, recipe->arguments);
        return;
    }
    fputs("usage: pactfs-recipes NAME [ARGUMENT...]\nEach recipe is also the command pactfs-NAME, and has --help:\n",
          to);
    for (recipe = recipes; recipe->name != NULL; recipe++)
        fprintf(to, "  %-18s %s\n", recipe->name, recipe->summary);
}

static void print_recipe_help(const struct recipe *recipe)
{
    print_recipe_usage(recipe, stdout);
    if (recipe == NULL)
        return;
    putchar('\n');
    help_print(stdout, 0, recipe->description);
    printf("\nExample:\n  " PREFIX "%s %s\n\nSee " PREFIX "%s(1).\n", recipe->name, recipe->example, recipe->name);
}

static void exit_as_signalled(int number)
{
    _exit(EXIT_SIGNAL + number);
}

/* The kernel drops the signals for which a container's first process has no handler. */
static void handle_signals_as_init(void)
{
    static const int numbers[] = {SIGTERM, SIGINT, SIGHUP, SIGQUIT};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        if (signal(numbers[i], exit_as_signalled) == SIG_IGN)
            signal(numbers[i], SIG_IGN);
}

static int run_recipe(const struct recipe *recipe, char **words)
{
    message_set_program(recipe->name);
    prctl(PR_SET_NAME, pathname_format(PREFIX "%s", recipe->name).text);
    /* Names are sorted and quoted as in the user's shell. */
    setlocale(LC_COLLATE, "");
    setlocale(LC_CTYPE, "");
    if (getpid() == 1)
        handle_signals_as_init();
    working_directory_note();
    return recipe->run(words);
}

int main(int argc, char **argv)
{
    if (argc < 1)
        return EXIT_USAGE;
    descriptors_fill_standard();
    message_set_program("pactfs-recipes");
    char **words = argv + 1;
    const struct recipe *recipe = recipe_behind(argv[0]);
    if (recipe == NULL)
        recipe = recipe_behind((const char *)getauxval(AT_EXECFN));
    if (recipe == NULL && *words != NULL && (recipe = recipe_named(*words)) != NULL)
        words++;

    int code = EXIT_DONE;
    if (word_is(*words, "--help") || word_is(*words, "-h"))
        print_recipe_help(recipe);
    else if (word_is(*words, "--version"))
        puts("pactfs-recipes " PACT_VERSION);
    else
        code = recipe != NULL && *words != NULL ? run_recipe(recipe, words) : WRONG_ARGUMENTS;
    if (code == WRONG_ARGUMENTS) {
        print_recipe_usage(recipe, stderr);
        return EXIT_USAGE;
    }
    return fflush(stdout) == 0 && !ferror(stdout) ? code : fail("cannot write to standard output");
}

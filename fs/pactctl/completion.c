/* completion: prints a script with which a shell completes pactctl's commands and options, and the tree's paths.
 * Names of znodes are untrusted, so the scripts never let the shell evaluate them. */
#include "fs/pactctl/completion.h"

#include <stdio.h>
#include <string.h>

#include "fs/options/option_help.h"
#include "fs/pactctl/command_line.h"
#include "fs/pactctl/command_table.h"

/* Both shells use this function. It takes the words before $current. It sets $topic to the command and its verb, $names
 * to the commands, verbs or options that may follow, and $passed to the shared options. It fails after an operand, and
 * if $current is the value of an option. */
static const char scan[] =
    "_pactctl_scan() {\n"
    "    local word shared\n"
    "    _pactctl_topic ''\n"
    "    shared=$own own=''\n"
    "    while (($#)); do\n"
    "        word=$1\n"
    "        shift\n"
    "        if [[ $word != -* ]]; then\n"
    "            [[ -n $names ]] || return 1\n"
    "            topic=${topic:+$topic }$word\n"
    "            _pactctl_topic \"$topic\"\n"
    "        elif [[ $own == *\" $word= \"* || ($own != *\" $word \"* && $shared == *\" $word= \"*) ]]; then\n"
    "            (($#)) || return 1\n"
    "            [[ $own == *\" $word= \"* ]] || passed+=(\"$word\" \"$1\")\n"
    "            shift\n"
    "        elif [[ $word == --*=* && $shared == *\" ${word%%=*}= \"* ]]; then\n"
    "            passed+=(\"$word\")\n"
    "        fi\n"
    "    done\n"
    "    if [[ $current == -* ]]; then\n"
    "        names=$own$shared\n"
    "        names=${names//=/}\n"
    "    fi\n"
    "}\n";

/* The script splits the typed line itself, because bash would split HOST:PORT at the colon. `read` without -r removes
 * the backslashes that quote characters. */
static const char bash[] =
    "_pactctl() {\n"
    "    local line=${COMP_LINE:0:COMP_POINT} topic='' current names own takes_path key split name\n"
    "    local -a typed passed=()\n"
    "    IFS=$' \\t\\n' read -a typed <<<\"${line}.\"\n"
    "    current=${typed[-1]%.}\n"
    "    COMPREPLY=()\n"
    "    _pactctl_scan \"${typed[@]:1:${#typed[@]}-2}\" || return 0\n"
    "    if [[ ! $topic ]]; then\n"
    "        for name in $names; do [[ $name != \"$current\"* ]] || COMPREPLY+=(\"$name \"); done\n"
    "        compopt -o nospace\n"
    "    elif [[ $names ]]; then\n"
    "        for name in $names; do [[ $name != \"$current\"* ]] || COMPREPLY+=(\"$name\"); done\n"
    "    elif [[ $topic == 'host revoke' ]]; then\n"
    "        while read -r name _ key _; do\n"
    "            [[ $key != own || $name != \"$current\"* ]] || COMPREPLY+=(\"$name\")\n"
    "        done < <(timeout 2 pactctl \"${passed[@]}\" hosts 2>/dev/null)\n"
    "    fi\n"
    "    [[ $takes_path && ($current == /* || ! $current) ]] || return 0\n"
    "    [[ $current ]] || current=/\n"
    "    split=${current%\"${current##*:}\"}\n"
    "    compopt -o nospace\n"
    "    while IFS= read -r name; do\n"
    "        name=${current%/*}/$name\n"
    "        [[ $name != *\\\\* && $name == \"$current\"* ]] || continue\n"
    "        printf -v name %q \"${name#\"$split\"}\"\n"
    "        COMPREPLY+=(\"$name\")\n"
    "    done < <(timeout 2 pactctl \"${passed[@]}\" ls \"${current%/*}/\" 2>/dev/null)\n"
    "}\n"
    "complete -o bashdefault -o default -F _pactctl pactctl\n";

static const char zsh[] = "_pactctl() {\n"
                          "    local topic='' current names own takes_path name role key rest\n"
                          "    local -a typed passed found\n"
                          "    typed=(\"${(@Q)words[1,CURRENT]}\")\n"
                          "    current=$typed[CURRENT]\n"
                          "    _pactctl_scan \"${(@)typed[2,CURRENT-1]}\" || { _default; return }\n"
                          "    if [[ -n $names ]]; then\n"
                          "        compadd -- ${=names}\n"
                          "        return\n"
                          "    fi\n"
                          "    if [[ $topic == 'host revoke' ]]; then\n"
                          "        while read -r name role key rest; do\n"
                          "            [[ $key != own ]] || found+=($name)\n"
                          "        done < <(timeout 2 pactctl \"${passed[@]}\" hosts 2>/dev/null)\n"
                          "        compadd -- \"${found[@]}\"\n"
                          "        return\n"
                          "    fi\n"
                          "    [[ -n $takes_path && ($current == /* || -z $current) ]] || { _default; return }\n"
                          "    [[ -n $current ]] || current=/\n"
                          "    while IFS= read -r name; do\n"
                          "        [[ $name == *\\\\* ]] || found+=(\"${current%/*}/$name\")\n"
                          "    done < <(timeout 2 pactctl \"${passed[@]}\" ls \"${current%/*}/\" 2>/dev/null)\n"
                          "    compadd -S '' -- \"${found[@]}\"\n"
                          "}\n"
                          "compdef _pactctl pactctl\n";

/* An option that takes a value ends with "=". */
static void print_option_names(const struct option_row *rows)
{
    printf("own=' ");
    for (const struct option_row *row = option_listed_at(rows); row != NULL; row = option_listed_at(row + 1)) {
        const char *end = row->value_name != NULL ? "= " : " ";
        if (option_letter(row) != '\0')
            printf("-%c%s", option_letter(row), end);
        if (option_long_name(row) != NULL)
            printf("%s%s", option_long_name(row), end);
    }
    printf("'");
}

static void print_cases(const struct command *command)
{
    printf("    %s) takes_path=%s ", command->name, has_operand(command, "PATH") ? "yes" : "");
    print_option_names(command->options);
    printf(" names='");
    for (const struct command *verb = command->verbs; verb != NULL && verb->name != NULL; verb++)
        printf(" %s", verb->name);
    puts("' ;;");
    for (const struct command *verb = command->verbs; verb != NULL && verb->name != NULL; verb++) {
        printf("    '%s %s') ", command->name, verb->name);
        print_option_names(verb->options);
        puts(" ;;");
    }
}

/* Prints a function that takes a command and its verb, or '' for the words before the command. That function sets $own
 * to the options, $names to the commands or verbs that follow, and $takes_path. */
static void print_topics(void)
{
    printf("_pactctl_topic() {\n    own='' names='' takes_path=''\n    case $1 in\n    '') ");
    print_option_names(shared_options);
    printf(" names='");
    for (const struct command *command = commands; command->name != NULL; command++)
        printf("%s ", command->name);
    puts("help' ;;");
    for (const struct command *command = commands; command->name != NULL; command++)
        print_cases(command);
    puts("    esac\n}");
}

int command_completion(struct tool *tool, char **words)
{
    (void)tool;
    const char *script = strcmp(words[0], "bash") == 0 ? bash : strcmp(words[0], "zsh") == 0 ? zsh : NULL;
    if (script == NULL)
        return WRONG_ARGUMENTS;
    print_topics();
    printf("%s%s", scan, script);
    return EXIT_DONE;
}

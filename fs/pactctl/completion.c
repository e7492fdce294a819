/* completion: prints a script with which a shell completes pactctl's commands and the tree's paths. Names of znodes are
 * untrusted, so the scripts never let the shell evaluate them. */
#include "fs/pactctl/completion.h"

#include <stdio.h>
#include <string.h>

#include "fs/pactctl/tool/pactctl.h"

/* The script splits the typed line itself, because bash would split HOST:PORT at the colon. `read` without -r removes
 * the backslashes that quote characters. */
static const char bash[] =
    "_pactctl() {\n"
    "    local line=${COMP_LINE:0:COMP_POINT} command='' action='' current='' key split name i\n"
    "    local -a typed options=()\n"
    "    IFS=$' \\t\\n' read -a typed <<<\"${line}.\"\n"
    "    typed[-1]=${typed[-1]%.}\n"
    "    current=${typed[-1]}\n"
    "    for ((i = 1; i < ${#typed[@]} - 1; i++)); do\n"
    "        case ${typed[i]} in\n"
    "        -s | -k | --servers | --key | --config-dir) [[ $command ]] || options+=(\"${typed[i]}\" "
    "\"${typed[++i]}\") ;;\n"
    "        --servers=* | --key=* | --config-dir=*) options+=(\"${typed[i]}\") ;;\n"
    "        -*) ;;\n"
    "        *) if [[ $command == host && ! $action ]]; then action=${typed[i]}; continue; fi\n"
    "           [[ ! $command ]] || return 0; command=${typed[i]} ;;\n"
    "        esac\n"
    "    done\n"
    "    COMPREPLY=()\n"
    "    if [[ ! $command ]]; then\n"
    "        for name in $_pactctl_commands; do [[ $name != \"$current\"* ]] || COMPREPLY+=(\"$name \"); done\n"
    "        compopt -o nospace\n"
    "        return 0\n"
    "    fi\n"
    "    if [[ $command == host && ! $action ]]; then\n"
    "        for name in $_pactctl_host_actions; do [[ $name != \"$current\"* ]] || COMPREPLY+=(\"$name\"); done\n"
    "    elif [[ $action == revoke ]]; then\n"
    "        while read -r name _ key _; do\n"
    "            [[ $key != own || $name != \"$current\"* ]] || COMPREPLY+=(\"$name\")\n"
    "        done < <(timeout 2 pactctl \"${options[@]}\" hosts 2>/dev/null)\n"
    "    fi\n"
    "    [[ $_pactctl_with_path == *\" $command \"* && ($current == /* || ! $current) ]] || return 0\n"
    "    [[ $current ]] || current=/\n"
    "    split=${current%\"${current##*:}\"}\n"
    "    compopt -o nospace\n"
    "    while IFS= read -r name; do\n"
    "        name=${current%/*}/$name\n"
    "        [[ $name != *\\\\* && $name == \"$current\"* ]] || continue\n"
    "        printf -v name %q \"${name#\"$split\"}\"\n"
    "        COMPREPLY+=(\"$name\")\n"
    "    done < <(timeout 2 pactctl \"${options[@]}\" ls \"${current%/*}/\" 2>/dev/null)\n"
    "}\n"
    "complete -o bashdefault -o default -F _pactctl pactctl\n";

static const char zsh[] =
    "_pactctl() {\n"
    "    local command='' action='' current name role key rest i\n"
    "    local -a typed options names\n"
    "    typed=(\"${(@Q)words[1,CURRENT]}\")\n"
    "    current=$typed[CURRENT]\n"
    "    for ((i = 2; i < CURRENT; i++)); do\n"
    "        case $typed[i] in\n"
    "        -s | -k | --servers | --key | --config-dir) [[ -n $command ]] || options+=(\"$typed[i]\" \"$typed[++i]\") "
    ";;\n"
    "        --servers=* | --key=* | --config-dir=*) options+=(\"$typed[i]\") ;;\n"
    "        -*) ;;\n"
    "        *) if [[ $command == host && -z $action ]]; then action=$typed[i]; continue; fi\n"
    "           [[ -z $command ]] || { _default; return }; command=$typed[i] ;;\n"
    "        esac\n"
    "    done\n"
    "    if [[ -z $command ]]; then\n"
    "        compadd -- ${=_pactctl_commands}\n"
    "        return\n"
    "    fi\n"
    "    if [[ $command == host ]]; then\n"
    "        [[ -n $action ]] || names=(${=_pactctl_host_actions})\n"
    "        [[ $action != revoke ]] || while read -r name role key rest; do\n"
    "            [[ $key != own ]] || names+=($name)\n"
    "        done < <(timeout 2 pactctl \"${options[@]}\" hosts 2>/dev/null)\n"
    "        compadd -- \"${names[@]}\"\n"
    "        return\n"
    "    fi\n"
    "    [[ $_pactctl_with_path == *\" $command \"* && ($current == /* || -z $current) ]] || { _default; return }\n"
    "    [[ -n $current ]] || current=/\n"
    "    while IFS= read -r name; do\n"
    "        [[ $name == *\\\\* ]] || names+=(\"${current%/*}/$name\")\n"
    "    done < <(timeout 2 pactctl \"${options[@]}\" ls \"${current%/*}/\" 2>/dev/null)\n"
    "    compadd -S '' -- \"${names[@]}\"\n"
    "}\n"
    "compdef _pactctl pactctl\n";

int command_completion(struct tool *tool, int count, char **words)
{
    char commands[1024], with_path[1024], host_verbs[256];
    (void)tool;
    const char *script = count != 2                      ? NULL
                         : strcmp(words[1], "bash") == 0 ? bash
                         : strcmp(words[1], "zsh") == 0  ? zsh
                                                         : NULL;
    if (script == NULL)
        return WRONG_ARGUMENTS;
    list_commands("", commands, sizeof commands);
    list_commands("PATH", with_path, sizeof with_path);
    list_host_verbs(host_verbs, sizeof host_verbs);
    printf("_pactctl_commands='%s help' _pactctl_with_path='%s '\n_pactctl_host_actions='%s'\n%s", commands, with_path,
           host_verbs, script);
    return EXIT_DONE;
}

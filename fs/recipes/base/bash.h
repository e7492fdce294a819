/* bash.h - hands a command that is no program to bash: a builtin, an exported function, or a script without "#!". */
#ifndef PACT_RECIPES_BASH_H
#define PACT_RECIPES_BASH_H

/* Returns the words that run the command in bash. Returns NULL if the command is a program, or if bash is missing. The
 * caller frees the array, which borrows the words. */
char **bash_wrap(char *const *command);

#endif

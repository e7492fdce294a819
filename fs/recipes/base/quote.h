/* quote.h - prints other people's text so that it adds no line. The caller frees each result. */
#ifndef PACT_RECIPES_QUOTE_H
#define PACT_RECIPES_QUOTE_H

/* Returns the text as one word of a shell, like bash's `printf %q`. */
char *quote_word(const char *text);
/* Quotes only a text that has a character which the locale cannot print. */
char *quote_unprintable(const char *text);

#endif

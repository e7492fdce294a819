/* findings.h - prints and counts what speaks against a switch, so that one run names all obstacles. */
#ifndef PACT_SWITCH_FINDINGS_H
#define PACT_SWITCH_FINDINGS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum finding {
    WARNING, /* Something is lost or changes. */
    DOUBT,   /* a refusal with a name, which -f or --accept turns into a warning */
    REFUSAL,
};

/* Zero-initialise it, and call findings_free. */
struct findings {
    bool is_forced;   /* -f */
    bool lists_all;   /* Without this, only the first warnings and the first refusals are printed. */
    json_t *accepted; /* The keys are the names of --accept. It may be NULL. */
    uint64_t warnings, refusals;
};

/* Takes the value of --accept, which is a list of names with commas. */
void findings_accept(struct findings *findings, const char *names);
/* Adds a WARNING or a REFUSAL. */
void findings_add(struct findings *findings, enum finding kind, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Adds a finding of any kind. Only a DOUBT uses the name, which must stay the same in later releases. */
void findings_add_named(struct findings *findings, enum finding kind, const char *name, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* Returns EXIT_FAILED if anything was refused, else EXIT_DONE. */
int findings_code(const struct findings *findings);
void findings_free(struct findings *findings);

#endif

/* findings.h - prints and counts what speaks against a switch, so that one run names all obstacles. */
#ifndef PACT_SWITCH_FINDINGS_H
#define PACT_SWITCH_FINDINGS_H

#include <stdbool.h>
#include <stdint.h>

enum finding {
    WARNING, /* Something is lost or changes. */
    DOUBT,   /* a refusal that -f turns into a warning */
    REFUSAL,
};

struct findings {
    bool is_forced; /* -f */
    bool lists_all; /* Without this, only the first warnings and the first refusals are printed. */
    uint64_t warnings, refusals;
};

void findings_add(struct findings *findings, enum finding kind, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Returns EXIT_FAILED if anything was refused, else EXIT_DONE. */
int findings_code(const struct findings *findings);

#endif

/*
 * figures.h - writes metrics and their help texts in the text format of Prometheus. The functions add the prefix
 * "pactfs_" to each name.
 */
#ifndef PACT_FIGURES_H
#define PACT_FIGURES_H

#include <stdint.h>
#include <stdio.h>

/* The buckets span 16 us to 8.6 s. The last one also counts longer times. */
enum { HISTOGRAM_BUCKETS = 20, HISTOGRAM_FIRST_NS = 16384 };

/* Counts durations in buckets whose bounds are powers of two. */
struct histogram {
    uint64_t buckets[HISTOGRAM_BUCKETS]; /* The upper bound of bucket i is HISTOGRAM_FIRST_NS << i. */
    uint64_t count, sum_ns;
};

void histogram_add(struct histogram *histogram, uint64_t ns);

/* Writes the HELP and TYPE lines that precede a metric's values. `type` is "gauge", "counter" or "histogram". */
void figures_begin(FILE *to, const char *name, const char *help, const char *type);
void figures_gauge(FILE *to, const char *name, const char *help, double value);
void figures_counter(FILE *to, const char *name, const char *help, uint64_t value);
void figures_histogram(FILE *to, const char *name, const char *help, const struct histogram *histogram);

#endif

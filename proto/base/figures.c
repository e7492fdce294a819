#include "proto/base/figures.h"

#include <inttypes.h>

void histogram_add(struct histogram *histogram, uint64_t ns)
{
    unsigned i = 0;
    while (i < HISTOGRAM_BUCKETS - 1 && ns > (uint64_t)HISTOGRAM_FIRST_NS << i)
        i++;
    histogram->buckets[i]++;
    histogram->count++;
    histogram->sum_ns += ns;
}

void figures_begin(FILE *to, const char *name, const char *help, const char *type)
{
    fprintf(to, "# HELP pactfs_%s %s\n# TYPE pactfs_%s %s\n", name, help, name, type);
}

void figures_gauge(FILE *to, const char *name, const char *help, double value)
{
    figures_begin(to, name, help, "gauge");
    fprintf(to, "pactfs_%s %.17g\n", name, value);
}

void figures_counter(FILE *to, const char *name, const char *help, uint64_t value)
{
    figures_begin(to, name, help, "counter");
    fprintf(to, "pactfs_%s %" PRIu64 "\n", name, value);
}

void figures_histogram(FILE *to, const char *name, const char *help, const struct histogram *histogram)
{
    uint64_t up_to = 0;
    figures_begin(to, name, help, "histogram");
    for (unsigned i = 0; i < HISTOGRAM_BUCKETS - 1; i++) {
        up_to += histogram->buckets[i];
        fprintf(to, "pactfs_%s_bucket{le=\"%.9g\"} %" PRIu64 "\n", name,
                (double)((uint64_t)HISTOGRAM_FIRST_NS << i) / 1e9, up_to);
    }
    fprintf(to, "pactfs_%s_bucket{le=\"+Inf\"} %" PRIu64 "\n", name, histogram->count);
    fprintf(to, "pactfs_%s_sum %.9g\npactfs_%s_count %" PRIu64 "\n", name, (double)histogram->sum_ns / 1e9, name,
            histogram->count);
}

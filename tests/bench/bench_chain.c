/* bench_chain DIR REPLICAS SECONDS - one write after another through the processes of chain.h, for tests/bench/run to
 * set beside those of the library. */
#include <stdlib.h>

#include "tests/bench/bench.h"
#include "tests/bench/chain.h"

enum { PORT = 27481 };

static void *begin(const void *arg, unsigned process)
{
    (void)process;
    return chain_begin(arg);
}

static int step(void *context)
{
    return chain_write(context);
}

int main(int argc, char **argv)
{
    if (argc != 4)
        bench_fail("usage: bench_chain DIR REPLICAS SECONDS");
    const struct chain_options options = {argv[1], (unsigned)atoi(argv[2]), PORT};
    struct bench_work work = {.begin = begin, .step = step, .arg = &options};
    return bench_run(&work, 1, atof(argv[3]));
}

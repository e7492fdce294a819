/* scripts.h - makes a test of cmocka from a script, which plays one case on the product's replicas. The seeds choose
 * only delays. All checks are on, unless the script sets cluster->may_fork. `PROGRAM NAME` runs one test, and `PROGRAM
 * NAME trace` traces that test. */
#ifndef PACT_SIM_SCRIPTS_H
#define PACT_SIM_SCRIPTS_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/sim/cluster.h"
#include "tests/sim/server.h"

enum { SCRIPT_MACHINES = 5, SCRIPT_SEEDS = 3 };

struct script {
    void (*play)(struct cluster *cluster);
    enum slow_scene scene; /* Any other than SLOW_NOTHING gives the real links, which outlast a slow disk. */
};

static bool scripts_trace;

static void scripts_choose(int argc, char **argv)
{
    scripts_trace = argc > 2;
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
}

static void script_play(void **state)
{
    const struct script *script = *state;
    for (uint64_t seed = 1; seed <= SCRIPT_SEEDS; seed++) {
        const struct cluster_options options = {.seed = seed,
                                                .servers = SCRIPT_MACHINES,
                                                .calm = true,
                                                .slow = script->scene,
                                                .trace = scripts_trace,
                                                .script = script->play};
        struct outcome outcome;
        cluster_run(&options, &outcome);
        if (outcome.failed)
            fail_msg("seed %d, at %d ms: %s", (int)seed, (int)(outcome.at_us / MS), outcome.text);
    }
}

#define CASE(function, scene)                                                                                          \
    .name = #function, .test_func = script_play, .initial_state = &(struct script)                                     \
    {                                                                                                                  \
        function, scene                                                                                                \
    }

#endif

/* judge FILE - checks that the history of each register in the file is linearizable. Each line is an operation, and the
 * lines of one register are adjacent. The fields are: the register; r(ead), w(rite) or s(wap); the times of the call
 * and of the return (any clock; 2^64 - 1 for never); the value that was read or written; the value that a swap expects;
 * and whether the swap found that value (0 or 1). The program prints the number of histories. If one is not
 * linearizable, it names that one and exits with status 9. */
#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/linearizable.h"

enum { BAD = 9 };

static struct history_op ops[HISTORY_OPS_MAX];
static size_t count;

static bool read_op(FILE *file, unsigned *of, struct history_op *op)
{
    char kind;
    int done;
    if (fscanf(file, "%u %c %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %d", of, &kind, &op->called, &op->returned,
               &op->value, &op->expected, &done) != 7)
        return false;
    op->kind = kind == 'r' ? HISTORY_READ : kind == 'w' ? HISTORY_WRITE : HISTORY_SWAP;
    op->done = done;
    return true;
}

static bool judge(unsigned of)
{
    const bool good = history_linearizable(ops, count);
    if (!good)
        printf("register %u: %zu operations are not linearizable\n", of, count);
    count = 0;
    return good;
}

int main(int argc, char **argv)
{
    FILE *file = argc == 2 ? fopen(argv[1], "r") : NULL;
    unsigned of = 0, current = 0, registers = 0;
    struct history_op op;
    size_t all = 0;
    if (!file) {
        fprintf(stderr, "usage: judge FILE\n");
        return 2;
    }
    for (; read_op(file, &of, &op); all++) {
        if (count > 0 && of != current && !judge(current))
            return BAD;
        registers += count == 0;
        current = of;
        if (count == HISTORY_OPS_MAX) {
            fprintf(stderr, "judge: register %u has more than %d operations\n", of, HISTORY_OPS_MAX);
            return 2;
        }
        ops[count++] = op;
    }
    fclose(file);
    if (count > 0 && !judge(current))
        return BAD;
    printf("%zu operations at %u registers are linearizable\n", all, registers);
    return all == 0;
}

/* Replaces the stages of proto/net/dial.c. The simulated network makes a link in one step, and only the model of
 * storm.h has stages. */
#include "proto/net/port.h"

enum dial_stage dial_stage(const struct dial *dial)
{
    (void)dial;
    return DIAL_CONNECTING;
}

void dial_expect_busy(struct dial *dial)
{
    (void)dial;
}

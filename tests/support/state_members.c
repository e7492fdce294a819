#include "tests/support/state_members.h"

#include "replica/state/internal.h"

bool state_next_member(const struct state *state, uint32_t *id, struct member_info *member)
{
    for (size_t i = 0; i < state->member_count; i++) {
        if (state->members[i].id > *id) {
            *member = state->members[i];
            *id = member->id;
            return true;
        }
    }
    return false;
}

#include "replica/state/base/text_set.h"

#include <assert.h>
#include <string.h>

#include "replica/state/base/hash.h"

void text_set_init(struct text_set *set, const void *list, size_t count)
{
    size_t slots = 2;
    assert(count <= TEXT_SET_SLOTS / 2);
    while (slots < 2 * count)
        slots *= 2;
    set->list = list;
    set->mask = slots - 1;
    memset(set->slots, 0, slots * sizeof *set->slots);
}

/* Returns the slot that has the text, or the free slot where it belongs. */
static size_t slot_of(const struct text_set *set, struct bytes text)
{
    size_t slot = (size_t)hash_bytes(text.at, text.len, 0) & set->mask;
    while (set->slots[slot].len != 0 &&
           !bytes_equal(text, (struct bytes){set->list + set->slots[slot].at, set->slots[slot].len}))
        slot = (slot + 1) & set->mask;
    return slot;
}

bool text_set_add(struct text_set *set, struct bytes text)
{
    const size_t slot = slot_of(set, text);
    if (set->slots[slot].len != 0)
        return false;
    set->slots[slot].at = (uint16_t)((const uint8_t *)text.at - set->list);
    set->slots[slot].len = (uint16_t)text.len;
    return true;
}

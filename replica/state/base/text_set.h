/* text_set.h - a set of texts that lie in one packed list, such as ids or the items of an ACL list. It lives on the
 * stack, and finds the repeated texts of a list in linear time. Pure. */
#ifndef PACT_TEXT_SET_H
#define PACT_TEXT_SET_H

#include "proto/base/limits.h"
#include "proto/request.h"

enum { TEXT_SET_SLOTS = LIMIT_ACL_BYTES / 2 };

struct text_set {
    const uint8_t *list; /* borrowed */
    size_t mask;
    struct {
        uint16_t at, len; /* the position in the list; len 0: the slot is free */
    } slots[TEXT_SET_SLOTS];
};

/* The list has at most LIMIT_ACL_BYTES, and at most `count` texts are added. */
void text_set_init(struct text_set *set, const void *list, size_t count);
/* Adds a text that is part of the list and not empty. Returns false if the set has an equal text already. */
bool text_set_add(struct text_set *set, struct bytes text);

#endif

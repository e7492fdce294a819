#include "fs/mount/ops/common/acl_text.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/state/base/acl.h"

static const struct {
    unsigned perm;
    char letter;
} letters[] = {{ACL_CREATE, 'c'}, {ACL_DELETE, 'd'}, {ACL_READ, 'r'}, {ACL_WRITE, 'w'}, {ACL_ADMIN, 'a'}};

/* Returns the length of a digest id through the second ':', which ends the user name. Other ids count in full. */
static int len_of_user(struct bytes id)
{
    static const char digest[] = "digest:";
    const size_t head = sizeof digest - 1;
    if (id.len <= head || memcmp(id.at, digest, head) != 0)
        return (int)id.len;
    const char *colon = memchr((const char *)id.at + head, ':', id.len - head);
    return colon ? (int)(colon + 1 - (const char *)id.at) : (int)id.len;
}

char *acl_text(struct bytes acl, bool is_masked)
{
    char *text = NULL;
    size_t len = 0;
    struct acl_item item;
    FILE *to = mem_check(open_memstream(&text, &len));
    for (const char *between = ""; acl_next(&acl, &item); between = ",") {
        const int shown = is_masked ? len_of_user(item.id) : (int)item.id.len;
        fprintf(to, "%s%.*s%s:", between, shown, (const char *)item.id.at, shown < (int)item.id.len ? "x" : "");
        for (size_t i = 0; i < sizeof letters / sizeof *letters; i++)
            if (item.perms & letters[i].perm)
                fputc(letters[i].letter, to);
    }
    fclose(to);
    return text;
}

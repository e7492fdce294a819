/* unreachable.h - finds out why no replica answers. */
#ifndef PACT_UNREACHABLE_H
#define PACT_UNREACHABLE_H

/* Says what the first of the servers does with a connection. That takes at most a second. The text is valid until the
 * next call. */
const char *explain_unreachable(const char *servers);

#endif

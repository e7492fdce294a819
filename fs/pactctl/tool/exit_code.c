#include "fs/pactctl/tool/exit_code.h"

#include "fs/job/message.h"
#include "proto/base/errors.h"

bool tells_cause;

int exit_code_of(int code)
{
    enum { EXIT_CONFLICT = 3, EXIT_MISSING = 4 };
    if (tells_cause && (code == ERR_BAD_VERSION || code == ERR_EXISTS))
        return EXIT_CONFLICT;
    return tells_cause && code == ERR_NO_NODE ? EXIT_MISSING : EXIT_FAILED;
}

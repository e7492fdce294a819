#include "fs/pactctl/setup/data_unit.h"

#include <sys/stat.h>
#include <unistd.h>

#include "fs/pactctl/setup/local_path.h"
#include "fs/pactctl/setup/replica_config.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"
#include "proto/base/text.h"
#include "proto/os/draft_file.h"

#define DROP_INS "/etc/systemd/system/pactd.service.d"
#define DROP_IN  DROP_INS "/pactfs-data.conf"

bool data_unit_remove(void)
{
    if (unlink(DROP_IN) != 0)
        return false;
    rmdir(DROP_INS);
    return true;
}

/* ReadWritePaths cannot open a directory that ProtectHome hides. systemd 247 creates the directories above a bind mount
 * with the unit's umask, and the replica must pass them. The caller frees the text. */
static char *drop_in_text(const char *data)
{
    const bool is_in_home = local_path_is_in(data, "/home") || local_path_is_in(data, "/root");
    return mem_format("# pactctl derives this file from `data` in /etc/pactfs/pactd.conf.\n"
                      "[Unit]\nRequiresMountsFor=\"%s\"\n"
                      "[Service]\nEnvironment=\"DATA_DIRECTORY=%s\"\n%s=\"-%s\"\n",
                      data, data, is_in_home ? "ProtectHome=tmpfs\nUMask=0066\nBindPaths" : "ReadWritePaths", data);
}

static int write_drop_in(const char *data, bool *changed)
{
    char reason[PATH_MAX];
    if (*data != '/' || text_has_control(data) || strpbrk(data, "\"\\%") != NULL)
        return fail(
            "%s: under systemd, `data` must be an absolute path without double quotes, backslashes and percent signs",
            data);
    char *text = drop_in_text(data), *old = read_config_file(DROP_IN, reason, sizeof reason);
    int error = 0;
    if (old == NULL || strcmp(old, text) != 0) {
        *changed = true;
        error = mkdir(DROP_INS, DIRECTORY_MODE) == 0 || errno == EEXIST
                    ? draft_file_write(DROP_IN, text, 0644, DRAFT_REPLACES)
                    : errno;
    }
    free(old);
    free(text);
    return error == 0 ? EXIT_DONE : fail(DROP_IN ": %s", strerror(error));
}

int data_unit_update(const char *data, bool *changed)
{
    char *real = *data == '/' ? local_path_resolve(data) : mem_text(data);
    int code = EXIT_DONE;
    if (strcmp(real, DEFAULT_DATA) == 0)
        *changed |= data_unit_remove();
    else
        code = write_drop_in(real, changed);
    free(real);
    return code;
}

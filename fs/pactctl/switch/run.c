#include "fs/pactctl/switch/run.h"

#include "fs/pactctl/switch/servers.h"
#include "fs/pactctl/switch/summary.h"

int switch_command(struct tool *tool, bool is_way_back, char **words, int (*go)(struct switch_run *run))
{
    struct switch_run run;
    int code = switch_open(&run, tool, is_way_back, words);
    if (code == EXIT_DONE)
        code = servers_check_unit(&run);
    if (code != EXIT_DONE)
        return switch_close(&run, code);
    code = go(&run);
    code = servers_start(&run, code == EXIT_DONE ? findings_code(&run.findings) : code);
    summary_print(&run, code);
    const enum switch_position position = switch_position(&run);
    if (code != EXIT_DONE && (position == ON_WAY_THERE || position == ON_WAY_BACK))
        fail("the switch of this host is unfinished: run pactctl from-zookeeper or pactctl to-zookeeper");
    return switch_close(&run, code);
}

/* Whether a process still has a file open for writing, asked again and again while its descriptors change. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
/* cmocka needs the four above */
#include <cmocka.h>

#include <dirent.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fs/mount/processes/fdtable.h"
#include "fs/mount/processes/inquiry.h"
#include "proto/base/limits.h"
#include "proto/os/descriptors.h"

enum { LOW = 5, HIGH = LOW + 2 * LIMIT_KEPT_INFOS }; /* descriptors: between them lie more than are kept */

static char path[] = "/tmp/pact-test-closing-XXXXXX";
static struct fdtables *tables;
static struct stat file;

/* A process that has no descriptors but the two ends of pipes, and does what it is told. */
struct child {
    pid_t pid;
    int commands, answers;
};

static void open_as(int fd, int flags)
{
    int first = open(path, flags), out_of_the_way = fcntl(first, F_DUPFD, HIGH + 1);
    close(first);
    dup2(out_of_the_way, fd);
    close(out_of_the_way);
}

static void obey(int commands, int answers)
{
    char command[3];
    while (read(commands, command, sizeof command) == sizeof command) {
        int fd = command[1], other = command[2];
        if (command[0] == 'w' || command[0] == 'r')
            open_as(fd, command[0] == 'w' ? O_WRONLY : O_RDONLY);
        else if (command[0] == 'd')
            dup2(fd, other);
        else
            close(fd);
        if (write(answers, command, 1) != 1)
            break;
    }
    _exit(0);
}

static struct child begin_child(void)
{
    int commands[2], answers[2];
    struct child child;
    assert_int_equal(pipe(commands) | pipe(answers), 0);
    child.pid = fork();
    if (child.pid == 0) {
        dup2(commands[0], STDIN_FILENO); /* Either end may have one of the final numbers. */
        dup2(answers[1], STDOUT_FILENO);
        dup2(STDIN_FILENO, 100);
        dup2(STDOUT_FILENO, 101);
        close_range(0, 99, 0);
        close_range(102, ~0u, 0);
        obey(100, 101);
    }
    close(commands[0]);
    close(answers[1]);
    child.commands = commands[1];
    child.answers = answers[0];
    return child;
}

static void tell(const struct child *child, char what, int fd, int other)
{
    char command[3] = {what, (char)fd, (char)other}, answer;
    assert_int_equal(write(child->commands, command, sizeof command), sizeof command);
    assert_int_equal(read(child->answers, &answer, 1), 1);
    assert_int_equal(answer, what);
}

static void end_child(const struct child *child)
{
    close(child->commands);
    close(child->answers);
    assert_int_equal(waitpid(child->pid, NULL, 0), child->pid);
}

static enum answer judge(pid_t pid, unsigned others)
{
    struct sought_file sought = {
        .ino = file.st_ino, .device = file.st_dev, .last_seen = NO_NUMBER, .own_others = others};
    return inquire_holds(tables, pid, pid, &sought);
}

static void a_descriptor_comes_and_goes(void **unused)
{
    struct child child = begin_child();
    (void)unused;
    for (int turn = 0; turn < 3; turn++)
        for (int fd = LOW; fd <= HIGH; fd += HIGH - LOW) {
            assert_int_equal(judge(child.pid, 0), ANSWER_NO);
            tell(&child, 'w', fd, 0);
            assert_int_equal(judge(child.pid, 0), ANSWER_YES);
            assert_int_equal(judge(child.pid, 1), ANSWER_NO);
            tell(&child, 'r', fd, 0); /* the same number, for something else */
            assert_int_equal(judge(child.pid, 0), ANSWER_NO);
            tell(&child, 'w', fd, 0);
            assert_int_equal(judge(child.pid, 0), ANSWER_YES);
            tell(&child, 'c', fd, 0);
        }
    end_child(&child);
}

/* Each number takes the place of an earlier one among those that are kept, and is seen again after it was put out. */
static void more_descriptors_than_are_kept(void **unused)
{
    struct child child = begin_child();
    (void)unused;
    for (int turn = 0; turn < 2; turn++)
        for (int fd = LOW; fd <= HIGH; fd++) {
            tell(&child, 'w', fd, 0);
            assert_int_equal(judge(child.pid, 0), ANSWER_YES);
            tell(&child, 'r', fd, 0);
            assert_int_equal(judge(child.pid, 0), ANSWER_NO);
            tell(&child, 'c', fd, 0);
        }
    end_child(&child);
}

/* A duplicate is the same open file; another open of the file is one more. */
static void duplicates_count_once(void **unused)
{
    struct child child = begin_child();
    (void)unused;
    tell(&child, 'w', LOW, 0);
    tell(&child, 'd', LOW, HIGH);
    assert_int_equal(judge(child.pid, 0), ANSWER_YES);
    assert_int_equal(judge(child.pid, 1), ANSWER_NO);
    tell(&child, 'w', LOW, 0);
    assert_int_equal(judge(child.pid, 1), ANSWER_YES);
    tell(&child, 'c', HIGH, 0);
    assert_int_equal(judge(child.pid, 0), ANSWER_YES);
    tell(&child, 'c', LOW, 0);
    assert_int_equal(judge(child.pid, 0), ANSWER_NO);
    end_child(&child);
}

/* More processes than are kept, which all are told apart; what is kept of one that has ended says nothing of the next.
 */
static void many_processes(void **unused)
{
    enum { MANY = LIMIT_KEPT_TABLES + 3 };
    struct child children[MANY];
    uint64_t identities[MANY];
    (void)unused;
    for (int i = 0; i < MANY; i++) {
        children[i] = begin_child();
        tell(&children[i], i % 2 ? 'w' : 'r', LOW, 0);
        struct fdtable *table = fdtables_take(tables, children[i].pid);
        identities[i] = fdtable_identity(table);
        assert_int_not_equal(identities[i], 0);
        fdtables_put(tables, table);
    }
    for (int turn = 0; turn < 2; turn++)
        for (int i = 0; i < MANY; i++) {
            struct fdtable *table = fdtables_take(tables, children[i].pid);
            assert_int_equal(fdtable_identity(table), identities[i]);
            fdtables_put(tables, table);
            assert_int_equal(judge(children[i].pid, 0), i % 2 ? ANSWER_YES : ANSWER_NO);
        }
    for (int i = 0; i < MANY; i++)
        end_child(&children[i]);
    for (int i = 0; i < MANY; i++) {
        struct fdtable *table = fdtables_take(tables, children[i].pid);
        fdtable_seek(table, 0);
        assert_int_equal(fdtable_identity(table), 0);
        assert_int_equal(fdtable_next(table), -1);
        fdtables_put(tables, table);
    }
}

static int count_own_descriptors(void)
{
    int count = 0;
    DIR *directory = opendir("/proc/self/fd");
    assert_non_null(directory);
    while (readdir(directory) != NULL)
        count++;
    closedir(directory);
    return count;
}

/* Reads the fdinfo of `infos` descriptors in each of so many processes, under that limit of open files. Returns how
 * many descriptors the tables then keep. A table has its pidfd, its directory fdinfo, and one for each info. */
static int count_kept(rlim_t limit, int processes, int infos)
{
    struct child children[LIMIT_KEPT_TABLES + 1];
    struct rlimit usual;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    if (limit > usual.rlim_max)
        skip(); /* The hard limit of open files is too low. */
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){limit, usual.rlim_max}), 0);
    for (int i = 0; i < processes; i++) {
        children[i] = begin_child();
        for (int fd = LOW; fd < LOW + infos; fd++)
            tell(&children[i], 'w', fd, 0);
    }
    struct fdtables *limited = fdtables_new();
    const int before = count_own_descriptors();
    for (int i = 0; i < 2 * processes; i++) {
        struct fdtable *table = fdtables_take(limited, children[i % processes].pid);
        for (int fd = LOW; fd < LOW + infos; fd++)
            assert_true(fdtable_info(table, fd, &(struct fdinfo){0}));
        fdtables_put(limited, table);
    }
    const int kept = count_own_descriptors() - before;
    fdtables_free(limited);
    for (int i = 0; i < processes; i++)
        end_child(&children[i]);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
    return kept;
}

static void many_writers_are_kept(void **unused)
{
    (void)unused;
    assert_int_equal(count_kept(4096, 48, 1), 48 * 3);
    assert_int_equal(count_kept(16384, LIMIT_KEPT_TABLES + 1, 1), LIMIT_KEPT_TABLES * 3);
}

/* Without the share, 16 full tables would use up either limit, and /proc would seem to refuse. */
static void a_low_limit_keeps_fewer(void **unused)
{
    (void)unused;
    assert_int_equal(count_kept(256, 16, LIMIT_KEPT_INFOS), 2 + LIMIT_KEPT_INFOS);
    assert_int_equal(count_kept(DESCRIPTORS_LEAST, 16, LIMIT_KEPT_INFOS), 0);
    assert_int_equal(count_kept(DESCRIPTORS_LEAST, 16, 2), DESCRIPTORS_LEAST / 8);
}

static void *take_own_table(void *pid)
{
    struct fdtable *table = fdtables_take_of_thread(tables, gettid());
    *(pid_t *)pid = fdtable_pid(table);
    fdtables_put(tables, table);
    return NULL;
}

/* The second round finds the table kept. */
static void every_thread_has_the_table_of_its_process(void **unused)
{
    (void)unused;
    for (int round = 0; round < 2; round++) {
        pid_t of_first = 0, of_other = 0;
        pthread_t other;
        take_own_table(&of_first);
        assert_int_equal(pthread_create(&other, NULL, take_own_table, &of_other), 0);
        assert_int_equal(pthread_join(other, NULL), 0);
        assert_int_equal(of_first, getpid());
        assert_int_equal(of_other, getpid());
    }
}

/* Two at once have a table each. */
static void taken_twice(void **unused)
{
    struct child child = begin_child();
    (void)unused;
    tell(&child, 'w', LOW, 0);
    struct fdtable *one = fdtables_take(tables, child.pid), *two = fdtables_take(tables, child.pid);
    assert_ptr_not_equal(one, two);
    assert_int_equal(fdtable_is_on(one, LOW, file.st_ino, file.st_dev, true, &(struct fdinfo){0}), ANSWER_YES);
    assert_int_equal(fdtable_is_on(two, LOW, file.st_ino, file.st_dev, true, &(struct fdinfo){0}), ANSWER_YES);
    fdtables_put(tables, one);
    fdtables_put(tables, two);
    tell(&child, 'c', LOW, 0);
    assert_int_equal(judge(child.pid, 0), ANSWER_NO);
    end_child(&child);
}

static int begin(void **unused)
{
    int fd = mkstemp(path);
    (void)unused;
    signal(SIGPIPE, SIG_IGN);
    tables = fdtables_new();
    return fd < 0 || fstat(fd, &file) || close(fd) || !tables;
}

static int end(void **unused)
{
    (void)unused;
    fdtables_free(tables);
    return unlink(path);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_descriptor_comes_and_goes),
        cmocka_unit_test(more_descriptors_than_are_kept),
        cmocka_unit_test(duplicates_count_once),
        cmocka_unit_test(many_processes),
        cmocka_unit_test(many_writers_are_kept),
        cmocka_unit_test(a_low_limit_keeps_fewer),
        cmocka_unit_test(every_thread_has_the_table_of_its_process),
        cmocka_unit_test(taken_twice),
    };
    return cmocka_run_group_tests_name("closing", tests, begin, end);
}

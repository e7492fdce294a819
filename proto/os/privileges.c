#include "proto/os/privileges.h"

#include <errno.h>
#include <fcntl.h>
#include <seccomp.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/capability.h>
#include <sys/fsuid.h>
#include <sys/prctl.h>
#include <unistd.h>

static bool has_capability(cap_t set, cap_value_t capability, cap_flag_t flag)
{
    cap_flag_value_t value;
    return cap_get_flag(set, capability, flag, &value) == 0 && value == CAP_SET;
}

bool privileges_may_trace(void)
{
    cap_t own = cap_get_proc();
    const bool may = has_capability(own, CAP_SYS_PTRACE, CAP_EFFECTIVE);
    cap_free(own);
    return may;
}

void privileges_shed(void)
{
    static const cap_value_t wanted[] = {CAP_DAC_OVERRIDE, CAP_NET_BIND_SERVICE, CAP_SYS_NICE, CAP_SYS_RESOURCE};
    cap_t own = cap_get_proc(), kept = cap_init();
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    for (size_t i = 0; i < sizeof wanted / sizeof *wanted; i++)
        for (cap_flag_t flag = CAP_EFFECTIVE; flag <= CAP_PERMITTED; flag++)
            if (has_capability(own, wanted[i], flag))
                cap_set_flag(kept, flag, 1, &wanted[i], CAP_SET);
    cap_set_proc(kept);
    cap_free(kept);
    cap_free(own);
}

#if defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer) || __has_feature(memory_sanitizer)
#define SANITIZED
#endif
#elif defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define SANITIZED
#endif
#ifdef SANITIZED
static const bool sanitized = true;
#else
static const bool sanitized = false;
#endif

/* This is a deny list and not an allow list, because a later C library may need calls that are unknown today. */
static const int forbidden[] = {
    SCMP_SYS(execve),
    SCMP_SYS(execveat),
    SCMP_SYS(ptrace),
    SCMP_SYS(process_vm_readv),
    SCMP_SYS(process_vm_writev),
    SCMP_SYS(mount),
    SCMP_SYS(umount),
    SCMP_SYS(umount2),
    SCMP_SYS(pivot_root),
    SCMP_SYS(chroot),
    SCMP_SYS(open_tree),
    SCMP_SYS(move_mount),
    SCMP_SYS(fsopen),
    SCMP_SYS(fsmount),
    SCMP_SYS(fsconfig),
    SCMP_SYS(fspick),
    SCMP_SYS(mount_setattr),
    SCMP_SYS(setns),
    SCMP_SYS(unshare),
    SCMP_SYS(kexec_load),
    SCMP_SYS(kexec_file_load),
    SCMP_SYS(init_module),
    SCMP_SYS(finit_module),
    SCMP_SYS(delete_module),
    SCMP_SYS(bpf),
    SCMP_SYS(perf_event_open),
    SCMP_SYS(userfaultfd),
    SCMP_SYS(add_key),
    SCMP_SYS(request_key),
    SCMP_SYS(keyctl),
    SCMP_SYS(reboot),
    SCMP_SYS(swapon),
    SCMP_SYS(swapoff),
    SCMP_SYS(acct),
    SCMP_SYS(settimeofday),
    SCMP_SYS(clock_settime),
    SCMP_SYS(clock_settime64),
    SCMP_SYS(adjtimex),
    SCMP_SYS(clock_adjtime),
    SCMP_SYS(clock_adjtime64),
    SCMP_SYS(sethostname),
    SCMP_SYS(setdomainname),
    SCMP_SYS(open_by_handle_at),
};

void privileges_forbid(void)
{
    /* At this level libseccomp uses prctl. systemd before 254 kills a unit of @system-service that calls seccomp. */
    seccomp_api_set(1);
    scmp_filter_ctx filter = sanitized ? NULL : seccomp_init(SCMP_ACT_ALLOW);
    if (filter == NULL)
        return;
    /* The calls of another ABI have other numbers, so all of them are refused. */
    seccomp_attr_set(filter, SCMP_FLTATR_ACT_BADARCH, SCMP_ACT_ERRNO(EPERM));
    for (size_t i = 0; i < sizeof forbidden / sizeof forbidden[0]; i++)
        seccomp_rule_add(filter, SCMP_ACT_ERRNO(EPERM), forbidden[i], 0);
    seccomp_load(filter); /* A kernel without seccomp leaves the process as it is. */
    seccomp_release(filter);
}

void privileges_leave_memory_out(void)
{
    int fd = open("/proc/self/coredump_filter", O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    if (write(fd, "0", 1) != 1) {
        /* On an old kernel, core dumps stay as they are. */
    }
    close(fd);
}

/* setfsuid drops the capability to read any file. It is restored, because keys and backups may belong to root. */
void privileges_create_files_as(uid_t user, gid_t group)
{
    cap_t own = cap_get_proc();
    if (own == NULL)
        return;
    setfsgid(group);
    setfsuid(user);
    cap_set_proc(own);
    cap_free(own);
}

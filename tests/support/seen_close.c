/* libuv closes descriptors with syscall(SYS_close), which ThreadSanitizer does not see. The next user of the number
 * would then seem to race with the last one. In builds with ThreadSanitizer, this function replaces libc's syscall()
 * and routes each close through close(). */
#include <dlfcn.h>
#include <stdarg.h>
#include <sys/syscall.h>
#include <unistd.h>

#ifdef __SANITIZE_THREAD__
long syscall(long number, ...)
{
    static long (*next)(long, ...);
    long values[6];
    va_list list;
    va_start(list, number);
    for (int i = 0; i < 6; i++) /* The kernel ignores the arguments that the call does not have. */
        values[i] = va_arg(list, long);
    va_end(list);
    if (number == SYS_close)
        return close((int)values[0]);
    long (*found)(long, ...) = __atomic_load_n(&next, __ATOMIC_ACQUIRE);
    if (!found) {
        *(void **)&found = dlsym(RTLD_NEXT, "syscall");
        __atomic_store_n(&next, found, __ATOMIC_RELEASE);
    }
    return found(number, values[0], values[1], values[2], values[3], values[4], values[5]);
}
#endif

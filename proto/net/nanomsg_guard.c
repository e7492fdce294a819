#include "proto/net/nanomsg_guard.h"

#include <assert.h>
#include <dlfcn.h>
#include <errno.h>
#include <nanomsg/nn.h>
#include <netinet/in.h>
#include <sched.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/os/signals.h"

/* --- nanomsg's calls of the C library --- */

static pthread_once_t found = PTHREAD_ONCE_INIT;
static int (*next_bind)(int fd, const struct sockaddr *address, socklen_t len);
static int (*next_accept4)(int fd, struct sockaddr *address, socklen_t *len, int flags);
static const void *nanomsg_base;

/* Returns the address at which the shared object with this code is loaded. */
static const void *base_of(const void *code)
{
    Dl_info object;
    return dladdr(code, &object) != 0 ? object.dli_fbase : NULL;
}

static void find_symbols(void)
{
    const void *binds = dlsym(RTLD_NEXT, "bind"), *accepts = dlsym(RTLD_NEXT, "accept4");
    assert(binds != NULL && accepts != NULL);
    /* ISO C has no cast from an object pointer to a function pointer. */
    memcpy(&next_bind, &binds, sizeof next_bind);
    memcpy(&next_accept4, &accepts, sizeof next_accept4);
    nanomsg_base = base_of(dlsym(RTLD_NEXT, "nn_socket"));
}

static bool has_any_port(const struct sockaddr *address)
{
    if (address->sa_family == AF_INET)
        return ((const struct sockaddr_in *)(const void *)address)->sin_port == 0;
    return address->sa_family == AF_INET6 && ((const struct sockaddr_in6 *)(const void *)address)->sin6_port == 0;
}

/* nanomsg cannot listen at port 0, so such a bind precedes a connect. Its address is the wildcard. */
int bind(int fd, __CONST_SOCKADDR_ARG addr, socklen_t len)
{
    pthread_once(&found, find_symbols);
    if (has_any_port(addr.__sockaddr__) && base_of(__builtin_return_address(0)) == nanomsg_base)
        return 0;
    return next_bind(fd, addr.__sockaddr__, len);
}

/* Linux also reports a new connection's network error here, and a firewall's refusal. nanomsg aborts on those, and on
 * EAGAIN after the listener was readable. After ECONNABORTED it waits for the next connection. */
int accept4(int fd, __SOCKADDR_ARG addr, socklen_t *restrict addr_len, int flags)
{
    pthread_once(&found, find_symbols);
    const int accepted = next_accept4(fd, addr.__sockaddr__, addr_len, flags);
    const int number = errno;
    if (accepted >= 0 || number == EMFILE || number == ENFILE || number == ENOBUFS || number == ENOMEM)
        return accepted;
    errno = base_of(__builtin_return_address(0)) == nanomsg_base ? ECONNABORTED : number;
    return -1;
}

/* --- nanomsg's start --- */

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static size_t socket_count; /* nanomsg starts its thread with the first socket, and ends it with the last. */

/* Returns 0, or the errno of the descriptor that is missing. */
static int try_descriptors(void)
{
    const int poller = epoll_create1(EPOLL_CLOEXEC), event = poller >= 0 ? eventfd(0, EFD_CLOEXEC) : -1;
    const int number = event >= 0 ? 0 : errno;
    if (poller >= 0)
        close(poller);
    if (event >= 0)
        close(event);
    return number;
}

static void *note_thread(void *arg)
{
    *(pid_t *)arg = gettid();
    return NULL;
}

/* Returns 0 or EAGAIN. */
static int try_thread(void)
{
    pthread_t thread;
    pid_t id;
    if (!thread_start_unsignalled(&thread, note_thread, &id))
        return EAGAIN;
    pthread_join(thread, NULL);
    while (tgkill(getpid(), id, 0) == 0) /* The thread counts against the limit for a moment after the join. */
        sched_yield();
    return 0;
}

static int try_start(void)
{
    const int number = try_thread();
    return number != 0 ? number : try_descriptors();
}

int guard_open_socket(int protocol)
{
    pthread_mutex_lock(&mutex);
    const int lack = socket_count == 0 ? try_start() : 0;
    const int socket = lack == 0 ? nn_socket(AF_SP, protocol) : -1;
    const int number = lack == 0 ? errno : lack;
    socket_count += socket >= 0;
    pthread_mutex_unlock(&mutex);
    errno = number;
    return socket;
}

void guard_close_socket(int socket)
{
    pthread_mutex_lock(&mutex);
    nn_close(socket);
    socket_count--;
    pthread_mutex_unlock(&mutex);
}

#include "fs/recipes/upstream_address.h"

#include <arpa/inet.h>
#include <sys/un.h>

#include "proto/base/memory.h"
#include "proto/base/text.h"

#define DIGITS      "0123456789"
#define LETTERS     "abcdefghijklmnopqrstuvwxyz"
#define CAPITALS    "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define UNIX_PREFIX "unix:"

/* The first is the limit of DNS. The second is the buffer through which nginx reads its configuration. */
enum { DOMAIN_NAME_BYTES = 255, NGINX_BUFFER_BYTES = 4096 };

static bool consists_of(const char *text, const char *characters)
{
    return text != NULL && *text != '\0' && text[strspn(text, characters)] == '\0';
}

static bool is_number_within(const char *text, uint64_t least, uint64_t most)
{
    if (!consists_of(text, DIGITS))
        return false;
    const uint64_t number = strtoull(text, NULL, 10);
    return number >= least && number <= most;
}

/* nginx would take a port without a host, such as 8080, for the address 0.0.31.144. */
static bool is_ipv4_or_name(const char *host)
{
    if (consists_of(host, DIGITS))
        return false;
    if (consists_of(host, DIGITS "."))
        return inet_aton(host, &(struct in_addr){0}) != 0;
    return consists_of(host, LETTERS CAPITALS DIGITS ".-_") && *host != '.' && strstr(host, "..") == NULL &&
           strlen(host) <= DOMAIN_NAME_BYTES;
}

static bool is_server_endpoint(char *word)
{
    struct sockaddr_un local;
    struct in6_addr ipv6;
    if (strncasecmp(word, UNIX_PREFIX, strlen(UNIX_PREFIX)) == 0) {
        const char *path = word + strlen(UNIX_PREFIX);
        return *path != '\0' && strlen(path) < sizeof local.sun_path;
    }
    char *colon = strrchr(word, ':');
    if (colon != NULL && strchr(colon, ']') == NULL) {
        if (!is_number_within(colon + 1, 1, UINT16_MAX))
            return false;
        *colon = '\0';
    }
    if (*word != '[')
        return is_ipv4_or_name(word);
    const char *inside = strsep(&word, "]") + 1;
    return word != NULL && *word == '\0' && inet_pton(AF_INET6, inside, &ipv6) == 1;
}

/* `value` is NULL for a parameter without an equals sign. */
static bool is_server_parameter(const char *name, const char *value)
{
    if (strcmp(name, "weight") == 0)
        return is_number_within(value, 1, INT64_MAX);
    if (strcmp(name, "max_fails") == 0 || strcmp(name, "max_conns") == 0)
        return is_number_within(value, 0, INT64_MAX);
    if (strcmp(name, "fail_timeout") == 0)
        return consists_of(value, DIGITS "yMwdhms") && strspn(value, DIGITS) > 0 && strstr(value, "ms") == NULL;
    if (strcmp(name, "backup") == 0 || strcmp(name, "down") == 0)
        return value == NULL;
    return consists_of(name, LETTERS "_") && (value == NULL || *value != '\0');
}

enum upstream_role upstream_address_check(const char *text)
{
    if (strlen(text) >= NGINX_BUFFER_BYTES || text_has_control(text) || strpbrk(text, ";{}#\"'\\") != NULL)
        return UPSTREAM_MALFORMED;
    char *copy = mem_text(text), *rest, *word = strtok_r(copy, " ", &rest);
    enum upstream_role role = word != NULL && is_server_endpoint(word) ? UPSTREAM_PRIMARY : UPSTREAM_MALFORMED;
    while (role != UPSTREAM_MALFORMED && (word = strtok_r(NULL, " ", &rest)) != NULL) {
        const char *name = strsep(&word, "=");
        if (!is_server_parameter(name, word))
            role = UPSTREAM_MALFORMED;
        else if (strcmp(name, "backup") == 0)
            role = UPSTREAM_BACKUP;
    }
    free(copy);
    return role;
}

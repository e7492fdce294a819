#include "replica/zk/port/port_authorities.h"

#include "proto/base/memory.h"
#include "proto/os/stderr_line.h"
#include "replica/zk/port/port_subject.h"

/* Returns X509_V_OK, or the error of each chain that ends at this authority. */
static int verify_alone(X509 *authority, int security_level)
{
    X509_STORE *store = mem_check(X509_STORE_new());
    X509_STORE_CTX *chain = mem_check(X509_STORE_CTX_new());
    int error = X509_V_ERR_OUT_OF_MEM;
    if (X509_STORE_add_cert(store, authority) == 1 && X509_STORE_CTX_init(chain, store, authority, NULL) == 1) {
        X509_STORE_CTX_set_flags(chain, X509_V_FLAG_PARTIAL_CHAIN);
        X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(chain), security_level);
        error = X509_verify_cert(chain) == 1 ? X509_V_OK : X509_STORE_CTX_get_error(chain);
    }
    X509_STORE_CTX_free(chain);
    X509_STORE_free(store);
    return error;
}

/* OpenSSL prefers a valid certificate with the same subject and key. */
static bool is_renewed(const X509 *authority, const STACK_OF(X509_OBJECT) * all, int security_level)
{
    for (int i = 0; i < sk_X509_OBJECT_num(all); i++) {
        X509 *other = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(all, i));
        if (other && X509_subject_name_cmp(other, authority) == 0 &&
            ASN1_STRING_cmp(X509_get0_pubkey_bitstr(other), X509_get0_pubkey_bitstr(authority)) == 0 &&
            verify_alone(other, security_level) == X509_V_OK)
            return true;
    }
    return false;
}

static void warn_of_authority(const X509 *authority, int error, const char *path)
{
    struct output subject = {0};
    port_subject_write(X509_get_subject_name(authority), &subject);
    /* OpenSSL's own text takes the authority for a client. */
    const char *reason =
        error == X509_V_ERR_EE_KEY_TOO_SMALL ? "its key is too short" : X509_verify_cert_error_string(error);
    stderr_line("pactd", "warning: %s: the clients of the authority \"%.*s\" will be refused: %s", path,
                (int)subject.len, subject.len > 0 ? (const char *)subject.at : "", reason);
    output_free(&subject);
}

void authorities_warn(const SSL_CTX *context, const char *path)
{
    const int security_level = SSL_CTX_get_security_level(context);
    const STACK_OF(X509_OBJECT) *all = X509_STORE_get0_objects(SSL_CTX_get_cert_store(context));
    for (int i = 0; i < sk_X509_OBJECT_num(all); i++) {
        X509 *authority = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(all, i)); /* NULL for a revocation list */
        const int error = authority ? verify_alone(authority, security_level) : X509_V_OK;
        if (error != X509_V_OK && !is_renewed(authority, all, security_level))
            warn_of_authority(authority, error, path);
    }
}

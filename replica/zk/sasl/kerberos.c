#include "replica/zk/sasl/kerberos.h"

#include <gssapi/gssapi_ext.h>
#include <gssapi/gssapi_krb5.h>
#include <krb5.h>

#include "proto/base/memory.h"

bool kerberos_acquire(const char *keytab, const char *principal, gss_cred_id_t *credentials, char *why, size_t why_len)
{
    char *name = mem_format("FILE:%s", keytab);
    gss_key_value_element_desc element = {"keytab", name};
    const gss_key_value_set_desc store = {1, &element};
    gss_buffer_desc text = GSS_C_EMPTY_BUFFER;
    gss_name_t service = GSS_C_NO_NAME;
    OM_uint32 major = GSS_S_COMPLETE, minor = 0, ignored, more = 0;
    if (principal)
        major = gss_import_name(&minor, &(gss_buffer_desc){strlen(principal), (void *)(uintptr_t)principal},
                                GSS_KRB5_NT_PRINCIPAL_NAME, &service);
    if (!GSS_ERROR(major))
        major = gss_acquire_cred_from(&minor, service, GSS_C_INDEFINITE, gss_mech_set_krb5, GSS_C_ACCEPT, &store,
                                      credentials, NULL, NULL);
    if (GSS_ERROR(major)) {
        gss_display_status(&ignored, minor, GSS_C_MECH_CODE, GSS_C_NO_OID, &more, &text);
        snprintf(why, why_len, "%s: not a usable keytab (%.*s)", keytab, (int)text.length,
                 text.value ? (const char *)text.value : "");
    }
    gss_release_buffer(&ignored, &text);
    gss_release_name(&ignored, &service);
    free(name);
    return !GSS_ERROR(major);
}

void kerberos_release(gss_cred_id_t *credentials)
{
    OM_uint32 ignored;
    if (*credentials != GSS_C_NO_CREDENTIAL)
        gss_release_cred(&ignored, credentials);
}

char *kerberos_default_realm(void)
{
    krb5_context context;
    char *realm, *copy = NULL;
    if (krb5_init_context(&context) != 0)
        return NULL;
    if (krb5_get_default_realm(context, &realm) == 0) {
        copy = mem_text(realm);
        krb5_free_default_realm(context, realm);
    }
    krb5_free_context(context);
    return copy;
}

/* The host is removed only from the usual form USER/HOST, without further parts or escaped characters. */
bool kerberos_name(const char *proved, unsigned removed, char *to, size_t to_len)
{
    if (strchr(proved, '@'))
        return (size_t)snprintf(to, to_len, "%s", proved) < to_len;
    char *realm = kerberos_default_realm();
    if (!realm)
        return false;
    const bool is_usual = strchr(proved, '/') == strrchr(proved, '/') && !strchr(proved, '\\');
    const int len = (int)strcspn(proved, is_usual && (removed & KERBEROS_HOST) ? "/" : "");
    const int needed = removed & KERBEROS_REALM ? snprintf(to, to_len, "%.*s", len, proved)
                                                : snprintf(to, to_len, "%.*s@%s", len, proved, realm);
    free(realm);
    return (size_t)needed < to_len;
}

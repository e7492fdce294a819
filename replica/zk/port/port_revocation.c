#include "replica/zk/port/port_revocation.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "proto/base/memory.h"
#include "replica/zk/port/port_lists.h"

/* --- the lists of one issuer --- */

static const ASN1_OCTET_STRING *list_extension(const X509_CRL *list, int id)
{
    const int index = X509_CRL_get_ext_by_NID(list, id, -1);
    return index < 0 ? NULL : X509_EXTENSION_get_data(X509_CRL_get_ext(list, index));
}

static bool is_delta(const X509_CRL *list)
{
    return list_extension(list, NID_delta_crl) != NULL;
}

/* An extension that only one of the lists has counts as equal if `is_optional`. */
static bool agree_on(const X509_CRL *a, const X509_CRL *b, int id, bool is_optional)
{
    const ASN1_OCTET_STRING *first = list_extension(a, id), *second = list_extension(b, id);
    return first && second ? ASN1_OCTET_STRING_cmp(first, second) == 0 : is_optional || first == second;
}

/* Returns whether two lists of one issuer are about the same certificates. */
static bool have_same_scope(const X509_CRL *a, const X509_CRL *b)
{
    return agree_on(a, b, NID_issuing_distribution_point, false) && agree_on(a, b, NID_authority_key_identifier, true);
}

/* Compares a number of `a` with the number of `b`. Returns `otherwise` if one of the numbers is missing. */
static int compare_numbers(const X509_CRL *a, int id, const X509_CRL *b, int otherwise)
{
    ASN1_INTEGER *first = X509_CRL_get_ext_d2i(a, id, NULL, NULL);
    ASN1_INTEGER *second = X509_CRL_get_ext_d2i(b, NID_crl_number, NULL, NULL);
    const int order = first && second ? ASN1_INTEGER_cmp(first, second) : otherwise;
    ASN1_INTEGER_free(first);
    ASN1_INTEGER_free(second);
    return order;
}

/* Returns whether `a` is a later issue than `b`, and is in force. */
static bool follows(const X509_CRL *a, const X509_CRL *b)
{
    const int by_time = ASN1_TIME_compare(X509_CRL_get0_lastUpdate(a), X509_CRL_get0_lastUpdate(b));
    return have_same_scope(a, b) && compare_numbers(a, NID_crl_number, b, by_time) > 0 &&
           X509_cmp_current_time(X509_CRL_get0_lastUpdate(a)) < 0;
}

/* A delta list replaces only an earlier delta list. */
static bool is_superseded(const X509_CRL *list, const STACK_OF(X509_CRL) * all)
{
    for (int i = 0; i < sk_X509_CRL_num(all); i++) {
        const X509_CRL *other = sk_X509_CRL_value(all, i);
        if ((!is_delta(other) || is_delta(list)) && follows(other, list))
            return true;
    }
    return false;
}

/* Returns the reason code of the certificate's entry, which may be CRL_REASON_UNSPECIFIED, or else CRL_REASON_NONE. */
static long find_reason(X509_CRL *list, const X509 *certificate)
{
    X509_REVOKED *entry;
    if (X509_CRL_get0_by_serial(list, &entry, X509_get0_serialNumber(certificate)) == 0)
        return CRL_REASON_NONE;
    ASN1_ENUMERATED *code = X509_REVOKED_get_ext_d2i(entry, NID_crl_reason, NULL, NULL);
    const long reason = code ? ASN1_ENUMERATED_get(code) : CRL_REASON_UNSPECIFIED;
    ASN1_ENUMERATED_free(code);
    return reason < 0 ? CRL_REASON_UNSPECIFIED : reason;
}

/* A hold ends when a later list leaves the certificate out, or when a later delta list removes it. */
static bool is_released(const X509 *certificate, const X509_CRL *list, const STACK_OF(X509_CRL) * all)
{
    for (int i = 0; i < sk_X509_CRL_num(all); i++) {
        X509_CRL *other = sk_X509_CRL_value(all, i);
        if (follows(other, list) &&
            find_reason(other, certificate) == (is_delta(other) ? CRL_REASON_REMOVE_FROM_CRL : CRL_REASON_NONE))
            return true;
    }
    return false;
}

/* Any revocation but a hold is final, so even a list that was replaced counts. */
static bool revokes(X509_CRL *list, const X509 *certificate, const STACK_OF(X509_CRL) * all)
{
    const long reason = find_reason(list, certificate);
    if (reason == CRL_REASON_CERTIFICATE_HOLD)
        return !is_released(certificate, list, all);
    return reason != CRL_REASON_NONE && reason != CRL_REASON_REMOVE_FROM_CRL;
}

static bool has_expired(const X509_CRL *list)
{
    const ASN1_TIME *until = X509_CRL_get0_nextUpdate(list);
    return until && X509_cmp_current_time(until) <= 0;
}

/* --- checking a chain --- */

/*
 * A serial number is unique among the certificates of an issuer's name (RFC 5280), so the scope of a list does not
 * matter for its entries. `signer` is the issuer if the signatures of its lists are still unchecked, and NULL
 * otherwise.
 */
static int check_lists(const X509 *certificate, const STACK_OF(X509_CRL) * lists, const X509 *signer)
{
    int error = X509_V_OK;
    for (int i = 0; i < sk_X509_CRL_num(lists); i++) {
        X509_CRL *list = sk_X509_CRL_value(lists, i);
        if (signer && X509_CRL_verify(list, X509_get0_pubkey(signer)) != 1)
            return X509_V_ERR_CRL_SIGNATURE_FAILURE;
        if (revokes(list, certificate, lists))
            return X509_V_ERR_CERT_REVOKED;
        if (has_expired(list) && !is_superseded(list, lists))
            error = X509_V_ERR_CRL_HAS_EXPIRED;
    }
    return error;
}

static bool path_has(const STACK_OF(X509) * path, const X509 *certificate)
{
    for (int i = 0; i < sk_X509_num(path); i++)
        if (X509_cmp(sk_X509_value(path, i), certificate) == 0)
            return true;
    return false;
}

/* Appends the authorities that have signed the certificate. OpenSSL's chain ends at the first trusted one. */
static void add_issuers(STACK_OF(X509) * path, X509 *certificate, const STACK_OF(X509) * authorities)
{
    for (int i = 0; i < sk_X509_num(authorities); i++) {
        X509 *authority = sk_X509_value(authorities, i);
        if (!path_has(path, authority) && X509_verify(certificate, X509_get0_pubkey(authority)) == 1 &&
            X509_add_cert(path, authority, X509_ADD_FLAG_UP_REF) != 1)
            abort(); /* There is no memory left. */
    }
}

int revocation_check(X509_STORE_CTX *chain, X509 **culprit)
{
    STACK_OF(X509) *path = mem_check(X509_STORE_CTX_get1_chain(chain));
    const int verified = sk_X509_num(path);
    int error = X509_V_OK;
    ERR_set_mark(); /* A signature that does not match leaves an error, which is no reason of a refusal. */
    for (int i = 0; error == X509_V_OK && i < sk_X509_num(path); i++) {
        X509 *certificate = sk_X509_value(path, i);
        STACK_OF(X509) *authorities = X509_STORE_CTX_get1_certs(chain, X509_get_issuer_name(certificate));
        STACK_OF(X509_CRL) *lists = X509_STORE_CTX_get1_crls(chain, X509_get_issuer_name(certificate));
        const bool issuer_was_sent = sk_X509_num(authorities) <= 0 && i + 1 < verified;
        error = check_lists(certificate, lists, issuer_was_sent ? sk_X509_value(path, i + 1) : NULL);
        *culprit = error != X509_V_OK && X509_up_ref(certificate) == 1 ? certificate : NULL;
        add_issuers(path, certificate, authorities);
        sk_X509_CRL_pop_free(lists, X509_CRL_free);
        sk_X509_pop_free(authorities, X509_free);
    }
    ERR_pop_to_mark();
    sk_X509_pop_free(path, X509_free);
    return error;
}

/* --- which lists can be obeyed --- */

/* The extensions that are known here only narrow the scope of a list, or describe it. */
static bool has_unknown_critical(const STACK_OF(X509_EXTENSION) * extensions)
{
    for (int i = 0; i < sk_X509_EXTENSION_num(extensions); i++) {
        X509_EXTENSION *extension = sk_X509_EXTENSION_value(extensions, i);
        const int id = OBJ_obj2nid(X509_EXTENSION_get_object(extension));
        if (X509_EXTENSION_get_critical(extension) && id != NID_delta_crl && id != NID_issuing_distribution_point &&
            id != NID_authority_key_identifier && id != NID_crl_number && id != NID_crl_reason)
            return true;
    }
    return false;
}

/* These functions return NULL, or the reason why a list cannot be obeyed. */

static const char *judge_extensions(X509_CRL *list)
{
    static const char indirect[] = "an indirect list, which speaks for other authorities, is not supported";
    const STACK_OF(X509_REVOKED) *entries = X509_CRL_get_REVOKED(list);
    ISSUING_DIST_POINT *scope = X509_CRL_get_ext_d2i(list, NID_issuing_distribution_point, NULL, NULL);
    const bool is_indirect =
        scope ? scope->indirectCRL > 0 : list_extension(list, NID_issuing_distribution_point) != NULL;
    ISSUING_DIST_POINT_free(scope);
    if (is_indirect)
        return indirect;
    for (int i = 0; i < sk_X509_REVOKED_num(entries); i++) {
        const X509_REVOKED *entry = sk_X509_REVOKED_value(entries, i);
        if (X509_REVOKED_get_ext_by_NID(entry, NID_certificate_issuer, -1) >= 0)
            return indirect;
        if (has_unknown_critical(X509_REVOKED_get0_extensions(entry)))
            return "an entry of the list has an unknown critical extension";
    }
    return has_unknown_critical(X509_CRL_get0_extensions(list)) ? "the list has an unknown critical extension" : NULL;
}

/* The list of an authority that only clients send is verified when a client sends that authority. */
static const char *judge_signature(X509_CRL *list, X509_STORE_CTX *lookup)
{
    STACK_OF(X509) *authorities = X509_STORE_CTX_get1_certs(lookup, X509_CRL_get_issuer(list));
    bool is_signed = sk_X509_num(authorities) <= 0;
    for (int i = 0; !is_signed && i < sk_X509_num(authorities); i++)
        is_signed = X509_CRL_verify(list, X509_get0_pubkey(sk_X509_value(authorities, i))) == 1;
    sk_X509_pop_free(authorities, X509_free);
    return is_signed ? NULL : "the list is not signed by the key of the authority that it names";
}

static const char *judge_base(const X509_CRL *list, X509_STORE_CTX *lookup)
{
    STACK_OF(X509_CRL) *all = X509_STORE_CTX_get1_crls(lookup, X509_CRL_get_issuer(list));
    bool is_complete = !is_delta(list);
    for (int i = 0; !is_complete && i < sk_X509_CRL_num(all); i++) {
        const X509_CRL *base = sk_X509_CRL_value(all, i);
        is_complete =
            !is_delta(base) && have_same_scope(list, base) && compare_numbers(list, NID_delta_crl, base, 1) <= 0;
    }
    sk_X509_CRL_pop_free(all, X509_CRL_free);
    return is_complete ? NULL : "a delta list needs the full list that it is based on, or a later one";
}

/* --- loading --- */

/* All lists are added first, because a delta list may precede its base. */
static bool store_lists(X509_STORE *store, const struct listings *listings, char *text, size_t text_len)
{
    X509_STORE_CTX *lookup = mem_check(X509_STORE_CTX_new());
    const char *wrong = NULL;
    if (X509_STORE_CTX_init(lookup, store, NULL, NULL) != 1)
        abort(); /* There is no memory left. */
    for (size_t i = 0; i < listings->count; i++)
        if (X509_STORE_add_crl(store, listings->at[i].list) != 1)
            abort();
    for (size_t i = 0; !wrong && i < listings->count; i++) {
        const struct listing *listing = &listings->at[i];
        wrong = judge_extensions(listing->list);
        wrong = wrong ? wrong : judge_signature(listing->list, lookup);
        wrong = wrong ? wrong : judge_base(listing->list, lookup);
        if (wrong)
            snprintf(text, text_len, "%s: line %zu: %s", listing->path, listing->line, wrong);
    }
    X509_STORE_CTX_free(lookup);
    return !wrong;
}

bool revocation_load(X509_STORE *store, const char *authorities, const char *revoked, char *text, size_t text_len)
{
    struct listings listings = {0};
    bool is_usable = listings_read(&listings, authorities, text, text_len);
    const size_t before = listings.count;
    is_usable = is_usable && (!revoked || listings_read(&listings, revoked, text, text_len));
    if (is_usable && revoked && listings.count == before) {
        snprintf(text, text_len, "%s: not a list of revoked certificates in PEM format", revoked);
        is_usable = false;
    }
    is_usable = is_usable && store_lists(store, &listings, text, text_len);
    listings_free(&listings);
    return is_usable;
}

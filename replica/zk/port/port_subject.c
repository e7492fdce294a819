#include "replica/zk/port/port_subject.h"

#include <openssl/asn1.h>
#include <openssl/objects.h>
#include <string.h>

static void add_text(struct output *to, const char *text)
{
    output_add(to, text, strlen(text));
}

/* OpenSSL knows many short names. These are the ones in RFC 2253. */
static const char *find_keyword(const ASN1_OBJECT *attribute)
{
    static const struct {
        int id;
        const char *keyword;
    } keywords[] = {{NID_commonName, "CN"},          {NID_countryName, "C"},      {NID_localityName, "L"},
                    {NID_stateOrProvinceName, "ST"}, {NID_organizationName, "O"}, {NID_organizationalUnitName, "OU"},
                    {NID_streetAddress, "STREET"},   {NID_domainComponent, "DC"}, {NID_userId, "UID"}};
    const int id = OBJ_obj2nid(attribute);
    for (size_t i = 0; i < sizeof keywords / sizeof *keywords; i++)
        if (keywords[i].id == id)
            return keywords[i].keyword;
    return NULL;
}

static bool is_text(const ASN1_STRING *value)
{
    switch (ASN1_STRING_type(value)) {
    case V_ASN1_PRINTABLESTRING:
    case V_ASN1_T61STRING:
    case V_ASN1_IA5STRING:
    case V_ASN1_GENERALSTRING:
    case V_ASN1_BMPSTRING:
    case V_ASN1_UTF8STRING:
        return true;
    default:
        return false;
    }
}

/* Appends '#' and the value's DER encoding in hexadecimal. */
static void add_encoded(struct output *to, const ASN1_STRING *value)
{
    static const char digits[] = "0123456789abcdef";
    const ASN1_TYPE typed = {ASN1_STRING_type(value), {.asn1_string = (ASN1_STRING *)(uintptr_t)value}};
    uint8_t *encoded = NULL;
    const int len = i2d_ASN1_TYPE(&typed, &encoded);
    add_text(to, "#");
    for (int i = 0; i < len; i++)
        output_add(to, (const char[]){digits[encoded[i] >> 4], digits[encoded[i] & 15]}, 2);
    OPENSSL_free(encoded);
}

static bool is_blank(char byte)
{
    return byte == ' ' || byte == '\r';
}

/* Java escapes '=' and '#' everywhere, and blanks at both ends. */
static void add_escaped(struct output *to, const char *at, size_t len)
{
    size_t first = 0, end = len;
    while (first < len && is_blank(at[first]))
        first++;
    while (end > first && is_blank(at[end - 1]))
        end--;
    for (size_t i = 0; i < len; i++) {
        if (at[i] == '\0') {
            add_text(to, "\\00");
            continue;
        }
        if (i < first || i >= end || strchr(",=+<>#;\"\\", at[i]))
            add_text(to, "\\");
        output_add(to, at + i, 1);
    }
}

static void add_attribute(struct output *to, const X509_NAME_ENTRY *entry)
{
    const ASN1_OBJECT *attribute = X509_NAME_ENTRY_get_object(entry);
    const ASN1_STRING *value = X509_NAME_ENTRY_get_data(entry);
    const char *keyword = find_keyword(attribute);
    char number[128];
    if (!keyword)
        OBJ_obj2txt(number, sizeof number, attribute, 1);
    add_text(to, keyword ? keyword : number);
    add_text(to, "=");
    if (keyword && is_text(value))
        add_escaped(to, (const char *)ASN1_STRING_get0_data(value), (size_t)ASN1_STRING_length(value));
    else
        add_encoded(to, value);
}

/* The certificate has the most general part first, the text has it last. Attributes of one part keep their order. */
void port_subject_write(const X509_NAME *name, struct output *to)
{
    for (int end = X509_NAME_entry_count(name), first; end > 0; end = first) {
        const int part = X509_NAME_ENTRY_set(X509_NAME_get_entry(name, end - 1));
        for (first = end - 1; first > 0 && X509_NAME_ENTRY_set(X509_NAME_get_entry(name, first - 1)) == part;)
            first--;
        for (int i = first; i < end; i++) {
            add_attribute(to, X509_NAME_get_entry(name, i));
            if (i + 1 < end)
                add_text(to, "+");
        }
        if (first > 0)
            add_text(to, ",");
    }
}

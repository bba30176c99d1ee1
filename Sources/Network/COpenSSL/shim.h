#include <openssl/ssl.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <openssl/pem.h>
#include <openssl/evp.h>
#include <openssl/bio.h>
#include <openssl/rand.h>

// ASN.1 values are structs in OpenSSL 3 and opaque in 4, so Swift imports their pointers as different types. These names fit both.
typedef const ASN1_STRING *raft_asn1_string;
typedef const ASN1_TIME *raft_asn1_time;

/// Null if the list has no number. The caller frees it.
static inline ASN1_INTEGER *raft_crl_number(const X509_CRL *list) {
    return (ASN1_INTEGER *)X509_CRL_get_ext_d2i(list, NID_crl_number, NULL, NULL);
}

/// Why a certificate was revoked, such as CRL_REASON_CERTIFICATE_HOLD; 0 if the entry does not say.
static inline int raft_revocation_reason(const X509_REVOKED *entry) {
    ASN1_ENUMERATED *reason = (ASN1_ENUMERATED *)X509_REVOKED_get_ext_d2i(entry, NID_crl_reason, NULL, NULL);
    int value = reason == NULL ? 0 : (int)ASN1_ENUMERATED_get(reason);
    ASN1_ENUMERATED_free(reason);
    return value;
}

/// 1 for a time in the future, -1 for one that has come, and 0 for a malformed one. OpenSSL 4 deprecates X509_cmp_time.
static inline int raft_compare_with_now(const ASN1_TIME *moment) {
    int order = ASN1_TIME_cmp_time_t(moment, time(NULL));
    return order == -2 ? 0 : order > 0 ? 1 : -1;
}

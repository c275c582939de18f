#include "tools/gateway/http/tls.h"

#include <stdio.h>

#include "lib/system/file.h"

#define CHAIN_MAX     16
#define PEM_BYTES_MAX (1u << 20)

/* Earlier ones stay, as a handshake that is under way borrows them. */
static struct identity {
    gnutls_pcert_st chain[CHAIN_MAX];
    unsigned length;
    gnutls_privkey_t key;
    struct identity *earlier;
} *newest;

/* These two give an error of GnuTLS, which is negative. */
static int check_pair(const gnutls_datum_t *cert, const gnutls_datum_t *key)
{
    gnutls_certificate_credentials_t trial;
    int rc = gnutls_certificate_allocate_credentials(&trial);
    if (rc < 0)
        return rc;
    rc = gnutls_certificate_set_x509_key_mem(trial, cert, key, GNUTLS_X509_FMT_PEM);
    gnutls_certificate_free_credentials(trial);
    return rc;
}

static int adopt(const gnutls_datum_t *cert, const gnutls_datum_t *key)
{
    struct identity id = {.length = CHAIN_MAX, .earlier = newest};
    int rc = check_pair(cert, key);
    if (rc < 0 || (rc = gnutls_privkey_init(&id.key)) < 0)
        return rc;
    rc = gnutls_privkey_import_x509_raw(id.key, key, GNUTLS_X509_FMT_PEM, NULL, 0);
    if (rc >= 0)
        rc = gnutls_pcert_list_import_x509_raw(id.chain, &id.length, cert, GNUTLS_X509_FMT_PEM, 0);
    if (rc < 0) {
        gnutls_privkey_deinit(id.key);
        return rc;
    }
    newest = xmalloc(sizeof id);
    *newest = id;
    return 0;
}

bool tls_load(const char *cert_file, const char *key_file, char *why, size_t why_size)
{
    struct writer cert = {0}, key = {0};
    int rc = -1;
    if (file_read(cert_file, PEM_BYTES_MAX, "the certificate", &cert, why, why_size) &&
        file_read(key_file, PEM_BYTES_MAX, "the certificate's key", &key, why, why_size)) {
        rc = adopt(&(gnutls_datum_t){cert.data, (unsigned)cert.len},
                   &(gnutls_datum_t){key.data, (unsigned)key.len});
        if (rc < 0)
            snprintf(
                why, why_size,
                "%s and %s must be a certificate and its key, in PEM, without a passphrase: %s",
                cert_file, key_file, gnutls_strerror(rc));
    }
    writer_free(&cert);
    writer_free(&key);
    return rc == 0;
}

int tls_retrieve(gnutls_session_t session, const gnutls_datum_t *issuers, int issuer_count,
                 const gnutls_pk_algorithm_t *algorithms, int algorithm_count,
                 gnutls_pcert_st **chain, unsigned *length, gnutls_privkey_t *key)
{
    (void)session, (void)issuers, (void)issuer_count, (void)algorithms, (void)algorithm_count;
    *chain = newest->chain;
    *length = newest->length;
    *key = newest->key;
    return 0;
}

void tls_free(void)
{
    while (newest != NULL) {
        struct identity *id = newest;
        newest = id->earlier;
        for (unsigned i = 0; i < id->length; i++)
            gnutls_pcert_deinit(&id->chain[i]);
        gnutls_privkey_deinit(id->key);
        free(id);
    }
}

#include "kube/http/testing/certificates.h"

#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <atomic>

namespace etalon::kube {
namespace {

constexpr long kDay = 86400;

template <class Write>
std::string Pem(Write write) {
  const OpenSslPtr<BIO, BIO_free> memory(BIO_new(BIO_s_mem()));
  write(memory.get());
  char* text = nullptr;
  const long size = BIO_get_mem_data(memory.get(), &text);
  return std::string(text, static_cast<std::size_t>(size));
}

std::string PemOf(X509* certificate) {
  return Pem([&](BIO* out) { PEM_write_bio_X509(out, certificate); });
}

// Signed by `issuer`, by itself if there is none.
OpenSslPtr<X509, X509_free> Make(const std::string& common_name, EVP_PKEY* key, int extension,
                                 const std::string& value, int days, X509* issuer,
                                 EVP_PKEY* issuer_key) {
  static std::atomic<long> serial = 0;
  OpenSslPtr<X509, X509_free> made(X509_new());
  X509* const x = made.get();
  X509_set_version(x, 2);
  ASN1_INTEGER_set(X509_get_serialNumber(x), ++serial);
  X509_gmtime_adj(X509_getm_notBefore(x), -kDay);
  X509_gmtime_adj(X509_getm_notAfter(x), (days - 1) * kDay);
  X509_set_pubkey(x, key);
  X509_NAME_add_entry_by_txt(X509_get_subject_name(x), "CN", MBSTRING_UTF8,
                             reinterpret_cast<const unsigned char*>(common_name.c_str()), -1, -1,
                             0);
  X509_set_issuer_name(x, X509_get_subject_name(issuer == nullptr ? x : issuer));
  const OpenSslPtr<X509_EXTENSION, X509_EXTENSION_free> added(
      X509V3_EXT_conf_nid(nullptr, nullptr, extension, value.c_str()));
  X509_add_ext(x, added.get(), -1);
  X509_sign(x, issuer_key, EVP_sha256());
  return made;
}

}  // namespace

TestAuthority::TestAuthority()
    : key_(EVP_EC_gen("P-256")),
      self_(Make("test CA", key_.get(), NID_basic_constraints, "critical,CA:TRUE", 10, nullptr,
                 key_.get())),
      pem_(PemOf(self_.get())) {}

Certified TestAuthority::Issue(const std::string& name, int days) const {
  const OpenSslPtr<EVP_PKEY, EVP_PKEY_free> key(EVP_EC_gen("P-256"));
  const auto made =
      Make("peer", key.get(), NID_subject_alt_name, name, days, self_.get(), key_.get());
  return {PemOf(made.get()), Pem([&](BIO* out) {
            PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
          })};
}

}  // namespace etalon::kube

#include "security/certificate.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <array>
#include <ctime>
#include <utility>

#include "security/crypto.h"
#include "security/openssl.h"

namespace etalon::security {
namespace {

constexpr int kMinRsaBits = 2048;

std::int64_t UnixTime(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;
}

std::string TextOf(const ASN1_STRING* text) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
          static_cast<std::size_t>(ASN1_STRING_length(text))};
}

// `encode` is one of OpenSSL's i2d functions.
template <class T>
std::string DigestOfDer(int (*encode)(const T*, unsigned char**), const T* object) {
  unsigned char* der = nullptr;
  const int size = encode(object, &der);
  if (size <= 0) return {};
  std::string digest = Sha256Hex({reinterpret_cast<char*>(der), static_cast<std::size_t>(size)});
  OPENSSL_free(der);
  return digest;
}

void ReadAlternativeNames(const X509* x509, Certificate* certificate) {
  const Owned<GENERAL_NAMES, GENERAL_NAMES_free> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(x509, NID_subject_alt_name, nullptr, nullptr)));
  std::vector<Identity> identities;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type == GEN_DNS) certificate->dns_names.push_back(TextOf(name->d.dNSName));
    if (name->type != GEN_URI) continue;
    Result<Identity> identity = ParseIdentity(TextOf(name->d.uniformResourceIdentifier));
    if (identity.ok()) identities.push_back(*std::move(identity));
  }
  if (identities.size() == 1) certificate->identity = identities.front();
}

Certificate Inspect(X509* x509) {
  Certificate certificate;
  certificate.pem = PemOf(*x509);
  certificate.fingerprint = DigestOfDer(i2d_X509, x509);
  certificate.key_digest = DigestOfDer(i2d_X509_PUBKEY, X509_get_X509_PUBKEY(x509));
  certificate.not_before = UnixTime(X509_get0_notBefore(x509));
  certificate.not_after = UnixTime(X509_get0_notAfter(x509));
  certificate.is_ca = X509_check_ca(x509) != 0;
  ReadAlternativeNames(x509, &certificate);
  ERR_clear_error();
  return certificate;
}

bool IsSupported(const EVP_PKEY* key) {
  if (EVP_PKEY_get_base_id(key) == EVP_PKEY_RSA) return EVP_PKEY_get_bits(key) >= kMinRsaBits;
  std::array<char, 64> group{};
  return EVP_PKEY_get_base_id(key) == EVP_PKEY_EC &&
         EVP_PKEY_get_group_name(key, group.data(), group.size(), nullptr) == 1 &&
         std::string_view(group.data()) == SN_X9_62_prime256v1;
}

void FreeStack(STACK_OF(X509) * stack) { sk_X509_free(stack); }

Result<Certificate> VerifyForPurpose(std::string_view chain_pem, std::string_view trust_pem,
                                     std::optional<std::int64_t> now, std::optional<int> purpose) {
  ETALON_ASSIGN_OR_RETURN(const std::vector<X509Ptr> chain, ReadX509s(chain_pem));
  ETALON_ASSIGN_OR_RETURN(const std::vector<X509Ptr> trusted, ReadX509s(trust_pem));
  const Owned<X509_STORE, X509_STORE_free> store(X509_STORE_new());
  for (const X509Ptr& ca : trusted) X509_STORE_add_cert(store.get(), ca.get());
  const Owned<STACK_OF(X509), FreeStack> intermediates(sk_X509_new_null());
  for (const X509Ptr& link : chain) sk_X509_push(intermediates.get(), link.get());
  const Owned<X509_STORE_CTX, X509_STORE_CTX_free> context(X509_STORE_CTX_new());
  X509_STORE_CTX_init(context.get(), store.get(), chain.front().get(), intermediates.get());
  if (purpose) X509_STORE_CTX_set_purpose(context.get(), *purpose);
  if (now) {
    X509_STORE_CTX_set_time(context.get(), 0, *now);
  } else {
    X509_STORE_CTX_set_flags(context.get(), X509_V_FLAG_NO_CHECK_TIME);
  }
  const bool verified = X509_verify_cert(context.get()) == 1;
  ERR_clear_error();
  if (!verified) {
    return InvalidArgument(
        fmt::format("the certificate cannot be verified with the trusted CAs: {}",
                    X509_verify_cert_error_string(X509_STORE_CTX_get_error(context.get()))));
  }
  STACK_OF(X509)* path = X509_STORE_CTX_get0_chain(context.get());
  return Inspect(sk_X509_value(path, sk_X509_num(path) - 1));
}

}  // namespace

Result<std::vector<Certificate>> ParseCertificates(std::string_view pem) {
  ETALON_ASSIGN_OR_RETURN(const std::vector<X509Ptr> all, ReadX509s(pem));
  std::vector<Certificate> certificates;
  certificates.reserve(all.size());
  for (const X509Ptr& x509 : all) certificates.push_back(Inspect(x509.get()));
  return certificates;
}

Result<Certificate> VerifyChain(std::string_view chain_pem, std::string_view trust_pem,
                                std::optional<std::int64_t> now) {
  return VerifyForPurpose(chain_pem, trust_pem, now, std::nullopt);
}

Status CheckUsages(std::string_view chain_pem, std::string_view trust_pem, Role role) {
  const auto check = [&](int purpose, std::string_view usage) {
    if (VerifyForPurpose(chain_pem, trust_pem, std::nullopt, purpose).ok()) return OkStatus();
    return InvalidArgument(fmt::format(
        "the key usages of the certificate or of one of its CAs do not allow {}", usage));
  };
  ETALON_RETURN_IF_ERROR(check(X509_PURPOSE_SSL_CLIENT, "clientAuth"));
  return Serves(role) ? check(X509_PURPOSE_SSL_SERVER, "serverAuth") : OkStatus();
}

Status CheckKeyPair(std::string_view chain_pem, std::string_view key_pem) {
  ETALON_ASSIGN_OR_RETURN(const std::vector<X509Ptr> chain, ReadX509s(chain_pem));
  ETALON_ASSIGN_OR_RETURN(const KeyPtr key, ReadPrivateKey(key_pem));
  const bool supported = IsSupported(key.get());
  const bool matches = X509_check_private_key(chain.front().get(), key.get()) == 1;
  ERR_clear_error();
  if (!supported) {
    return InvalidArgument(
        fmt::format("the key is {} with {} bits: use ECDSA P-256, or RSA with at least {} bits",
                    EVP_PKEY_get0_type_name(key.get()), EVP_PKEY_get_bits(key.get()), kMinRsaBits));
  }
  return matches ? OkStatus() : InvalidArgument("the key does not belong to the certificate");
}

}  // namespace etalon::security

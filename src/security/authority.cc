#include "security/authority.h"

#include <fmt/format.h>
#include <openssl/bn.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <string_view>
#include <utility>

#include "security/crypto.h"
#include "security/openssl.h"

namespace etalon::security {
namespace {

constexpr std::size_t kMaxCommonName = 64;  // RFC 5280
constexpr int kSerialBits = 127;

using Extensions = std::vector<std::pair<int, std::string>>;

Status IssuingFailed() {
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return Internal(fmt::format("cannot issue a certificate: {}", reason ? reason : "unknown error"));
}

Result<KeyPtr> NewKey() {
  KeyPtr key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  if (!key) return IssuingFailed();
  return key;
}

// Returns null on failure.
X509Ptr Draft(std::string_view common_name, Validity validity, EVP_PKEY* key) {
  X509Ptr x509(X509_new());
  const Owned<BIGNUM, BN_free> serial(BN_new());
  common_name = common_name.substr(0, kMaxCommonName);
  const bool good =
      X509_set_version(x509.get(), X509_VERSION_3) == 1 &&
      BN_rand(serial.get(), kSerialBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
      BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(x509.get())) != nullptr &&
      ASN1_TIME_set(X509_getm_notBefore(x509.get()), validity.not_before) != nullptr &&
      ASN1_TIME_set(X509_getm_notAfter(x509.get()), validity.not_after) != nullptr &&
      X509_NAME_add_entry_by_txt(X509_get_subject_name(x509.get()), "CN", MBSTRING_UTF8,
                                 reinterpret_cast<const unsigned char*>(common_name.data()),
                                 static_cast<int>(common_name.size()), -1, 0) == 1 &&
      X509_set_pubkey(x509.get(), key) == 1;
  return good ? std::move(x509) : nullptr;
}

bool Sign(X509* x509, const Extensions& extensions, X509* issuer, EVP_PKEY* issuer_key) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, x509, nullptr, nullptr, 0);
  for (const auto& [nid, value] : extensions) {
    const Owned<X509_EXTENSION, X509_EXTENSION_free> extension(
        X509V3_EXT_conf_nid(nullptr, &context, nid, value.c_str()));
    if (!extension || X509_add_ext(x509, extension.get(), -1) != 1) return false;
  }
  return X509_set_issuer_name(x509, X509_get_subject_name(issuer)) == 1 &&
         X509_sign(x509, issuer_key, EVP_sha256()) > 0;
}

Result<std::string> AlternativeNames(const LeafRequest& request) {
  const Identity& identity = request.identity;
  const Result<Identity> parsed = ParseIdentity(UriOf(identity));
  if (!parsed.ok() || *parsed != identity) {
    return InvalidArgument("the identity of a certificate is incomplete or contains a slash");
  }
  std::vector<std::string> names = {"URI:" + UriOf(identity)};
  if (Serves(identity.role)) names.push_back("DNS:" + ServerNameOf(identity.realm, identity.role));
  for (const std::string& name : request.dns_names) names.push_back("DNS:" + name);
  for (const std::string& address : request.ip_addresses) names.push_back("IP:" + address);
  for (const std::string& name : names) {
    // OpenSSL reads the list as text, in which a separator would add a name.
    if (name.find_first_of(std::string_view(", \t\r\n\0", 6)) != std::string::npos) {
      return InvalidArgument("a name in a certificate contains a comma or white space");
    }
  }
  return fmt::format("{}", fmt::join(names, ","));
}

}  // namespace

Result<KeyPair> NewAuthority(const std::string& realm, Validity validity) {
  ETALON_ASSIGN_OR_RETURN(const KeyPtr key, NewKey());
  const X509Ptr x509 =
      Draft(fmt::format("Etalon CA {} {}", NewPassword().substr(0, 8), realm), validity, key.get());
  const Extensions extensions = {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                                 {NID_key_usage, "critical,keyCertSign,cRLSign"},
                                 {NID_subject_key_identifier, "hash"}};
  if (!x509 || !Sign(x509.get(), extensions, x509.get(), key.get())) return IssuingFailed();
  return KeyPair{PemOf(*x509), PemOf(*key)};
}

Result<KeyPair> Issue(const KeyPair& authority, const LeafRequest& request) {
  ETALON_ASSIGN_OR_RETURN(const std::vector<X509Ptr> chain, ReadX509s(authority.certificate));
  ETALON_ASSIGN_OR_RETURN(const KeyPtr issuer_key, ReadPrivateKey(authority.key));
  X509* issuer = chain.front().get();
  if (X509_check_private_key(issuer, issuer_key.get()) != 1) return IssuingFailed();
  ETALON_ASSIGN_OR_RETURN(const std::string names, AlternativeNames(request));
  ETALON_ASSIGN_OR_RETURN(const KeyPtr key,
                          request.key.empty() ? NewKey() : ReadPrivateKey(request.key));

  const Identity& identity = request.identity;
  const X509Ptr x509 = Draft(identity.name.empty() ? RoleName(identity.role) : identity.name,
                             request.validity, key.get());
  if (!x509) return IssuingFailed();
  if (ASN1_TIME_compare(X509_get0_notAfter(x509.get()), X509_get0_notAfter(issuer)) > 0) {
    X509_set1_notAfter(x509.get(), X509_get0_notAfter(issuer));
  }
  const Extensions extensions = {
      {NID_basic_constraints, "critical,CA:FALSE"},
      {NID_key_usage, "critical,digitalSignature"},
      {NID_ext_key_usage, Serves(identity.role) ? "serverAuth,clientAuth" : "clientAuth"},
      {NID_subject_alt_name, names},
      {NID_subject_key_identifier, "hash"},
      {NID_authority_key_identifier, "keyid"}};
  if (!Sign(x509.get(), extensions, issuer, issuer_key.get())) return IssuingFailed();
  return KeyPair{PemOf(*x509), PemOf(*key)};
}

}  // namespace etalon::security

// Ownership of OpenSSL's objects and their PEM form, for this library's sources only.
#pragma once

#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/x509.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"

namespace etalon::security {

template <auto kFree>
struct Freer {
  void operator()(auto* object) const { kFree(object); }
};
template <class T, auto kFree>
using Owned = std::unique_ptr<T, Freer<kFree>>;

using X509Ptr = Owned<X509, X509_free>;
using KeyPtr = Owned<EVP_PKEY, EVP_PKEY_free>;

// At least one certificate, or INVALID_ARGUMENT.
Result<std::vector<X509Ptr>> ReadX509s(std::string_view pem);
Result<KeyPtr> ReadPrivateKey(std::string_view pem);

std::string PemOf(const X509& certificate);
std::string PemOf(const EVP_PKEY& key);

}  // namespace etalon::security

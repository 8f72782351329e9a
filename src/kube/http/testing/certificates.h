// For tests: a CA and what it signs, made in a few milliseconds.
#pragma once

#include <openssl/x509.h>

#include <string>

#include "kube/http/openssl_ptr.h"

namespace etalon::kube {

struct Certified {  // PEM
  std::string certificate;
  std::string key;
};

class TestAuthority {
 public:
  TestAuthority();
  // The CA's own certificate.
  const std::string& certificate() const { return pem_; }
  // For `name`, as "IP:127.0.0.1" or "DNS:example.org", from yesterday for so many days.
  Certified Issue(const std::string& name, int days = 2) const;

 private:
  OpenSslPtr<EVP_PKEY, EVP_PKEY_free> key_;
  OpenSslPtr<X509, X509_free> self_;
  std::string pem_;
};

}  // namespace etalon::kube

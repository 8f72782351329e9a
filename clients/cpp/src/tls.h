// The checks that gRPC does not offer, on top of OpenSSL. Certificates and keys are PEM.
#pragma once

#include <string>

#include "resolver.h"

namespace etalon::client::internal {

std::string Base64(const std::string& bytes);

// Whether `pem` has at least one certificate and no damaged one.
bool AreCertificates(const std::string& pem);
// Whether `key` is the unencrypted key of the first certificate.
bool IsKeyOf(const std::string& key, const std::string& certificates);
// Whether the first certificate is outside its validity period.
bool IsOutOfDate(const std::string& certificates);

// gRPC reports only that a handshake has failed. This repeats it without credentials, and returns
// why it fails, or an empty string. `server` has an IP address. It blocks for about 500 ms at most.
std::string DiagnoseHandshake(const HostPort& server, const std::string& server_name,
                              const std::string& trust);

}  // namespace etalon::client::internal

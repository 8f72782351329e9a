#include "kube/http/tls.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <utility>
#include <vector>

#include "kube/http/openssl_ptr.h"

namespace etalon::kube {
namespace {

using Bio = OpenSslPtr<BIO, BIO_free>;
using Certificate = OpenSslPtr<X509, X509_free>;
using Key = OpenSslPtr<EVP_PKEY, EVP_PKEY_free>;

Bio Reader(const std::string& text) {
  return Bio(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

// At least one.
Result<std::vector<Certificate>> ReadCertificates(const TextSource& source) {
  ETALON_ASSIGN_OR_RETURN(const std::string pem, source.Read());
  const Bio reader = Reader(pem);
  std::vector<Certificate> certificates;
  while (X509* next = PEM_read_bio_X509(reader.get(), nullptr, nullptr, nullptr)) {
    certificates.emplace_back(next);
  }
  ERR_clear_error();  // that there is no further one
  if (certificates.empty()) {
    return InvalidArgument(
        fmt::format("{}: contains no PEM certificate {}", source.field, source.path));
  }
  return certificates;
}

Status ShowCertificate(SSL_CTX* context, const Credentials& credentials) {
  ETALON_ASSIGN_OR_RETURN(const auto chain, ReadCertificates(credentials.client_certificate));
  if (SSL_CTX_use_certificate(context, chain.front().get()) != 1) {
    ERR_clear_error();
    return InvalidArgument(credentials.client_certificate.field + ": OpenSSL does not accept it");
  }
  for (std::size_t i = 1; i < chain.size(); ++i) SSL_CTX_add1_chain_cert(context, chain[i].get());

  const TextSource& source = credentials.client_key;
  ETALON_ASSIGN_OR_RETURN(const std::string pem, source.Read());
  // Without this OpenSSL would ask for the password of an encrypted key at the terminal.
  const auto no_password = [](char*, int, int, void*) { return -1; };
  const Key key(PEM_read_bio_PrivateKey(Reader(pem).get(), nullptr, no_password, nullptr));
  const bool fits = key != nullptr && SSL_CTX_use_PrivateKey(context, key.get()) == 1;
  ERR_clear_error();
  if (fits) return OkStatus();
  return InvalidArgument(fmt::format("{}: {} {}", source.field,
                                     key == nullptr
                                         ? "contains no PEM key, or the key is password-protected"
                                         : "is not the key of the client certificate",
                                     source.path));
}

// Each context holds a reference to its Handshake.
int HandshakeIndex() {
  static const int index = SSL_CTX_get_ex_new_index(
      0, nullptr, nullptr, nullptr, [](void*, void* held, CRYPTO_EX_DATA*, int, long, void*) {
        delete static_cast<std::shared_ptr<Handshake>*>(held);
      });
  return index;
}

std::string AlertOf(int value) {
  // OpenSSL 3.0 has no text for this one.
  if ((value & 0xff) == TLS13_AD_CERTIFICATE_REQUIRED) return "a client certificate is required";
  return SSL_alert_desc_string_long(value);
}

void OnEvent(const SSL* ssl, int where, int value) {
  Handshake& handshake = **static_cast<std::shared_ptr<Handshake>*>(
      SSL_CTX_get_ex_data(SSL_get_SSL_CTX(ssl), HandshakeIndex()));
  if ((where & SSL_CB_HANDSHAKE_DONE) != 0) {
    handshake.set_problem("");
    // The library is about to write. A connection that is shut down takes nothing.
    if (!handshake.Pass()) SSL_set_shutdown(const_cast<SSL*>(ssl), SSL_SENT_SHUTDOWN);
  }
  if ((where & SSL_CB_ALERT) == 0 || value >> 8 != SSL3_AL_FATAL) return;
  const long verdict = SSL_get_verify_result(ssl);
  if ((where & SSL_CB_WRITE) == 0) {
    handshake.set_problem(fmt::format("the server rejected the connection: {}", AlertOf(value)));
  } else if (verdict != X509_V_OK) {
    handshake.set_problem(fmt::format("the server's certificate is not accepted: {}",
                                      X509_verify_cert_error_string(verdict)));
  } else {
    handshake.set_problem(fmt::format("TLS protocol error from the server: {}", AlertOf(value)));
  }
}

}  // namespace

bool Handshake::Pass() {
  Gate gate = Gate::kShut;
  return gate_.compare_exchange_strong(gate, Gate::kOpen) || gate == Gate::kOpen;
}

bool Handshake::Bar() {
  Gate gate = Gate::kShut;
  return !gate_.compare_exchange_strong(gate, Gate::kBarred) && gate == Gate::kOpen;
}

std::string Handshake::problem() const {
  const std::lock_guard lock(mutex_);
  return problem_;
}

void Handshake::set_problem(std::string problem) {
  const std::lock_guard lock(mutex_);
  problem_ = std::move(problem);
}

Status PrepareTls(SSL_CTX* context, const Credentials& credentials, const std::string& host,
                  std::shared_ptr<Handshake> handshake) {
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_ex_data(context, HandshakeIndex(),
                      new std::shared_ptr<Handshake>(std::move(handshake)));
  SSL_CTX_set_info_callback(context, OnEvent);

  if (credentials.check == ServerCheck::kCertificate) {
    ETALON_ASSIGN_OR_RETURN(const auto trusted, ReadCertificates(credentials.ca));
    // The system's CAs are in the old store.
    X509_STORE* store = X509_STORE_new();
    SSL_CTX_set_cert_store(context, store);
    for (const Certificate& certificate : trusted) X509_STORE_add_cert(store, certificate.get());
    // Trusted as given, also without the CA that signed it.
    X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
    X509_VERIFY_PARAM* wanted = SSL_CTX_get0_param(context);
    if (X509_VERIFY_PARAM_set1_ip_asc(wanted, host.c_str()) != 1) {
      X509_VERIFY_PARAM_set1_host(wanted, host.c_str(), host.size());
    }
    ERR_clear_error();
  }
  return credentials.client_certificate.empty() ? OkStatus()
                                                : ShowCertificate(context, credentials);
}

}  // namespace etalon::kube

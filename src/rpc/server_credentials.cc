#include "rpc/server_credentials.h"

#include <grpc/grpc.h>
#include <grpc/grpc_security.h>

#include <atomic>
#include <cstdint>
#include <string>
#include <utility>

#include "common/check.h"

namespace etalon::rpc {
namespace {

// gRPC's own file watcher discards a good certificate when it meets a bad one, and the C++ API has
// no other way to reload. The C API asks for the configuration before each handshake.
class ReloadingCredentials final : public grpc::ServerCredentials {
 public:
  explicit ReloadingCredentials(std::shared_ptr<const SecurityState> state)
      : state_(std::move(state)) {}

  void SetAuthMetadataProcessor(const std::shared_ptr<grpc::AuthMetadataProcessor>&) override {
    ETALON_CHECK(false, "calls are authenticated by AccessControl");
  }

 private:
  int AddPortToServer(const std::string& address, grpc_server* server) override {
    grpc_server_credentials* credentials = grpc_ssl_server_credentials_create_with_options(
        grpc_ssl_server_credentials_create_options_using_config_fetcher(
            GRPC_SSL_REQUEST_CLIENT_CERTIFICATE_AND_VERIFY, &Fetch, this));
    const int port = grpc_server_add_http2_port(server, address.c_str(), credentials);
    grpc_server_credentials_release(credentials);
    return port;
  }

  static grpc_ssl_certificate_config_reload_status Fetch(
      void* user_data, grpc_ssl_server_certificate_config** fetched) {
    auto* self = static_cast<ReloadingCredentials*>(user_data);
    const std::uint64_t version = self->state_->version();
    if (self->fetched_version_.exchange(version) == version) {
      return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_UNCHANGED;
    }
    const auto config = self->state_->config();
    const security::ClientCredentials& own = config->credentials;
    const grpc_ssl_pem_key_cert_pair pair{own.key.c_str(), own.certificate.c_str()};
    *fetched = grpc_ssl_server_certificate_config_create(own.trust.c_str(), &pair, 1);
    return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_NEW;
  }

  const std::shared_ptr<const SecurityState> state_;
  std::atomic<std::uint64_t> fetched_version_ = 0;
};

}  // namespace

std::shared_ptr<grpc::ServerCredentials> ReloadingServerCredentials(
    std::shared_ptr<const SecurityState> state) {
  return std::make_shared<ReloadingCredentials>(std::move(state));
}

}  // namespace etalon::rpc

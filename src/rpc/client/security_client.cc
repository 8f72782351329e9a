#include "rpc/client/security_client.h"

#include "etalon/v1/security.grpc.pb.h"
#include "rpc/client/unary_client.h"

namespace etalon::rpc {

struct SecurityClient::Impl {
  Connection<v1::Security::Stub> connection;
};

SecurityClient::SecurityClient(const std::string& address, security::Role server,
                               const Addressee& addressee,
                               const security::SharedCredentials& credentials)
    : impl_(new Impl{Connection<v1::Security::Stub>(address, addressee, {credentials, server})}) {}

SecurityClient::~SecurityClient() = default;

Result<v1::SecurityInfo> SecurityClient::Info(Duration timeout) {
  return AskUnary(impl_->connection.stub(), &v1::Security::Stub::Info, v1::SecurityInfoRequest(),
                  timeout);
}

}  // namespace etalon::rpc

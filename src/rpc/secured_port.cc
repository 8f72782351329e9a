#include "rpc/secured_port.h"

#include <grpc/grpc.h>

namespace etalon::rpc {

Listener::HandOver AcceptFromListener(grpc::ServerBuilder& builder, const ConnectionLimits& limits,
                                      const std::shared_ptr<grpc::ServerCredentials>& tls) {
  using ExternalAcceptor = grpc::experimental::ExternalConnectionAcceptor;
  builder.AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS, limits.streams);
  builder.AddChannelArgument(GRPC_ARG_MAX_METADATA_SIZE, limits.header_bytes);
  builder.AddChannelArgument(GRPC_ARG_SERVER_HANDSHAKE_TIMEOUT_MS,
                             static_cast<int>(limits.handshake.count()));
  const auto add = [&builder](const std::shared_ptr<grpc::ServerCredentials>& credentials) {
    return std::shared_ptr<ExternalAcceptor>(builder.experimental().AddExternalConnectionAcceptor(
        grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD, credentials));
  };
  const std::shared_ptr<ExternalAcceptor> plaintext = add(grpc::InsecureServerCredentials());
  const std::shared_ptr<ExternalAcceptor> encrypted = tls ? add(tls) : plaintext;
  return [plaintext, encrypted](int fd, bool is_tls) {
    ExternalAcceptor::NewConnectionParameters connection;
    connection.fd = fd;
    (is_tls ? encrypted : plaintext)->HandleNewConnection(&connection);
  };
}

}  // namespace etalon::rpc

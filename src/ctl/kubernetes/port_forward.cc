#include "ctl/kubernetes/port_forward.h"

#include <fmt/format.h>

#include <charconv>
#include <chrono>
#include <string_view>

#include "operator/resources/labels.h"

namespace etalon::ctl {
namespace {

constexpr std::chrono::seconds kForwardTimeout{20};

// The port in "Forwarding from 127.0.0.1:41234 -> 7100", or 0.
std::uint16_t AnnouncedPort(const std::string& output) {
  constexpr std::string_view kHost = "127.0.0.1:";
  const std::size_t at = output.find(kHost);
  std::uint16_t port = 0;
  if (at != std::string::npos)
    std::from_chars(output.data() + at + kHost.size(), output.data() + output.size(), port);
  return port;
}

}  // namespace

Result<std::shared_ptr<PortForward>> PortForward::Open(const Kubectl& kubectl,
                                                       const std::string& pod,
                                                       std::uint16_t local_port) {
  const std::string local = local_port == 0 ? "" : std::to_string(local_port);
  auto process =
      kubectl.Start({"port-forward", "pod/" + pod,
                     fmt::format("{}:{}", local, controller::kGrpcPort), "--address=127.0.0.1"});
  const ChildProcess::Output output = process->Wait(kForwardTimeout, " -> ");
  const std::uint16_t port = AnnouncedPort(output.out);
  if (port != 0 && !output.exit_code)
    return std::make_shared<PortForward>(std::move(process), port);
  Status failure = Kubectl::Failure("forward a port to " + pod, output);
  if (failure.code() == Code::kPermissionDenied) return failure;
  return Unavailable(Reason::kUnreachableReplicaset, failure.message());
}

}  // namespace etalon::ctl

#include "rpc/addressee.h"

#include <fmt/format.h>

#include "rpc/server_call.h"

namespace etalon::rpc {
namespace {

constexpr char kCollectionKey[] = "etalon-collection";
constexpr char kDeploymentKey[] = "etalon-deployment";
constexpr char kAddresseeKey[] = "etalon-to-bin";  // binary, because a name may hold any byte

}  // namespace

Metadata MetadataFor(const Addressee& addressee) {
  Metadata metadata;
  if (addressee.collection) metadata[kCollectionKey] = ToHex(addressee.collection.value());
  if (addressee.deployment) metadata[kDeploymentKey] = ToHex(addressee.deployment.value());
  if (!addressee.name.empty()) metadata[kAddresseeKey] = addressee.name;
  return metadata;
}

Status CheckAddressee(const grpc::ServerContextBase& context, const Addressee& self) {
  const auto reject = [](const std::string& why) {
    return FailedPrecondition(Reason::kNone, why + "; the caller's addresses are out of date");
  };
  const std::string collection = MetadataOf(context, kCollectionKey);
  if (!collection.empty() && collection != ToHex(self.collection.value())) {
    return reject(fmt::format("this process belongs to collection {}, and the call is for {:016x}",
                              ToHex(self.collection.value()), FromHex(collection)));
  }
  const DeploymentId deployment(FromHex(MetadataOf(context, kDeploymentKey)));
  if (AreDifferentDeployments(deployment, self.deployment)) {
    return reject(
        "this process belongs to another deployment (data directory or namespace) than the call "
        "is for");
  }
  const std::string name = MetadataOf(context, kAddresseeKey);
  if (!name.empty() && !self.name.empty() && name != self.name)
    return reject(fmt::format("this process is {}, and the call is for another one", self.name));
  return OkStatus();
}

}  // namespace etalon::rpc

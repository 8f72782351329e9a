// Serves Admin.Isolate. It stands between a Node and the network, and an isolated replica is simply
// partitioned from all other nodes, which the protocols already tolerate. Core executor only.
#pragma once

#include <string>
#include <string_view>

#include "common/status.h"
#include "env/disk.h"
#include "env/task_scope.h"
#include "env/transport.h"
#include "etalon/v1/peer.pb.h"
#include "storage/node/base/identity.h"

namespace etalon::storage {

// It is empty, so that it can be created on a full disk.
inline constexpr char kIsolatedFile[] = "ISOLATED";

class Isolation final : public Transport {
 public:
  // `net` and `disk` must outlive it.
  Isolation(Transport& net, Disk& disk) : net_(net), disk_(disk) {}

  // Call it before the node starts.
  Status Load();
  // Returns whether the node may receive the message. Otherwise it is dropped or answered here.
  bool Admit(const NodeName& from, std::string_view bytes, const Identity& identity);

  // While isolated, it drops all but the responses to Info and Salvage, and so also the replies to
  // writes that were admitted earlier.
  SendResult Send(const NodeName& to, Lane lane, std::string bytes) override;
  void SetAddress(const NodeName& node, std::string_view address) override {
    net_.SetAddress(node, address);
  }
  bool Connect(const NodeName& node) override { return net_.Connect(node); }

 private:
  void Change(const v1::IsolateRequest& request, const Identity& identity,
              UniqueFunction<void(const Status&)> done);

  Transport& net_;
  Disk& disk_;
  bool isolated_ = false;
  bool changing_ = false;
  TaskScope tasks_;
};

}  // namespace etalon::storage

// Runs a router's pager, such as Watcher, against a simulated router's node. It stands for the
// gRPC call and for the client at its other end.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "router/call/pager.h"
#include "sim/collection.h"

namespace etalon::sim {

// It has one call at a time, and lives as long as its world runs.
class PagedClient {
 public:
  // Each of them may open another call, or close this one.
  struct Handlers {
    std::function<void(const std::string&)> on_message = [](const std::string&) {};
    // UNAVAILABLE if the connection broke, and INTERNAL if the pager waits for nothing.
    std::function<void(const Status&)> on_end = [](const Status&) {};
    // Sees each response of the node before the pager does.
    std::function<void(const v1::ClientResponse&)> on_step = [](const v1::ClientResponse&) {};
  };

  explicit PagedClient(Collection& collection)
      : collection_(collection), random_(collection.world().random().Fork()) {}

  // Replaces the call with one on any router.
  void Open(std::unique_ptr<router::Pager> pager, Handlers handlers);
  // No handler of the call runs after this.
  void Close();
  bool is_open() const { return pager_ != nullptr; }
  // The client takes no messages for this long.
  void Stall(Duration duration);
  // Whether some requests are delayed, so that shards are read at very different times.
  void SetDelays(bool delays) { delays_ = delays; }

 private:
  void Pump();
  void Send(const v1::ClientRequest& request);
  void End(const Status& status);

  Collection& collection_;
  Random random_;
  std::unique_ptr<router::Pager> pager_;
  Handlers handlers_;
  NodeName router_;
  std::uint64_t call_ = 0;  // Callbacks of earlier calls do nothing.
  std::size_t in_flight_ = 0;
  bool stalled_ = false;
  bool delays_ = false;
};

}  // namespace etalon::sim

// Records with TTLs of minutes, each written once while the wall clocks may be ahead. After the
// clocks are corrected, each must be present exactly as long as its TTL says by the true time.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "common/time.h"
#include "sim/collection.h"
#include "sim/workloads/workload.h"

namespace etalon::sim {

// The collection must have the space and the functions of Logins::Declare.
class Sessions final : public Workload {
 public:
  // `tolerance` is how far the time that a leader knows may be from the true time.
  Sessions(Collection& collection, Duration tolerance)
      : collection_(collection), tolerance_(tolerance) {}

  void Start() override;
  void Stop() override { stopping_ = true; }
  bool idle() const override { return in_flight_ == 0; }
  bool Verify(Duration limit) override;

  // A corrected TTL does not count time without a leader, so those of the writes so far may count
  // from as late as now.
  void AllowLateStart();
  // Forgets the writes so far, whose expiries are not promised to be right.
  void Forget() {
    ++round_;
    sessions_.clear();
  }

 private:
  struct Session {
    std::string key;  // Also the sharding key.
    std::chrono::milliseconds ttl;
    // The bounds of the true time from which the TTL counts.
    UnixTime earliest;
    UnixTime latest;
  };

  UnixTime TrueTime() const;
  void WriteOne();
  void Renew(const Session& session);
  // Keeps the session if the write is acknowledged with this result.
  void Send(Session session, const std::string& function, const std::string& args,
            const std::string& result);
  // Tries again after the client has raised the expiry of the request ID.
  void Call(const v1::ClientRequest& request, const Collection::ClientDone& done, int raises = 3);
  void Check(const Session& session, const v1::GetResult& seen);

  Collection& collection_;
  const Duration tolerance_;
  std::vector<Session> sessions_;
  std::uint64_t sequence_ = 0;
  int round_ = 0;
  int in_flight_ = 0;
  bool stopping_ = false;
};

}  // namespace etalon::sim

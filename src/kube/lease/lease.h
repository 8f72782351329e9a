// Leader election on a Lease object. Whether the holder is gone is judged by the own monotonic
// clock since its last change was seen, never by the times that are written in the object.
//
// Threads: everything on the executor. It may be destroyed at any time, by its own callbacks too.
#pragma once

#include <functional>
#include <string>

#include "common/logger.h"
#include "kube/api/client.h"
#include "kube/api/wall_time.h"

namespace etalon::kube {

struct LeaseOptions {
  ObjectKey key;
  std::string identity;  // of this process, unique: pod name and a random part
  // renew_deadline is well below `duration`, which is the same for all who want the lease.
  Duration duration =
      std::chrono::seconds(15);  // others take over when nothing changed for so long
  Duration renew_deadline =
      std::chrono::seconds(10);  // not renewed for so long: leadership is lost
  Duration retry = std::chrono::seconds(2);
};

class Lease {
 public:
  // `on_lost` runs once, after `on_held`: whoever holds it has stopped writing when it returns,
  // which mostly means that the process ends. After it nothing is tried any more.
  Lease(Client& client, const Clock& clock, WallTime wall_time, Executor& executor, Random random,
        Logger& log, LeaseOptions options, std::function<void()> on_held,
        std::function<void()> on_lost);
  ~Lease();

  void Start();
  // False as soon as the time is over, even if on_lost had no chance to run yet.
  bool held() const;
  // Why the last call about the Lease failed, or that none has ended yet. Empty if it worked.
  const std::string& failure() const;
  // Lets others take over at once. `done` runs when it is released, or could not be within half of
  // the renew deadline. on_lost does not run: whoever calls this has stopped writing.
  void Release(UniqueFunction<void()> done);

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace etalon::kube

// A collection on this machine, run for a demonstration or a measurement: the operator as a child,
// and the files that it keeps current.
#pragma once

#include <string>
#include <vector>

#include "common/status.h"
#include "operator/platform/local/child_process.h"

namespace etalon::bench {

// One etalon-operator for `data_dir`/collection.yaml, which must be there. Its processes end with
// it; it ends with this process, whatever ends that. What it says goes to `data_dir`/operator.log.
class OperatorProcess {
 public:
  // Ports are chosen from `base_port` on. A restarted process finds its port taken if two
  // collections choose from the same ones.
  OperatorProcess(const std::string& bin_dir, const std::string& data_dir, int base_port);
  // As Stop.
  ~OperatorProcess();
  OperatorProcess(const OperatorProcess&) = delete;
  OperatorProcess& operator=(const OperatorProcess&) = delete;

  bool IsAlive() const;
  int pid() const { return process_.pid; }
  // Asks it to end its processes and itself; after 30 s it is killed, and false is returned.
  bool Stop();

 private:
  controller::ProcessId process_;  // none: it could not be started
};

struct Endpoints {
  struct Process {
    std::string name;
    std::string shard;  // empty: a router
    std::string address;
    int pid = 0;  // 0: is not running
  };
  std::string collection;  // its ID
  std::vector<Process> routers;
  std::vector<Process> storages;

  std::vector<std::string> RouterAddresses() const;
};

// Reads DATA/endpoints.json.
Result<Endpoints> ReadEndpoints(const std::string& data_dir);

// Whether DATA/status.json says that all is as the manifest wants it.
bool IsReady(const std::string& data_dir);

}  // namespace etalon::bench

// A collection on this machine, run for a demonstration, a measurement or a test: the operator as a
// child, and the files that it keeps current.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "common/status.h"
#include "operator/platform/local/child_process.h"

namespace etalon::bench {

// One etalon-operator on the local platform. It ends with this process, whatever ends that.
class OperatorProcess {
 public:
  struct Options {
    std::string program;  // The path of etalon-operator.
    std::string manifest;
    std::string data_dir;
    std::string bin_dir;  // The directory of the programs that the operator starts.
    std::string log_path;
    // Ports are chosen from this one on. A restarted process finds its port taken if two
    // collections choose from the same ones.
    int base_port = 0;
    bool stop_children = true;  // If false, its processes outlive it.
    std::vector<std::string> extra_flags = {};
    std::vector<std::string> environment = {};  // Extra variables, as "NAME=value".
  };

  explicit OperatorProcess(const Options& options);
  // Runs `data_dir`/collection.yaml, which must exist, and logs to `data_dir`/operator.log.
  OperatorProcess(const std::string& bin_dir, const std::string& data_dir, int base_port);
  // As Stop.
  ~OperatorProcess();
  OperatorProcess(const OperatorProcess&) = delete;
  OperatorProcess& operator=(const OperatorProcess&) = delete;

  // The reason if the operator could not be started.
  const Status& start_status() const { return start_status_; }
  bool IsAlive() const;
  void Signal(int number) const { controller::SendSignal(process_, number); }
  int pid() const { return process_.pid; }
  // Asks it to end its processes and itself; after 30 s it is killed, and false is returned.
  bool Stop();

 private:
  controller::ProcessId process_;  // none: it could not be started
  Status start_status_;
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

struct Condition {
  std::string status;  // True, False or Unknown.
  std::string reason;
  std::string message;
};

// The conditions in DATA/status.json by type. Empty if the file cannot be read.
std::map<std::string, Condition> ReadConditions(const std::string& data_dir);

// Whether DATA/status.json says that all is as the manifest wants it.
bool IsReady(const std::string& data_dir);

}  // namespace etalon::bench

// A collection of real processes in a directory of its own, started by etalon-operator, as somebody
// who runs one sees it: addresses, conditions, logs, etalonctl, signals.
//
// Every wait is for a condition and has a limit; one that is not met fails the test with what was
// waited for and what the operator said last.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/status.h"
#include "env/posix/testing/temp_dir.h"
#include "etalon/v1/admin.pb.h"
#include "launcher/operator_process.h"
#include "operator/platform/local/child_process.h"
#include "rpc/client/router_client.h"
#include "rpc/client/storage_client.h"

namespace etalon::e2e {

// For a condition that is met in seconds on an idle machine.
inline constexpr std::chrono::seconds kPatience{60};
// Of one call, as applications have it.
inline constexpr std::chrono::seconds kCallDeadline{10};
inline constexpr std::size_t kMiB = 1u << 20;

struct Settings {
  int shards = 1;
  int replicas = 3;
  int routers = 2;
  int buckets = 16;
  bool rebalance = false;  // tests that move buckets want them to stay where they were moved to
  double threshold_percent = 1;  // of disbalance, below which nothing moves
  bool paused = false;
  std::string store = "rocksdb";
  std::vector<std::string> spaces = {"customers", "accounts"};
  std::string more = "";  // further lines of the spec, indented
  // The processes end with the operator; else they go on, and the next operator finds them.
  bool children_end = true;
  std::string host = "127.0.0.1";
  std::vector<std::string> environment = {};  // "NAME=value", of the operator and of etalonctl
  std::string annotations = "";               // "key: value", separated by commas
  std::string transfer_rate = "";             // maxTransferBytesPerSecond, unless empty
  bool live_routers = false;  // Routers load a new topology instead of being replaced.
  std::vector<std::string> operator_flags = {};

  std::string Manifest() const;
};

using Process = bench::Endpoints::Process;
using Condition = bench::Condition;

class Collection {
 public:
  explicit Collection(Settings settings = {});
  // Everything ends; a process that was stopped by a signal too. Shows logs if the test has failed.
  ~Collection();

  // The operator runs and says Ready.
  void Start();
  void StartOperator();
  void KillOperator();
  // Gracefully; waits until it has ended.
  void StopOperator();
  void SignalOperator(int number);
  // The same programs, started from another directory, e.g. one with a wrapper around them.
  void SetBinDir(const std::string& dir) { bin_dir_ = dir; }
  // The operator follows the manifest.
  void Change(const std::function<void(Settings*)>& edit);

  // As endpoints.json says now.
  std::vector<Process> storages() const;
  std::vector<Process> routers() const;
  // Fails the test when there is none.
  Process Find(const std::string& name) const;
  std::string Shard(int number) const { return "shard-" + std::to_string(number); }
  // Asks the process itself.
  std::optional<v1::InfoResponse> Info(const std::string& storage) const;
  // Repeats the query until the storage responds. The test fails if it never does.
  v1::InfoResponse AwaitInfo(const std::string& storage) const;
  // Waits for one.
  Process Leader(const std::string& shard);
  std::vector<Process> Followers(const std::string& shard);
  // The leader, if every replica is a voter that is level with it; else nullopt, at once.
  std::optional<Process> LeaderIfWhole(const std::string& shard) const;
  // The shard that holds the bucket of this sharding key, as the first router knows.
  std::string ShardOf(const std::string& key);

  std::map<std::string, Condition> Conditions() const;
  // Ready, and every shard is whole.
  void AwaitWhole();
  // Replicas at one index with one checksum; nobody may write meanwhile.
  void ExpectReplicasEqual();

  void Signal(const Process& process, int number);
  // Its disk is gone, and so is the process; the next one finds nothing.
  void LoseDisk(const Process& storage);
  bool IsAlive(const Process& process) const;

  std::string dir() const { return dir_.path() + "/data"; }
  std::string DiskOf(const std::string& storage) const { return dir() + "/storage/" + storage; }
  std::string LogOf(const std::string& process) const;
  std::string OperatorLog() const;

  struct Output {
    int code = -1;
    std::string text;  // standard output and error
  };
  Output Ctl(const std::vector<std::string>& arguments) const;
  // The same on a terminal.
  Output CtlOnTerminal(const std::vector<std::string>& arguments) const;

  rpc::StorageClient& storage(const std::string& name);
  rpc::RouterClient& router(std::size_t number = 0);

  // True when it is met in time; else the test has failed.
  bool Await(const std::string& what, const std::function<bool()>& condition,
             Duration limit = kPatience) const;

 private:
  std::vector<Process> StoragesAndRouters() const;
  void EndOperator(int signal);
  void WriteManifest() const;
  void ShowLogs() const;
  std::string CtlCommand(const std::vector<std::string>& arguments) const;

  TempDir dir_;
  Settings settings_;
  std::string bin_dir_;
  std::unique_ptr<bench::OperatorProcess> operator_;
  std::map<std::string, std::unique_ptr<rpc::StorageClient>> storage_clients_;
  std::map<std::string, std::unique_ptr<rpc::RouterClient>> router_clients_;
};

// Runs a shell command and returns its exit code and standard output.
Collection::Output RunShell(const std::string& command);
// Text of a file; empty if there is none.
std::string ReadText(const std::string& path);
// How often `what` stands in the text.
int Times(const std::string& text, const std::string& what);

}  // namespace etalon::e2e

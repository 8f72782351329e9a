// `etalonctl watch` in the background, and a mirror that is built from its output.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <tuple>
#include <vector>

#include "env/posix/testing/temp_dir.h"
#include "operator/platform/local/child_process.h"
#include "tests/collection/collection.h"

namespace etalon::e2e {

// Values by sharding key, space and key. The routing value stands for a missing sharding key.
using FeedRecords = std::map<std::tuple<std::string, std::string, std::string>, std::string>;

FeedRecords ExportFeedRecords(const Collection& collection);

// The test fails unless each put of a key "counter" raises its value by exactly one. Only the
// first one after a SIGKILL may go back.
class FeedReader {
 public:
  FeedReader(const Collection& collection, std::vector<std::string> options);
  ~FeedReader();

  void TakeToken() const;
  // Resumes from the token file, and waits until that exists.
  void Start();
  // Sends the signal, unless it is 0, and returns the exit code, which is -1 after SIGKILL.
  int Stop(int signal);
  bool running() const { return static_cast<bool>(process_); }

  // Applies the lines that have been printed since the last call.
  void Poll();
  // Polls, and returns the records that have not expired.
  FeedRecords Records();
  // Waits until they are these.
  void AwaitRecords(const FeedRecords& expected);
  // Polls, and returns how many changes had this action.
  int Seen(const std::string& action);

  std::string token_file() const { return files_.path() + "/token"; }
  std::string Errors() const { return ReadText(files_.path() + "/errors"); }

 private:
  struct Counter {
    std::int64_t value = 0;
    bool may_go_back = false;
  };

  std::string output_file() const { return files_.path() + "/output"; }
  std::vector<std::string> Arguments() const;
  void Apply(const nlohmann::json& change);
  void CheckCounter(const std::string& owner, std::int64_t value);

  const Collection& collection_;
  const std::vector<std::string> options_;
  TempDir files_;
  controller::ProcessId process_;
  std::size_t applied_bytes_ = 0;
  FeedRecords records_;
  std::map<FeedRecords::key_type, std::int64_t> expiries_;
  std::map<std::string, Counter> counters_;
  std::map<std::string, int> actions_;
};

}  // namespace etalon::e2e

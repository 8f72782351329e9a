// A collection of ours: one that is started for a measurement, in a directory of its own that goes
// with it, or one that runs.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "bench/load/system.h"
#include "common/status.h"
#include "launcher/operator_process.h"

namespace etalon::bench {

class Collection final : public System {
 public:
  static constexpr int kDefaultBasePort = 7600;

  // Waits until it is ready, or ready for its restore, a minute at most. If `saved` is not empty,
  // it starts from a copy of that directory, which StopAndSave has written.
  static Result<std::unique_ptr<Collection>> Start(const std::string& bin_dir,
                                                   const SystemSpec& spec,
                                                   const std::string& saved = "");
  // Of this operator directory. Calls are all that it is asked for. They use the Secret, if any.
  static std::unique_ptr<Collection> Attach(
      const std::string& dir, const std::optional<std::string>& secret_directory = std::nullopt);
  ~Collection() override;
  Collection(const Collection&) = delete;
  Collection& operator=(const Collection&) = delete;

  const std::string& dir() const override { return dir_; }
  Result<Endpoints> endpoints() const { return ReadEndpoints(dir_); }
  // The manifest says another number from now on; the operator does the rest.
  Status SetShards(int shards);
  Status SetReplicas(int replicas);
  // Stops all processes of a collection from Start, and copies its data to the directory `saved`.
  Status StopAndSave(const std::string& saved);

  const SystemSpec& spec() const override { return spec_; }
  Status Aim(DriverOptions* driver) const override;
  std::map<std::string, int> Processes() const override;
  Result<Moves> Reshard(int shards, Duration limit) override;
  std::function<double()> BudgetReader() const override;
  Result<std::uint64_t> SumCounters() override;

 private:
  Collection(std::string dir, const SystemSpec& spec, bool own)
      : dir_(std::move(dir)), own_(own), spec_(spec) {}
  std::string SecretOf(const std::string& user) const;
  Status WriteManifest() const;
  Status WriteModule(const std::string& name, const std::string& source) const;
  // Returns a directory of programs in which the storage starts through the launcher.
  Result<std::string> WrapPrograms(const std::string& bin_dir) const;

  const std::string dir_;
  const bool own_;  // it was started here
  SystemSpec spec_;
  std::optional<std::string> secret_directory_;  // Of the user who makes the calls.
  std::unique_ptr<OperatorProcess> operator_;
};

}  // namespace etalon::bench

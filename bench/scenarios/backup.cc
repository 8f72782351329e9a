#include "bench/scenarios/backup.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "bench/load/collection.h"
#include "bench/load/fill.h"
#include "bench/load/usage.h"
#include "bench/load/verify.h"
#include "bench/peers/peer_process.h"
#include "bench/scenarios/new_replica.h"
#include "operator/platform/local/files.h"

namespace etalon::bench {
namespace {

constexpr Duration kLongestStep = std::chrono::hours(1);

class BackupRun {
 public:
  BackupRun(const BackupPlan& plan, Collection& source, std::string bin_dir)
      : plan_(plan), source_(source), bin_dir_(std::move(bin_dir)), data_(plan.Data()) {}

  Result<Json> Go() {
    ETALON_RETURN_IF_ERROR(source_.Aim(&driver_));
    if (!source_.spec().use_client) driver_.bypass_client = true;
    ETALON_RETURN_IF_ERROR(Fill(Workload(data_), driver_));
    for (const auto step : {&BackupRun::Tar, &BackupRun::FullBackup, &BackupRun::Restore,
                            &BackupRun::IncrementalBackup, &BackupRun::BackupUnderWriters}) {
      AwaitIdleStorages(source_.Processes(), plan_.duration);
      // Every step starts with its input on the disk, as when the data exceeds the memory.
      EvictFiles(source_.dir());
      EvictFiles(scratch_.dir());
      ETALON_RETURN_IF_ERROR((this->*step)());
    }
    return std::move(out_);
  }

 private:
  double RateSince(std::chrono::steady_clock::time_point begin) const {
    const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begin;
    return static_cast<double>(plan_.data_bytes) / (1 << 20) / took.count();
  }

  // Returns the command's result file.
  Result<Json> Etalonctl(const Collection& collection, std::vector<std::string> words) {
    const std::string file = scratch_.DirOf("result.json");
    words.insert(words.begin(), {bin_dir_ + "/etalonctl", "--data", collection.dir()});
    words.insert(words.end(), {scratch_.DirOf("backups"), "--result-file", file});
    ETALON_RETURN_IF_ERROR(scratch_.Run("etalonctl", std::move(words), kLongestStep));
    ETALON_ASSIGN_OR_RETURN(const std::string text, controller::ReadFile(file));
    Json result = Json::parse(text, nullptr, /*allow_exceptions=*/false);
    if (!result.is_object()) return Internal("the result of etalonctl is not JSON");
    return result;
  }

  // The tables hold the records; the logs would add a second copy of some. The exit code 1
  // means that a late compaction has changed the files, which can only make tar look faster.
  Status Tar() {
    constexpr char kScript[] = R"(set -o pipefail; cd "$1" &&
        { tar -c storage/*/store || [ $? = 1 ]; } | zstd -q -o "$2" && sync "$2")";
    const std::string archive = scratch_.DirOf("archive.tar.zst");
    const auto begin = std::chrono::steady_clock::now();
    ETALON_RETURN_IF_ERROR(scratch_.Run(
        "tar", {"/bin/bash", "-c", kScript, "bash", source_.dir(), archive}, kLongestStep));
    out_["tarMebibytesPerSecond"] = RateSince(begin);
    out_["tarBytes"] = std::filesystem::file_size(archive);
    std::filesystem::remove(archive);
    return OkStatus();
  }

  Status FullBackup() {
    const IdleMeter idle;
    const auto begin = std::chrono::steady_clock::now();
    ETALON_ASSIGN_OR_RETURN(const Json result,
                            Etalonctl(source_, {"backup", "create", "--max-bytes-per-second=0"}));
    out_["backupMebibytesPerSecond"] = RateSince(begin);
    out_["backupIdleCpuPercent"] = idle.Percent();
    out_["backupBytes"] = result.at("uploadedBytes");
    return OkStatus();
  }

  Status Restore() {
    SystemSpec spec = source_.spec();
    spec.shards = plan_.to;
    spec.awaits_restore = true;
    spec.base_port = (spec.base_port == 0 ? Collection::kDefaultBasePort : spec.base_port) + 50;
    ETALON_ASSIGN_OR_RETURN(const auto target, Collection::Start(bin_dir_, spec));
    const IdleMeter idle;
    const auto begin = std::chrono::steady_clock::now();
    ETALON_RETURN_IF_ERROR(Etalonctl(*target, {"restore"}).status());
    ETALON_RETURN_IF_ERROR(AwaitPeer("the restored collection is ready", kLongestStep,
                                     [&target] { return IsReady(target->dir()); }));
    out_["restoreMebibytesPerSecond"] = RateSince(begin);
    out_["restoreIdleCpuPercent"] = idle.Percent();
    DriverOptions reader = driver_;
    ETALON_RETURN_IF_ERROR(target->Aim(&reader));
    ETALON_ASSIGN_OR_RETURN(out_["verifiedRecords"], Verify(Workload(data_), reader));
    return OkStatus();
  }

  // Each put goes to a random bucket, and its other size makes it a change.
  Status IncrementalBackup() {
    WorkloadOptions changes = data_;
    ++changes.value_bytes;
    DriverOptions driver = driver_;
    driver.outstanding = 1;
    driver.warm_up = Duration::zero();
    driver.count = std::max<std::uint64_t>(1, driver.buckets / 100);
    NoteFailures(Drive(Workload(changes), driver, [] {}));
    ETALON_ASSIGN_OR_RETURN(const Json result,
                            Etalonctl(source_, {"backup", "create", "--max-bytes-per-second=0"}));
    out_["incrementalPercent"] =
        100 * result.at("uploadedBytes").get<double>() / out_["backupBytes"].get<double>();
    std::filesystem::remove_all(scratch_.DirOf("backups"));
    return OkStatus();
  }

  // The writers are measured alone both before and after, because their rate drifts.
  Status BackupUnderWriters() {
    const Workload puts(data_);
    DriverOptions driver = driver_;
    driver.outstanding = plan_.writers;
    driver.duration = plan_.duration;
    driver.warm_up = plan_.duration / 10;
    const auto alone = [&] {
      ++driver.seed;
      return NoteFailures(Drive(puts, driver, [] {})).rate();
    };
    const double before = alone();
    ++driver.seed;
    BackgroundLoad writers(puts, driver);
    const auto begin = std::chrono::steady_clock::now();
    ETALON_RETURN_IF_ERROR(Etalonctl(source_, {"backup", "create"}).status());
    out_["limitedMebibytesPerSecond"] = RateSince(begin);
    const double meanwhile = NoteFailures(writers.Stop()).rate();
    const double undisturbed = (before + alone()) / 2;
    out_["writesPerSecondAlone"] = undisturbed;
    out_["rateKeptPercent"] = 100 * meanwhile / undisturbed;
    return OkStatus();
  }

  Measured NoteFailures(Measured measured) {
    for (const auto& [why, times] : measured.errors) out_["violations"]["writes: " + why] = times;
    return measured;
  }

  const BackupPlan& plan_;
  Collection& source_;
  const std::string bin_dir_;
  const WorkloadOptions data_;
  PeerProcesses scratch_;
  DriverOptions driver_;
  Json out_ = Json::object();
};

}  // namespace

Result<Json> MeasureBackup(const BackupPlan& plan, const SystemSpec& spec,
                           const std::string& bin_dir) {
  ETALON_ASSIGN_OR_RETURN(const auto source, Collection::Start(bin_dir, spec));
  return BackupRun(plan, *source, std::filesystem::absolute(bin_dir)).Go();
}

}  // namespace etalon::bench

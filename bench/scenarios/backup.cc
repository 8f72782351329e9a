#include "bench/scenarios/backup.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <system_error>
#include <utility>
#include <vector>

#include "bench/load/collection.h"
#include "bench/load/fill.h"
#include "bench/load/usage.h"
#include "bench/load/verify.h"
#include "bench/peers/peer_process.h"
#include "bench/scenarios/backup_location.h"
#include "bench/scenarios/new_replica.h"
#include "operator/platform/local/files.h"

namespace etalon::bench {
namespace {

constexpr Duration kLongestStep = std::chrono::hours(1);

class BackupRun {
 public:
  BackupRun(const BackupPlan& plan, Collection& source, std::string bin_dir,
            std::string baseline_bin_dir)
      : plan_(plan),
        source_(source),
        bin_dir_(std::move(bin_dir)),
        baseline_bin_dir_(std::move(baseline_bin_dir)),
        data_(plan.Data()) {}

  Result<Json> Go() {
    ETALON_RETURN_IF_ERROR(source_.Aim(&driver_));
    if (!source_.spec().use_client) driver_.bypass_client = true;
    ETALON_RETURN_IF_ERROR(Fill(Workload(data_), driver_));
    const Status status = RunSteps();
    if (status.ok()) return std::move(out_);
    // The earlier steps may have taken long.
    std::fprintf(stderr, "measured before the failure: %s\n", out_.dump().c_str());
    return status;
  }

 private:
  Status RunSteps() {
    if (plan_.Has("tar")) ETALON_RETURN_IF_ERROR(Tar());
    // It has no restore, because an older etalonctl rejects records of a newer data format.
    if (plan_.Has("baseline")) {
      ETALON_RETURN_IF_ERROR(FullBackup(baseline_bin_dir_, "baselineBackup"));
    }
    if (plan_.Has("s3")) ETALON_RETURN_IF_ERROR(OnS3());
    ETALON_RETURN_IF_ERROR(InDirectory());
    if (plan_.Has("incremental")) ETALON_RETURN_IF_ERROR(ChangeBuckets());
    if (plan_.Has("inserts")) ETALON_RETURN_IF_ERROR(InsertRecords());
    if (plan_.Has("changes")) ETALON_RETURN_IF_ERROR(ChangeRecords());
    if (plan_.Has("writers")) ETALON_RETURN_IF_ERROR(BackupUnderWriters());
    return plan_.Has("archive") ? Archive() : OkStatus();
  }

  // Every timed step starts with its input on the disk, as when the data exceeds the memory.
  void Settle() const {
    AwaitIdleStorages(source_.Processes(), plan_.duration);
    EvictFiles(source_.dir());
    EvictFiles(location_->dir());
  }

  // Deletes the earlier backups, so that the disk never holds more than three copies of the data.
  void ResetLocation() { location_ = std::make_unique<BackupLocation>(); }

  int SparePort() const {
    const int base = source_.spec().base_port;
    return (base == 0 ? Collection::kDefaultBasePort : base) + 50;
  }

  double RateSince(std::chrono::steady_clock::time_point begin) const {
    const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begin;
    return static_cast<double>(plan_.data_bytes) / (1 << 20) / took.count();
  }

  // Returns the command's result file.
  Result<Json> Etalonctl(const std::string& bin_dir, const Collection& collection,
                         std::vector<std::string> words,
                         const std::vector<std::string>& after_location = {}) {
    const std::string file = scratch_.DirOf("result.json");
    words.insert(words.begin(), {bin_dir + "/etalonctl", "--data", collection.dir()});
    words.insert(words.end(), location_->arguments().begin(), location_->arguments().end());
    words.insert(words.end(), after_location.begin(), after_location.end());
    words.insert(words.end(), {"--result-file", file});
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
    Settle();
    const auto begin = std::chrono::steady_clock::now();
    ETALON_RETURN_IF_ERROR(scratch_.Run(
        "tar", {"/bin/bash", "-c", kScript, "bash", source_.dir(), archive}, kLongestStep));
    out_["tarMebibytesPerSecond"] = RateSince(begin);
    out_["tarBytes"] = std::filesystem::file_size(archive);
    std::filesystem::remove(archive);
    return OkStatus();
  }

  Status OnS3() {
    ResetLocation();
    ETALON_RETURN_IF_ERROR(location_->ServeS3(SparePort()));
    ETALON_RETURN_IF_ERROR(FullBackup(bin_dir_, "s3Backup"));
    if (!plan_.Has("restore")) return OkStatus();
    ETALON_ASSIGN_OR_RETURN(const auto target, Restore("s3Restore"));
    return plan_.Has("s3-verify") ? VerifyRestored(*target, "s3VerifiedRecords") : OkStatus();
  }

  Status InDirectory() {
    ResetLocation();
    ETALON_RETURN_IF_ERROR(FullBackup(bin_dir_, "backup"));
    if (!plan_.Has("restore")) return OkStatus();
    ETALON_ASSIGN_OR_RETURN(const auto target, Restore("restore"));
    return plan_.Has("verify") ? VerifyRestored(*target, "verifiedRecords") : OkStatus();
  }

  // Here and below, `name` begins the keys of the figures.
  Status UnlimitedBackup(const std::string& bin_dir, const std::string& name) {
    ETALON_ASSIGN_OR_RETURN(
        const Json result,
        Etalonctl(bin_dir, source_, {"backup", "create", "--max-bytes-per-second=0"}));
    out_[name + "Bytes"] = result.at("uploadedBytes");
    return OkStatus();
  }

  Status FullBackup(const std::string& bin_dir, const std::string& name) {
    Settle();
    const IdleMeter idle;
    const auto begin = std::chrono::steady_clock::now();
    ETALON_RETURN_IF_ERROR(UnlimitedBackup(bin_dir, name));
    out_[name + "MebibytesPerSecond"] = RateSince(begin);
    out_[name + "IdleCpuPercent"] = idle.Percent();
    return OkStatus();
  }

  Result<std::unique_ptr<Collection>> Restore(const std::string& name,
                                              std::vector<std::string> command = {"restore"}) {
    Settle();
    SystemSpec spec = source_.spec();
    spec.shards = plan_.to;
    spec.awaits_restore = true;
    spec.base_port = SparePort();
    ETALON_ASSIGN_OR_RETURN(auto target, Collection::Start(bin_dir_, spec));
    const IdleMeter idle;
    const auto begin = std::chrono::steady_clock::now();
    ETALON_RETURN_IF_ERROR(Etalonctl(bin_dir_, *target, std::move(command)).status());
    ETALON_RETURN_IF_ERROR(AwaitPeer("the restored collection is ready", kLongestStep,
                                     [&target] { return IsReady(target->dir()); }));
    out_[name + "MebibytesPerSecond"] = RateSince(begin);
    out_[name + "IdleCpuPercent"] = idle.Percent();
    return target;
  }

  Status VerifyRestored(const Collection& target, const std::string& key) {
    DriverOptions reader = driver_;
    ETALON_RETURN_IF_ERROR(target.Aim(&reader));
    ETALON_ASSIGN_OR_RETURN(out_[key], Verify(Workload(data_), reader));
    return OkStatus();
  }

  Status NextBackup(const std::string& name) {
    ETALON_RETURN_IF_ERROR(UnlimitedBackup(bin_dir_, name));
    out_[name + "Percent"] =
        100 * out_.at(name + "Bytes").get<double>() / out_.at("backupBytes").get<double>();
    return OkStatus();
  }

  // Each put goes to a random record, and its other size makes it a change.
  void Overwrite(std::uint64_t count) {
    WorkloadOptions changes = data_;
    ++changes.value_bytes;
    DriverOptions driver = driver_;
    // The calls in flight at the end exceed the count, by less than 1% of it.
    driver.outstanding = static_cast<int>(std::clamp<std::uint64_t>(count / 100, 1, 64));
    driver.warm_up = Duration::zero();
    driver.count = std::max<std::uint64_t>(1, count);
    NoteFailures(Drive(Workload(changes), driver, [] {}));
    ++driver_.seed;
  }

  Status ChangeBuckets() {
    Overwrite(driver_.buckets / 100);
    return NextBackup("incremental");
  }

  Status ChangeRecords() {
    Overwrite(Workload(data_).records() / 100);
    return NextBackup("changedRecords");
  }

  // The sharding keys are new, so their hashes put the records at random places.
  Status InsertRecords() {
    WorkloadOptions more = data_;
    more.records_per_key = 1;
    more.keys += 10;
    ETALON_RETURN_IF_ERROR(Fill(Workload(more), driver_, /*first_key=*/data_.keys));
    return NextBackup("tenInserts");
  }

  // The writers are measured alone both before and after, because their rate drifts.
  Status BackupUnderWriters() {
    ResetLocation();
    Settle();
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
    ETALON_RETURN_IF_ERROR(Etalonctl(bin_dir_, source_, {"backup", "create"}).status());
    out_["limitedMebibytesPerSecond"] = RateSince(begin);
    const double meanwhile = NoteFailures(writers.Stop()).rate();
    const double undisturbed = (before + alone()) / 2;
    out_["writesPerSecondAlone"] = undisturbed;
    out_["rateKeptPercent"] = 100 * meanwhile / undisturbed;
    return OkStatus();
  }

  // Returns the seconds until all earlier writes can be restored.
  Result<double> CreatePoint(const std::string& name) {
    const auto begin = std::chrono::steady_clock::now();
    ETALON_RETURN_IF_ERROR(
        Etalonctl(bin_dir_, source_, {"backup", "point", "--wait=600"}, {name}).status());
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - begin).count();
  }

  std::uint64_t LocationBytes() const {
    std::uint64_t bytes = 0;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(location_->dir())) {
      std::error_code vanished;  // The archiver renames its files.
      const std::uint64_t size = entry.file_size(vanished);
      if (!vanished) bytes += size;
    }
    return bytes;
  }

  // Writes as fast as the collection allows, and then waits for the archive.
  Status PutBesideArchiver(const WorkloadOptions& puts, DriverOptions driver,
                           const std::string& name) {
    driver.outstanding = 512;
    driver.warm_up = Duration::zero();
    out_[name + "PutsPerSecond"] = NoteFailures(Drive(Workload(puts), driver, [] {})).rate();
    ETALON_ASSIGN_OR_RETURN(out_[name + "CatchUpSeconds"], CreatePoint(name));
    return OkStatus();
  }

  Status Archive() {
    ResetLocation();
    PeerProcesses archiver;
    ETALON_RETURN_IF_ERROR(
        archiver.Start("archiver", {bin_dir_ + "/etalonctl", "--data", source_.dir(), "backup",
                                    "archive", "--interval=1", location_->arguments().front()}));
    ETALON_RETURN_IF_ERROR(AwaitPeer("the archive's first window", kLongestStep, [&archiver] {
      return archiver.LastWords("archiver").find("window") != std::string::npos;
    }));
    ETALON_RETURN_IF_ERROR(UnlimitedBackup(bin_dir_, "base"));
    ETALON_RETURN_IF_ERROR(AwaitPeer(
        "the base", kLongestStep, [this] { return CreatePoint("base").ok(); },
        std::chrono::seconds(1)));
    const std::uint64_t before = LocationBytes();
    const std::uint64_t records = Workload(data_).records();
    Overwrite(records / 100);
    ETALON_RETURN_IF_ERROR(CreatePoint("few").status());
    out_["archivedPercent"] =
        100 * static_cast<double>(LocationBytes() - before) / static_cast<double>(plan_.data_bytes);

    DriverOptions driver = driver_;
    out_["changes"] = driver.count = records * 1024 / 1000;
    ETALON_RETURN_IF_ERROR(PutBesideArchiver(data_, driver, "large"));
    ETALON_RETURN_IF_ERROR(Restore("pointRestore", {"restore", "--point=large"}).status());
    out_["pointRestoreRatio"] = out_.at("restoreMebibytesPerSecond").get<double>() /
                                out_.at("pointRestoreMebibytesPerSecond").get<double>();

    WorkloadOptions small = data_;
    small.value_bytes = 100;
    driver.count = 0;
    driver.duration = plan_.duration;
    ETALON_RETURN_IF_ERROR(PutBesideArchiver(small, driver, "small"));
    out_["archiverPeakBytes"] = PeakResidentBytes(archiver.pids().at("archiver"));
    return OkStatus();
  }

  Measured NoteFailures(Measured measured) {
    for (const auto& [why, times] : measured.errors) out_["violations"]["writes: " + why] = times;
    return measured;
  }

  const BackupPlan& plan_;
  Collection& source_;
  const std::string bin_dir_;
  const std::string baseline_bin_dir_;
  const WorkloadOptions data_;
  PeerProcesses scratch_;
  std::unique_ptr<BackupLocation> location_ = std::make_unique<BackupLocation>();
  DriverOptions driver_;
  Json out_ = Json::object();
};

}  // namespace

Result<Json> MeasureBackup(const BackupPlan& plan, const SystemSpec& spec,
                           const std::string& bin_dir, const std::string& baseline_bin_dir) {
  if (plan.Has("baseline") && !std::filesystem::exists(baseline_bin_dir + "/etalonctl")) {
    return InvalidArgument(
        "the step baseline needs --baseline, with a directory that has etalonctl");
  }
  SystemSpec system = spec;
  system.changes = plan.Has("archive");
  ETALON_ASSIGN_OR_RETURN(const auto source, Collection::Start(bin_dir, system));
  return BackupRun(plan, *source, std::filesystem::absolute(bin_dir), baseline_bin_dir).Go();
}

}  // namespace etalon::bench

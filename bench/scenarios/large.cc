#include "bench/scenarios/large.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <functional>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <utility>

#include "bench/load/fill.h"
#include "bench/load/peaks.h"
#include "bench/load/verify.h"
#include "bench/scenarios/new_replica.h"
#include "launcher/view.h"

namespace etalon::bench {
namespace {

constexpr double kMebibyte = 1 << 20;
constexpr int kManyGets = 64;
constexpr int kManyWriters = 512;

double SecondsSince(std::chrono::steady_clock::time_point begin) {
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - begin).count();
}

WorkloadOptions WithMix(WorkloadOptions options, std::uint32_t gets, std::uint32_t puts) {
  options.gets = gets;
  options.puts = puts;
  return options;
}

class LargeRun {
 public:
  LargeRun(const LargePlan& plan, System& system, Collection* ours, Confinement& confinement)
      : plan_(plan),
        system_(system),
        ours_(ours),
        confinement_(confinement),
        data_(plan.Data()),
        ledger_(data_.keys * data_.records_per_key),
        gets_(WithMix(data_, 1, 0)),
        puts_(WithMix(data_, 0, 1), &ledger_),
        peaks_(system) {}

  Json Go() {
    struct Step {
      const char* name;
      bool wanted;
      Status (LargeRun::*run)();
    };
    const auto ours = [this](const char* step) { return ours_ != nullptr && plan_.Has(step); };
    for (const Step& step : {
             Step{"memory at a tenth", ours("memory"), &LargeRun::MemoryAtATenth},
             Step{"fill", true, &LargeRun::FillTheRest},
             Step{"cold", plan_.Has("cold"), &LargeRun::ColdReads},
             Step{"memory", ours("memory"), &LargeRun::MemoryWhenFull},
             Step{"points", ours_ != nullptr && !plan_.points.empty(), &LargeRun::Points},
             Step{"maximum", ours("replica") || ours("split"), &LargeRun::FindMaximum},
             Step{"replica", ours("replica"), &LargeRun::NewReplica},
             Step{"split", ours("split"), &LargeRun::Split},
             Step{"verify", ours("verify"), &LargeRun::VerifyAll},
         }) {
      if (!step.wanted) continue;
      fmt::print(stderr, "etalon-bench: {:5.0f} s: {}\n", SecondsSince(begin_), step.name);
      step_ = step.name;
      if (const Status status = (this->*step.run)(); !status.ok()) {
        Violate(status.ToString());
        break;
      }
    }
    CheckResources();
    return std::move(out_);
  }

 private:
  void Violate(const std::string& what) { out_["violations"][step_ + ": " + what] = 1; }

  void NoteErrors(const Measured& measured) {
    for (const auto& [why, times] : measured.errors) {
      Json& sum = out_["errors"][why + " in step " + step_];
      sum = times + (sum.is_null() ? 0 : sum.get<std::uint64_t>());
    }
  }

  void RequireNoFailure(const Measured& measured) {
    NoteErrors(measured);
    if (measured.failures() > 0) Violate("calls failed");
  }

  // Every load gets a seed of its own. Otherwise it would find the keys of the last one in cache.
  void Personalize(DriverOptions* driver) {
    driver->seed = ++loads_;
    driver->bypass_client = !system_.spec().use_client;
    // A request ID need only outlive the retries of its call, which end at the deadline.
    driver->request_ttl_millis =
        static_cast<std::uint32_t>(driver->deadline / std::chrono::milliseconds(1));
  }

  Result<DriverOptions> Callers(int outstanding) {
    DriverOptions driver;
    driver.outstanding = outstanding;
    driver.duration = plan_.duration;
    driver.warm_up = plan_.duration / 10;
    Personalize(&driver);
    ETALON_RETURN_IF_ERROR(system_.Aim(&driver));
    return driver;
  }

  Result<Measured> Run(const Workload& workload, int outstanding) {
    ETALON_ASSIGN_OR_RETURN(const DriverOptions driver, Callers(outstanding));
    Measured measured = Drive(workload, driver, [] {});
    RequireNoFailure(measured);
    return measured;
  }

  // The sum of one figure over the leaders of all shards.
  Result<std::uint64_t> SumOverLeaders(std::uint64_t (v1::InfoResponse::*figure)() const) const {
    View view(ours_->dir());
    for (int attempt = 0; attempt < 100; ++attempt) {
      view.Poll();
      if (view.serving() == static_cast<std::size_t>(ours_->spec().shards)) {
        std::uint64_t sum = 0;
        for (const auto& [name, shard] : view.shards())
          sum += (shard.leader.value_or(v1::InfoResponse()).*figure)();
        return sum;
      }
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
    return Unavailable(Reason::kMissingMaster, "a shard has no leader");
  }

  Result<std::uint64_t> Terms() const {
    if (ours_ == nullptr) return std::uint64_t{0};
    return SumOverLeaders(&v1::InfoResponse::term);
  }

  // Compactions left over from the previous step would slow the next one by chance.
  void AwaitIdle() const { AwaitIdleStorages(system_.Processes(), plan_.duration); }

  Status FillUpTo(const WorkloadOptions& data) {
    const auto begin = std::chrono::steady_clock::now();
    ETALON_ASSIGN_OR_RETURN(const DriverOptions driver, Callers(1));
    ETALON_RETURN_IF_ERROR(Fill(Workload(data), driver, std::exchange(filled_keys_, data.keys)));
    out_["fillSeconds"] = out_.value("fillSeconds", 0.0) + SecondsSince(begin);
    AwaitIdle();
    return OkStatus();
  }

  Status FillTheRest() {
    ETALON_RETURN_IF_ERROR(FillUpTo(data_));
    out_["records"] = puts_.records();
    if (ours_ == nullptr) return OkStatus();
    ETALON_ASSIGN_OR_RETURN(out_["storeBytes"], SumOverLeaders(&v1::InfoResponse::store_bytes));
    return OkStatus();
  }

  Status MeasureMemory(const WorkloadOptions& data, const char* field) {
    ETALON_RETURN_IF_ERROR(Run(Workload(WithMix(data, 1, 1), &ledger_), kManyGets).status());
    std::uint64_t most = 0;
    for (const auto& [name, usage] : ReadUsages(system_.Processes())) {
      if (IsStorage(name)) most = std::max(most, usage.resident_bytes);
    }
    out_[field] = most;
    return OkStatus();
  }

  Status MemoryAtATenth() {
    WorkloadOptions tenth = data_;
    tenth.keys = std::max<std::uint64_t>(1, data_.keys / 10);
    ETALON_RETURN_IF_ERROR(FillUpTo(tenth));
    return MeasureMemory(tenth, "residentBytesAtATenth");
  }

  Status MemoryWhenFull() { return MeasureMemory(data_, "residentBytesWhenFull"); }

  Status ColdReads() {
    ETALON_ASSIGN_OR_RETURN(const std::uint64_t terms_before, Terms());
    confinement_.SetDiskDelay(system_.spec().disk_delay);
    ETALON_ASSIGN_OR_RETURN(const Measured idle_put, Run(puts_, 1));
    out_["idlePutP50Micros"] = idle_put.All().Take().p50;
    if (system_.spec().disk_delay != Duration::zero() && confinement_.slow_syncs() == 0) {
      return Internal("the slow disk has no effect on this system");
    }
    // Many gets come first, so that both rates are measured with filters and indexes in cache.
    ETALON_ASSIGN_OR_RETURN(const Measured many, Run(gets_, kManyGets));
    out_["coldGetsPerSecond"] = many.rate();
    out_["coldIdleCpuPercent"] = many.idle_percent;
    ETALON_ASSIGN_OR_RETURN(const DriverOptions alone, Callers(1));
    std::uint64_t reads = 0;
    const Measured one = Drive(gets_, alone, [&] { reads = confinement_.slow_reads() - reads; });
    RequireNoFailure(one);
    out_["coldGetsPerSecondAlone"] = one.rate();
    out_["diskReadsPerGet"] =
        static_cast<double>(reads) / static_cast<double>(std::max<std::uint64_t>(1, one.calls()));

    ETALON_ASSIGN_OR_RETURN(const DriverOptions readers, Callers(kManyGets));
    BackgroundLoad background(gets_, readers);
    ETALON_ASSIGN_OR_RETURN(const Measured busy_put, Run(puts_, 1));
    RequireNoFailure(background.Stop());
    out_["busyPutP50Micros"] = busy_put.All().Take().p50;
    confinement_.SetDiskDelay(Duration::zero());
    ETALON_ASSIGN_OR_RETURN(const std::uint64_t terms_after, Terms());
    if (ours_ != nullptr) out_["elections"] = terms_after - terms_before;
    if (terms_after != terms_before) Violate("there was an election");
    return OkStatus();
  }

  Status Points() {
    for (CallsPoint point : plan_.points) {
      point.workload.keys = data_.keys;
      Personalize(&point.driver);
      ETALON_ASSIGN_OR_RETURN(const Report report, MeasureCalls(system_, point, &ledger_));
      out_["points"].push_back(ToJson(report));
      if (report.measured.failures() > 0) Violate("calls failed");
    }
    return OkStatus();
  }

  // This step overloads the shard on purpose, so rejections are reported but are no violation.
  Status FindMaximum() {
    ETALON_ASSIGN_OR_RETURN(DriverOptions driver, Callers(kManyWriters));
    driver.duration *= 3;
    const Measured measured = Drive(puts_, driver, [] {});
    NoteErrors(measured);
    if (measured.calls() == 0) return Internal("no write succeeded");
    out_["maximumWritesPerSecond"] = measured.rate();
    offered_rate_ = measured.rate() / 2;
    AwaitIdle();
    return OkStatus();
  }

  // Runs `work` under writers at half their maximum rate. `name` prefixes their figures.
  Status UnderWriters(const std::string& name, const std::function<Status()>& work) {
    ETALON_ASSIGN_OR_RETURN(DriverOptions driver, Callers(kManyWriters));
    driver.rate = offered_rate_;
    driver.burst = std::chrono::milliseconds(1);
    BackgroundLoad writers(puts_, driver);
    Status status = work();
    const Measured measured = writers.Stop();
    RequireNoFailure(measured);
    out_[name + "RateKeptPercent"] = 100 * measured.rate() / offered_rate_;
    out_[name + "IdleCpuPercent"] = measured.idle_percent;
    out_[name + "FailedCalls"] = measured.failures();
    return status;
  }

  Status NewReplica() {
    ETALON_ASSIGN_OR_RETURN(const double copy_rate, MeasureCopyRate(*ours_));
    out_["copyMebibytesPerSecond"] = copy_rate / kMebibyte;
    ETALON_ASSIGN_OR_RETURN(const std::uint64_t bytes,
                            SumOverLeaders(&v1::InfoResponse::store_bytes));
    ETALON_RETURN_IF_ERROR(UnderWriters("replica", [&]() -> Status {
      ETALON_ASSIGN_OR_RETURN(const CatchUp replica, AddReplica(*ours_, plan_.limit));
      out_["replicaSeconds"] = replica.seconds;
      out_["replicaMebibytesPerSecond"] = static_cast<double>(bytes) / kMebibyte / replica.seconds;
      out_["replicaSnapshots"] = replica.snapshots;
      return OkStatus();
    }));
    ETALON_RETURN_IF_ERROR(RemoveNewReplicas(*ours_, plan_.limit));
    AwaitIdle();
    return OkStatus();
  }

  Status Split() {
    ETALON_ASSIGN_OR_RETURN(const std::uint64_t bytes,
                            SumOverLeaders(&v1::InfoResponse::store_bytes));
    return UnderWriters("split", [&]() -> Status {
      ETALON_ASSIGN_OR_RETURN(const Moves moves, system_.Reshard(2, plan_.limit));
      out_["splitSeconds"] = moves.seconds;
      out_["splitMebibytesPerSecond"] = static_cast<double>(bytes) / 2 / kMebibyte / moves.seconds;
      return OkStatus();
    });
  }

  Status VerifyAll() {
    ETALON_ASSIGN_OR_RETURN(const DriverOptions driver, Callers(1));
    ETALON_ASSIGN_OR_RETURN(out_["verifiedRecords"], Verify(puts_, driver));
    return OkStatus();
  }

  void CheckResources() {
    const std::uint64_t limit = system_.spec().memory_bytes;
    out_["peakResidentBytes"] = peaks_.resident_bytes();
    out_["peakDiskBytes"] = peaks_.disk_bytes();
    step_ = "resources";
    if (limit != 0) out_["memoryLimitBytes"] = limit;
    if (limit != 0 && peaks_.resident_bytes() > limit)
      Violate("resident memory exceeded the limit");
    if (plan_.max_disk_bytes != 0 && peaks_.disk_bytes() > plan_.max_disk_bytes) {
      Violate("disk use exceeded maxDiskBytes");
    }
  }

  const LargePlan& plan_;
  System& system_;
  Collection* const ours_;
  Confinement& confinement_;
  const WorkloadOptions data_;
  Ledger ledger_;
  const Workload gets_;
  const Workload puts_;
  const Peaks peaks_;
  const std::chrono::steady_clock::time_point begin_ = std::chrono::steady_clock::now();
  std::string step_;
  std::uint64_t loads_ = 0;
  std::uint64_t filled_keys_ = 0;
  double offered_rate_ = 0;
  Json out_ = Json::object();
};

}  // namespace

Json MeasureLarge(const LargePlan& plan, System& system, Collection* ours,
                  Confinement& confinement) {
  return LargeRun(plan, system, ours, confinement).Go();
}

}  // namespace etalon::bench

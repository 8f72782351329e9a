#include "bench/scenarios/operations.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <mutex>
#include <nlohmann/json.hpp>
#include <thread>
#include <utility>

#include "bench/load/collection.h"
#include "bench/load/usage.h"
#include "common/bytes.h"
#include "common/random.h"
#include "etalon/client.h"
#include "launcher/view.h"

namespace etalon::bench {
namespace {

constexpr char kQueueModule[] = R"(local queue = {}

queue.take = etalon.read_write(function(tx)
  for key in tx.space.load:scan({ limit = 1 }) do
    tx.space.load:delete(key)
    return true
  end
  error("the queue is empty")
end)

return queue
)";

// Sends a number of requests in a closed loop.
class Burst {
 public:
  using Make = std::function<api::v1::Request(std::uint64_t number)>;
  using Check = std::function<bool(const api::v1::Response&)>;
  struct Cost {
    double calls_per_second;
    double storage_micros;  // CPU time per call.
  };

  Burst(std::uint64_t count, Make make, Check check = nullptr)
      : count_(count), make_(std::move(make)), check_(std::move(check)) {}

  Result<Cost> Run(const Collection& collection, int in_flight = 512) {
    ETALON_ASSIGN_OR_RETURN(const Endpoints endpoints, collection.endpoints());
    const auto connected = client::Client::Connect(endpoints.RouterAddresses());
    if (!connected.ok()) return Internal(connected.error().message);
    const double cpu_before = StorageCpuSeconds(collection.Processes());
    const auto began = std::chrono::steady_clock::now();
    callers_ = in_flight;
    for (int i = 0; i < in_flight; ++i) Continue(**connected, OkStatus());
    std::unique_lock lock(mutex_);
    finished_.wait(lock, [this] { return callers_ == 0; });  // Each call has a deadline.
    ETALON_RETURN_IF_ERROR(failure_);
    const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
    const auto calls = static_cast<double>(count_);
    return Cost{calls / took.count(),
                1e6 * (StorageCpuSeconds(collection.Processes()) - cpu_before) / calls};
  }

 private:
  void Continue(client::Client& sender, const Status& previous) {
    std::unique_lock lock(mutex_);
    if (failure_.ok()) failure_ = previous;
    if (!failure_.ok() || sent_ == count_) {
      --callers_;
      return finished_.notify_one();
    }
    const std::uint64_t number = sent_++;
    lock.unlock();
    sender.Submit(make_(number), {}, [this, &sender](const client::Result<api::v1::Response>& got) {
      if (!got.ok()) return Continue(sender, Internal("a call failed: " + got.error().message));
      Continue(sender,
               !check_ || check_(*got) ? OkStatus() : Internal("a call has a wrong result"));
    });
  }

  const std::uint64_t count_;
  const Make make_;
  const Check check_;
  std::mutex mutex_;
  std::condition_variable finished_;
  std::uint64_t sent_ = 0;
  int callers_ = 0;
  Status failure_;
};

std::string ItemKey(std::uint64_t item) { return fmt::format("{:09}", item); }

void AddressItem(std::uint64_t owner, std::uint64_t item, auto* call) {
  call->mutable_sharding_key()->set_raw(std::to_string(owner));
  call->set_space("load");
  call->set_key(ItemKey(item));
}

// The value does not compress.
api::v1::Request PutItem(std::uint64_t owner, std::uint64_t item, std::size_t bytes = 100) {
  api::v1::Request request;
  AddressItem(owner, item, request.mutable_put());
  std::string* value = request.mutable_put()->mutable_value();
  for (Random random(owner << 32 | item); value->size() < bytes;) PutBe64(value, random.Next());
  value->resize(bytes);
  return request;
}

api::v1::Request DeleteItem(std::uint64_t owner, std::uint64_t item) {
  api::v1::Request request;
  AddressItem(owner, item, request.mutable_delete_());
  return request;
}

Status MeasurePages(const OperationsPlan& plan, const Collection& collection, Json& out) {
  constexpr std::uint64_t kItems = 20;
  constexpr int kPage = 10;
  const auto put = [](std::uint64_t n) { return PutItem(n / kItems, n % kItems); };
  ETALON_RETURN_IF_ERROR(Burst(plan.keys * kItems, put).Run(collection).status());
  AwaitIdleStorages(collection.Processes(), std::chrono::seconds(1));
  const auto get = [&plan](std::uint64_t n) {
    api::v1::Request request;
    AddressItem(Random(n).Below(plan.keys), n % kItems, request.mutable_get());
    return request;
  };
  const auto page = [&plan](std::uint64_t n) {
    api::v1::Request request;
    api::v1::ScanPageRequest& scan = *request.mutable_scan_page();
    scan.mutable_sharding_key()->set_raw(std::to_string(Random(n).Below(plan.keys)));
    scan.set_space("load");
    scan.set_reverse(true);
    scan.set_limit(kPage);
    return request;
  };
  const auto found = [](const api::v1::Response& got) { return got.get().found(); };
  const auto latest = [newest = ItemKey(kItems - 1)](const api::v1::Response& got) {
    return got.scan_page().records_size() == kPage && got.scan_page().records(0).key() == newest;
  };
  // The first round fills the caches.
  for (const std::uint64_t calls : {4 * plan.keys, 10 * plan.keys}) {
    ETALON_ASSIGN_OR_RETURN(const auto gets, Burst(3 * calls, get, found).Run(collection));
    ETALON_ASSIGN_OR_RETURN(const auto pages, Burst(calls, page, latest).Run(collection));
    out["getsPerSecond"] = gets.calls_per_second;
    out["pagesPerSecond"] = pages.calls_per_second;
    out["pageRatePercent"] = 100 * pages.calls_per_second / gets.calls_per_second;
    out["getCpuMicros"] = gets.storage_micros;
    out["pageCpuMicros"] = pages.storage_micros;
  }
  return OkStatus();
}

// Adds the jobs from `first_job` on, and returns the storage's CPU time for taking one of them.
Result<double> TakeMicros(const Collection& collection, std::uint64_t first_job, std::uint64_t jobs,
                          const std::function<std::uint64_t(std::uint64_t)>& queue_of) {
  const auto put = [&](std::uint64_t n) { return PutItem(queue_of(n), first_job + n); };
  const auto take = [&](std::uint64_t n) {
    api::v1::Request request;
    request.mutable_function()->mutable_sharding_key()->set_raw(std::to_string(queue_of(n)));
    request.mutable_function()->set_function("app.take");
    return request;
  };
  ETALON_RETURN_IF_ERROR(Burst(jobs, put).Run(collection).status());
  ETALON_ASSIGN_OR_RETURN(const auto cost, Burst(jobs, take).Run(collection, 8));
  return cost.storage_micros;
}

Status MeasureQueue(const OperationsPlan& plan, Collection& collection, const std::string& bin_dir,
                    Json& out) {
  const auto new_queues = [](std::uint64_t n) { return 1 + n / 100; };
  const auto old_queue = [](std::uint64_t) { return std::uint64_t{0}; };
  ETALON_ASSIGN_OR_RETURN(const double fresh, TakeMicros(collection, 0, plan.takes, new_queues));
  const auto put = [](std::uint64_t n) { return PutItem(0, n); };
  const auto erase = [](std::uint64_t n) { return DeleteItem(0, n); };
  ETALON_RETURN_IF_ERROR(Burst(plan.jobs, put).Run(collection).status());
  ETALON_RETURN_IF_ERROR(Burst(plan.jobs, erase).Run(collection).status());
  ETALON_ASSIGN_OR_RETURN(const double used,
                          TakeMicros(collection, plan.jobs, plan.takes, old_queue));

  const std::string saved = collection.dir() + "-saved";
  ETALON_RETURN_IF_ERROR(collection.StopAndSave(saved));
  const auto copy = Collection::Start(bin_dir, collection.spec(), saved);
  std::error_code ignored;
  std::filesystem::remove_all(saved, ignored);
  ETALON_RETURN_IF_ERROR(copy.status());
  ETALON_ASSIGN_OR_RETURN(const double restarted,
                          TakeMicros(**copy, plan.jobs + plan.takes, plan.takes, old_queue));
  out["jobs"] = plan.jobs;
  out["newQueueCpuMicros"] = fresh;
  out["usedQueueRatio"] = used / fresh;
  out["restartedQueueRatio"] = restarted / fresh;
  return OkStatus();
}

std::uint64_t TableFileBytes(const std::string& dir) {
  std::uint64_t bytes = 0;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator file(dir, error), end; file != end;
       file.increment(error)) {
    const std::uintmax_t size = file->path().extension() == ".sst" ? file->file_size(error) : 0;
    if (!error) bytes += size;
  }
  return bytes;
}

// Removes 19 of 20 records, and waits until the tables and the reported size are below a tenth.
Status MeasureSpace(const OperationsPlan& plan, const Collection& collection,
                    const std::string& step, Json& out) {
  constexpr std::size_t kValueBytes = 4000;
  const auto put = [&step](std::uint64_t n) {
    api::v1::Request request = PutItem(n, 0, kValueBytes);
    if (step == "expiry" && n % 20 != 0) request.mutable_put()->set_space(kExpiringSpace);
    return request;
  };
  ETALON_RETURN_IF_ERROR(Burst(plan.records, put).Run(collection).status());
  if (step == "deletes") {
    const auto erase = [](std::uint64_t n) { return DeleteItem(n + n / 19 + 1, 0); };
    ETALON_RETURN_IF_ERROR(Burst(plan.records / 20 * 19, erase).Run(collection).status());
  }
  const auto began = std::chrono::steady_clock::now();
  View view(collection.dir());
  const std::uint64_t written = plan.records * kValueBytes;
  out["writtenBytes"] = written;
  for (std::chrono::duration<double> waited{}; waited < plan.limit;) {
    std::this_thread::sleep_for(std::chrono::seconds(1));
    waited = std::chrono::steady_clock::now() - began;
    view.Poll();
    if (view.serving() == 0) continue;
    const std::uint64_t reported =
        view.shards().begin()->second.leader.value_or(v1::InfoResponse()).store_bytes();
    const std::uint64_t tables = TableFileBytes(collection.dir());
    out[step + "TableBytes"] = tables;
    out[step + "ReportedBytes"] = reported;
    out[step + "Seconds"] = waited.count();
    if (std::max(tables, reported) < written / 10) return OkStatus();
  }
  out["violations"]["the space did not return after " + step] = 1;
  return OkStatus();
}

}  // namespace

Result<Json> MeasureOperations(const OperationsPlan& plan, const SystemSpec& spec,
                               const std::string& bin_dir) {
  Json out = Json::object();
  for (const std::string& step : plan.steps) {
    SystemSpec own = spec;
    if (step == "queue") own.app_module = kQueueModule;
    if (step == "expiry") own.ttl_seconds = 10;
    ETALON_ASSIGN_OR_RETURN(const auto collection, Collection::Start(bin_dir, own));
    if (step == "pages") {
      ETALON_RETURN_IF_ERROR(MeasurePages(plan, *collection, out));
    } else if (step == "queue") {
      ETALON_RETURN_IF_ERROR(MeasureQueue(plan, *collection, bin_dir, out));
    } else {
      ETALON_RETURN_IF_ERROR(MeasureSpace(plan, *collection, step, out));
    }
  }
  return out;
}

}  // namespace etalon::bench

#include "bench/load/driver.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <thread>

#include "bench/load/client_channel.h"
#include "bench/load/usage.h"
#include "env/posix/os.h"

namespace etalon::bench {
namespace {

using SteadyClock = std::chrono::steady_clock;
using TimePoint = SteadyClock::time_point;
using std::chrono::milliseconds;

// "UNAVAILABLE/NON_MASTER"
std::string NameOf(const Status& failure) {
  const std::string text = failure.ToString();
  return text.substr(0, text.find(": "));
}

// A TTL of 0 becomes the servers' default on every transport. The client would choose a shorter
// one.
void SetExpiry(std::uint32_t ttl_millis, v1::RequestId* id) {
  constexpr std::uint32_t kDefaultTtlMillis = 60'000;
  id->set_ttl_millis(ttl_millis != 0 ? ttl_millis : kDefaultTtlMillis);
  id->set_expires_at_millis(std::chrono::system_clock::now().time_since_epoch() / milliseconds(1) +
                            id->ttl_millis());
}

// One call at a time.
struct Caller {
  Caller(Random r, std::uint64_t id) : random(r), client(id) {}

  Random random;
  const std::uint64_t client;  // 0: no request IDs
  std::uint64_t sequence = 0;
  std::uint64_t warm_up_calls = 0, warm_up_failures = 0;
  std::array<Samples, kKinds.size()> by_kind;
  std::map<std::string, std::uint64_t> errors;
  std::vector<Duration> longest;
  std::vector<std::uint64_t> succeeded;  // As long as `longest`.
};

class Run {
 public:
  Run(const Workload& workload, const DriverOptions& options) : workload_(workload), o_(options) {
    Random random(options.seed);
    // Calls may be those of an earlier run, but not their IDs: they would get its results.
    Random ids(OsSeed());
    for (int i = 0; i < o_.outstanding; ++i) {
      const std::uint64_t id = o_.request_ids ? ids.NextId() : 0;
      callers_.push_back(std::make_unique<Caller>(random.Fork(), id));
    }
  }

  Measured Go(const std::function<void()>& on_measuring) {
    begin_ = SteadyClock::now();
    measure_from_ = begin_ + o_.warm_up;
    if (o_.count == 0) stop_at_ = measure_from_ + o_.duration;
    const int connections = o_.connection_per_caller ? o_.outstanding : o_.connections;
    for (int i = 0; i < connections; ++i) channels_.push_back(Connect(o_, i));
    if (o_.rate == 0) running_ = o_.outstanding;
    std::thread pace([this] { o_.rate > 0 ? PaceAll() : ResumeAll(); });
    if (o_.rate == 0) {
      for (std::size_t i = 0; i < callers_.size(); ++i) Issue(i, SteadyClock::now());
    }
    std::this_thread::sleep_until(measure_from_);
    on_measuring();
    const IdleMeter idle;
    AwaitEnd();
    const double idle_percent = idle.Percent();
    on_measuring();
    pace.join();
    for (auto& channel : channels_) (void)channel->Stop(std::chrono::seconds(5));
    Measured measured = Collect();
    measured.idle_percent = idle_percent;
    return measured;
  }

 private:
  bool Stopping(TimePoint now) {
    // A stall that begins in the warm-up can hold every caller of a closed loop beyond a short run.
    const bool over = now >= stop_at_ && (o_.rate > 0 || answered_.load() > 0);
    return over || (o_.stop != nullptr && *o_.stop) ||
           (o_.count != 0 && answered_.load() >= o_.count);
  }

  void Record(Caller& caller, Kind kind, TimePoint from, const Status& status) {
    if (from < measure_from_) {
      ++(status.ok() ? caller.warm_up_calls : caller.warm_up_failures);
      return;
    }
    ++answered_;
    const TimePoint now = SteadyClock::now();
    if (status.ok()) {
      caller.by_kind[static_cast<std::size_t>(kind)].Add(now - from);
    } else {
      ++caller.errors[NameOf(status)];
    }
    const auto slice = static_cast<std::size_t>((now - measure_from_) / Measured::kSlice);
    if (caller.longest.size() <= slice) {
      caller.longest.resize(slice + 1);
      caller.succeeded.resize(slice + 1);
    }
    if (status.ok()) ++caller.succeeded[slice];
    caller.longest[slice] = std::max<Duration>(caller.longest[slice], now - from);
  }

  // ---- channels ----

  void Issue(std::size_t number, TimePoint due) {
    Caller& caller = *callers_[number];
    Kind kind{};
    std::uint64_t record = 0;
    v1::ClientCall call =
        workload_.Next(caller.random, caller.client, ++caller.sequence, &kind, &record);
    if (call.has_request()) SetExpiry(o_.request_ttl_millis, call.mutable_request());
    Channel& channel = *channels_[number % channels_.size()];
    const Status sent =
        channel.Call(std::move(call), o_.deadline,
                     [this, number, kind, record, due](const Status& status, std::string) {
                       if (!status.ok()) workload_.Failed(kind, record);
                       Record(*callers_[number], kind, due, status);
                       Next(number, status.ok());
                     });
    if (sent.ok()) return;
    workload_.Failed(kind, record);
    Record(caller, kind, due, sent);
    Next(number, false);
  }

  // A caller that was refused waits a little before it goes on: it would spin.
  void Next(std::size_t number, bool at_once) {
    const TimePoint now = SteadyClock::now();
    if (o_.rate > 0) return NextPaced(number, at_once, now);
    if (at_once && !Stopping(now)) return Issue(number, now);
    std::lock_guard lock(mutex_);
    if (Stopping(now)) {
      --running_;
    } else {
      resting_.push_back(number);
    }
    changed_.notify_all();
  }

  // A caller takes an overdue call itself. Waking the pacer for each reply would take the cores
  // from the system under test just when it is behind.
  void NextPaced(std::size_t number, bool at_once, TimePoint now) {
    std::unique_lock lock(mutex_);
    if (const TimePoint due = NextDue(); at_once && due <= now && !Stopping(due)) {
      ++issued_;
      lock.unlock();
      return Issue(number, due);
    }
    free_.push_back(number);
    --running_;
    if (free_.size() == 1 || (paced_ && running_ == 0)) changed_.notify_all();
  }

  // When the next call of an open loop is due. Requires `mutex_`.
  TimePoint NextDue() const {
    auto offset = std::chrono::duration_cast<Duration>(
        std::chrono::duration<double>(static_cast<double>(issued_) / o_.rate));
    if (o_.burst != Duration::zero()) offset -= offset % o_.burst;
    return begin_ + offset;
  }

  void ResumeAll() {
    std::unique_lock lock(mutex_);
    while (running_ > 0) {
      changed_.wait_for(lock, milliseconds(5));
      const std::vector<std::size_t> rested = std::move(resting_);
      resting_.clear();
      lock.unlock();
      for (const std::size_t number : rested) Issue(number, SteadyClock::now());
      lock.lock();
    }
  }

  void PaceAll() {
    std::unique_lock lock(mutex_);
    for (std::size_t i = 0; i < callers_.size(); ++i) free_.push_back(i);
    for (TimePoint due = NextDue(); !Stopping(due); due = NextDue()) {
      if (due > SteadyClock::now()) {
        lock.unlock();
        std::this_thread::sleep_until(due);
      } else if (free_.empty()) {
        changed_.wait(lock);
        continue;
      } else {
        const std::size_t number = free_.back();
        free_.pop_back();
        ++running_;
        ++issued_;
        lock.unlock();
        Issue(number, due);
      }
      lock.lock();
    }
    paced_ = true;
    changed_.notify_all();
  }

  void AwaitEnd() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return running_ == 0 && (o_.rate == 0 || paced_); });
    ended_ = SteadyClock::now();
  }

  Measured Collect() {
    Measured out;
    out.seconds = std::chrono::duration<double>(ended_ - measure_from_).count();
    for (const auto& channel : channels_) out.retries += channel->retries();
    for (const auto& caller : callers_) {
      for (std::size_t k = 0; k < out.by_kind.size(); ++k) {
        out.by_kind[k].Append(caller->by_kind[k]);
      }
      for (const auto& [why, times] : caller->errors) out.errors[why] += times;
      out.warm_up_calls += caller->warm_up_calls;
      out.warm_up_failures += caller->warm_up_failures;
      out.longest.resize(std::max(out.longest.size(), caller->longest.size()));
      out.succeeded.resize(out.longest.size());
      for (std::size_t i = 0; i < caller->longest.size(); ++i) {
        out.longest[i] = std::max(out.longest[i], caller->longest[i]);
        out.succeeded[i] += caller->succeeded[i];
      }
    }
    return out;
  }

  const Workload& workload_;
  const DriverOptions& o_;
  TimePoint begin_, measure_from_, stop_at_ = TimePoint::max(), ended_;
  std::vector<std::unique_ptr<Channel>> channels_;
  std::vector<std::unique_ptr<Caller>> callers_;
  std::atomic<std::uint64_t> answered_{0};

  std::mutex mutex_;
  std::condition_variable changed_;
  int running_ = 0;                   // closed loop: callers; open loop: calls in flight
  std::vector<std::size_t> resting_;  // callers that were refused
  std::vector<std::size_t> free_;     // open loop
  std::uint64_t issued_ = 0;          // open loop
  bool paced_ = false;
};

}  // namespace

Status DriverOptions::Check() const {
  if (routers.empty() && !connect) return InvalidArgument("there is no router to send calls to");
  if (outstanding < 1 || outstanding > 100'000) {
    return InvalidArgument("--outstanding is 1 to 100000");
  }
  if (connections < 1 || connections > 1000) return InvalidArgument("--connections is 1 to 1000");
  if (rate < 0) return InvalidArgument("--rate must not be below 0");
  return OkStatus();
}

Transport DriverOptions::EffectiveTransport() const {
  const bool bypassed = transport == Transport::kClient && (bypass_client || !request_ids);
  return bypassed ? Transport::kPipe : transport;
}

std::uint64_t Measured::calls() const {
  std::uint64_t out = 0;
  for (const Samples& samples : by_kind) out += samples.count();
  return out;
}

std::uint64_t Measured::failures() const {
  std::uint64_t out = 0;
  for (const auto& [why, times] : errors) out += times;
  return out;
}

double Measured::longest_millis() const {
  const auto found = std::max_element(longest.begin(), longest.end());
  return found == longest.end() ? 0 : std::chrono::duration<double, std::milli>(*found).count();
}

Samples Measured::All() const {
  Samples out;
  for (const Samples& samples : by_kind) out.Append(samples);
  return out;
}

Measured Drive(const Workload& workload, const DriverOptions& options,
               const std::function<void()>& on_measuring) {
  return Run(workload, options).Go(on_measuring);
}

BackgroundLoad::BackgroundLoad(const Workload& workload, DriverOptions options)
    : options_(std::move(options)) {
  options_.warm_up = Duration::zero();
  options_.duration = std::chrono::hours(24);
  options_.stop = &stop_;
  thread_ = std::thread([this, &workload] { measured_ = Drive(workload, options_, [] {}); });
}

BackgroundLoad::~BackgroundLoad() {
  if (thread_.joinable()) (void)Stop();
}

Measured BackgroundLoad::Stop() {
  stop_ = true;
  thread_.join();
  return std::move(measured_);
}

std::unique_ptr<Channel> Connect(const DriverOptions& options, int n) {
  if (options.connect) return options.connect(n);
  const std::string& router = options.routers[static_cast<std::size_t>(n) % options.routers.size()];
  const Transport transport = options.EffectiveTransport();
  if (transport == Transport::kClient) return ConnectClient(router, options.secret_directory);
  if (transport == Transport::kUnary) return ConnectUnary(router, options.credentials);
  return ConnectRouter(router, options.seed + static_cast<std::uint64_t>(n), options.credentials);
}

}  // namespace etalon::bench

#include "kube/lease/lease.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <utility>

#include "kube/api/json.h"

namespace etalon::kube {
namespace {

using nlohmann::json;
using std::chrono::seconds;

// 0 when there is none, or something else.
std::int64_t NumberIn(const json& lease, const char* field) {
  const auto spec = lease.find("spec");
  if (spec == lease.end()) return 0;
  const auto found = spec->find(field);
  if (found == spec->end() || !found->is_number_integer()) return 0;
  return std::clamp<std::int64_t>(found->get<std::int64_t>(), 0,
                                  std::numeric_limits<std::int32_t>::max());
}

}  // namespace

struct Lease::State final : std::enable_shared_from_this<Lease::State> {
  enum class Stage : std::uint8_t { kWanted, kHeld, kLost, kReleased };
  struct Record {  // the object, as it was last seen
    std::string version;
    std::string holder;
    Duration duration{};
    std::int64_t transitions = 0;
  };

  State(Client& of, const Clock& with_clock, WallTime with_wall_time, Executor& on,
        Random with_random, Logger& to, LeaseOptions with_options, std::function<void()> when_held,
        std::function<void()> when_lost)
      : client(of),
        clock(with_clock),
        wall_time(std::move(with_wall_time)),
        executor(on),
        random(with_random),
        log(to),
        options(std::move(with_options)),
        on_held(std::move(when_held)),
        on_lost(std::move(when_lost)) {}

  bool Held() const {
    return stage == Stage::kHeld && clock.Now() < renewed + options.renew_deadline;
  }
  bool IsOurs() const { return record.holder == options.identity; }
  bool IsFree() const {
    return record.holder.empty() || IsOurs() ||
           clock.Now() - seen >= std::max(options.duration, record.duration);
  }

  // One call is under way, or one timer is set that makes the next.

  void Next() {
    if (stage == Stage::kLost || stage == Stage::kReleased) return;
    IsOurs() ? Take() : Read();
  }

  void NextLater() { After(random.Between(options.retry, options.retry * 6 / 5), &State::Next); }

  void Read() { client.Get(kLeases, options.key, Then(&State::OnRead), Priority::kLease); }

  void OnRead(const Result<json>& lease) {
    if (lease.ok()) {
      See(*lease);
    } else if (lease.status().code() != Code::kNotFound) {
      failure = lease.status().message();
      log.Warning("lease_unreadable", {{"error", lease.status().message()}});
      return NextLater();
    }
    if (stage == Stage::kHeld && !IsOurs()) return Lose("another instance holds the lease");
    if (!IsFree()) {
      failure.clear();
      return NextLater();
    }
    // A lease that was deleted may still have a holder who has not noticed: its time must pass too.
    lease.ok() ? Take() : Make();
  }

  json Spec() {
    json spec = {{"holderIdentity", options.identity},
                 {"leaseDurationSeconds", std::chrono::ceil<seconds>(options.duration).count()},
                 {"renewTime", NewTime()}};
    if (!IsOurs()) {
      spec["acquireTime"] = spec["renewTime"];
      spec["leaseTransitions"] = record.transitions + 1;
    }
    return spec;
  }

  void Make() {
    sent = clock.Now();
    client.Create(kLeases,
                  {{"apiVersion", ApiVersion(kLeases)},
                   {"kind", kLeases.kind},
                   {"metadata", {{"namespace", options.key.ns}, {"name", options.key.name}}},
                   {"spec", Spec()}},
                  Then(&State::OnTaken), Priority::kLease);
  }

  // Renews it if it is ours.
  void Take() {
    sent = clock.Now();
    client.Patch(kLeases, options.key, {{"spec", Spec()}}, {"", record.version}, "",
                 Then(&State::OnTaken), Priority::kLease);
  }

  void OnTaken(const Result<json>& lease) {
    const Code code = lease.status().code();
    // Somebody was faster, or it was us, and the answer was lost.
    if (code == Code::kAborted || code == Code::kAlreadyExists || code == Code::kNotFound) {
      return Read();
    }
    if (!lease.ok()) {
      failure = lease.status().message();
      log.Warning("lease_not_renewed", {{"error", lease.status().message()}});
      return NextLater();
    }
    failure.clear();
    See(*lease);
    // Others count from when they saw the change, which was not before it was sent.
    renewed = sent;
    NextLater();
    if (stage == Stage::kHeld || clock.Now() >= renewed + options.renew_deadline) return;
    stage = Stage::kHeld;
    log.Info("lease_held", {{"identity", options.identity}});
    Guard();
    on_held();  // the last thing, as all callbacks: it may destroy the lease
  }

  void See(const json& lease) {
    const std::string& version = TextAt(lease, {"metadata", "resourceVersion"});
    if (version == record.version) return;
    record = {version, TextAt(lease, {"spec", "holderIdentity"}),
              seconds(NumberIn(lease, "leaseDurationSeconds")),
              NumberIn(lease, "leaseTransitions")};
    seen = clock.Now();
  }

  void Guard() { After(renewed + options.renew_deadline - clock.Now(), &State::CheckRenewed); }
  void CheckRenewed() {
    if (stage != Stage::kHeld) return;
    Held() ? Guard() : Lose("the lease could not be renewed in time");
  }

  void Lose(std::string_view why) {
    stage = Stage::kLost;
    log.Error("lease_lost", {{"why", why}, {"holder", record.holder}});
    on_lost();
  }

  void Release(UniqueFunction<void()> done) {
    stage = Stage::kReleased;
    on_released = std::move(done);
    After(options.renew_deadline / 2, &State::Released);
    if (!under_way) GiveUp();
  }

  void GiveUp() {
    if (!IsOurs()) return After({}, &State::Released);
    const json spec = {{"holderIdentity", nullptr}, {"renewTime", NewTime()}};
    client.Patch(
        kLeases, options.key, {{"spec", spec}}, {"", record.version}, "",
        [weak = weak_from_this()](const Result<json>&) {
          if (const auto self = weak.lock()) self->Released();
        },
        Priority::kLease);
  }

  void Released() {
    UniqueFunction<void()> done = std::move(on_released);
    if (done) done();
  }

  // Grows with each write, whatever the wall clock does: a write that changes nothing would be no
  // sign of life.
  std::string NewTime() {
    written_time = std::max(wall_time(), written_time + std::chrono::microseconds(1));
    return MicroTimeText(written_time);
  }

  Client::Done Then(void (State::*step)(const Result<json>&)) {
    under_way = true;
    return [weak = weak_from_this(), step](const Result<json>& lease) {
      const auto self = weak.lock();
      if (self == nullptr) return;
      self->under_way = false;
      if (self->stage == Stage::kLost) return;
      if (self->stage != Stage::kReleased) return (self.get()->*step)(lease);
      if (lease.ok()) self->See(*lease);
      self->GiveUp();
    };
  }

  void After(Duration wait, void (State::*step)()) {
    executor.PostAt(clock.Now() + wait, [weak = weak_from_this(), step] {
      if (const auto self = weak.lock()) (self.get()->*step)();
    });
  }

  Client& client;
  const Clock& clock;
  const WallTime wall_time;
  Executor& executor;
  Random random;
  Logger& log;
  const LeaseOptions options;
  const std::function<void()> on_held;
  const std::function<void()> on_lost;

  Stage stage = Stage::kWanted;
  Record record;
  std::string failure = "the Lease has not been read yet";
  SteadyTime seen;     // when the record changed last
  SteadyTime sent;     // the write that is under way
  SteadyTime renewed;  // when the last write that succeeded was sent
  bool under_way = false;
  std::chrono::microseconds written_time{0};
  UniqueFunction<void()> on_released;
};

Lease::Lease(Client& client, const Clock& clock, WallTime wall_time, Executor& executor,
             Random random, Logger& log, LeaseOptions options, std::function<void()> on_held,
             std::function<void()> on_lost)
    : state_(std::make_shared<State>(client, clock, std::move(wall_time), executor, random, log,
                                     std::move(options), std::move(on_held), std::move(on_lost))) {}
Lease::~Lease() = default;

void Lease::Start() { state_->Next(); }
bool Lease::held() const { return state_->Held(); }
const std::string& Lease::failure() const { return state_->failure; }
void Lease::Release(UniqueFunction<void()> done) { state_->Release(std::move(done)); }

}  // namespace etalon::kube

#include "kube/informer/reflector.h"

#include <algorithm>
#include <map>
#include <utility>

#include "kube/api/answer.h"
#include "kube/api/json.h"
#include "kube/informer/event.h"

namespace etalon::kube {

using nlohmann::json;

struct Reflector::State final : WatchSink, std::enable_shared_from_this<Reflector::State> {
  // An own write that the store has before the watch tells of it.
  struct Own {
    std::uint64_t version;
    std::uint64_t list;  // number of the list that was under way; 0: none
  };

  State(Client& of, const Clock& with_clock, Executor& on, Random with_random,
        ReflectorOptions with_options, Store& into)
      : client(of),
        clock(with_clock),
        executor(on),
        random(with_random),
        options(std::move(with_options)),
        store(&into),
        backoff(options.first_retry, options.last_retry) {}

  bool Stale() const { return !synced || clock.Now() - heard > options.idle + options.last_retry; }

  // A list that succeeds does not end a failure, since the watch may need another permission. A
  // watch that works may be silent, so it counts once it has lasted a moment.
  bool Recovered() const { return listening && clock.Now() - watch_began >= options.first_retry; }

  // A list: all pages are of one version, and whatever was written before it began is in it.

  void List() {
    watch.reset();
    ++counters.lists;
    listing = true;
    list_version = 0;
    store->Begin();
    AskPage("");
  }

  void AskPage(const std::string& after) {
    std::string query = "limit=" + std::to_string(options.page);
    if (!after.empty()) query += "&continue=" + Encoded(after);
    client.List(options.resource, options.ns, Selecting(query),
                [weak = weak_from_this()](const Result<json>& page) {
                  const auto self = weak.lock();
                  if (self != nullptr && self->store != nullptr) self->OnPage(page);
                });
  }

  void OnPage(const Result<json>& page) {
    if (!page.ok()) return Retry(page.status(), {}, &State::List);
    const json& list = *page;
    if (list_version == 0) list_version = VersionOf(list);
    const auto items = list.find("items");
    if (list_version == 0 || items == list.end()) {
      return Retry(DataLoss("list response has no items or no resourceVersion"), {}, &State::List);
    }
    if (items->is_array()) {  // null: there are none
      for (const json& object : *items) Count(store->Add(object));
    }
    const std::string& more = TextAt(list, {"metadata", "continue"});
    if (!more.empty()) return AskPage(more);
    FinishList();
  }

  void FinishList() {
    // Own writes that came back before this list began are in it, or gone.
    std::erase_if(own, [&](const auto& one) {
      return one.second.list != counters.lists || one.second.version <= list_version;
    });
    for (const auto& [key, write] : own) store->Keep(key);
    listing = false;
    synced = true;
    seen = list_version;
    heard = clock.Now();
    After({}, &State::Watch);
    store->Commit();
  }

  // A watch from there on.

  void Watch() {
    watch.reset();
    ++counters.watches;
    listening = true;
    watch_began = clock.Now();
    watch_from = seen;
    const auto end = std::chrono::duration_cast<std::chrono::seconds>(
        random.Between(options.watch_min, options.watch_max));
    watch =
        client.Watch(options.resource, options.ns,
                     Selecting("allowWatchBookmarks=true&resourceVersion=" + std::to_string(seen) +
                               "&timeoutSeconds=" + std::to_string(end.count())),
                     options.idle, *this);
  }

  void OnLine(std::string line) override {
    if (!listening) return;
    const auto self = shared_from_this();
    Result<WatchEvent> event = ParseEvent(line);
    if (!event.ok()) {
      // What was in a line that cannot be read is not known: only a list tells.
      if (event.status().code() == Code::kDataLoss) ++counters.undecodable;
      return Resume(event.status(), {});
    }
    heard = clock.Now();
    OnEvent(*event);
  }

  void OnEvent(const WatchEvent& event) {
    if (event.version < seen) return;  // told before
    seen = event.version;
    const auto write = own.find(event.key);
    const std::uint64_t own_version = write == own.end() ? 0 : write->second.version;
    std::erase_if(own, [&](const auto& one) { return one.second.version <= seen; });
    switch (event.kind) {
      case WatchEvent::Kind::kBookmark:
        return;
      case WatchEvent::Kind::kPut:
        ++counters.events;
        if (event.version > own_version) Count(store->Put(event.object));
        return;
      case WatchEvent::Kind::kRemoved:
        ++counters.events;
        if (event.version >= own_version) store->Remove(event.key);
        return;
    }
  }

  void OnEnd(HttpOutcome outcome) override {
    if (!listening) return;
    const Status status = StatusOf(outcome);
    if (!status.ok()) return Resume(status, outcome.response.retry_after);
    failure.clear();
    // Its time was up, which is nothing to wait for, unless the server ends each watch at once.
    listening = false;
    heard = clock.Now();
    const bool worked = seen != watch_from || heard - watch_began >= options.first_retry;
    After(worked ? Duration::zero() : backoff.Next(random), &State::Watch);
  }

  // After a watch that failed: from the same version if that can help.
  void Resume(const Status& why, std::optional<Duration> retry_after) {
    if (Recovered()) failure.clear();
    listening = false;
    if (clock.Now() - watch_began >= options.last_retry) backoff.Reset();
    // A healthy server may send no bookmarks for a kind that does not change. So a silent watch is
    // no failure unless the next list fails too.
    const bool mute = heard <= watch_began && clock.Now() - watch_began >= options.idle;
    if (mute) return After(backoff.Next(random), &State::List);
    const bool same = why.code() == Code::kUnavailable && !Stale();
    Retry(why, retry_after, same ? &State::Watch : &State::List);
  }

  void TakeOver(const json& object) {
    const std::uint64_t version = VersionOf(object);
    // What the watch has passed is in the store, or was replaced, or is gone.
    if (!synced || version <= seen) return;
    Own& write = own[KeyOf(object)];
    if (write.version >= version) return;
    write = {version, listing ? counters.lists : 0};
    Count(store->Put(object));
  }

  // `status` of the store; it may have destroyed the reflector.
  void Count(const Status& status) {
    if (status.ok()) return;
    ++counters.undecodable;
    counters.last_failure = status.message();
  }

  void Retry(const Status& why, std::optional<Duration> retry_after, void (State::*step)()) {
    counters.last_failure = why.message();
    // An expired resourceVersion is routine, and the next list repairs it.
    if (why.code() != Code::kOutOfRange && std::exchange(failure, why.message()) != why.message() &&
        options.on_failure) {
      options.on_failure(failure);
    }
    const Duration told = std::min(retry_after.value_or(Duration::zero()), options.last_retry);
    After(std::max(backoff.Next(random), told), step);
  }

  void After(Duration wait, void (State::*step)()) {
    executor.PostAt(clock.Now() + wait, [weak = weak_from_this(), step] {
      const auto self = weak.lock();
      if (self != nullptr && self->store != nullptr) (self.get()->*step)();
    });
  }

  std::string Selecting(std::string query) const {
    if (!options.label_selector.empty()) {
      query += "&labelSelector=" + Encoded(options.label_selector);
    }
    if (!options.name.empty())
      query += "&fieldSelector=" + Encoded("metadata.name=" + options.name);
    return query;
  }

  Client& client;
  const Clock& clock;
  Executor& executor;
  Random random;
  const ReflectorOptions options;
  Store* store;  // null: the reflector is gone
  Backoff backoff;
  ReflectorCounters counters;

  std::string failure;
  bool synced = false;
  SteadyTime heard;              // the server's last word
  std::uint64_t seen = 0;        // the store has all changes up to this version
  std::map<ObjectKey, Own> own;  // newer than `seen`

  bool listing = false;
  std::uint64_t list_version = 0;

  std::unique_ptr<WatchHandle> watch;
  bool listening = false;  // else what still comes is of a watch that was given up
  SteadyTime watch_began;
  std::uint64_t watch_from = 0;
};

Reflector::Reflector(Client& client, const Clock& clock, Executor& executor, Random random,
                     ReflectorOptions options, Store& store)
    : state_(std::make_shared<State>(client, clock, executor, random, std::move(options), store)) {}

Reflector::~Reflector() {
  state_->store = nullptr;
  state_->listening = false;
  state_->watch.reset();
}

void Reflector::Start() { state_->List(); }
bool Reflector::synced() const { return state_->synced; }
bool Reflector::stale() const { return state_->Stale(); }
std::string Reflector::failure() const { return state_->Recovered() ? "" : state_->failure; }
void Reflector::TakeOver(const json& object) {
  const std::shared_ptr<State> state = state_;
  state->TakeOver(object);
}
const ReflectorCounters& Reflector::counters() const { return state_->counters; }

}  // namespace etalon::kube

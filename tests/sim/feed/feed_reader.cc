#include "sim/feed/feed_reader.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "common/check.h"
#include "router/watch/confirmation.h"
#include "router/watch/watcher.h"

namespace etalon::sim {
namespace {

constexpr Duration kLongestBreak = std::chrono::seconds(2);
constexpr Duration kReconnectPause = std::chrono::milliseconds(200);

}  // namespace

FeedReader::FeedReader(Collection& collection, const LinkedWrites& writes, LostHistory& losses,
                       Counts& counts, Options options)
    : collection_(collection),
      writes_(writes),
      losses_(losses),
      counts_(counts),
      options_(std::move(options)),
      random_(collection.world().random().Fork()) {}

void FeedReader::Fail(const std::string& what) {
  if (failure_.empty()) failure_ = fmt::format("the watcher of {}: {}", options_.name, what);
}

void FeedReader::SetMode(Mode mode) {
  mode_ = mode;
  ++mode_changes_;
  watch_.SetDelays(mode == Mode::kErratic);
  if (mode == Mode::kStopped) {
    watch_.Close();
    confirmation_.Close();
  } else if (mode == Mode::kSteady) {
    Connect();
  } else {
    ConnectAfter(random_.Between(Duration::zero(), kLongestBreak / 4));
    ActLater();
  }
}

void FeedReader::ActLater() {
  collection_.world().After(random_.Between(Duration::zero(), 2 * kLongestBreak),
                            [this, changes = mode_changes_] {
                              if (changes != mode_changes_) return;
                              Act();
                              ActLater();
                            });
}

void FeedReader::Act() {
  if (!stream_ || stream_->scanning) return;
  const Duration pause = random_.Between(Duration::zero(), kLongestBreak);
  if (options_.restarts && !losses_.rewritten() && random_.Chance(2, 3)) {
    DiscardToken();
    Reconnect();
  } else if (random_.Chance(1, 2)) {
    watch_.Stall(pause);
  } else {
    watch_.Close();
    ConnectAfter(pause);
  }
}

void FeedReader::Reconnect() {
  watch_.Close();
  Connect();
}

void FeedReader::ConnectAfter(Duration delay) {
  collection_.world().After(delay, [this] { Connect(); });
}

void FeedReader::Connect() {
  if (mode_ == Mode::kStopped || watch_.is_open() || (stream_ && stream_->scanning)) return;
  auto watcher = router::Watcher::Create(request_);
  if (!watcher.ok()) return Fail("its request is rejected: " + watcher.status().ToString());
  if (stream_) ++counts_.resumes;
  unavailable_.clear();
  watch_.Open(*std::move(watcher), {.on_message =
                                        [this](const std::string& bytes) {
                                          api::v1::WatchResponse response;
                                          ETALON_CHECK(response.ParseFromString(bytes),
                                                       "a response can be parsed");
                                          // The connection can break while a response is in flight.
                                          if (mode_ == Mode::kErratic && random_.Chance(1, 100))
                                            return Reconnect();
                                          OnResponse(response);
                                        },
                                    .on_end = [this](const Status& status) { OnEnd(status); },
                                    .on_step =
                                        [this](const v1::ClientResponse& step) {
                                          losses_.NoteTopology(step.watch().topology());
                                        }});
}

void FeedReader::OnResponse(const api::v1::WatchResponse& response) {
  request_.set_resume_token(response.resume_token());
  unavailable_.assign(response.unavailable_shards().begin(), response.unavailable_shards().end());
  if (response.confirm()) Confirm();
  if (!stream_) {
    if (!response.events().empty()) Fail("its first response has events");
    return Begin();
  }
  for (const api::v1::ChangeEvent& event : response.events()) CheckEvent(event);
  if (stream_->mirror) stream_->mirror->Apply(response);
}

void FeedReader::Begin() {
  ++counts_.starts;
  stream_ = Stream{.first_token = request_.resume_token(),
                   .horizon = writes_.last_number(),
                   .scanning = options_.mirrors,
                   .wants_mirror = options_.mirrors};
  if (!options_.mirrors) return;
  watch_.Close();
  ScanCollection(collection_, [this](const ScannedRecords& records) {
    stream_->scanning = false;
    if (stream_->wants_mirror) {
      stream_->mirror.emplace(options_.selection, collection_.bucket_count(), records);
    }
    Connect();
  });
}

void FeedReader::DropMirror() {
  if (!stream_) return;
  stream_->wants_mirror = false;
  stream_->mirror.reset();
}

void FeedReader::CheckEvent(const api::v1::ChangeEvent& event) {
  ++counts_.events;
  const LinkedWrites::Match match = writes_.Identify(event, options_.selection);
  if (!match.problem.empty()) return Fail("an event " + match.problem);
  if (match.number == 0 || !stream_->gap.empty()) return;
  collection_.world().Mix(match.number);
  const auto [head, is_first] = stream_->heads.try_emplace(match.key, match.number);
  const std::uint64_t previous = std::exchange(head->second, match.number);
  if (is_first ? match.parent <= stream_->horizon : match.parent == previous) return;
  stream_->gap =
      fmt::format("write {} of key {} followed {}, but it arrives {}", match.number, match.key,
                  match.parent, is_first ? "first" : fmt::format("after {}", previous));
  if (!losses_.rewritten()) Fail(stream_->gap);
}

void FeedReader::Confirm() {
  auto pager = router::Confirmation::Create(request_);
  if (!pager.ok()) return Fail("it cannot confirm: " + pager.status().ToString());
  confirmation_.Open(*std::move(pager), {.on_end = [this](const Status& status) {
    if (status.ok() || status.code() == Code::kUnavailable) return;
    Fail("its confirmation fails: " + status.ToString());
  }});
}

void FeedReader::OnEnd(const Status& status) {
  last_end_ = status.ToString();
  if (status.code() != Code::kUnavailable &&
      !losses_.Explains(status.reason(), request_, stream_ ? stream_->first_token : "")) {
    return Fail("it fails although no history was lost: " + last_end_);
  }
  if (status.reason() == Reason::kCursorExpired || status.reason() == Reason::kHistoryChanged) {
    ++(status.reason() == Reason::kCursorExpired ? counts_.expired : counts_.changed);
    if (stream_ && !stream_->gap.empty()) ++counts_.late;
    DiscardToken();
  }
  ConnectAfter(kReconnectPause);
}

void FeedReader::DiscardToken() {
  stream_.reset();
  request_.clear_resume_token();
}

bool FeedReader::HasReached(std::size_t key, std::uint64_t number) const {
  if (!SelectsKey(request_, collection_.bucket_count(), writes_.keys()[key].sharding_key)) {
    return true;
  }
  if (!stream_) return false;
  const auto head = stream_->heads.find(key);
  return number <= (head == stream_->heads.end() ? stream_->horizon : head->second);
}

std::string FeedReader::Compare(const ScannedRecords& records) const {
  if (!stream_) return "it does not start: " + last_end_;
  if (stream_->scanning) return "its scan does not end";
  if (!stream_->gap.empty()) return "it continues after a gap: " + stream_->gap;
  const std::vector<std::uint64_t> stored = writes_.HeadsIn(records);
  for (std::size_t key = 0; key < stored.size(); ++key) {
    const auto head = stream_->heads.find(key);
    const bool has_none = head == stream_->heads.end();
    if (has_none ? HasReached(key, stored[key]) : head->second == stored[key]) continue;
    return fmt::format("key {} is at write {}, but its last event is {}", key, stored[key],
                       has_none ? 0 : head->second);
  }
  if (!stream_->mirror) return "";
  return stream_->mirror->Compare(Mirror(request_, collection_.bucket_count(), records));
}

}  // namespace etalon::sim

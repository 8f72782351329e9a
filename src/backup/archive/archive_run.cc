#include "backup/archive/archive_run.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <utility>
#include <vector>

#include "backup/archive/seal_chain.h"
#include "backup/journal/cut.h"
#include "backup/repository/catalog.h"
#include "backup/retrier.h"
#include "proto/archiver.h"

namespace etalon::backup {
namespace {

// Reading often spreads the work, and finds the entries still in the storages' memory.
constexpr Duration kPollPause = std::chrono::seconds(1);
constexpr Duration kPollPausePerShard = std::chrono::milliseconds(20);
// A follower learns of a commit a moment after its leader.
constexpr Duration kFirstCatchUpPause = std::chrono::milliseconds(10);
constexpr Duration kLongestCatchUp = std::chrono::seconds(5);

v1::Topology WithoutReplicas(v1::Topology topology) {
  for (v1::ShardInfo& shard : *topology.mutable_shards()) shard.clear_replicas();
  topology.clear_distances();
  return topology;
}

// A leader on older disks has a cursor that the archive only seems to have reached. A higher one is
// safe, because reading up to it verifies the history.
bool IsRolledBack(const v1::JournalCursor& leader, const v1::WatchPosition& position) {
  const auto own = std::ranges::find(position.cursors(), leader.shard(), &v1::JournalCursor::shard);
  if (own == position.cursors().end() || !own->has_history()) return false;
  const std::uint64_t reached = own->history().last_index();
  return leader.history().last_index() < reached ||
         (leader.history().last_index() == reached &&
          leader.history().digest() != own->history().digest());
}

}  // namespace

ArchiveRun::ArchiveRun(const Context& context)
    : context_(context),
      layout_(CollectionId(context.finder.topology()->collection()), context.finder.deployment()),
      sink_([this](ShardUid shard, v1::JournalResponse& page) {
        return writer_->Add(shard, page);
      }) {}

Status ArchiveRun::Open() {
  ETALON_ASSIGN_OR_RETURN(const auto seals, ListNewestSeals(context_.store, layout_));
  if (!seals.empty()) head_ = seals.back().name;
  for (std::vector<ListedSeal> chain = ChainOf(seals); !chain.empty(); chain.pop_back()) {
    Result<v1::Seal> seal = ReadSeal(context_.store, layout_, chain.back());
    if (seal.status().code() == Code::kDataLoss) {
      context_.runtime.OnWarning(seal.status());
      continue;
    }
    ETALON_ASSIGN_OR_RETURN(last_, std::move(seal));
    last_id_ = chain.back().name.id;
    ETALON_ASSIGN_OR_RETURN(reader_,
                            JournalReader::Resume(context_.replicas, context_.finder, last_.to()));
    break;
  }
  return OkStatus();
}

Status ArchiveRun::SealInterval(SteadyTime seal_at) {
  if (!unstored_) {
    problem_.clear();
    writer_.emplace(context_.store, layout_,
                    SealName{head_.number + 1, context_.runtime.RandomId(), last_id_},
                    context_.options.segment_bytes);
    Result<v1::Seal> seal = reader_ ? ContinueWindow(seal_at) : BeginWindow();
    if (!seal.ok()) {
      writer_->Discard();
      return seal.status();
    }
    unstored_ = *std::move(seal);
  }
  return Store();
}

Result<v1::Seal> ArchiveRun::BeginWindow() {
  const std::int64_t asked_millis = context_.runtime.UnixMillis();
  v1::Seal seal;
  ETALON_ASSIGN_OR_RETURN(*seal.mutable_to(), TakeCut(context_.storages, context_.finder,
                                                      context_.runtime, context_.options.interval));
  ETALON_ASSIGN_OR_RETURN(reader_,
                          JournalReader::Resume(context_.replicas, context_.finder, seal.to()));
  ETALON_RETURN_IF_ERROR(reader_->FollowTopology(sink_));
  *seal.mutable_window_from() = *seal.mutable_from() = *seal.mutable_to() = reader_->Position();
  seal.set_window(writer_->name().id);
  seal.set_sealed_millis(static_cast<std::uint64_t>(context_.runtime.UnixMillis()));
  *seal.mutable_topology() = WithoutReplicas(*reader_->topology());
  marks_ = LeaderMarks();
  marks_.Add(Cut::Of(seal.to()).indexes, asked_millis);
  marks_.Describe(v1::Seal(), &seal);
  hurried_ = false;
  return seal;
}

Result<v1::Seal> ArchiveRun::ContinueWindow(SteadyTime seal_at) {
  const Status read = ReadInterval(seal_at);
  if (!read.ok() && !EndsReading(read)) return read;
  const std::int64_t sealed_millis = context_.runtime.UnixMillis();
  ETALON_ASSIGN_OR_RETURN(v1::Seal seal, writer_->Finish());
  seal.set_window(last_.window());
  seal.set_sealed_millis(static_cast<std::uint64_t>(sealed_millis));
  *seal.mutable_window_from() = last_.window_from();
  *seal.mutable_from() = last_.to();
  const bool has_read = reader_->topology() != nullptr;
  *seal.mutable_to() = has_read ? reader_->Position() : last_.to();
  *seal.mutable_topology() = has_read ? WithoutReplicas(*reader_->topology()) : last_.topology();
  if (const std::vector<std::string> behind = marks_.Describe(last_, &seal); !behind.empty()) {
    problem_ = "the archive is behind for " + absl::StrJoin(behind, ", ");
    if (!reader_->failures().empty())
      problem_ += ": " + reader_->failures().begin()->second.message();
  }
  if (const Status added = AddFunctions(&seal); !added.ok() && problem_.empty()) {
    problem_ = "the stored functions are not archived: " + added.message();
  }
  hurried_ = IsFull() || !read.ok();
  if (!read.ok()) {
    problem_ = "the window of recoverable times has ended: " + read.message();
    reader_.reset();
  }
  return seal;
}

Status ArchiveRun::ReadInterval(SteadyTime seal_at) {
  Runtime& runtime = context_.runtime;
  const Duration poll_pause = std::max<Duration>(
      kPollPause, kPollPausePerShard * context_.finder.topology()->shards_size());
  do {
    ETALON_RETURN_IF_ERROR(runtime.Interrupted());
    ETALON_ASSIGN_OR_RETURN(const bool more, reader_->Read(sink_));
    if (!more) runtime.Sleep(std::clamp<Duration>(seal_at - runtime.Now(), {}, poll_pause));
  } while (runtime.Now() < seal_at && !IsFull());

  ETALON_ASSIGN_OR_RETURN(const auto goals, AskLeaders());
  const SteadyTime end = runtime.Now() + std::min(context_.options.interval / 2, kLongestCatchUp);
  // The first read also covers the shards without a leader.
  ETALON_ASSIGN_OR_RETURN(bool more, reader_->Read(sink_));
  for (Duration pause = kFirstCatchUpPause; runtime.Now() < end && !IsFull();) {
    const v1::WatchPosition position = reader_->Position();
    if (Cut::Of(position).Includes({.topology_version = 0, .indexes = goals})) break;
    if (!more)
      runtime.Sleep(std::min<Duration>(std::exchange(pause, 2 * pause), end - runtime.Now()));
    ETALON_RETURN_IF_ERROR(runtime.Interrupted());
    ETALON_ASSIGN_OR_RETURN(more, reader_->Read(sink_, &goals));
  }
  return OkStatus();
}

Result<std::map<ShardUid, std::uint64_t>> ArchiveRun::AskLeaders() {
  ETALON_RETURN_IF_ERROR(reader_->FollowTopology(sink_));
  std::vector<v1::JournalRequest> requests;
  for (const v1::ShardInfo& shard : reader_->topology()->shards()) {
    requests.emplace_back().set_kind(v1::JournalRequest::START);
    requests.back().mutable_cursor()->set_shard(shard.uid());
  }
  const std::int64_t asked_millis = context_.runtime.UnixMillis();
  const std::vector<Result<v1::JournalResponse>> responses = context_.replicas.Send(requests);
  // The storages may have other addresses by now.
  if (!std::ranges::all_of(responses, [](const auto& each) { return each.ok(); })) {
    (void)context_.finder.AskSeeds();
  }
  ETALON_RETURN_IF_ERROR(reader_->FollowTopology(sink_));
  std::map<ShardUid, std::uint64_t> indexes;
  const v1::WatchPosition reached = reader_->Position();
  Cut position = Cut::Of(reached);
  for (std::size_t i = 0; i < requests.size(); ++i) {
    const ShardUid shard(requests[i].cursor().shard());
    const Result<v1::JournalResponse>& response = responses[i];
    if (response.status().reason() == Reason::kUnformed && position.indexes[shard] == 0)
      indexes[shard] = 0;
    // Such a leader may have sent buckets to a shard that is not known here.
    if (!response.ok() || response->topology_version() > reader_->topology()->version()) continue;
    if (IsRolledBack(response->cursor(), reached)) continue;
    indexes[shard] = response->cursor().history().last_index();
  }
  marks_.Add(indexes, asked_millis);
  return indexes;
}

Status ArchiveRun::AddFunctions(v1::Seal* seal) {
  const std::optional<v1::ReplicaInfo>& leader = context_.replicas.some_leader();
  if (!leader) return OkStatus();
  ETALON_ASSIGN_OR_RETURN(const v1::InfoResponse info, context_.finder.Ask(*leader));
  if (functions_version_ >= info.functions_version()) return OkStatus();
  ETALON_ASSIGN_OR_RETURN(*seal->mutable_functions(),
                          context_.storages.Functions(*leader, kControlTimeout));
  functions_version_ = info.functions_version();
  return OkStatus();
}

Status ArchiveRun::Store() {
  ObjectStore& store = context_.store;
  const SealName name = writer_->name();
  ETALON_ASSIGN_OR_RETURN(std::vector<ListedSeal> seals, ListNewestSeals(store, layout_));
  const auto head = [&seals] { return seals.empty() ? SealName() : seals.back().name; };
  if (head() == head_) {
    ETALON_ASSIGN_OR_RETURN(const std::string stored, EncodeSeal(*unstored_));
    may_be_stored_ = true;
    ETALON_RETURN_IF_ERROR(store.Put(layout_.PathOf(name), stored));
    ETALON_ASSIGN_OR_RETURN(seals, ListNewestSeals(store, layout_));
  }
  v1::Seal seal = *std::exchange(unstored_, std::nullopt);
  if (head() != name) {
    if (!may_be_stored_) writer_->Discard();
    return Aborted(Reason::kNone, "another archiver has written a seal");
  }
  may_be_stored_ = false;
  head_ = name;
  last_id_ = name.id;
  last_ = std::move(seal);
  if (SettlesPredecessor(name, seals) && last_.window() != name.id) Confirm();
  return OkStatus();
}

// A failure only delays the removal of a retired shard, until the next seal.
void ArchiveRun::Confirm() {
  std::vector<v1::JournalRequest> requests;
  for (const v1::JournalCursor& cursor : last_.from().cursors()) {
    if (!cursor.has_history() || context_.replicas.IsBackingOff(ShardUid(cursor.shard()))) continue;
    v1::JournalRequest& request = requests.emplace_back();
    request.set_kind(v1::JournalRequest::CONFIRM);
    request.set_consumer(kArchiverConsumer);
    *request.mutable_cursor() = cursor;
  }
  context_.replicas.Send(requests);
}

}  // namespace etalon::backup

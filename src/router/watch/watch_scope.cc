#include "router/watch/watch_scope.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "common/bytes.h"
#include "common/crc32c.h"
#include "common/deployment.h"
#include "common/text/utf8.h"
#include "proto/api_mapping.h"
#include "proto/archiver.h"
#include "proto/elements.h"
#include "proto/functions.h"
#include "proto/spaces.h"

namespace etalon::router {
namespace {

// A token is be16(version), be32(CRC-32C of the rest) and a v1::WatchPosition. Applications store
// tokens, so each version must stay readable. Scans and map calls use version 1.
constexpr std::uint16_t kWatchTokenVersion = 0x5701;

// A token cannot point into a journal entry, so the entry's events must fit into one message of
// 64 MiB, beside the earlier events of the batch and the token.
constexpr std::size_t kMaxEntryEventBytes = std::size_t{60} << 20U;

// Readers recover from a gap by themselves. A message that is too large would block them forever.
Status EventsTooLarge() {
  return FailedPrecondition(
      Reason::kCursorExpired,
      fmt::format("changes that were applied together exceed the {} MiB of a batch, in which each "
                  "delete_all is repeated for every selected space. Start without a token, and "
                  "scan again",
                  kMaxEntryEventBytes >> 20U));
}

Status CheckWatchRequest(const api::v1::WatchRequest& request) {
  if (request.ByteSizeLong() > kMaxApiRequestBytes) {
    return InvalidArgument("the watch's key, spaces and token are too large", Reason::kTooLarge);
  }
  if (request.parts() > WatchScope::kMaxParts || request.part() >= std::max(request.parts(), 1U)) {
    return InvalidArgument(
        fmt::format("part {} of {} does not exist: parts count from 0, and there are at most {}",
                    request.part(), request.parts(), WatchScope::kMaxParts));
  }
  if (request.has_sharding_key() && (request.parts() > 1 || !request.consumer().empty())) {
    return InvalidArgument("a watch of one sharding key cannot have parts or a consumer");
  }
  // A confirmation under that name would release a retired shard before it is archived.
  if (request.consumer() == kArchiverConsumer) {
    return InvalidArgument(
        fmt::format("only the archiver can be the consumer {}", kArchiverConsumer));
  }
  return OkStatus();
}

void SetApiKey(v1::JournalOwner& owner, v1::KeyType type, api::v1::ShardingKey* out) {
  std::string_view bytes = owner.sharding_key();
  std::uint64_t number = 0;
  if (!owner.has_sharding_key()) {
    out->set_routing_value(owner.routing_value());
  } else if (type == v1::KEY_TYPE_INT64 && GetLe64(&bytes, &number)) {
    out->set_int_(static_cast<std::int64_t>(number));
  } else if (text::IsUtf8(bytes)) {
    out->set_text(std::move(*owner.mutable_sharding_key()));
  } else {
    out->set_raw(std::move(*owner.mutable_sharding_key()));
  }
}

void SetApiAction(v1::JournalChange& change, api::v1::RecordChange* out) {
  if (change.kind() == v1::JournalChange::DELETE_RANGE) {
    out->mutable_delete_range()->set_start(change.key());
    out->mutable_delete_range()->set_end(change.value());
    return;
  }
  out->set_key(change.key());
  if (change.kind() == v1::JournalChange::PUT) {
    out->set_put(std::move(*change.mutable_value()));
    out->set_expires_at_millis(change.expires_at_millis());
  } else if (change.kind() == v1::JournalChange::EXPIRED) {
    out->set_expired(true);
  } else {
    out->set_delete_(true);
  }
}

}  // namespace

std::string SealWatchToken(const v1::WatchPosition& position) {
  const std::string content = position.SerializeAsString();
  std::string token;
  PutBe16(&token, kWatchTokenVersion);
  PutBe32(&token, Crc32c(content));
  return token + content;
}

Result<v1::WatchPosition> OpenWatchToken(std::string_view token) {
  std::uint16_t version = 0;
  std::uint32_t checksum = 0;
  v1::WatchPosition position;
  if (GetBe16(&token, &version) && version == kWatchTokenVersion && GetBe32(&token, &checksum) &&
      checksum == Crc32c(token) &&
      position.ParseFromArray(token.data(), static_cast<int>(token.size())) &&
      position.collection() != 0) {
    return position;
  }
  return InvalidArgument(
      "resume_token is damaged, truncated or not from Watch: pass the bytes of a token unchanged");
}

Result<WatchScope> WatchScope::Create(const api::v1::WatchRequest& request) {
  ETALON_RETURN_IF_ERROR(CheckWatchRequest(request));
  WatchScope scope;
  scope.consumer_ = request.consumer();
  scope.filter_.set_part(request.part());
  scope.filter_.set_parts(std::max(request.parts(), 1U));
  const std::set<std::string> spaces(request.spaces().begin(), request.spaces().end());
  scope.step_.mutable_spaces()->Add(spaces.begin(), spaces.end());
  if (request.has_sharding_key()) {
    ETALON_ASSIGN_OR_RETURN(const v1::Target target, ToTarget(request.sharding_key()));
    scope.sharding_key_ =
        target.has_int_key() ? IntKeyBytes(target.int_key()) : target.string_key();
    *scope.step_.mutable_target() = target;
  }
  std::string selection = scope.step_.SerializeAsString();
  PutBe32(&selection, scope.filter_.part());
  PutBe32(&selection, scope.filter_.parts());
  scope.checksum_ = Crc32c(selection);
  if (request.resume_token().empty()) return scope;

  ETALON_ASSIGN_OR_RETURN(scope.resumed_, OpenWatchToken(request.resume_token()));
  if (scope.resumed_.filter() != scope.checksum_ ||
      scope.resumed_.spaces().empty() != spaces.empty() ||
      (scope.by_key() && scope.resumed_.cursors_size() != 1)) {
    return InvalidArgument(
        "resume_token is from a watch with other spaces, another sharding key or another part: "
        "repeat them, or start without a token");
  }
  *scope.filter_.mutable_spaces() = scope.resumed_.spaces();
  std::sort(scope.filter_.mutable_spaces()->begin(), scope.filter_.mutable_spaces()->end());
  return scope;
}

v1::ClientRequest WatchScope::NewStep(std::uint64_t id) const {
  v1::ClientRequest request;
  request.set_id(id);
  *request.mutable_watch()->mutable_spaces() = step_.spaces();
  return request;
}

v1::ClientRequest WatchScope::Permit() const {
  v1::ClientRequest request = NewStep(0);
  request.mutable_watch()->mutable_request()->set_consumer(consumer_);
  return request;
}

v1::ClientRequest WatchScope::NewTopologyStep(std::uint64_t id, std::uint64_t min_version) const {
  v1::ClientRequest request;
  request.set_id(id);
  *request.mutable_watch() = step_;
  request.mutable_watch()->set_topology(min_version);
  return request;
}

Result<bool> WatchScope::SetTopology(v1::WatchStepResult result) {
  const v1::Topology& topology = result.topology();
  if (resumed_.collection() != 0 &&
      (resumed_.collection() != topology.collection() ||
       AreDifferentDeployments(DeploymentId(resumed_.deployment()),
                               DeploymentId(topology.deployment())))) {
    return InvalidArgument(
        "resume_token is from another collection, or from a copy of this one: start without a "
        "token, and scan again");
  }
  if (topology.version() < resumed_.topology_version()) return false;
  if (!topology.has_changes()) {
    return FailedPrecondition(Reason::kChangesDisabled,
                              "the change feed of this collection is off. Set spec.changes, which "
                              "takes effect once every shard has data format 7");
  }
  const auto& consumers = topology.changes().consumers();
  if (!consumer_.empty() && std::ranges::find(consumers, consumer_) == consumers.end()) {
    return InvalidArgument(fmt::format("the consumer \"{}\" is not in spec.changes.consumers",
                                       text::Printable(consumer_)));
  }
  ETALON_RETURN_IF_ERROR(SelectSpaces(topology));
  if (by_key()) filter_.set_routing_value(result.routing_value());
  topology_ = std::move(*result.mutable_topology());
  held_bytes_ = topology_.SpaceUsedLong() + resumed_.SpaceUsedLong();
  return true;
}

// The numbers are fixed at the start, so a watcher never continues in a space's namesake.
Status WatchScope::SelectSpaces(const v1::Topology& topology) {
  const auto& spaces = topology.spaces();
  std::map<std::uint32_t, std::string> selected;
  for (const std::string& name : step_.spaces()) {
    const auto space = std::ranges::find(spaces, name, &v1::Space::name);
    const bool fixed = !filter_.spaces().empty();
    if (space == spaces.end() ||
        (fixed && !std::ranges::binary_search(filter_.spaces(), space->number()))) {
      return InvalidArgument(
          fmt::format(fmt::runtime(fixed ? "the space \"{}\" has been dropped"
                                         : "there is no space \"{}\". Declare it in spec.spaces"),
                      text::Printable(name)),
          Reason::kUnknownSpace);
    }
    if (space->closed()) return SpaceIsClosed(name);
    selected[space->number()] = name;
  }
  filter_.clear_spaces();
  for (const auto& [number, name] : selected) filter_.add_spaces(number);
  if (all_spaces()) {
    for (const v1::Space& space : spaces) selected[space.number()] = space.name();
  }
  spaces_ = std::move(selected);
  return OkStatus();
}

bool WatchScope::IsRemoved(ShardUid shard) const {
  const auto& removed = topology_.removed_shards();
  return std::ranges::find(removed, shard.value()) != removed.end();
}

std::string WatchScope::ShardName(ShardUid shard) const {
  const auto found = std::ranges::find(topology_.shards(), shard.value(), &v1::ShardInfo::uid);
  return found == topology_.shards().end() ? ToHex(shard.value()) : found->name();
}

std::uint32_t WatchScope::RemovedShards() const {
  return static_cast<std::uint32_t>(topology_.removed_shards_size()) -
         topology_.changes().blank_removals();
}

v1::WatchPosition WatchScope::NewPosition() const {
  v1::WatchPosition position;
  position.set_collection(topology_.collection());
  position.set_deployment(topology_.deployment());
  position.set_filter(checksum_);
  *position.mutable_spaces() = filter_.spaces();
  position.set_topology_version(topology_.version());
  position.set_removed_shards(RemovedShards());
  position.set_dropped_spaces(static_cast<std::uint32_t>(topology_.dropped_spaces_size()));
  return position;
}

std::string WatchScope::SerializeChanges(v1::JournalEvent& event, std::size_t max_bytes) const {
  // Like a scan, a watch of a sharding key includes the keyless records with its hash.
  const auto is_selected = [this](const v1::JournalOwner& owner) {
    if (!by_key()) return true;
    return owner.routing_value() == filter_.routing_value() &&
           (step_.target().has_routing_value() || !owner.has_sharding_key() ||
            owner.sharding_key() == sharding_key_);
  };
  // Changes take several times more memory as objects, so each is serialized at once.
  std::string bytes;
  api::v1::ChangeEvent piece;
  std::vector<std::optional<std::uint32_t>> indexes(event.owners_size());
  std::uint32_t keys = 0;
  const auto add = [&](v1::JournalChange& change, const std::string& space) {
    v1::JournalOwner& owner = *event.mutable_owners(static_cast<int>(change.owner()));
    std::optional<std::uint32_t>& index = indexes[change.owner()];
    if (!index && !is_selected(owner)) return;
    piece.Clear();
    if (!index) {
      index = keys++;
      SetApiKey(owner, topology_.shard_by().type(), piece.add_sharding_keys());
    }
    api::v1::RecordChange& added = *piece.add_changes();
    added.set_sharding_key_index(*index);
    added.set_space(space);
    SetApiAction(change, &added);
    if (change.removes_keyless()) {
      added.mutable_removes_keyless()->set_routing_value(owner.routing_value());
    }
    piece.AppendToString(&bytes);
  };
  // The last erase of an owner includes the effect of its earlier ones.
  std::map<std::uint32_t, const v1::JournalChange*> last_erases;
  for (const v1::JournalChange& change : event.changes()) {
    if (change.space() == 0) last_erases[change.owner()] = &change;
  }
  for (v1::JournalChange& change : *event.mutable_changes()) {
    if (bytes.size() > max_bytes) break;
    if (change.owner() >= indexes.size()) continue;
    if (const auto space = spaces_.find(change.space()); space != spaces_.end()) {
      add(change, space->second);
    } else if (change.space() == 0 && last_erases[change.owner()] == &change) {
      for (const auto& [number, name] : spaces_) add(change, name);
    }
  }
  return bytes;
}

Status WatchScope::AppendEvents(v1::JournalResponse* page, std::size_t max_bytes,
                                std::string* response) const {
  v1::JournalEntry entry;
  api::v1::ChangeEvent time;
  for (const std::string& stored : page->entries()) {
    if (entry.has_history() && response->size() >= max_bytes) {
      *page->mutable_cursor()->mutable_history() = entry.history();
      page->mutable_cursor()->set_log_time_millis(entry.log_time_millis());
      page->clear_marker();
      page->clear_retired();
      page->set_more(true);
      break;
    }
    if (!entry.ParseFromString(stored)) return Internal("a journal entry cannot be parsed");
    time.set_time_millis(entry.wall_time_millis());
    const std::size_t limit = response->size() + kMaxEntryEventBytes;
    for (v1::JournalEvent& event : *entry.mutable_events()) {
      std::string bytes = SerializeChanges(event, limit - response->size());
      if (bytes.empty()) continue;
      time.AppendToString(&bytes);
      if (response->size() + kElementOverhead + bytes.size() > limit) return EventsTooLarge();
      AddElement(response, api::v1::WatchResponse::kEventsFieldNumber, bytes);
    }
  }
  return OkStatus();
}

}  // namespace etalon::router

#include "storage/node/offline/offline_replica.h"

#include <utility>
#include <vector>

#include "common/crc32c.h"
#include "engine/bucket/meta_codec.h"
#include "engine/consensus/payload.h"
#include "engine/store/store_set.h"
#include "etalon/v1/replication.pb.h"
#include "proto/alerts.h"
#include "proto/format.h"
#include "proto/wire.h"
#include "storage/node/base/diverged_marker.h"
#include "storage/node/base/replica_files.h"

namespace etalon::storage {
namespace {

Status ReadStoredMessage(const store::Store& store, const std::string& key,
                         google::protobuf::MessageLite* message) {
  ETALON_ASSIGN_OR_RETURN(const std::optional<std::string> bytes, store.Get(key));
  if (bytes && message->ParseFromString(*bytes)) return OkStatus();
  message->Clear();
  return DataLoss("the shard's metadata is missing or corrupt");
}

v1::AdminResponse OfflineFailure(const Status& status) {
  v1::AdminResponse response;
  *response.mutable_status() = ToProto(status);
  return response;
}

}  // namespace

OfflineReplica::OfflineReplica(Env env, NodeOptions options, store::StoreFactory& stores)
    : env_(env), options_(std::move(options)), stores_(stores) {}

Status OfflineReplica::Start() {
  ETALON_RETURN_IF_ERROR(LoadIdentity());
  ETALON_ASSIGN_OR_RETURN(const std::string current, FindGeneration());
  ETALON_RETURN_IF_ERROR(OpenGeneration(current));
  // The process may have ended before the pointer named a snapshot that it had received.
  if (const std::string newer = log_->newer_generation();
      !newer.empty() && newer != current && !OpenGeneration(newer).ok()) {
    ETALON_RETURN_IF_ERROR(OpenGeneration(current));
  }
  if (!header_damage_.ok()) env_.log.Warning("state_lost", {{"why", header_damage_.message()}});
  if (!log_->lost_end().empty()) env_.log.Warning("log_end_lost", {{"why", log_->lost_end()}});
  source_.emplace(
      SalvageSource::Context{.clock = env_.clock,
                             .core = env_.core,
                             .disk = env_.disk,
                             .shard = identity_.shard,
                             .log = *log_,
                             .store = [this] { return store_.get(); },
                             .commit = [this] { return log_->commit(); },
                             .applied = [this] { return LogIndex(log_->First().value() - 1); },
                             .tables = options_.transfers.tables.format});
  return OkStatus();
}

Status OfflineReplica::LoadIdentity() {
  const Result<Identity> stored = ReadIdentity(env_.disk);
  identity_ =
      stored.ok() ? *stored : Identity{options_.collection, options_.shard, options_.replica, {}};
  if (stored.status().reason() == Reason::kNewerFormat) return stored.status();
  if (identity_.collection && identity_.shard && !identity_.replica.empty()) return OkStatus();
  return FailedPrecondition(Reason::kNone,
                            "the file IDENTITY is missing or corrupt. If this is a replica's data "
                            "directory, add --name, --shard-uid and --collection");
}

Result<std::string> OfflineReplica::FindGeneration() {
  Result<std::string> pointer = store::StoreSet(env_.disk, stores_, kStoreDir).Pointer();
  if (pointer.ok() && pointer->empty()) return DataLoss("this data directory has no store");
  if (pointer.ok()) return pointer;
  // A pointer was written, so a single generation is a finished one.
  ETALON_ASSIGN_OR_RETURN(std::vector<std::string> names, env_.disk.List(kStoreDir));
  std::erase_if(names, [](const std::string& name) {
    return !name.ends_with('/') || name.starts_with(store::StoreSet::kExportPrefix);
  });
  if (names.size() != 1) return pointer;
  return names[0].substr(0, names[0].size() - 1);
}

Status OfflineReplica::OpenGeneration(const std::string& name) {
  store_.reset();
  ETALON_ASSIGN_OR_RETURN(
      store_, stores_.Open(std::string(kStoreDir) + '/' + name, store::OpenMode::kExisting));
  if (!ReadStoredMessage(*store_, bucket::TopologyKey(), &topology_).ok())
    topology_ = options_.seed_topology;
  header_.Clear();
  header_damage_ = ReadStoredMessage(*store_, bucket::HeaderKey(), &header_);
  if (header_.version() > options_.max_format) {
    return FailedPrecondition(
        Reason::kNewerFormat,
        "the store has data format " + std::to_string(header_.version()) + ": run a newer version");
  }
  if (!header_damage_.ok()) {
    // No log can continue an unknown entry, so any name for it will do.
    log_.emplace(env_.disk, LogIndex(1), Term(1));
    return OkStatus();
  }
  log_.emplace(env_.disk, LogIndex(header_.applied_index()), Term(header_.applied_term()));
  return log_->Scan();
}

v1::InfoResponse OfflineReplica::Info() const {
  v1::InfoResponse info;
  info.set_replica(identity_.replica);
  info.set_member(identity_.member.value());
  info.set_collection(identity_.collection.value());
  info.set_shard(identity_.shard.value());
  info.set_deployment(topology_.deployment());
  info.set_version(ETALON_VERSION);
  info.set_max_format(options_.max_format);
  info.set_formed(true);
  info.set_store_bytes(store_->ApproximateBytes("", ""));
  v1::Integrity& integrity = *info.mutable_integrity();
  integrity.set_isolated(true);
  integrity.set_offline(true);
  integrity.set_lost_log(log_->lost_end());
  integrity.set_without_state(!header_damage_.ok());
  if (const Status damage = store_->Damage(); !damage.ok()) {
    integrity.set_state(v1::Integrity::DAMAGED);
    integrity.set_cause(damage.message());
  }
  if (header_damage_.ok() ? env_.disk.Size(DivergedMarker(Term(header_.recovered_term()))).ok()
                          : MayHaveDiverged(env_.disk)) {
    info.add_alerts()->set_code(std::string(AlertName(AlertCode::kDiverged)));
  }
  if (!header_damage_.ok()) return info;
  info.set_applied_index(header_.applied_index());
  info.set_checkpoint_index(header_.applied_index());
  info.set_last_index(log_->Last().value());
  info.set_state_version(header_.version());
  *info.mutable_members() = header_.members();
  return info;
}

Result<v1::SalvageResponse> OfflineReplica::ReadLog(const v1::SalvageRequest& request) {
  const LogIndex after(request.index());
  if (!requested_log_ || requested_log_->TermAt(after) != Term(request.term())) {
    ETALON_RETURN_IF_ERROR(requested_log_.emplace(env_.disk, after, Term(request.term())).Scan());
  }
  return ReadLogPage(*requested_log_, request);
}

Status OfflineReplica::ExtendLog(const v1::SalvageRequest& request) {
  ETALON_RETURN_IF_ERROR(header_damage_);
  v1::LogHandoff slice;
  if (Crc32c(request.extend_log()) != request.extend_log_crc() ||
      !slice.ParseFromString(request.extend_log())) {
    return Unavailable(Reason::kNone, "the entries were corrupted in transit");
  }
  // A repeated request finds the log longer, and changes nothing.
  if (LogIndex(slice.after()) != log_->Last() ||
      log_->TermAt(log_->Last()) != Term(slice.after_term())) {
    return OkStatus();
  }
  return log_->Extend(consensus::EntriesOf(slice));
}

void OfflineReplica::Salvage(v1::SalvageRequest request, SalvageSource::Done done) {
  // The source rejects a request for another shard.
  if (ShardUid(request.shard()) != identity_.shard) return source_->Serve(request, std::move(done));
  if (request.read_log()) return done(ReadLog(request));
  if (!request.extend_log().empty()) {
    if (Status extended = ExtendLog(request); !extended.ok()) return done(std::move(extended));
    request.clear_extend_log();
  }
  if (!request.stored_only()) {
    if (!header_damage_.ok() && !request.release()) return done(header_damage_);
    return source_->Serve(request, std::move(done));
  }
  const LogIndex stored(log_->First().value() - 1);
  request.set_index(stored.value());
  request.set_term(log_->TermAt(stored).value_or(Term()).value());
  const bool with_state = request.with_state();
  request.set_with_state(false);
  source_->Serve(request, [this, with_state,
                           done = std::move(done)](Result<v1::SalvageResponse> page) mutable {
    if (page.ok() && with_state) {
      v1::SalvagedState& state = *page->mutable_state();
      *state.mutable_topology() = topology_;
      state.set_level(header_.level());
      state.set_format(header_damage_.ok() ? StatedFormat(header_.version()) : options_.max_format);
    }
    done(std::move(page));
  });
}

void OfflineReplica::OnMessage(const NodeName& from, std::string_view bytes) {
  v1::NodeMessage message;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) ||
      !message.has_admin_call()) {
    return;
  }
  const auto respond = [this, from, id = message.admin_call().id()](v1::AdminResponse response) {
    v1::NodeMessage out;
    out.set_collection(identity_.collection.value());
    out.mutable_admin_reply()->set_id(id);
    *out.mutable_admin_reply()->mutable_response() = std::move(response);
    (void)env_.net.Send(from, Lane::kControl, Serialize(out));
  };
  const v1::AdminRequest& request = message.admin_call().request();
  if (request.has_salvage()) {
    return Salvage(request.salvage(), [respond](Result<v1::SalvageResponse> page) {
      if (!page.ok()) return respond(OfflineFailure(page.status()));
      v1::AdminResponse response;
      *response.mutable_salvage() = *std::move(page);
      respond(std::move(response));
    });
  }
  if (!request.has_info()) {
    return respond(OfflineFailure(FailedPrecondition(
        Reason::kStorageIsDisabled, "replica " + identity_.replica + " runs with --salvage")));
  }
  v1::AdminResponse response;
  *response.mutable_info() = Info();
  respond(std::move(response));
}

}  // namespace etalon::storage

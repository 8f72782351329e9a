#include "storage/node/isolation.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "proto/wire.h"
#include "storage/node/admin.h"

namespace etalon::storage {
namespace {

// It reads only the tags, because every message passes here and the node parses it again.
bool IsAdminCall(std::string_view bytes) {
  using google::protobuf::internal::WireFormatLite;
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const std::uint8_t*>(bytes.data()),
                                            static_cast<int>(bytes.size()));
  while (const std::uint32_t tag = in.ReadTag()) {
    if (WireFormatLite::GetTagFieldNumber(tag) == v1::NodeMessage::kAdminCallFieldNumber)
      return true;
    if (!WireFormatLite::SkipField(&in, tag)) break;
  }
  return false;
}

}  // namespace

Status Isolation::Load() {
  ETALON_ASSIGN_OR_RETURN(const std::vector<std::string> names, disk_.List(""));
  isolated_ = std::ranges::count(names, kIsolatedFile) > 0;
  return OkStatus();
}

bool Isolation::Admit(const NodeName& from, std::string_view bytes, const Identity& identity) {
  if (!IsAdminCall(bytes)) return !isolated_;
  v1::NodeMessage message;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) ||
      !IsForCollection(message, identity.collection)) {
    return !isolated_;
  }
  const v1::AdminRequest& request = message.admin_call().request();
  if (!request.has_isolate() && (!isolated_ || request.has_info() || request.has_salvage()))
    return true;
  auto respond = [this, from, id = message.admin_call().id(),
                  collection = identity.collection](const Status& status) {
    v1::NodeMessage out;
    out.set_collection(collection.value());
    out.mutable_admin_reply()->set_id(id);
    *out.mutable_admin_reply()->mutable_response() =
        status.ok() ? AdminDone() : AdminFailure(status);
    (void)net_.Send(from, Lane::kControl, Serialize(out));
  };
  if (request.has_isolate()) {
    Change(request.isolate(), identity, std::move(respond));
  } else {
    respond(
        Unavailable(Reason::kStorageIsDisabled, "replica " + identity.replica + " is isolated"));
  }
  return false;
}

// The flag changes only once the file has, so a restart never undoes what Info has reported.
void Isolation::Change(const v1::IsolateRequest& request, const Identity& identity,
                       UniqueFunction<void(const Status&)> done) {
  if (ShardUid(request.shard()) != identity.shard || MemberId(request.member()) != identity.member)
    return done(InvalidArgument("the request names another shard or disk"));
  if (std::exchange(changing_, true))
    return done(Unavailable(Reason::kNone, "an earlier request is still waiting for the disk"));
  DiskJob job{DiskOp::Remove(kIsolatedFile)};
  if (!request.undo()) job = {DiskOp::Write(kIsolatedFile, 0, ""), DiskOp::Sync(kIsolatedFile)};
  job.push_back(DiskOp::SyncDir(""));
  disk_.Submit(std::move(job), tasks_.Bind([this, undo = request.undo(),
                                            done = std::move(done)](const Status& status) mutable {
    changing_ = false;
    if (status.ok() || undo) isolated_ = !undo;
    done(status);
  }));
}

SendResult Isolation::Send(const NodeName& to, Lane lane, std::string bytes) {
  if (!isolated_) return net_.Send(to, lane, std::move(bytes));
  v1::NodeMessage message;
  if (!message.ParseFromString(bytes) || !message.has_admin_reply()) return SendResult::kQueued;
  v1::AdminResponse& response = *message.mutable_admin_reply()->mutable_response();
  if (response.has_info()) {
    v1::InfoResponse& info = *response.mutable_info();
    info.mutable_integrity()->set_isolated(true);
    // The only member of a shard goes on leading it, but nobody can use that.
    info.set_leader(false);
    info.set_lease(false);
    info.clear_leader_name();
  } else if (!response.has_salvage() && FromProto(response.status()).ok()) {
    return SendResult::kQueued;
  }
  return net_.Send(to, lane, Serialize(message));
}

}  // namespace etalon::storage

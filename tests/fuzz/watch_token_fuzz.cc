// Any bytes as a token of Watch, and as the position in a token with a valid checksum. The watcher
// rejects the token, or runs on and returns tokens that it accepts again.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/check.h"
#include "router/watch/watcher.h"

namespace etalon::router {
namespace {

// Responds as the node of an idle collection with the shards 1 and 2 does. Shard 3 is removed.
v1::ClientResponse RespondIdle(const v1::ClientRequest& request) {
  v1::ClientResponse response;
  response.set_id(request.id());
  v1::Topology& topology = *response.mutable_watch()->mutable_topology();
  topology.set_version(1);
  topology.set_collection(1);
  topology.mutable_changes();
  topology.add_shards()->set_uid(1);
  topology.add_shards()->set_uid(2);
  topology.add_removed_shards(3);
  topology.add_dropped_spaces()->set_name("old");
  topology.add_spaces()->set_name("s");
  topology.mutable_spaces(0)->set_number(1);
  v1::JournalCursor& cursor = *response.mutable_watch()->mutable_response()->mutable_cursor();
  cursor = request.watch().request().cursor();
  if (cursor.shard() == 0) cursor.set_shard(1);
  return response;
}

// Returns the last token, or an empty one if there was no response.
std::string RunWatcher(const api::v1::WatchRequest& request) {
  const auto created = Watcher::Create(request);
  if (!created.ok()) {
    ETALON_CHECK(created.status().code() == Code::kInvalidArgument, created.status().ToString());
    return "";
  }
  Pager& watcher = **created;
  api::v1::WatchResponse last;
  SteadyTime now;
  for (int round = 0; round < 4; ++round, now += Watcher::kHeartbeat) {
    for (const auto& step : watcher.TakeRequests(now)) watcher.OnResponse(now, RespondIdle(step));
    if (const auto message = watcher.TakeMessage()) last.ParseFromString(*message);
  }
  return last.resume_token();
}

void CheckWatchToken(std::string_view bytes, api::v1::WatchRequest request) {
  const Result<v1::WatchPosition> start = OpenWatchToken(RunWatcher(request));
  ETALON_CHECK(start.ok(), "this target no longer plays the node correctly");
  request.set_resume_token(std::string(bytes));
  RunWatcher(request);

  v1::WatchPosition position;
  if (!position.ParseFromString(std::string(bytes))) return;
  position.set_collection(start->collection());
  position.set_filter(start->filter());
  request.set_resume_token(SealWatchToken(position));
  request.set_resume_token(RunWatcher(request));
  ETALON_CHECK(!RunWatcher(request).empty(), "a watcher has rejected its own token");
}

}  // namespace
}  // namespace etalon::router

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  etalon::api::v1::WatchRequest request;
  etalon::router::CheckWatchToken(bytes, request);
  request.add_spaces("s");
  request.mutable_sharding_key()->set_text("k");
  etalon::router::CheckWatchToken(bytes, request);
  return 0;
}

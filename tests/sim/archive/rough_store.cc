#include "sim/archive/rough_store.h"

#include <chrono>
#include <map>

namespace etalon::sim {

RoughStore::RoughStore(SimWorld& world, StoreServer& server, Fiber& fiber)
    : world_(world), server_(server), fiber_(fiber) {
  memory_.SetHook([this](auto /*operation*/, const std::string& path) {
    return Travel(path, server_.latency);
  });
}

Status RoughStore::Travel(const std::string& path, Duration longest) {
  fiber_.Wait(random_.Between(Duration::zero(), longest));
  const bool fails =
      fiber_.killed() || world_.now() < server_.down_until ||
      (path.find("/changes") != std::string::npos && random_.Below(100) < server_.failures);
  return fails ? Unavailable(Reason::kNone, "the store does not respond") : OkStatus();
}

// What is written or deleted during the listing may or may not be in it.
Result<std::vector<backup::ObjectInfo>> RoughStore::List(const std::string& directory) {
  ETALON_ASSIGN_OR_RETURN(const auto before, memory_.List(directory));
  ETALON_ASSIGN_OR_RETURN(const auto after, memory_.List(directory));
  std::map<std::string, std::vector<backup::ObjectInfo>> sightings;
  for (const auto* listing : {&before, &after}) {
    for (const backup::ObjectInfo& object : *listing) sightings[object.name].push_back(object);
  }
  std::vector<backup::ObjectInfo> listed;
  for (const auto& [name, seen] : sightings) {
    if (seen.size() == 2 || random_.Chance(1, 2)) listed.push_back(seen.back());
  }
  return listed;
}

Status RoughStore::ForEachObject(const std::string& directory, const backup::ObjectVisitor& visit) {
  ETALON_ASSIGN_OR_RETURN(const auto listed, List(directory));
  for (const backup::ObjectInfo& object : listed) {
    if (!object.is_directory) ETALON_RETURN_IF_ERROR(visit(object));
  }
  return OkStatus();
}

Status RoughStore::Write(const std::string& path, const backup::ByteSource& content) {
  const bool sent = !fiber_.killed() && world_.now() >= server_.down_until;
  ETALON_ASSIGN_OR_RETURN(const std::string bytes, backup::ReadAll(content));
  const bool slow = path.ends_with(".seal") && random_.Chance(1, 2);
  Status outcome = Travel(path, server_.latency + (slow ? server_.slowest_write : Duration()));
  if (outcome.ok()) {
    server_.objects[path] = bytes;
  } else if (sent && random_.Chance(1, 2)) {
    world_.After(random_.Between(Duration::zero(), std::chrono::seconds(4)),
                 [&server = server_, path, bytes] { server.objects[path] = bytes; });
  }
  return outcome;
}

}  // namespace etalon::sim

// What somebody who looks into a fault wants to see of a collection, as one JSON value. No records
// and no manifest are in it.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <nlohmann/json.hpp>

#include "ctl/commands.h"
#include "proto/json.h"

namespace etalon::ctl {
namespace {

using nlohmann::json;

constexpr std::uintmax_t kEndOfLog = 64 << 10;

template <class Message>
json Told(const Result<Message>& answer) {
  return answer.ok() ? json::parse(ToJsonText(*answer), nullptr, false)
                     : json(answer.status().ToString());
}

// By the names of the files, which the operator of the local platform makes.
json EndsOfLogs(const std::string& directory) {
  json out = json::object();
  std::error_code error;  // elsewhere there are none
  for (const auto& entry : std::filesystem::directory_iterator(directory, error)) {
    std::ifstream in(entry.path());
    const std::uintmax_t size = std::filesystem::file_size(entry.path(), error);
    if (error) continue;
    in.seekg(static_cast<std::streamoff>(size - std::min(size, kEndOfLog)));
    out[entry.path().filename().string()] = std::string(std::istreambuf_iterator<char>(in), {});
  }
  return out;
}

}  // namespace

Status MakeReport(Target& target) {
  ETALON_RETURN_IF_ERROR(target.Observe());
  json out = {{"operator", target.OperatorStatus()},
              {"logs", target.data_dir().empty() ? json::object()
                                                 : EndsOfLogs(target.data_dir() + "/logs")}};
  v1::InfoRequest all;
  all.set_with_topology(true);
  for (const Replica& replica : target.replicas()) {
    json& one = out["storages"][replica.name];
    one["address"] = replica.address;
    if (!replica.info) continue;
    const auto storage = target.storage(replica);
    if (!storage.ok()) {
      one["info"] = storage.status().ToString();
      continue;
    }
    auto& client = **storage;
    one["info"] = Told(client.Info(target.timeout(), all));
    if (replica.info->leader()) one["rebalancer"] = Told(client.RebalancerState(target.timeout()));
  }
  for (const Router& router : target.routers()) {
    out["routers"][router.name]["address"] = router.address;
    if (router.info) out["routers"][router.name]["info"] = json::parse(ToJsonText(*router.info));
  }
  PrintJson(out);
  return OkStatus();
}

}  // namespace etalon::ctl

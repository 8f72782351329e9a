#include "launcher/operator_process.h"

#include <signal.h>

#include <chrono>
#include <fstream>
#include <nlohmann/json.hpp>
#include <thread>

namespace etalon::bench {
namespace {

std::vector<Endpoints::Process> Parse(const nlohmann::json& list) {
  std::vector<Endpoints::Process> out;
  for (const auto& p : list) {
    out.push_back(
        {p.value("name", ""), p.value("shard", ""), p.value("address", ""), p.value("pid", 0)});
  }
  return out;
}

}  // namespace

OperatorProcess::OperatorProcess(const std::string& bin_dir, const std::string& data_dir,
                                 int base_port) {
  auto started = controller::Spawn(
      {.command = {bin_dir + "/etalon-operator", "--platform", "local", "--manifest",
                   data_dir + "/collection.yaml", "--data", data_dir, "--bin-dir", bin_dir,
                   "--stop-children-on-exit", "--base-port", std::to_string(base_port)},
       .log_path = data_dir + "/operator.log",
       .die_with_parent = true});
  if (started.ok()) process_ = *started;
}

OperatorProcess::~OperatorProcess() { (void)Stop(); }

bool OperatorProcess::IsAlive() const { return process_ && controller::IsAlive(process_); }

bool OperatorProcess::Stop() {
  controller::SendSignal(process_, SIGTERM);
  for (int i = 0; i < 300 && IsAlive(); ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  const bool ended = !IsAlive();
  if (!ended) controller::SendSignal(process_, SIGKILL);
  (void)controller::Reap(process_);
  return ended;
}

std::vector<std::string> Endpoints::RouterAddresses() const {
  std::vector<std::string> out;
  for (const Process& router : routers) out.push_back(router.address);
  return out;
}

Result<Endpoints> ReadEndpoints(const std::string& data_dir) {
  std::ifstream in(data_dir + "/endpoints.json");
  if (!in) return NotFound("there is no " + data_dir + "/endpoints.json (yet)");
  const auto json = nlohmann::json::parse(in, nullptr, false);
  if (!json.is_object()) return DataLoss(data_dir + "/endpoints.json is no JSON object");
  const auto empty = nlohmann::json::array();
  return Endpoints{json.value("collectionID", ""), Parse(json.value("routers", empty)),
                   Parse(json.value("storages", empty))};
}

bool IsReady(const std::string& data_dir) {
  std::ifstream in(data_dir + "/status.json");
  if (!in) return false;
  const auto json = nlohmann::json::parse(in, nullptr, false);
  if (!json.is_object()) return false;
  for (const auto& condition : json.value("conditions", nlohmann::json::array())) {
    if (condition.value("type", "") == "Ready") return condition.value("status", "") == "True";
  }
  return false;
}

}  // namespace etalon::bench

#include "launcher/operator_process.h"

#include <signal.h>

#include <chrono>
#include <fstream>
#include <nlohmann/json.hpp>
#include <thread>
#include <utility>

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

OperatorProcess::OperatorProcess(const Options& options) {
  std::vector<std::string> command = {options.program,
                                      "--platform",
                                      "local",
                                      "--manifest",
                                      options.manifest,
                                      "--data",
                                      options.data_dir,
                                      "--bin-dir",
                                      options.bin_dir,
                                      "--base-port",
                                      std::to_string(options.base_port)};
  if (options.stop_children) command.emplace_back("--stop-children-on-exit");
  command.insert(command.end(), options.extra_flags.begin(), options.extra_flags.end());
  const auto started = controller::Spawn({.command = std::move(command),
                                          .log_path = options.log_path,
                                          .die_with_parent = true,
                                          .environment = options.environment});
  start_status_ = started.status();
  if (started.ok()) process_ = *started;
}

OperatorProcess::OperatorProcess(const std::string& bin_dir, const std::string& data_dir,
                                 int base_port)
    : OperatorProcess(Options{.program = bin_dir + "/etalon-operator",
                              .manifest = data_dir + "/collection.yaml",
                              .data_dir = data_dir,
                              .bin_dir = bin_dir,
                              .log_path = data_dir + "/operator.log",
                              .base_port = base_port}) {}

OperatorProcess::~OperatorProcess() { (void)Stop(); }

bool OperatorProcess::IsAlive() const { return process_ && controller::IsAlive(process_); }

bool OperatorProcess::Stop() {
  controller::SendSignal(process_, SIGTERM);
  for (int i = 0; i < 1500 && IsAlive(); ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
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
  if (!in) return NotFound("cannot find " + data_dir + "/endpoints.json (yet)");
  const auto json = nlohmann::json::parse(in, nullptr, false);
  if (!json.is_object()) return DataLoss(data_dir + "/endpoints.json is not a JSON object");
  const auto empty = nlohmann::json::array();
  return Endpoints{json.value("collectionID", ""), Parse(json.value("routers", empty)),
                   Parse(json.value("storages", empty))};
}

std::map<std::string, Condition> ReadConditions(const std::string& data_dir) {
  std::map<std::string, Condition> conditions;
  std::ifstream in(data_dir + "/status.json");
  if (!in) return conditions;
  const auto json = nlohmann::json::parse(in, nullptr, false);
  if (!json.is_object()) return conditions;
  for (const auto& one : json.value("conditions", nlohmann::json::array())) {
    conditions[one.value("type", "")] = {one.value("status", ""), one.value("reason", ""),
                                         one.value("message", "")};
  }
  return conditions;
}

bool IsReady(const std::string& data_dir) {
  return ReadConditions(data_dir)["Ready"].status == "True";
}

}  // namespace etalon::bench

#include "tests/collection/feed_reader.h"

#include <absl/time/clock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <utility>

namespace etalon::e2e {
namespace {

FeedRecords::key_type FeedIdentity(const nlohmann::json& record, const char* key = "key") {
  return {record.contains("shardKey") ? record.at("shardKey").get<std::string>()
                                      : record.at("routingValue").dump(),
          record.at("space"), record.at(key)};
}

}  // namespace

FeedRecords ExportFeedRecords(const Collection& collection) {
  const TempDir directory;
  const std::string file = directory.path() + "/export";
  const Collection::Output output = collection.Ctl({"export", file});
  EXPECT_EQ(output.code, 0) << output.text;
  FeedRecords records;
  std::ifstream in(file);
  for (std::string line; std::getline(in, line);) {
    const auto record = nlohmann::json::parse(line);
    records[FeedIdentity(record)] = record.at("value");
  }
  return records;
}

FeedReader::FeedReader(const Collection& collection, std::vector<std::string> options)
    : collection_(collection), options_(std::move(options)) {}

FeedReader::~FeedReader() {
  if (running()) Stop(SIGKILL);
  if (::testing::Test::HasFailure()) std::fprintf(stderr, "---- watch\n%s", Errors().c_str());
}

std::vector<std::string> FeedReader::Arguments() const {
  std::vector<std::string> arguments = {"watch", "--token-file", token_file()};
  arguments.insert(arguments.end(), options_.begin(), options_.end());
  return arguments;
}

void FeedReader::TakeToken() const {
  std::vector<std::string> arguments = Arguments();
  arguments.emplace_back("--token-only");
  const Collection::Output output = collection_.Ctl(arguments);
  EXPECT_EQ(output.code, 0) << output.text;
}

void FeedReader::Start() {
  std::filesystem::remove(output_file());
  applied_bytes_ = 0;
  const std::string program = ETALON_BIN_DIR "/etalonctl";
  std::vector<std::string> command = {"/bin/sh", "-c", R"(exec "$@" >"$0")", output_file()};
  command.insert(command.end(), {program, "--data", collection_.dir()});
  std::ranges::copy(Arguments(), std::back_inserter(command));
  const auto process = controller::Spawn(
      {.command = command, .log_path = files_.path() + "/errors", .die_with_parent = true});
  ASSERT_TRUE(process.ok()) << process.status().ToString();
  process_ = *process;
  collection_.Await("a token", [&] { return std::filesystem::exists(token_file()); });
}

int FeedReader::Stop(int signal) {
  if (signal != 0) controller::SendSignal(process_, signal);
  std::optional<controller::Exit> exit;
  if (!collection_.Await("the end of the watch",
                         [&] { return (exit = controller::Reap(process_)).has_value(); })) {
    controller::SendSignal(process_, SIGKILL);
  }
  process_ = {};
  Poll();
  if (signal == SIGKILL) {
    for (auto& [owner, counter] : counters_) counter.may_go_back = true;
  }
  return exit ? exit->code : -2;
}

void FeedReader::Poll() {
  std::ifstream in(output_file());
  in.seekg(static_cast<std::streamoff>(applied_bytes_));
  // The last line may be incomplete.
  for (std::string line; std::getline(in, line) && !in.eof();) {
    applied_bytes_ += line.size() + 1;
    const auto event = nlohmann::json::parse(line);
    if (event.contains("droppedSpace")) {
      ++actions_["droppedSpace"];
      std::erase_if(records_, [&](const auto& record) {
        return std::get<1>(record.first) == event.at("droppedSpace").get<std::string>();
      });
      continue;
    }
    for (const nlohmann::json& change : event.at("changes")) Apply(change);
  }
}

void FeedReader::Apply(const nlohmann::json& change) {
  const std::string action = change.at("action");
  ++actions_[action];
  if (action == "deleteRange") {
    const auto first = FeedIdentity(change, "start");
    const auto end = change.contains("end")
                         ? FeedIdentity(change, "end")
                         : FeedRecords::key_type(std::get<0>(first), std::get<1>(first) + '\0', "");
    records_.erase(records_.lower_bound(first), records_.lower_bound(end));
    return;
  }
  const auto id = FeedIdentity(change);
  if (action != "put") {
    records_.erase(id);
    return;
  }
  records_[id] = change.at("value");
  expiries_[id] = change.value("expiresAtMillis", std::int64_t{0});
  if (std::get<2>(id) == "counter") CheckCounter(std::get<0>(id), std::stoll(records_[id]));
}

void FeedReader::CheckCounter(const std::string& owner, std::int64_t value) {
  Counter& counter = counters_[owner];
  if (counter.may_go_back) {
    EXPECT_LE(value, counter.value + 1) << "events of " << owner << " were skipped";
  } else {
    EXPECT_EQ(value, counter.value + 1) << "the counter of " << owner;
  }
  counter = {.value = value, .may_go_back = false};
}

FeedRecords FeedReader::Records() {
  Poll();
  const std::int64_t now = absl::ToUnixMillis(absl::Now());
  FeedRecords live = records_;
  std::erase_if(live, [&](const auto& record) {
    const std::int64_t expiry = expiries_.at(record.first);
    return expiry != 0 && expiry <= now;
  });
  return live;
}

void FeedReader::AwaitRecords(const FeedRecords& expected) {
  if (!collection_.Await("the mirror catches up", [&] { return Records() == expected; })) {
    EXPECT_EQ(Records(), expected);
  }
}

int FeedReader::Seen(const std::string& action) {
  Poll();
  return actions_[action];
}

}  // namespace etalon::e2e

#include "tests/collection/disaster.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <signal.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <utility>

namespace etalon::e2e {
namespace {

constexpr int kRecordsPerBucket = 5;
constexpr int kUnavailableExit = 4;

bool AllThreadsStopped(const Process& process) {
  std::error_code error;
  for (const auto& task :
       std::filesystem::directory_iterator(fmt::format("/proc/{}/task", process.pid), error)) {
    if (Times(ReadText(task.path() / "status"), "(stopped)") == 0) return false;
  }
  return true;
}

std::string TrapOf(const Collection& collection, const std::string& shard) {
  return collection.DiskOf("t-" + shard + "-0") + ".trap";
}

}  // namespace

void CommitMove(Collection& collection, std::uint32_t bucket, const std::string& from,
                const std::string& to) {
  collection.Await("the commit of the move", [&] {
    const auto response =
        rpc::StorageClient(collection.Leader(from).address).BucketsInfo({}, kCallDeadline);
    if (!response.ok()) return false;
    for (const v1::BucketDetail& detail : response->buckets()) {
      const auto& row = detail.row();
      if (row.bucket() != bucket) continue;
      if (row.status() == v1::BUCKET_ACTIVE) collection.Ctl({"move", std::to_string(bucket), to});
      return row.status() == v1::BUCKET_SENT;
    }
    return true;
  });
}

void Disaster::Start(Settings settings) {
  settings.routers = 1;
  for (int bucket = 0; bucket < settings.buckets; ++bucket) values_[bucket] = "";
  collection_ = std::make_unique<Collection>(std::move(settings));
  collection_->SetBinDir(machines_.bin_dir());
  ASSERT_NO_FATAL_FAILURE(collection_->Start());
  WriteAll("old");
  collection_->ExpectReplicasEqual();
}

std::string Disaster::ModelLines() const {
  std::set<std::string> lines;
  for (const auto& [bucket, value] : values_) {
    for (int key = 0; key < kRecordsPerBucket && !value.empty(); ++key) {
      lines.insert(fmt::format(
          R"({{"routingValue":{0},"space":"accounts","key":"{1}","value":"{2}-{0}-{1}"}})", bucket,
          key, value));
    }
  }
  return fmt::format("{}\n", fmt::join(lines, "\n"));
}

void Disaster::WriteAll(const std::string& value) {
  for (auto& entry : values_) entry.second = value;
  const std::string file = scratch_.path() + "/import.jsonl";
  std::ofstream(file) << ModelLines();
  Ctl({"import", file});
}

void Disaster::Assume(const Buckets& buckets, const std::string& value) {
  for (const std::uint32_t bucket : buckets) values_.at(bucket) = value;
}

void Disaster::ExpectRecords(const std::vector<std::string>& flags) {
  const std::string file = scratch_.path() + "/export.jsonl";
  std::vector<std::string> command = {"export", file};
  command.insert(command.end(), flags.begin(), flags.end());
  const std::string summary = Ctl(command);
  EXPECT_EQ(RunShell("LC_ALL=C sort '" + file + "'").text, ModelLines()) << summary;
}

void Disaster::ExpectHealthy() {
  collection_->AwaitWhole();
  ExpectRecords();
  WriteAll("healthy");
  ExpectRecords();
  collection_->ExpectReplicasEqual();
}

std::string Disaster::Ctl(const std::vector<std::string>& arguments, int code,
                          const std::string& text) {
  const std::string command = fmt::format("{}", fmt::join(arguments, " "));
  Collection::Output output;
  collection_->Await(command, [&] {
    output = collection_->Ctl(arguments);
    return output.code == code || output.code != kUnavailableExit;
  });
  EXPECT_EQ(output.code, code) << command << ": " << output.text;
  EXPECT_THAT(output.text, ::testing::HasSubstr(text)) << command;
  return output.text;
}

void Disaster::Recover(const std::string& replica) {
  Collection::Output output;
  collection_->Await("the recovery of " + replica, [&] {
    output = collection_->Ctl({"recover", replica, "--yes-lose-data"});
    if (output.code != 0) ::usleep(200'000);
    return output.code == 0;
  });
  EXPECT_EQ(output.code, 0) << output.text;
}

void Disaster::Move(std::uint32_t bucket, const std::string& from, const std::string& to) {
  CommitMove(*collection_, bucket, from, to);
  collection_->Await("the end of the move", [&] {
    return BucketsOf(to).contains(bucket) && !BucketsOf(from, v1::BUCKET_NONE).contains(bucket);
  });
}

void Disaster::MoveUntilSent(std::uint32_t bucket, const std::string& from, const std::string& to) {
  v1::TransferStep step;
  step.set_kind(v1::TransferStep::ACTIVATE);
  step.mutable_id()->set_source(collection_->AwaitInfo(collection_->Leader(from).name).shard());
  std::string pattern = step.SerializeAsString();
  // This byte is the length of the ID, whose term and index are not known yet.
  pattern.at(3) = '?';
  std::ofstream(TrapOf(*collection_, to), std::ios::binary) << pattern;
  CommitMove(*collection_, bucket, from, to);
  AwaitBuckets(from, v1::BUCKET_SENT, {bucket});
}

void Disaster::Unblock(const std::string& shard) {
  std::filesystem::remove(TrapOf(*collection_, shard));
}

void Disaster::SetRouters(int count) {
  collection_->Change([&](Settings* settings) { settings->routers = count; });
  collection_->Await("the new number of routers",
                     [&] { return std::ssize(collection_->routers()) == count; });
}

Disaster::Buckets Disaster::BucketsOf(const std::string& shard, v1::BucketStatus status) {
  v1::BucketsInfoRequest request;
  request.set_status(status);
  Buckets buckets;
  collection_->Await("the buckets of " + shard, [&] {
    const auto response =
        rpc::StorageClient(collection_->Leader(shard).address).BucketsInfo(request, kCallDeadline);
    if (!response.ok()) return false;
    for (const v1::BucketDetail& detail : response->buckets())
      buckets.insert(detail.row().bucket());
    return true;
  });
  return buckets;
}

void Disaster::AwaitBuckets(const std::string& shard, v1::BucketStatus status,
                            const Buckets& buckets) {
  collection_->Await(
      fmt::format("{} on {}: {}", v1::BucketStatus_Name(status), shard, fmt::join(buckets, " ")),
      [&] { return BucketsOf(shard, status) == buckets; });
}

void Disaster::AwaitStatus(const std::string& text) {
  collection_->Await("the status shows " + text, [&] {
    if (Times(collection_->Ctl({"status"}).text, text) > 0) return true;
    ::usleep(200'000);  // Each poll starts a process.
    return false;
  });
}

void Disaster::AwaitReason(const std::string& condition, const std::string& reason) {
  collection_->Await(reason, [&] { return collection_->Conditions()[condition].reason == reason; });
}

void Disaster::ScaleTo(int count) {
  collection_->Change([&](Settings* settings) { settings->shards = count; });
  collection_->AwaitWhole();
}

std::vector<Process> Disaster::Freeze(const std::string& name) {
  std::vector<Process> frozen = collection_->storages();
  std::erase_if(frozen, [&](const Process& p) { return p.name != name && p.shard != name; });
  for (const Process& process : frozen) collection_->Signal(process, SIGSTOP);
  for (const Process& process : frozen)
    collection_->Await(process.name + " stops", [&] { return AllThreadsStopped(process); });
  return frozen;
}

std::string Disaster::SnapshotOf(const std::string& replica) const {
  return scratch_.path() + "/" + replica;
}

void Disaster::SnapshotVolumes(const std::string& name) {
  const std::vector<Process> frozen = Freeze(name);
  for (const Process& process : frozen) {
    const std::string copy =
        fmt::format("cp -aT --sparse=always '{}' '{}'", collection_->DiskOf(process.name),
                    SnapshotOf(process.name));
    EXPECT_EQ(RunShell(copy).code, 0);
  }
  for (const Process& process : frozen) collection_->Signal(process, SIGCONT);
}

void Disaster::RollBackVolumes(const std::string& name) {
  const std::vector<Process> frozen = Freeze(name);
  for (const Process& process : frozen) {
    std::filesystem::remove_all(collection_->DiskOf(process.name));
    std::filesystem::rename(SnapshotOf(process.name), collection_->DiskOf(process.name));
  }
  for (const Process& process : frozen) collection_->Signal(process, SIGKILL);
  for (const Process& process : frozen)
    collection_->Await(process.name + " ends", [&] { return !collection_->IsAlive(process); });
}

}  // namespace etalon::e2e

#include "tests/collection/archive_fixture.h"

#include <absl/time/time.h>
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <chrono>
#include <csignal>
#include <cstdio>
#include <optional>
#include <system_error>
#include <thread>

namespace etalon::e2e {

BackgroundCtl::BackgroundCtl(const Collection& collection,
                             const std::vector<std::string>& arguments)
    : collection_(collection) {
  std::vector<std::string> command = {ETALON_BIN_DIR "/etalonctl", "--data", collection.dir()};
  command.insert(command.end(), arguments.begin(), arguments.end());
  const auto process = controller::Spawn(
      {.command = command, .log_path = files_.path() + "/log", .die_with_parent = true});
  EXPECT_TRUE(process.ok()) << process.status().ToString();
  if (process.ok()) process_ = *process;
}

BackgroundCtl::~BackgroundCtl() {
  if (process_) {
    Signal(SIGKILL);
    Wait();
  }
  if (::testing::Test::HasFailure()) std::fprintf(stderr, "---- etalonctl\n%s", Log().c_str());
}

int BackgroundCtl::Wait() {
  std::optional<controller::Exit> exit;
  if (!collection_.Await("etalonctl ends",
                         [&] { return (exit = controller::Reap(process_)).has_value(); })) {
    return -1;
  }
  process_ = {};
  return exit->code;
}

std::string ArchiveFixture::TimeText(std::int64_t unix_millis) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%E3S %Ez", absl::FromUnixMillis(unix_millis),
                          absl::FixedTimeZone(-(3 * 3600 + 1800)));
}

ArchiveFixture::Words ArchiveFixture::At(Words command, const Words& more) const {
  command.insert(command.end(), location_.begin(), location_.end());
  command.insert(command.end(), more.begin(), more.end());
  return command;
}

std::string ArchiveFixture::Ctl(const Words& arguments, int code, const std::string& text) const {
  const Collection::Output output = collection_->Ctl(arguments);
  EXPECT_EQ(output.code, code) << fmt::to_string(fmt::join(arguments, " ")) << ": " << output.text;
  EXPECT_THAT(output.text, ::testing::HasSubstr(text));
  return output.text;
}

nlohmann::json ArchiveFixture::Archive() const {
  const std::string text =
      collection_->Ctl(At({"backup", "list"}, {"--archive", "-o", "json"})).text;
  // Warnings may follow the JSON.
  const auto listed =
      nlohmann::json::parse(text.substr(0, text.find("etalonctl:")), nullptr, false);
  return listed.is_array() && !listed.empty() ? listed[0] : nlohmann::json();
}

std::int64_t ArchiveFixture::AwaitArchived() const {
  const std::int64_t now = WallMillis();
  nlohmann::json archive;
  const bool reached = collection_->Await("a window reaches " + TimeText(now), [&] {
    std::this_thread::sleep_for(std::chrono::milliseconds(250));  // Each poll starts a process.
    archive = Archive();
    return !archive.is_null() && !archive["windows"].empty() &&
           archive["windows"].back()["lastMillis"] > now;
  });
  EXPECT_TRUE(reached) << archive;
  return now;
}

CustomerRecords ArchiveFixture::ExportState(const Words& target) const {
  return ExportCustomers(*collection_, At({"--from-backup"}, target));
}

std::set<std::filesystem::path> ArchiveFixture::FilesOf(const std::string& root,
                                                        const std::string& name) {
  std::set<std::filesystem::path> files;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator it(root, error), end; !error && it != end;
       it.increment(error)) {
    std::error_code gone;
    if (it->is_regular_file(gone) && Times(it->path(), "/" + name + "/") > 0 &&
        !it->path().filename().string().starts_with('.')) {
      files.insert(it->path());
    }
  }
  return files;
}

std::unique_ptr<Collection> ArchiveFixture::StartRestoreTarget() {
  auto target = std::make_unique<Collection>(
      Settings{.replicas = 1, .routers = 1, .buckets = kBuckets, .more = "  restoreFrom: {}\n"});
  target->StartOperator();
  target->Await("the collection waits for a restore",
                [&] { return target->Conditions()["Restored"].reason == "WaitingForUser"; });
  return target;
}

}  // namespace etalon::e2e

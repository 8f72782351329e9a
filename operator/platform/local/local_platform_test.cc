// The local platform with programs that do nothing but run.
#include "operator/platform/local/local_platform.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "env/posix/testing/temp_dir.h"
#include "operator/platform/local/files.h"

namespace etalon::controller {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr ShardUid kUid(7);
// Waits for a writer that never comes: no child of its own that would stay behind.
constexpr char kRun[] = "mkfifo \"$0.$$\"; read x < \"$0.$$\"";
constexpr char kDeaf[] = "trap '' TERM; echo deaf; mkfifo \"$0.$$\"; read x < \"$0.$$\"";

class LocalPlatformTest : public ::testing::Test {
 protected:
  LocalPlatformTest() { Program(kRun); }
  ~LocalPlatformTest() override {
    if (platform_) platform_->StopAll();
  }

  // What both programs do.
  void Program(const std::string& script) {
    for (const char* name : {"/etalon-storage", "/etalon-router"}) {
      ASSERT_TRUE(ReplaceFile(dir_.path() + name, "#!/bin/sh\n" + script + "\n").ok());
      ASSERT_EQ(::chmod((dir_.path() + name).c_str(), 0755), 0);
    }
  }

  // A new operator on the same directory.
  LocalPlatform& Open() {
    LocalOptions options;
    options.data_dir = dir_.path() + "/data";
    options.bin_dir = dir_.path();
    options.base_port = 21000;
    auto records = Records::Open(options.data_dir, 1);
    EXPECT_TRUE(records.ok()) << records.status().ToString();
    platform_ = std::make_unique<LocalPlatform>(options, *std::move(records), Random(1), log_);
    return *platform_;
  }

  // Until the condition holds; the time that passes is the processes'.
  template <class Condition>
  Observed Await(Condition condition) {
    Observed seen;
    for (int i = 0; i < 20000; ++i) {
      seen = platform_->Observe(now_);
      if (condition(seen)) return seen;
      ::usleep(1000);
    }
    ADD_FAILURE() << "it never came true";
    return seen;
  }
  static const StorageSeen* Find(const Observed& seen) {
    const auto it = seen.storages.value().find("o-shard-0-0");
    return it == seen.storages.value().end() ? nullptr : &it->second;
  }
  Status Start() { return platform_->Do(now_, StartStorage{"o-shard-0-0", "shard-0", kUid}); }
  std::string Disk() const { return dir_.path() + "/data/storage/o-shard-0-0"; }

  TempDir dir_;
  NullLogger log_;
  SteadyTime now_ = SteadyTime(std::chrono::hours(1));
  std::unique_ptr<LocalPlatform> platform_;
};

TEST_F(LocalPlatformTest, ADirectoryKeepsItsCollection) {
  const CollectionId first = Open().Observe(now_).collection;
  EXPECT_TRUE(first);
  EXPECT_EQ(Open().Observe(now_).collection, first);
}

TEST_F(LocalPlatformTest, StartsOnceAndIsFoundAgain) {
  Open();
  EXPECT_THAT(platform_->Observe(now_).storages.value(), IsEmpty());
  ASSERT_TRUE(Start().ok());
  ASSERT_TRUE(Start().ok());
  const Observed seen = platform_->Observe(now_);
  ASSERT_THAT(seen.storages.value(), SizeIs(1));
  EXPECT_EQ(Find(seen)->process.state, ProcessState::kUp);
  EXPECT_EQ(Find(seen)->uid, kUid);
  const std::vector<Endpoint> before = platform_->Endpoints();
  Open();
  EXPECT_EQ(Find(platform_->Observe(now_))->process.state, ProcessState::kUp);
  EXPECT_EQ(platform_->Endpoints(), before);
}

TEST_F(LocalPlatformTest, AProcessOfAnotherVersionIsOutdatedUntilItIsRestarted) {
  Open().SetPrograms({"0.1.0", "0.1.0"});
  ASSERT_TRUE(Start().ok());
  for (const auto& [version, outdated] :
       {std::pair("0.1.0", false), std::pair("", false), std::pair("0.2.0", true)}) {
    Open().SetPrograms({version, "0.1.0"});
    EXPECT_EQ(Find(platform_->Observe(now_))->process.outdated, outdated) << version;
  }
  ASSERT_TRUE(platform_->Do(now_, RestartStorage{"o-shard-0-0"}).ok());
  Await([](const Observed& seen) {
    const Process& process = Find(seen)->process;
    return process.state == ProcessState::kUp && !process.outdated && !process.stopping;
  });
}

TEST_F(LocalPlatformTest, TheFormatStaysOnRecord) {
  EXPECT_EQ(Open().Observe(now_).recorded_format, 0u);
  for (const std::uint32_t format : {10u, 2u, 2u})
    ASSERT_TRUE(platform_->Do(now_, RecordFormat{format}).ok());
  EXPECT_EQ(Open().Observe(now_).recorded_format, 10u);
}

TEST_F(LocalPlatformTest, ACopyLeavesTheProcessesOfTheOriginalAloneAndAMoveKeepsThem) {
  // The second program drops the variable, as if version 0.1.0 had started it.
  for (const std::string& script :
       {std::string("echo up; ") + kRun,
        std::string("exec env -u ETALON_DEPLOYMENT sh -c 'echo up; ") + kRun + "' \"$0\" \"$@\""}) {
    const std::string data = dir_.path() + "/data";
    Program(script);
    Open();
    ASSERT_TRUE(Start().ok());
    Await([&](const Observed&) { return LastLine(data + "/logs/o-shard-0-0.log") == "up"; });
    const auto state_seen_from = [&](const std::string& dir) {
      LocalOptions options;
      options.data_dir = dir;
      LocalPlatform platform(options, Records::Open(dir, 1).value(), Random(1), log_);
      return Find(platform.Observe(now_))->process.state;
    };
    std::filesystem::copy(data, data + "-copy", std::filesystem::copy_options::recursive);
    EXPECT_EQ(state_seen_from(data + "-copy"), ProcessState::kDown) << script;
    std::filesystem::rename(data, data + "-moved");
    EXPECT_EQ(state_seen_from(data + "-moved"), ProcessState::kUp) << script;
    platform_->StopAll();
    for (const char* suffix : {"-copy", "-moved"}) std::filesystem::remove_all(data + suffix);
  }
}

TEST_F(LocalPlatformTest, ProcessesAreInTheZonesThatTheManifestNames) {
  Open();
  platform_->SetZones({{"o-shard-0-0", "a"}, {"o-router-0", "b"}});
  ASSERT_TRUE(Start().ok());
  for (const char* router : {"o-router-0", "o-router-1"})
    ASSERT_TRUE(platform_->Do(now_, StartRouter{router, 1}).ok());
  const Observed seen = platform_->Observe(now_);
  EXPECT_EQ(Find(seen)->process.zone, "a");
  EXPECT_EQ(seen.routers.value().at("o-router-0").process.zone, "b");
  std::map<std::string, std::string> zones;
  for (const Endpoint& endpoint : platform_->Endpoints()) zones[endpoint.name] = endpoint.zone;
  EXPECT_EQ(zones, (std::map<std::string, std::string>{
                       {"o-shard-0-0", "a"}, {"o-router-0", "b"}, {"o-router-1", ""}}));
}

TEST_F(LocalPlatformTest, OneThatWasStartedAndNotNotedIsFound) {
  Open();
  ASSERT_TRUE(Start().ok());
  const Endpoint endpoint = platform_->Endpoints().at(0);
  Await([&](const Observed&) {
    return FindProcess({"--name", "o-shard-0-0", "--listen", endpoint.address}).pid != 0;
  });
  auto records = Records::Open(dir_.path() + "/data", 1);
  ProcessRecord record = records->processes().at("o-shard-0-0");
  record.process = {};
  ASSERT_TRUE(records->PutProcess(record).ok());
  Open();
  EXPECT_EQ(platform_->Endpoints().at(0).pid, endpoint.pid);
}

TEST_F(LocalPlatformTest, OneThatEndsWaitsLongerAndLonger) {
  Program("echo it went wrong >&2; exit 4");
  Open();
  Duration before{};
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(Start().ok());
    const Observed seen =
        Await([](const Observed& s) { return Find(s)->process.state == ProcessState::kDown; });
    EXPECT_EQ(Find(seen)->process.last_words, "exit code 4, termination message: it went wrong");
    EXPECT_GT(Find(seen)->process.restart_at, now_);
    EXPECT_FALSE(Find(seen)->process.disk_lost);
    before = std::max(before, Find(seen)->process.restart_at - now_);
  }
  EXPECT_LE(before, std::chrono::milliseconds(800));
}

// It is looked at without a pause, so it mostly ends in the middle of a look.
TEST_F(LocalPlatformTest, OneThatIsSeenDownIsSeenWithItsEnd) {
  Program("exit 4");
  Open();
  for (int i = 0; i < 50; ++i) {
    ASSERT_TRUE(Start().ok());
    now_ += std::chrono::minutes(1);
    const auto limit = std::chrono::steady_clock::now() + std::chrono::seconds(20);
    Observed seen = platform_->Observe(now_);
    while (Find(seen)->process.state == ProcessState::kUp) {
      ASSERT_LT(std::chrono::steady_clock::now(), limit);
      seen = platform_->Observe(now_);
    }
    ASSERT_GT(Find(seen)->process.restart_at, now_);
    ASSERT_EQ(Find(seen)->process.last_words, "exit code 4");
  }
}

TEST_F(LocalPlatformTest, OneThatEndedSinceTheLastLookLeavesNoZombieWhenItIsStopped) {
  Open();
  ASSERT_TRUE(Start().ok());
  const pid_t pid = platform_->Endpoints().at(0).pid;
  ::kill(pid, SIGKILL);
  for (int i = 0; i < 20000 && !platform_->HasNews(); ++i) ::usleep(1000);
  ASSERT_TRUE(platform_->Do(now_, StopStorage{"o-shard-0-0", false}).ok());
  EXPECT_EQ(::waitpid(pid, nullptr, WNOHANG), -1);
}

TEST_F(LocalPlatformTest, AnEndIsNewsUntilItWasObserved) {
  Open();
  ASSERT_TRUE(Start().ok());
  EXPECT_FALSE(platform_->HasNews());
  ::kill(platform_->Endpoints().at(0).pid, SIGKILL);
  for (int i = 0; i < 20000 && !platform_->HasNews(); ++i) ::usleep(1000);
  EXPECT_TRUE(platform_->HasNews());
  EXPECT_EQ(Find(platform_->Observe(now_))->process.state, ProcessState::kDown);
  EXPECT_FALSE(platform_->HasNews());
}

TEST_F(LocalPlatformTest, ALostDiskIsReplaced) {
  Program(
      "mkdir -p \"$8\"; echo x: the log is gone but the store is not: this disk counts as lost "
      ">&2; exit 5");
  Open();
  std::filesystem::create_directories(Disk());
  ASSERT_TRUE(Start().ok());
  Await([](const Observed& s) { return Find(s)->process.disk_lost; });
  ASSERT_TRUE(platform_->Do(now_, ReplaceDisk{"o-shard-0-0"}).ok());
  EXPECT_FALSE(std::filesystem::exists(Disk()));
  EXPECT_FALSE(Find(platform_->Observe(now_))->process.disk_lost);
  EXPECT_TRUE(
      std::filesystem::exists(dir_.path() + "/data/retired/o-shard-0-0-0000000000000007-1"));
}

TEST_F(LocalPlatformTest, TheDiskOfARunningStorageIsPutAsideOrEmptiedOnceItHasStopped) {
  Open();
  ASSERT_TRUE(Start().ok());
  for (const bool frees_space : {true, false}) {
    std::filesystem::create_directories(Disk() + "/store");
    ASSERT_TRUE(ReplaceFile(Disk() + "/store/a", "old").ok());
    const Process before = Find(platform_->Observe(now_))->process;
    const ReplaceDisk replace{"o-shard-0-0", before.instance, frees_space};
    ASSERT_TRUE(platform_->Do(now_, replace).ok());
    Await([&](const Observed& s) {
      return Find(s)->process.state == ProcessState::kUp &&
             Find(s)->process.instance != before.instance;
    });
    EXPECT_EQ(Find(platform_->Observe(now_))->process.address, before.address);
    EXPECT_FALSE(std::filesystem::exists(Disk() + "/store"));
    EXPECT_NE(std::filesystem::exists(dir_.path() + "/data/retired/o-shard-0-0-0000000000000007-1"),
              frees_space);
    EXPECT_FALSE(platform_->Do(now_, replace).ok()) << "the next process has another disk";
  }
}

TEST_F(LocalPlatformTest, ACorruptDiskIsTriedAgainOnceACopyIsComplete) {
  Program("exit 5");
  Open();
  std::filesystem::create_directories(Disk());
  ASSERT_TRUE(ReplaceFile(Disk() + "/a", "bad").ok());
  ASSERT_TRUE(Start().ok());
  Await([](const Observed& s) { return Find(s)->process.disk_lost; });
  const auto corrupt_after = [this](int seconds) {
    for (int i = 0; i < seconds; ++i) (void)platform_->Observe(now_ += std::chrono::seconds(1));
    return Find(platform_->Observe(now_))->process.disk_lost;
  };
  EXPECT_TRUE(corrupt_after(60));
  std::filesystem::remove_all(Disk());
  EXPECT_TRUE(corrupt_after(60));
  std::filesystem::create_directories(Disk());
  for (const char* file : {"/a", "/b", "/c"}) {
    ASSERT_TRUE(ReplaceFile(Disk() + file, "new").ok());
    EXPECT_TRUE(corrupt_after(4));
  }
  EXPECT_FALSE(corrupt_after(2));
}

TEST_F(LocalPlatformTest, APortThatIsTakenIsLeft) {
  Open();
  ASSERT_TRUE(Start().ok());
  const Endpoint endpoint = platform_->Endpoints().at(0);
  ::kill(endpoint.pid, SIGKILL);
  Await([](const Observed& s) { return Find(s)->process.state == ProcessState::kDown; });
  ASSERT_TRUE(Start().ok());
  EXPECT_EQ(platform_->Endpoints().at(0).address, endpoint.address);  // it stays while it is free

  ::kill(platform_->Endpoints().at(0).pid, SIGKILL);
  Await([](const Observed& s) { return Find(s)->process.state == ProcessState::kDown; });
  const int other = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(static_cast<std::uint16_t>(std::stoi(endpoint.address.substr(10))));
  ASSERT_EQ(::bind(other, reinterpret_cast<const sockaddr*>(&address), sizeof(address)), 0);
  ASSERT_EQ(::listen(other, 1), 0);
  ASSERT_TRUE(Start().ok());
  EXPECT_NE(platform_->Endpoints().at(0).address, endpoint.address);
  EXPECT_EQ(Find(platform_->Observe(now_))->process.address, platform_->Endpoints().at(0).address);
  ::close(other);
}

TEST_F(LocalPlatformTest, StopsAndForgets) {
  Open();
  ASSERT_TRUE(Start().ok());
  std::filesystem::create_directories(Disk());
  ASSERT_TRUE(platform_->Do(now_, StopStorage{"o-shard-0-0", false}).ok());
  Await([](const Observed& s) { return Find(s) == nullptr; });
  EXPECT_TRUE(std::filesystem::exists(Disk()));
  ASSERT_TRUE(Start().ok());
  ASSERT_TRUE(platform_->Do(now_, StopStorage{"o-shard-0-0", true}).ok());
  Await([](const Observed& s) { return Find(s) == nullptr; });
  EXPECT_FALSE(std::filesystem::exists(Disk()));
  EXPECT_TRUE(platform_->Do(now_, StopStorage{"o-shard-0-0", true}).ok());
}

TEST_F(LocalPlatformTest, OneThatDoesNotListenIsKilled) {
  Program(kDeaf);
  Open();
  ASSERT_TRUE(Start().ok());
  Await([&](const Observed&) {
    return LastLine(dir_.path() + "/data/logs/o-shard-0-0.log") == "deaf";
  });
  ASSERT_TRUE(platform_->Do(now_, StopStorage{"o-shard-0-0", false}).ok());
  EXPECT_NE(Find(platform_->Observe(now_)), nullptr);
  now_ += std::chrono::seconds(31);
  Await([](const Observed& s) { return Find(s) == nullptr; });
}

TEST_F(LocalPlatformTest, ARouterIsRestartedUnderItsAddress) {
  Open();
  ASSERT_TRUE(platform_->Do(now_, StartRouter{"o-router-0", 0}).ok());
  const Endpoint before = platform_->Endpoints().at(0);
  ASSERT_TRUE(platform_->Do(now_, RestartRouter{"o-router-0", 0}).ok());
  Await([&](const Observed&) {
    const Endpoint now = platform_->Endpoints().at(0);
    return now.pid != before.pid && now.pid != 0;
  });
  EXPECT_EQ(platform_->Endpoints().at(0).address, before.address);
}

TEST_F(LocalPlatformTest, ADeletionThatWasBegunIsFinishedByTheNextOperator) {
  Program(kDeaf);
  Open();
  ASSERT_TRUE(Start().ok());
  std::filesystem::create_directories(Disk());
  Await([&](const Observed&) {
    return LastLine(dir_.path() + "/data/logs/o-shard-0-0.log") == "deaf";
  });
  ASSERT_TRUE(platform_->Do(now_, DeleteShard{kUid, "shard-0"}).ok());
  Open();
  EXPECT_TRUE(platform_->Observe(now_).doomed.value().contains(kUid));
  now_ += std::chrono::seconds(31);
  Await([](const Observed& s) { return Find(s) == nullptr; });
  EXPECT_FALSE(std::filesystem::exists(Disk()));
}

TEST_F(LocalPlatformTest, RecordsAreMadeOnce) {
  Open();
  v1::Topology topology;
  topology.set_version(1);
  EXPECT_TRUE(platform_->Do(now_, CreateTopology{topology}).ok());
  EXPECT_TRUE(platform_->Do(now_, CreateTopology{topology}).ok());
  topology.set_bucket_count(5);
  EXPECT_EQ(platform_->Do(now_, CreateTopology{topology}).reason(), Reason::kTopologyConflict);
  v1::FormRequest form;
  form.set_shard(kUid.value());
  EXPECT_TRUE(platform_->Do(now_, CreateForm{form}).ok());
  v1::Settings settings;
  settings.set_version(3);
  EXPECT_TRUE(platform_->Do(now_, CreateSettings{settings}).ok());
  const Observed seen = Open().Observe(now_);
  EXPECT_THAT(seen.topologies.value(), SizeIs(1));
  EXPECT_EQ(seen.topologies.value().at(1).bucket_count(), 0u);
  EXPECT_THAT(seen.forms.value(), SizeIs(1));
  EXPECT_EQ(seen.settings.value().rbegin()->first, 3u);
  EXPECT_EQ(platform_->Do(now_, controller::Adopt{CollectionId(5)}).reason(), Reason::kNonEmpty);
}

TEST_F(LocalPlatformTest, AnAdoptionIsRemembered) {
  EXPECT_FALSE(Open().Observe(now_).recorded_adoption);
  ASSERT_TRUE(platform_->Do(now_, controller::Adopt{CollectionId(5)}).ok());
  EXPECT_TRUE(platform_->Observe(now_).recorded_adoption);
  EXPECT_TRUE(Open().Observe(now_).recorded_adoption);
}

TEST_F(LocalPlatformTest, NewAndExistingDisksArePrivate) {
  ASSERT_TRUE(MakeDirs(dir_.path() + "/data/storage").ok());
  Open();
  for (const char* name : {"/data/storage", "/data/retired"}) {
    EXPECT_EQ(std::filesystem::status(dir_.path() + name).permissions(),
              std::filesystem::perms::owner_all);
  }
}

TEST_F(LocalPlatformTest, DamageIsToldNotRepaired) {
  Open();
  ASSERT_TRUE(ReplaceFile(dir_.path() + "/data/topology-1.json", "{ not").ok());
  EXPECT_THAT(Records::Open(dir_.path() + "/data", 1).status().message(),
              HasSubstr("topology-1.json is corrupt"));
}

}  // namespace
}  // namespace etalon::controller

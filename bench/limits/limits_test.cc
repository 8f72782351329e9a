#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>

#include "bench/limits/cgroup.h"
#include "bench/limits/confinement.h"
#include "bench/limits/delayed_network.h"
#include "env/posix/testing/temp_dir.h"

namespace etalon::bench {
namespace {

constexpr char kMounts[] =
    "30 25 0:26 / /sys/fs/cgroup/unified rw shared:4 - cgroup2 cgroup2 rw\n"
    "31 25 0:27 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n"
    "32 25 0:28 /pod /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n";

TEST(FindCgroup, PrefersTheVersionThatHasTheController) {
  EXPECT_EQ(*FindCgroup("memory", "4:memory:/pod/a\n1:cpu:/b\n0::/c\n", kMounts),
            "/sys/fs/cgroup/memory/a");
  EXPECT_EQ(*FindCgroup("memory", "1:cpu:/b\n0::/c\n", kMounts), "/sys/fs/cgroup/unified/c");
  EXPECT_EQ(*FindCgroup("cpu", "2:cpuset:/a\n1:cpu:/b\n0::/c\n", kMounts), "/sys/fs/cgroup/cpu/b");
}

TEST(FindCgroup, FailsIfTheCgroupIsNotMounted) {
  EXPECT_FALSE(FindCgroup("memory", "4:memory:/pod2\n", kMounts).ok());
  EXPECT_FALSE(FindCgroup("memory", "", kMounts).ok());
}

// Runs a shell command as a confined server whose data is in `data`, and reports its success.
bool RunConfined(const Confinement& confinement, const std::string& data,
                 const std::string& command) {
  const std::string line = ShellQuote(confinement.launcher()) + " server " + ShellQuote(data) +
                           " /bin/sh -c " + ShellQuote(command);
  return std::system(line.c_str()) == 0;  // NOLINT(concurrency-mt-unsafe): the test has one thread.
}

TEST(Confinement, SlowsOnlyDataFilesAndOnlyWhileADelayIsSet) {
  const TempDir dir;
  const std::string data = dir.path() + "/data";
  std::filesystem::create_directory(data);
  std::ofstream(data + "/file") << "x";
  std::ofstream(data + "-other") << "x";
  const auto created = Confinement::Create({.slow_disk_library = ETALON_SLOW_DISK});
  ASSERT_TRUE(created.ok()) << created.status().ToString();
  Confinement& confinement = **created;
  ASSERT_TRUE(RunConfined(confinement, data, "sync " + data + "/file"));
  EXPECT_EQ(confinement.slow_syncs(), 0u);

  constexpr std::chrono::milliseconds kDelay(50);
  confinement.SetDiskDelay(kDelay);
  const auto begin = std::chrono::steady_clock::now();
  ASSERT_TRUE(RunConfined(confinement, data, "sync " + data + "/file " + data + "-other"));
  EXPECT_GE(std::chrono::steady_clock::now() - begin, kDelay);
  EXPECT_EQ(confinement.slow_syncs(), 1u);
}

TEST(Confinement, SlowsReadsOnlyIfTheyMissThePageCache) {
  const TempDir dir;
  const auto created = Confinement::Create({.slow_disk_library = ETALON_SLOW_DISK});
  ASSERT_TRUE(created.ok()) << created.status().ToString();
  (*created)->SetDiskDelay(std::chrono::milliseconds(1));
  const auto python = [&](const std::string& code) {
    return RunConfined(**created, dir.path(),
                       "python3 -c 'import os; f = os.open(\"" + dir.path() +
                           "/file\", os.O_RDWR | os.O_CREAT); " + code + "'");
  };
  // Eviction is only advice, so fincore checks that it has happened.
  const std::string cached = "int(os.popen(\"fincore -bno RES " + dir.path() + "/file\").read())";
  ASSERT_TRUE(python("os.write(f, bytes(9999)); assert os.pread(f, 20000, 0) == bytes(9999)"));
  EXPECT_EQ((*created)->slow_reads(), 0u);
  if (!python("assert any((os.fsync(f), os.posix_fadvise(f, 0, 0, os.POSIX_FADV_DONTNEED)) and " +
              cached + " == 0 for i in range(20))")) {
    GTEST_SKIP() << "the file system does not evict pages on request";
  }
  ASSERT_TRUE(python("assert os.pread(f, 9999, 0) == bytes(9999)"));
  EXPECT_EQ((*created)->slow_reads(), 1u);
}

TEST(Confinement, CountsOomKillsAndCleansUp) {
  auto created = Confinement::Create({.memory_bytes = 16 << 20, .slow_disk_library = ""});
  if (!created.ok()) GTEST_SKIP() << created.status().ToString();
  const std::string launcher = (*created)->launcher();
  EXPECT_TRUE(
      RunConfined(**created, "/", "dd if=/dev/zero of=/dev/null bs=1M count=1 status=none"));
  EXPECT_EQ((*created)->OomKills(), 0u);
  EXPECT_FALSE(RunConfined(**created, "/", "exec dd if=/dev/zero of=/dev/null bs=64M count=1"));
  EXPECT_GE((*created)->OomKills(), 1u);
  created->reset();
  EXPECT_FALSE(std::filesystem::exists(launcher));
}

TEST(Confinement, AppliesTheCpuQuota) {
  const auto created = Confinement::Create({.slow_disk_library = "", .cpu_cores = 0.1});
  if (!created.ok()) GTEST_SKIP() << created.status().ToString();
  const auto begin = std::chrono::steady_clock::now();
  ASSERT_TRUE(RunConfined(**created, "/",
                          "python3 -S -c 'import time\nwhile time.process_time() < 0.1: pass'"));
  EXPECT_GE(std::chrono::steady_clock::now() - begin, std::chrono::milliseconds(500));
}

TEST(DelayedNetwork, DelaysEveryExchangeAndLosesNothing) {
  // The namespace ends with this thread.
  std::thread([] {
    const auto network = DelayedNetwork::Enter(std::chrono::milliseconds(20));
    if (!network.ok()) GTEST_SKIP() << network.status().ToString();
    const std::string command = "python3 -S -c " + ShellQuote(R"(
import os, socket, threading, time
socket.setdefaulttimeout(30)
server = socket.create_server(("127.0.0.1", 0))
client = socket.create_connection(server.getsockname())
peer = server.accept()[0]
began = time.monotonic()
for sender, receiver in 5 * [(client, peer), (peer, client)]:
    sender.send(b"x")
    assert receiver.recv(1) == b"x"
assert time.monotonic() - began >= 5 * 0.02
data = os.urandom(8 << 20)
threading.Thread(target=client.sendall, args=[data]).start()
assert peer.makefile("rb").read(len(data)) == data)");
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread starts processes.
    EXPECT_EQ(std::system(command.c_str()), 0);
  }).join();
}

TEST(Confinement, NamesAMissingShim) {
  const auto created = Confinement::Create({.slow_disk_library = "/missing.so"});
  EXPECT_NE(created.status().message().find("/missing.so"), std::string::npos);
}

}  // namespace
}  // namespace etalon::bench

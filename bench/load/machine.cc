#include "bench/load/machine.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <future>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "bench/load/samples.h"
#include "env/posix/fd.h"

namespace etalon::bench {
namespace {

using Steady = std::chrono::steady_clock;

Fd NamelessFile() {
  std::string path = (std::filesystem::temp_directory_path() / "etalon-sync-XXXXXX").string();
  Fd file(mkstemp(path.data()));
  if (file) unlink(path.c_str());
  return file;
}

double FdatasyncMicros() {
  const Fd file = NamelessFile();
  if (!file) return 0;
  const std::string record(512, 'r');
  Samples samples;
  for (int i = 0; i < 300; ++i) {
    if (write(file.get(), record.data(), record.size()) < 0) return 0;
    const auto begin = Steady::now();
    if (fdatasync(file.get()) != 0) return 0;
    samples.Add(Steady::now() - begin);
  }
  return samples.Take().p50;
}

// The longest time for which this thread did not run.
Steady::duration SpinUntil(Steady::time_point end) {
  Steady::duration longest{};
  for (auto last = Steady::now(); last < end;) {
    const auto now = Steady::now();
    longest = std::max(longest, now - std::exchange(last, now));
  }
  return longest;
}

// A virtual machine may have a quota of processor time from which its host pays for the disk, too;
// when it is used up, nothing runs. Linux counts quotas over 100 ms: this covers three periods.
double StandstillMillis() {
  const Fd file = NamelessFile();
  const auto end = Steady::now() + std::chrono::milliseconds(300);
  std::vector<std::future<Steady::duration>> cores(
      std::max(1u, std::thread::hardware_concurrency()));
  for (auto& core : cores) core = std::async(std::launch::async, SpinUntil, end);
  const std::string block(64 << 10, 'b');
  while (Steady::now() < end) {
    if (pwrite(file.get(), block.data(), block.size(), 0) < 0 || fdatasync(file.get()) != 0) break;
  }
  // One thread waits for other programs as well; all of them only for the machine.
  auto least = Steady::duration::max();
  for (auto& core : cores) least = std::min(least, core.get());
  return std::chrono::duration<double, std::milli>(least).count();
}

std::string Processor() {
  std::ifstream in("/proc/cpuinfo");
  for (std::string line; std::getline(in, line);) {
    if (line.starts_with("model name")) return line.substr(line.find(':') + 2);
  }
  return "unknown";
}

}  // namespace

Json DescribeMachine() {
  utsname system{};
  uname(&system);
  double load = 0;
  getloadavg(&load, 1);
  return {{"cores", std::thread::hardware_concurrency()},
          {"processor", Processor()},
          {"kernel", system.release},
          {"loadBefore", load},
          {"fdatasyncP50Micros", FdatasyncMicros()},
          {"standstillMillis", StandstillMillis()}};
}

}  // namespace etalon::bench

// etalon-show: starts a collection on this machine from a manifest and shows it at work (see
// README.md).

#include <signal.h>

#include <CLI/CLI.hpp>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <string>
#include <thread>

#include "demo/accounts.h"
#include "demo/story.h"
#include "launcher/operator_process.h"
#include "proto/version.h"

namespace {

volatile sig_atomic_t g_stop = 0;
void OnSignal(int) { g_stop = 1; }

void WhatNext(const std::string& bin_dir, const std::string& data_dir, const std::string& source) {
  const std::string ctl = bin_dir + "/etalonctl --data " + data_dir;
  std::printf(
      "\nThe collection is still running. Try, in another terminal:\n"
      "  %s status\n"
      "  %s route %s\n"
      "  %s scan packages %s\n"
      "  %s plan --shard-num 5\n"
      "  %s scale 5\n"
      "or edit %s/collection.yaml. Press Ctrl-C to stop it.\n",
      ctl.c_str(), ctl.c_str(), source.c_str(), ctl.c_str(), source.c_str(), ctl.c_str(),
      ctl.c_str(), data_dir.c_str());
  std::fflush(stdout);
}

}  // namespace

int main(int argc, char** argv) {
  std::string data_dir,
      bin_dir = std::filesystem::read_symlink("/proc/self/exe").parent_path().string();
  bool once = false;
  int base_port = 7100;
  std::uint64_t packages = ~std::uint64_t{0};
  etalon::show::StoryOptions options;
  CLI::App app("Demo: scales a sharded collection with real data up and down under load.");
  app.set_version_flag("--version", etalon::VersionLine("etalon-show"));
  app.add_option("--data", data_dir, "An empty directory for the collection's data")->required();
  app.add_option("--bin-dir", bin_dir, "Directory of the Etalon binaries");
  app.add_option("--calls-per-second", options.calls_per_second,
                 "Request rate of the load, per second");
  app.add_option("--packages", packages, "Import at most this many packages, for a shorter demo")
      ->check(CLI::PositiveNumber);
  app.add_option("--base-port", base_port, "First port of the collection's processes")
      ->check(CLI::Range(1024, 65000));
  app.add_flag("--once", once, "Exit after the verdict");
  CLI11_PARSE(app, argc, argv);

  std::error_code error;
  std::filesystem::create_directories(data_dir, error);
  if (error || !std::filesystem::is_empty(data_dir, error)) {
    std::fprintf(stderr, "etalon-show: %s must be an empty directory\n", data_dir.c_str());
    return 2;
  }
  options.data_dir = data_dir;
  auto index = etalon::show::ReadMachineIndex();
  if (!index.ok() || index->empty()) {
    std::fprintf(stderr, "etalon-show: no package index (%s): run 'apt-get update' first\n",
                 index.ok() ? "it is empty" : index.status().message().c_str());
    return 2;
  }
  etalon::show::Shorten(&*index, packages);
  struct sigaction action {};
  action.sa_handler = OnSignal;
  sigaction(SIGINT, &action, nullptr);
  sigaction(SIGTERM, &action, nullptr);

  etalon::Status written =
      etalon::show::WriteAccountsModule(data_dir + "/" + etalon::show::kModuleDirectory);
  if (written.ok()) {
    written = etalon::show::WriteManifest(data_dir + "/collection.yaml", 2, options.bucket_count);
  }
  if (!written.ok()) {
    std::fprintf(stderr, "etalon-show: %s\n", written.message().c_str());
    return 2;
  }
  etalon::bench::OperatorProcess op(bin_dir, data_dir, base_port);
  bool good = false;
  std::atomic<bool> told{false};
  std::thread story([&] {
    etalon::show::Story tale(options, *index);
    good = tale.Run();
    told = true;
    if (once || g_stop != 0) {
      g_stop = 1;
    } else {
      WhatNext(bin_dir, data_dir, index->count("gcc-12") > 0 ? "gcc-12" : index->begin()->first);
    }
  });
  bool alive = true;
  while (g_stop == 0 && alive) {
    alive = op.IsAlive();
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  if (!alive) {
    std::fprintf(stderr, "etalon-show: the operator exited unexpectedly; see %s/operator.log\n",
                 data_dir.c_str());
    std::_Exit(1);  // the story waits for a collection that will not come
  }
  if (!told) std::_Exit(op.Stop() ? 130 : 1);
  story.join();
  const bool stopped = op.Stop();
  if (!stopped) std::fprintf(stderr, "etalon-show: the operator did not stop within 30 s\n");
  return good && stopped ? 0 : 1;
}

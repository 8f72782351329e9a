#include "tests/collection/machines.h"

#include <fmt/format.h>
#include <net/if.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <vector>

#include "env/posix/fd.h"

namespace etalon::e2e {
namespace {

constexpr char kInside[] = "ETALON_IN_NAMESPACES";
// A process with the port that it listens at as its group: the packet filter knows it by that.
constexpr char kStorage[] = R"(#!/bin/sh
previous=
for argument; do
  case $previous in
    --data) export ETALON_DISK="$argument" ;;
    --listen) port=${{argument##*:}} ;;
  esac
  previous=$argument
done
export LD_PRELOAD={preload}
exec {as_group} {program} "$@"
)";

volatile sig_atomic_t interrupted = 0;

bool Succeeds(const std::string& command) { return std::system(command.c_str()) == 0; }

void SetFlag(const std::string& file, bool set) {
  if (set) {
    std::ofstream(file) << "set";
  } else {
    std::filesystem::remove(file);
  }
}

// A new network has a loopback device that is down.
void StartLoopback() {
  const Fd socket(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  ifreq request{};
  std::strcpy(request.ifr_name, "lo");
  request.ifr_flags = IFF_UP;
  if (::ioctl(socket.get(), SIOCSIFFLAGS, &request) != 0) std::perror("the loopback device");
}

}  // namespace

void EnterNamespaces(char** argv) {
  const auto note = [](int) { interrupted = 1; };
  ::signal(SIGINT, note);
  ::signal(SIGTERM, note);
  if (::getenv(kInside) != nullptr) return StartLoopback();
  std::vector<const char*> command = {"unshare", "--net",        "--pid",
                                      "--fork",  "--mount-proc", "--kill-child"};
  std::string trial;
  for (const char* word : command) trial.append(word).append(" ");
  if (!Succeeds(trial + "true 2>/dev/null")) return;
  for (; *argv != nullptr; ++argv) command.push_back(*argv);
  command.push_back(nullptr);
  ::setenv(kInside, "1", 1);
  ::execvp(command[0], const_cast<char**>(command.data()));
  std::perror("unshare");
  std::exit(1);
}

bool Interrupted() { return interrupted != 0; }

Machines::Machines() {
  std::filesystem::create_symlink(std::string(ETALON_BIN_DIR) + "/etalon-router",
                                  bin_.path() + "/etalon-router");
  const std::string storage = bin_.path() + "/etalon-storage";
  std::ofstream(storage) << fmt::format(
      kStorage, fmt::arg("preload", ETALON_BAD_DISK_PRELOAD),
      fmt::arg("as_group", CanCut() ? "setpriv --regid $port --clear-groups" : ""),
      fmt::arg("program", std::string(ETALON_BIN_DIR) + "/etalon-storage"));
  ::chmod(storage.c_str(), 0755);
}

void Machines::SetFull(const std::string& disk, bool full) { SetFlag(disk + ".full", full); }
void Machines::SetHung(const std::string& disk, bool hung) { SetFlag(disk + ".hung", hung); }

void Machines::FailReads(const std::string& disk, const std::string& file, std::uint64_t offset,
                         std::uint64_t size) {
  struct stat st {};
  ASSERT_EQ(::stat(file.c_str(), &st), 0) << file;
  std::ofstream(disk + ".eio", std::ios::app)
      << fmt::format("{} {} {} {}\n", st.st_dev, st.st_ino, offset, size);
}

void Machines::HealReads(const std::string& disk) { SetFlag(disk + ".eio", false); }

bool Machines::CanCut() {
  static const bool can =
      ::getenv(kInside) != nullptr && Succeeds("iptables --version >/dev/null 2>&1");
  return can;
}

void Machines::SetCut(const Process& storage, bool cut) {
  const std::string port = storage.address.substr(storage.address.rfind(':') + 1);
  const char* const change = cut ? "--append" : "--delete";
  EXPECT_TRUE(
      Succeeds(fmt::format("iptables {0} INPUT -p tcp --dport {1} -j DROP && "
                           "iptables {0} OUTPUT -m owner --gid-owner {1} -j DROP",
                           change, port)));
}

}  // namespace etalon::e2e

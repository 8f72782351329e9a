// For tests: a real S3 server (tests/s3/server) on a loopback address of its own. Creating one
// puts the pinned rclone first on the PATH of this process and its children.
#pragma once

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <sys/socket.h>

#include <array>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "backup/stores/s3_options.h"
#include "env/posix/child_process.h"
#include "env/posix/fd.h"
#include "env/posix/os.h"
#include "env/posix/testing/becomes_true.h"
#include "env/posix/testing/temp_dir.h"

namespace etalon::backup {

class S3Server {
 public:
  static constexpr char kBucket[] = "backups";
  static constexpr char kKeyId[] = "test-key-id";
  static constexpr char kSecretKey[] = "test/secret+key=";

  // `flags` go to the server.
  explicit S3Server(std::vector<std::string> flags = {}) : flags_(std::move(flags)) {
    PreferPinnedRclone();
    // No other test takes the port while the server is down, because none has this address.
    address_.sin_family = AF_INET;
    address_.sin_addr.s_addr = htonl(0x7F400001U | static_cast<std::uint32_t>(OsSeed() & 0x3FFFFE));
    const Fd probe(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    socklen_t size = sizeof address_;
    EXPECT_EQ(::bind(probe.get(), reinterpret_cast<sockaddr*>(&address_), size), 0);
    EXPECT_EQ(::getsockname(probe.get(), reinterpret_cast<sockaddr*>(&address_), &size), 0);
    std::filesystem::create_directory(credentials_dir());
    std::ofstream(credentials_dir() + "/AWS_ACCESS_KEY_ID") << kKeyId;
    std::ofstream(credentials_dir() + "/AWS_SECRET_ACCESS_KEY") << kSecretKey;
  }

  // Installs the server and rclone if they are missing. Start does so too.
  static void Install() {
    ChildProcess script({.command = {ETALON_S3_SERVER, "--install"}});
    const ChildProcess::Output output = script.Wait(std::chrono::minutes(15));
    ASSERT_EQ(output.exit_code, 0) << output.err;
  }

  // Returns once it accepts connections. The objects survive a restart.
  void Start() {
    std::vector<std::string> command = {"env",
                                        std::string("AWS_ACCESS_KEY_ID=") + kKeyId,
                                        std::string("AWS_SECRET_ACCESS_KEY=") + kSecretKey,
                                        ETALON_S3_SERVER,
                                        address(),
                                        dir_.path() + "/objects",
                                        kBucket};
    command.insert(command.end(), flags_.begin(), flags_.end());
    process_ = std::make_unique<ChildProcess>(ChildProcess::Options{command});
    // The first start may have to build it.
    const bool settled = BecomesTrue([this] { return !process_->running() || IsListening(); },
                                     std::chrono::minutes(15));
    ASSERT_TRUE(settled && process_->running()) << process_->Wait({}).err;
  }

  // Sends SIGKILL.
  void Kill() { process_.reset(); }

  std::string host() const {
    std::array<char, INET_ADDRSTRLEN> text{};
    return ::inet_ntop(AF_INET, &address_.sin_addr, text.data(), text.size());
  }
  std::string address() const { return host() + ":" + std::to_string(ntohs(address_.sin_port)); }
  std::string credentials_dir() const { return dir_.path() + "/credentials"; }
  // Each object is a file below this directory.
  std::string bucket_dir() const { return dir_.path() + "/objects/" + kBucket; }
  S3Options options() const {
    return {.endpoint = "http://" + address(), .credentials_dir = credentials_dir()};
  }

 private:
  // NOLINTBEGIN(concurrency-mt-unsafe): replacing a variable leaves its old value valid.
  static void PreferPinnedRclone() {
    const auto root =
        std::filesystem::path(ETALON_S3_SERVER).parent_path().parent_path().parent_path();
    const std::string first = root.string() + "/build/tools/rclone:";
    const char* variable = std::getenv("PATH");
    const std::string path = variable == nullptr ? "/usr/bin:/bin" : variable;
    if (!path.starts_with(first)) ::setenv("PATH", (first + path).c_str(), 1);
  }
  // NOLINTEND(concurrency-mt-unsafe)

  bool IsListening() const {
    const Fd fd(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    return ::connect(fd.get(), reinterpret_cast<const sockaddr*>(&address_), sizeof address_) == 0;
  }

  const std::vector<std::string> flags_;
  const TempDir dir_;
  sockaddr_in address_{};
  std::unique_ptr<ChildProcess> process_;
};

}  // namespace etalon::backup

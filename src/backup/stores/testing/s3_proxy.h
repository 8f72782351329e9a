// For tests: tests/s3/proxy.py in front of an S3Server.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>

#include "backup/stores/testing/s3_server.h"
#include "env/posix/child_process.h"
#include "env/posix/testing/temp_dir.h"

namespace etalon::backup {

class S3Proxy {
 public:
  // Returns once it accepts connections.
  explicit S3Proxy(const S3Server& server)
      : process_({.command = {
                      std::filesystem::path(ETALON_S3_SERVER).replace_filename("proxy.py").string(),
                      server.address(), dir_.path()}}) {
    const ChildProcess::Output output = process_.Wait(std::chrono::minutes(1), "\n");
    EXPECT_TRUE(output.out.ends_with('\n')) << output.err;
    endpoint_ = "http://" + server.host() + ":" + output.out.substr(0, output.out.find('\n'));
  }

  // proxy.py lists the behaviors.
  void Enable(const std::string& behavior) const {
    std::ofstream(dir_.path() + "/" + behavior) << "";
  }
  void Disable(const std::string& behavior) const {
    std::filesystem::remove(dir_.path() + "/" + behavior);
  }

  const std::string& endpoint() const { return endpoint_; }

 private:
  const TempDir dir_;
  ChildProcess process_;
  std::string endpoint_;
};

}  // namespace etalon::backup

#pragma once

#include <sys/types.h>

#include <condition_variable>
#include <cstddef>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "common/time.h"

namespace etalon {

// A program whose output is captured. It is killed when this object is destroyed, and when this
// process ends in any way. Threads: any.
class ChildProcess {
 public:
  // The exit code of a program that could not be started, as in a shell.
  static constexpr int kNotStarted = 127;

  using OnOutput = std::function<void(std::string_view piece)>;

  struct Options {
    std::vector<std::string> command;  // the program, which is looked up in PATH, and its arguments
    // Whether it may prompt the user: it inherits standard error, and standard input if that is a
    // terminal.
    bool interactive = false;
    std::size_t max_output = 64 << 10;  // of each stream; the rest is discarded
    // Its whole environment, as "NAME=value". If absent, it inherits that of this process.
    std::optional<std::vector<std::string>> environment = {};
    // If set, this receives the standard output instead of Output::out. It is called on another
    // thread, and not after Wait has returned an exit code.
    OnOutput on_output = nullptr;
  };

  struct Output {
    std::string out;
    std::string err;
    std::optional<int> exit_code;  // absent while it runs; 128 plus the signal if it was killed
  };

  explicit ChildProcess(Options options);
  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;
  ~ChildProcess();

  // Waits until it has ended, until a non-empty `text` is in its standard output, or for `timeout`.
  Output Wait(Duration timeout, std::string_view text = {});
  bool running() const;

 private:
  void Supervise();
  void Collect(pid_t pid, int out, int err);
  // Returns the result of read(2).
  ssize_t Append(int fd, std::string* text);

  const Options options_;
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  pid_t pid_ = 0;
  Output output_;
  // The kernel sends the parent-death signal when the thread that forked ends, so each child has a
  // thread that lives as long as it does.
  std::thread thread_;
};

}  // namespace etalon

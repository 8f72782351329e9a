// A replica (replica_main.cc) as a process of its own on a CutDisk. All its messages, to the other
// replica too, go through the test.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/ids.h"
#include "operator/platform/local/child_process.h"
#include "tests/powercut/cut_disk.h"

namespace etalon::powercut {

// What the test and the replica's program agree on.
inline constexpr CollectionId kCollection{7};
inline constexpr ShardUid kShard{9};
inline constexpr std::size_t kMaxMessage = 1 << 20;  // the kernel takes less
inline constexpr char kData[] = "/data";  // below the root of the disk; the replica makes it

struct Message {
  std::string peer;  // who is to get it, or has sent it
  std::string bytes;

  std::string Encode() const { return peer + '\0' + bytes; }
  static Message Decode(std::string_view text) {
    const std::size_t end = text.find('\0');
    return {std::string(text.substr(0, end)), std::string(text.substr(end + 1))};
  }
};

class Process {
 public:
  // Both outlive it.
  Process(std::string name, const CutDisk& disk) : name_(std::move(name)), disk_(disk) {}
  ~Process();
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  const std::string& name() const { return name_; }
  // It dies before that call to the disk; 0: never.
  void Start(std::uint64_t cut_at, bool disk_lies);
  bool runs() const { return static_cast<bool>(child_); }
  int socket() const { return socket_; }  // readable: Receive has something

  void Send(const Message& message);  // lost if it is dead
  // nullopt: nothing waits, or it has died and this was all.
  std::optional<Message> Receive();
  // Of the last one: it was killed, as by a cut. Else Log says why it ended.
  bool was_killed() const { return was_killed_; }
  const std::string& exit_reason() const { return exit_reason_; }
  // The end of the log, newest line first, because CI shows only the first lines of a failure.
  std::string Log() const;

 private:
  void Reap();

  const std::string name_;
  const CutDisk& disk_;
  controller::ProcessId child_;
  int socket_ = -1;
  bool was_killed_ = false;
  std::string exit_reason_;
};

}  // namespace etalon::powercut

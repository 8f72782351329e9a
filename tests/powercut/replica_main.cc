// One replica of a shard for the test of power cuts: the storage's Node on real files, with RocksDB
// and without gRPC. Its messages go through the socket that it inherits. Its log segments and
// checkpoints are small, so that seconds see all of what a storage does in days.
//   replica NAME ROOT SOCKET
#include <sys/socket.h>
#include <unistd.h>

#include <cstdio>
#include <string>
#include <thread>

#include "engine/store/rocksdb/rocksdb_store.h"
#include "env/posix/clock.h"
#include "env/posix/disk.h"
#include "env/posix/logger.h"
#include "env/posix/loop_executor.h"
#include "env/posix/os.h"
#include "storage/node/node.h"
#include "tests/powercut/process.h"

namespace etalon::powercut {
namespace {

using std::chrono::milliseconds;

class SocketTransport final : public Transport {
 public:
  explicit SocketTransport(int socket) : socket_(socket) {}

  SendResult Send(const NodeName& to, Lane, std::string bytes) override {
    const std::string text = Message{to, std::move(bytes)}.Encode();
    const ssize_t sent = ::send(socket_, text.data(), text.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    return sent < 0 ? SendResult::kFull : SendResult::kQueued;
  }
  void SetAddress(const NodeName&, std::string_view) override {}

 private:
  const int socket_;
};

storage::NodeOptions OptionsOf(const std::string& name) {
  storage::NodeOptions options;
  options.collection = kCollection;
  options.shard = kShard;
  options.replica = name;
  options.log_segment_bytes = 16 << 10;
  options.checkpoint_bytes = 16 << 10;
  options.reserve_bytes = 0;
  options.reserve_percent = 0;
  options.raft.tick = milliseconds(2);
  options.sync_timeout = std::chrono::seconds(30);  // machines that run tests are busy
  options.raft.log_bytes = 4 << 10;  // An absent learner gets at least 16 times as much.
  options.raft.keep_log_for = milliseconds(1000);
  options.raft.message_bytes = 32 << 10;
  options.raft.snapshot.chunk_bytes = 16 << 10;
  options.raft.snapshot.pull_every = milliseconds(20);
  options.raft.snapshot.give_up = milliseconds(1000);
  options.raft.snapshot.retry_after = milliseconds(20);
  return options;
}

[[noreturn]] void End(const Status& status) {
  std::fprintf(stderr, "%s\n", status.ToString().c_str());
  ::_exit(1);
}

int Serve(const std::string& name, const std::string& data, int socket) {
  PosixClock clock;
  LoopExecutor loop(clock);
  StderrLogger log(LogLevel::kInfo);
  SocketTransport net(socket);
  const auto disk = PosixDisk::Open(data, loop);
  if (!disk.ok()) End(disk.status());
  const auto stores = store::NewRocksDbFactory(loop, {.root = data, .reclaim_bytes = 4096});
  storage::Node node(Env{clock, loop, net, **disk, Random(OsSeed()), log}, OptionsOf(name), *stores,
                     [](const Status& status) { End(status); });
  if (const Status status = node.Start(); !status.ok()) End(status);
  std::thread reader([&] {
    std::string buffer(kMaxMessage, '\0');
    ssize_t n = 0;
    while ((n = ::recv(socket, buffer.data(), buffer.size(), 0)) > 0) {
      loop.Post([&node, message = Message::Decode(std::string_view(buffer).substr(0, n))] {
        node.OnMessage(message.peer, Lane::kControl, message.bytes);
      });
    }
    ::_exit(0);  // the test is gone
  });
  loop.Run();
  return 1;
}

}  // namespace
}  // namespace etalon::powercut

int main(int argc, char** argv) {
  if (argc != 4) return 2;
  return etalon::powercut::Serve(argv[1], std::string(argv[2]) + etalon::powercut::kData,
                                 std::stoi(argv[3]));
}

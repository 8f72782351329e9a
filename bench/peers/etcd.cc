#include <fmt/format.h>
#include <fmt/ranges.h>
#include <google/protobuf/unknown_field_set.h>

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "bench/peers/peer_call.h"
#include "bench/peers/peer_process.h"
#include "bench/peers/peers.h"

namespace etalon::bench {
namespace {

using Fields = google::protobuf::UnknownFieldSet;

constexpr int kFirstEtcdClientPort = 17400;
constexpr int kFirstEtcdPeerPort = 17450;

// Field numbers in etcd's messages. A few fields do not justify a copy of its .proto files.
constexpr int kKeyField = 1;     // PutRequest and RangeRequest
constexpr int kValueField = 2;   // PutRequest
constexpr int kHeaderField = 1;  // StatusResponse
constexpr int kLeaderField = 4;  // StatusResponse
constexpr int kMemberField = 2;  // ResponseHeader

Result<ForeignRequest> ToEtcd(const v1::ClientCall& call) {
  if (call.function() == "status") return ForeignRequest{"/etcdserverpb.Maintenance/Status", ""};
  ETALON_ASSIGN_OR_RETURN(const PeerCall flat, ToPeerCall(call));
  if (flat.records.size() != 1) return InvalidArgument("etcd is measured with one record per key");
  Fields fields;
  fields.AddLengthDelimited(kKeyField, flat.records.front().first);
  if (flat.write) fields.AddLengthDelimited(kValueField, flat.records.front().second);
  ForeignRequest out{flat.write ? "/etcdserverpb.KV/Put" : "/etcdserverpb.KV/Range", ""};
  fields.SerializeToString(&out.bytes);
  return out;
}

// Returns a length-delimited field as it is and a varint in decimal. Empty if it is absent.
std::string FieldOf(const std::string& message, int number) {
  Fields fields;
  if (!fields.ParseFromString(message)) return "";
  for (int i = 0; i < fields.field_count(); ++i) {
    const auto& field = fields.field(i);
    if (field.number() != number) continue;
    if (field.type() == field.TYPE_VARINT) return std::to_string(field.varint());
    if (field.type() == field.TYPE_LENGTH_DELIMITED) return std::string(field.length_delimited());
  }
  return "";
}

bool IsEtcdLeader(const std::string& address) {
  v1::ClientCall call;
  call.set_function("status");
  const auto channel = ConnectUnary(address, ToEtcd);
  const auto status = CallAndWait(*channel, call, std::chrono::seconds(1));
  (void)channel->Stop(std::chrono::seconds(5));
  if (!status.ok()) return false;
  const std::string leader = FieldOf(*status, kLeaderField);
  return !leader.empty() && leader == FieldOf(FieldOf(*status, kHeaderField), kMemberField);
}

class Etcd final : public System {
 public:
  explicit Etcd(const SystemSpec& spec) : spec_(spec), processes_(spec.launcher) {}

  Status Start(const std::string& program) {
    std::vector<std::string> members;
    members.reserve(static_cast<std::size_t>(spec_.replicas));
    for (int i = 0; i < spec_.replicas; ++i) members.push_back(Name(i) + "=" + PeerUrl(i));
    for (int i = 0; i < spec_.replicas; ++i) {
      const std::string client_url = "http://" + Address(i);
      ETALON_RETURN_IF_ERROR(processes_.StartStorage(
          Name(i),
          {program, "--name=" + Name(i), "--data-dir=" + processes_.DirOf(Name(i)) + "/data",
           "--listen-client-urls=" + client_url, "--advertise-client-urls=" + client_url,
           "--listen-peer-urls=" + PeerUrl(i), "--initial-advertise-peer-urls=" + PeerUrl(i),
           fmt::format("--initial-cluster={}", fmt::join(members, ",")),
           "--quota-backend-bytes=8589934592"}));
    }
    return FindLeader().status().Annotate(processes_.LastWords(Name(0)));
  }

  const SystemSpec& spec() const override { return spec_; }
  const std::string& dir() const override { return processes_.dir(); }
  std::map<std::string, int> Processes() const override { return processes_.pids(); }

  Status Aim(DriverOptions* driver) const override {
    ETALON_ASSIGN_OR_RETURN(const std::string leader, FindLeader());
    driver->connect = [leader](int) { return ConnectUnary(leader, ToEtcd); };
    return OkStatus();
  }

  Result<Moves> Reshard(int /*shards*/, Duration /*limit*/) override {
    return InvalidArgument("etcd has no shards");
  }

 private:
  static std::string Name(int i) { return fmt::format("etcd-{}", i); }
  static std::string Address(int i) {
    return fmt::format("127.0.0.1:{}", kFirstEtcdClientPort + i);
  }
  static std::string PeerUrl(int i) {
    return fmt::format("http://127.0.0.1:{}", kFirstEtcdPeerPort + i);
  }

  Result<std::string> FindLeader() const {
    int member = 0;
    ETALON_RETURN_IF_ERROR(AwaitPeer("etcd elects a leader", std::chrono::seconds(60), [&] {
      member = (member + 1) % spec_.replicas;
      return IsEtcdLeader(Address(member));
    }));
    return Address(member);
  }

  const SystemSpec spec_;
  PeerProcesses processes_;
};

}  // namespace

Result<std::unique_ptr<System>> StartEtcd(const SystemSpec& spec) {
  if (spec.shards != 1) return InvalidArgument("etcd is measured with one shard");
  ETALON_ASSIGN_OR_RETURN(const std::string program,
                          PeerProcesses::FindProgram("etcd", "Debian's package etcd-server"));
  auto out = std::make_unique<Etcd>(spec);
  ETALON_RETURN_IF_ERROR(out->Start(program));
  return std::unique_ptr<System>(std::move(out));
}

}  // namespace etalon::bench

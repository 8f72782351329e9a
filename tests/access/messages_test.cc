// Checks what storages and routers may send on the two streams of a storage.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "env/posix/testing/becomes_true.h"
#include "etalon/v1/peer.pb.h"
#include "etalon/v1/services.pb.h"
#include "proto/elements.h"
#include "tests/access/raw_call.h"
#include "tests/access/secured_collection.h"

namespace etalon::access_test {
namespace {

using grpc::StatusCode;
using security::Role;

constexpr char kPeerPipe[] = "/etalon.v1.Peer/Pipe";
constexpr char kStoragePipe[] = "/etalon.v1.Storage/Pipe";

class MessagesTest : public SecuredCollection {
 protected:
  static std::string OfKind(int field, const std::string& body = {}) {
    v1::NodeMessage message;
    message.set_collection(kCollection);
    std::string bytes = message.SerializeAsString();
    AddElement(&bytes, field, body);
    return bytes;
  }
  static std::string FrameOf(const std::vector<std::string>& messages) {
    v1::Frame frame;
    for (const std::string& message : messages) frame.add_messages(message);
    return frame.SerializeAsString();
  }
};

TEST_F(MessagesTest, EachRoleSendsOnlyItsOwnKinds) {
  const std::map<std::string, std::set<std::string>> expected = {
      {kPeerPipe, {"raft", "transfer", "table", "balance", "salvage"}},
      {kStoragePipe,
       {"call_frame", "map_run", "subscribe", "fetch_topology", "ping", "suspicion",
        "journal_request"}}};
  const auto* kinds = v1::NodeMessage::descriptor()->FindOneofByName("body");
  for (const auto& [pipe, allowed] : expected) {
    const auto channel =
        Connect(storage_, pipe == kPeerPipe ? As(Role::kStorage, "other") : As(Role::kRouter));
    for (int i = 0; i < kinds->field_count(); ++i) {
      const auto* kind = kinds->field(i);
      const Outcome outcome = CallOnce(channel, pipe, FrameOf({OfKind(kind->number())}));
      EXPECT_EQ(outcome.code,
                allowed.contains(kind->name()) ? StatusCode::OK : StatusCode::PERMISSION_DENIED)
          << kind->name() << " on " << pipe << ": " << outcome.message;
    }
    EXPECT_EQ(CallOnce(channel, pipe, FrameOf({OfKind(999)})).code, StatusCode::PERMISSION_DENIED);
  }
  EXPECT_THAT(LogOf(storage_),
              ::testing::HasSubstr("storage other may not send messages of the kind admin_call"));
}

TEST_F(MessagesTest, AnAdminCallCannotHideBehindAnAllowedKind) {
  v1::AdminCall call;
  call.mutable_request()->mutable_info();
  const std::string admin =
      OfKind(v1::NodeMessage::kAdminCallFieldNumber, call.SerializeAsString());
  const std::string ping = OfKind(v1::NodeMessage::kPingFieldNumber);
  const auto channel = Connect(storage_, As(Role::kRouter));
  EXPECT_EQ(CallOnce(channel, kStoragePipe, FrameOf({ping})).responses.size(), 1U);
  for (const std::string& frame :
       {FrameOf({ping + admin}), FrameOf({admin + ping}), FrameOf({ping, admin})}) {
    const Outcome outcome = CallOnce(channel, kStoragePipe, frame);
    EXPECT_EQ(outcome.code, StatusCode::PERMISSION_DENIED);
    EXPECT_TRUE(outcome.responses.empty());
  }
}

TEST_F(MessagesTest, AStorageCannotPoseAsAnother) {
  const auto open = [this](const std::string& certified, const std::string& claimed) {
    return CallOnce(Connect(storage_, As(Role::kStorage, certified)), kPeerPipe, "",
                    {.metadata = {{"etalon-node", claimed}}})
        .code;
  };
  EXPECT_EQ(open("one", "one"), StatusCode::OK);
  EXPECT_EQ(open("one", "two"), StatusCode::PERMISSION_DENIED);
  EXPECT_EQ(open("", "two"), StatusCode::OK) << "a shared certificate names no replica";
  EXPECT_EQ(open("", "pipe-1"), StatusCode::INVALID_ARGUMENT);

  const auto strangers = [this]() -> std::uint64_t {
    v1::InfoResponse info = StorageInfo();
    return (*info.mutable_counters())["stranger_messages"];
  };
  ASSERT_EQ(strangers(), 0U);
  v1::RaftMessage raft;
  raft.set_shard(kShard);
  raft.set_from(StorageInfo().member());
  raft.set_to(raft.from());
  CallOnce(Connect(storage_, As(Role::kStorage, "one")), kPeerPipe,
           FrameOf({OfKind(v1::NodeMessage::kRaftFieldNumber, raft.SerializeAsString())}));
  EXPECT_TRUE(BecomesTrue([&] { return strangers() == 1; })) << "it used another's member ID";
}

}  // namespace
}  // namespace etalon::access_test

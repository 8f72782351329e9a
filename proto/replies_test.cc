#include "proto/replies.h"

#include <cstdint>
#include <string>

#include "etalon/v1/router.pb.h"
#include "gtest/gtest.h"
#include "proto/wire.h"

namespace etalon {
namespace {

template <class Reply>
std::string Generated(std::uint64_t id, const Status& status, const std::string& result) {
  Reply reply;
  reply.set_id(id);
  if (!status.ok()) *reply.mutable_status() = ToProto(status);
  reply.set_result(result);
  return reply.SerializeAsString();
}

TEST(EncodeReply, WritesWhatTheGeneratedCodeDoes) {
  for (const std::uint64_t id : {std::uint64_t{0}, std::uint64_t{128}, UINT64_MAX}) {
    for (const Status& status :
         {OkStatus(), Aborted(Reason::kWrongBucket, "\xff", {.number = 1})}) {
      for (const std::string& result : {std::string(), std::string(300, '\0')}) {
        EXPECT_EQ(EncodeReply(id, status, result), Generated<v1::CallReply>(id, status, result));
        EXPECT_EQ(EncodeReply(id, status, result), Generated<v1::ClientReply>(id, status, result));
      }
    }
  }
}

}  // namespace
}  // namespace etalon

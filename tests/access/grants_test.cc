// Checks users' grants through a real router, down to the stored functions of a real storage.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "etalon/api/v1/store.pb.h"
#include "etalon/v1/router.pb.h"
#include "tests/access/raw_call.h"
#include "tests/access/secured_collection.h"

namespace etalon::access_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr char kRouterPipe[] = "/etalon.v1.Router/Pipe";
constexpr char kStoreBatch[] = "/etalon.api.v1.Store/Batch";

// "OK", or the code and the message.
std::string Summary(std::uint32_t code, const std::string& message) {
  if (code == 0) return "OK";
  return std::string(CodeName(static_cast<Code>(code))) + ": " + message;
}
std::string Summary(const Outcome& outcome) { return Summary(outcome.code, outcome.message); }
std::string Summary(const v1::Status& status) { return Summary(status.code(), status.message()); }

std::string Lacks(const std::string& user, const std::string& grant, const std::string& space) {
  return "PERMISSION_DENIED: user " + user + " has no " + grant + " grant on the space \"" + space +
         "\"";
}

template <class Message>
Message Parsed(const std::string& bytes) {
  Message message;
  EXPECT_TRUE(message.ParseFromString(bytes));
  return message;
}

v1::ClientCall UntypedCall(const std::string& function, const std::string& args) {
  v1::ClientCall call;
  call.mutable_target()->set_int_key(1);
  call.set_function(function);
  call.set_args(args);
  return call;
}

v1::ClientCall UntypedGet(const std::string& space) {
  v1::GetArgs args;
  args.set_space(space);
  args.set_key("a");
  return UntypedCall("get", args.SerializeAsString());
}

std::string TypedGet(const std::string& space) {
  return "get {sharding_key {int: 1} space: '" + space + "' key: 'a'}";
}

std::string TypedMark(const std::string& space) {
  return "sharding_key {int: 1} function: 't.mark' args_json: '\"" + space + "\"'";
}

// Each sends its calls in one frame, and returns the summaries of their results in the same order.
std::vector<std::string> OnPipe(RawCall& pipe, std::vector<v1::ClientCall> calls) {
  v1::ClientFrame frame;
  for (v1::ClientCall& call : calls) {
    call.set_id(frame.calls_size());
    frame.add_calls(call.SerializeAsString());
  }
  pipe.Write(frame.SerializeAsString());
  std::vector<std::string> results(calls.size());
  for (std::size_t received = 0; received < calls.size();) {
    const std::optional<std::string> bytes = pipe.Read();
    if (!bytes) break;
    const auto replies = Parsed<v1::ClientReplyFrame>(*bytes);
    for (const std::string& one : replies.replies()) {
      const auto reply = Parsed<v1::ClientReply>(one);
      results.at(reply.id()) = Summary(reply.status());
      ++received;
    }
  }
  return results;
}

std::vector<std::string> OnBatch(RawCall& batch, const std::vector<std::string>& calls) {
  std::string text;
  for (std::size_t i = 0; i < calls.size(); ++i) {
    text += "requests {id: " + std::to_string(i) + " " + calls[i] + "}";
  }
  batch.Write(RequestOf(kStoreBatch, text));
  std::vector<std::string> results(calls.size());
  for (std::size_t received = 0; received < calls.size();) {
    const std::optional<std::string> bytes = batch.Read();
    if (!bytes) break;
    const auto responses = Parsed<api::v1::BatchResponse>(*bytes);
    for (const api::v1::Response& response : responses.responses()) {
      results.at(response.id()) = Summary(response.error().code(), response.error().message());
      ++received;
    }
  }
  return results;
}

class GrantsTest : public SecuredCollection {
 protected:
  Outcome Call(const std::string& user, const std::string& method,
               const std::string& request) const {
    return CallOnce(Connect(router_, Login(user)), method, request);
  }
  Outcome Store(const std::string& user, const std::string& name, const std::string& text) const {
    const std::string method = "/etalon.api.v1.Store/" + name;
    return Call(user, method, RequestOf(method, text));
  }
  // The value of the record, or "absent".
  std::string ValueOf(const std::string& space, const std::string& key) const {
    const auto response = Parsed<api::v1::GetResponse>(
        Store("admin", "Get", "sharding_key {int: 1} space: '" + space + "' key: '" + key + "'")
            .responses.at(0));
    return response.found() ? response.value() : "absent";
  }
};

TEST_F(GrantsTest, EverySpaceOfARequestIsChecked) {
  policy_.users["writer"].grants.read = {"secrets"};
  ApplyPolicy();
  const auto txn = [this](const std::string& condition, const std::string& mutation) {
    return Summary(Store("writer", "Txn",
                         "sharding_key {int: 1} conditions {space: '" + condition +
                             "' key: 'a' exists: true} mutations {space: 'orders' key: 'c' put: "
                             "'v'} mutations {space: '" +
                             mutation + "' key: 'b' delete: true}"));
  };
  EXPECT_EQ(txn("orders", "orders"), Lacks("writer", "Read", "orders"));
  EXPECT_EQ(txn("secrets", "secrets"), Lacks("writer", "Write", "secrets"));
  EXPECT_EQ(ValueOf("orders", "c"), "absent");
  EXPECT_EQ(txn("secrets", "orders"), "OK");
  EXPECT_EQ(ValueOf("orders", "c"), "v");

  const Outcome batch = Store("reader", "BatchGet",
                              "requests {sharding_key {int: 1} space: 'orders' key: 'a'}"
                              "requests {sharding_key {int: 1} space: 'secrets' key: 'a'}");
  EXPECT_EQ(batch.code, grpc::StatusCode::PERMISSION_DENIED);
  EXPECT_TRUE(batch.responses.empty());

  EXPECT_EQ(
      Summary(Call("reader", "/etalon.v1.Router/Call", UntypedGet("secrets").SerializeAsString())),
      Lacks("reader", "Read", "secrets"));
  v1::MapCallRequest map;
  map.set_function("get");
  map.set_args(UntypedGet("secrets").args());
  EXPECT_EQ(Summary(Call("reader", "/etalon.v1.Router/MapCall", map.SerializeAsString())),
            Lacks("reader", "Read", "secrets"));
}

TEST_F(GrantsTest, AScanStaysInItsSpace) {
  for (const std::string scope : {"", "bucket: 0", "sharding_key {int: 1}"}) {
    EXPECT_EQ(Summary(Store("reader", "Scan", scope + " space: 'orders'")), "OK");
    EXPECT_EQ(Summary(Store("reader", "Scan", scope + " space: 'secrets'")),
              Lacks("reader", "Read", "secrets"));
    const Outcome all = Store("reader", "Scan", scope);
    EXPECT_THAT(Summary(all), HasSubstr("no Read grant on \"*\""));
    EXPECT_TRUE(all.responses.empty());
  }

  // The reader continues scans of "secrets" that an admin has begun, in every kind of paging.
  const auto page = [this](const std::string& user, const v1::ScanArgs& args) {
    const v1::ClientCall call = UntypedCall("scan", args.SerializeAsString());
    return Call(user, "/etalon.v1.Router/Call", call.SerializeAsString()).responses.at(0);
  };
  for (int paging = 0; paging < 5; ++paging) {
    v1::ScanArgs args;
    args.set_space("secrets");
    args.set_limit(1);
    args.set_whole_bucket(paging % 2 == 1);
    args.set_stateless(paging / 2 == 1);
    if (paging == 4) args.set_position("");
    const std::string first = page("admin", args);
    ASSERT_THAT(first, HasSubstr("value in secrets")) << paging;
    const auto result = Parsed<v1::ScanResult>(Parsed<v1::ClientReply>(first).result());
    args.set_cursor(result.cursor());
    if (paging == 4) args.set_position(result.next().position());
    args.set_space("orders");
    EXPECT_THAT(page("reader", args), ::testing::Not(HasSubstr("value in secrets"))) << paging;
    args.set_space("secrets");
    EXPECT_THAT(page("admin", args), HasSubstr("value in secrets")) << paging;
  }

  policy_.users["reader"].grants.read = {"*"};
  ApplyPolicy();
  const Outcome all = Store("reader", "Scan", "");
  EXPECT_EQ(Summary(all), "OK");
  EXPECT_THAT(all.responses, ::testing::Contains(HasSubstr("value in secrets")));
}

TEST_F(GrantsTest, AScanEndsWhenItsGrantIsWithdrawn) {
  // Together the records exceed what gRPC and the router buffer for a client that does not read.
  constexpr std::size_t kRecords = 48;
  const auto admin = Connect(router_, Login("admin"));
  api::v1::WriteRequest put;
  put.mutable_sharding_key()->set_int_(2);
  put.set_space("orders");
  put.set_value(std::string(std::size_t{1} << 20, 'v'));
  for (std::size_t i = 0; i < kRecords; ++i) {
    put.set_key(std::to_string(i));
    ASSERT_EQ(Summary(CallOnce(admin, "/etalon.api.v1.Store/Put", put.SerializeAsString())), "OK");
  }
  const std::string method = "/etalon.api.v1.Store/Scan";
  RawCall scan(Connect(router_, Login("reader")), method);
  scan.Write(RequestOf(method, "sharding_key {int: 2} space: 'orders'"));
  ASSERT_TRUE(scan.Read());
  policy_.users["reader"].grants = {};
  ApplyPolicy();
  const Outcome outcome = scan.Finish();
  EXPECT_EQ(Summary(outcome), Lacks("reader", "Read", "orders"));
  EXPECT_LT(outcome.responses.size(), kRecords - 1);
}

TEST_F(GrantsTest, AFunctionUsesOnlyTheSpacesOfTheFunctionGrant) {
  const auto denied = StartsWith(
      "PERMISSION_DENIED: the caller has no Function grant on the space \"secrets\", which t.");
  policy_.users["caller"].grants.read = {"*"};
  policy_.users["caller"].grants.write = {"*"};
  ApplyPolicy();
  const auto channel = Connect(router_, Login("caller"));
  RawCall pipe(channel, kRouterPipe);
  RawCall batch(channel, kStoreBatch);

  v1::ClientCall call = UntypedCall("t.mark", "\"secrets\"");
  call.mutable_allowed_spaces()->add_names("secrets");
  call.mutable_allowed_spaces()->add_names("orders");
  const Outcome unary = Call("caller", "/etalon.v1.Router/Call", call.SerializeAsString());
  EXPECT_THAT(Summary(Parsed<v1::ClientReply>(unary.responses.at(0)).status()), denied);
  EXPECT_THAT(OnPipe(pipe, {call}), ElementsAre(denied));
  EXPECT_THAT(Summary(Store("caller", "Call", TypedMark("secrets"))), denied);
  EXPECT_THAT(OnBatch(batch, {"function {" + TypedMark("secrets") + "}"}), ElementsAre(denied));
  EXPECT_EQ(ValueOf("orders", "mark"), "absent");
  EXPECT_EQ(ValueOf("secrets", "mark"), "absent");

  EXPECT_THAT(Summary(Store("caller", "MapCall", R"(function: 't.count' args_json: '"secrets"')")),
              denied);
  v1::MapCallRequest map;
  map.set_function("t.count");
  map.set_args(call.args());
  *map.mutable_allowed_spaces() = call.allowed_spaces();
  const auto mapped = Parsed<v1::MapCallResponse>(
      Call("caller", "/etalon.v1.Router/MapCall", map.SerializeAsString()).responses.at(0));
  EXPECT_EQ(mapped.results_size(), 4);
  for (const v1::MapResult& result : mapped.results())
    EXPECT_THAT(Summary(result.status()), denied);

  EXPECT_THAT(OnPipe(pipe, {UntypedCall("t.mark", "\"orders\"")}), ElementsAre("OK"));
  EXPECT_EQ(ValueOf("orders", "mark"), "orders");
  policy_.users["caller"].grants.function = {"*"};
  ApplyPolicy();
  EXPECT_THAT(OnBatch(batch, {"function {" + TypedMark("secrets") + "}"}), ElementsAre("OK"));
  EXPECT_EQ(ValueOf("secrets", "mark"), "secrets");
}

TEST_F(GrantsTest, ADeniedCallFailsAloneAndOpenStreamsFollowTheGrants) {
  const auto channel = Connect(router_, Login("reader"));
  RawCall pipe(channel, kRouterPipe);
  RawCall batch(channel, kStoreBatch);
  const auto expect = [&](const std::string& on_orders, const std::string& on_secrets) {
    EXPECT_THAT(OnPipe(pipe, {UntypedGet("orders"), UntypedGet("secrets"), UntypedGet("orders")}),
                ElementsAre(on_orders, on_secrets, on_orders));
    EXPECT_THAT(OnBatch(batch, {TypedGet("orders"), TypedGet("secrets"), TypedGet("orders")}),
                ElementsAre(on_orders, on_secrets, on_orders));
  };
  expect("OK", Lacks("reader", "Read", "secrets"));
  EXPECT_THAT(OnPipe(pipe, {UntypedCall("effects", ""), UntypedCall("get", "\x0a\x7f")}),
              ElementsAre(StartsWith("PERMISSION_DENIED"), StartsWith("INVALID_ARGUMENT")));

  policy_.users["reader"].grants = {.admin = true};
  ApplyPolicy();
  expect("OK", "OK");
  policy_.users["reader"].grants = {.read = {"secrets"}};
  ApplyPolicy();
  expect(Lacks("reader", "Read", "orders"), "OK");
  EXPECT_EQ(Summary(pipe.Finish()), "OK");
  EXPECT_EQ(Summary(batch.Finish()), "OK");

  v1::ClientFrame malformed;
  malformed.add_calls("\x22\x7f");
  EXPECT_THAT(Summary(CallOnce(channel, kRouterPipe, malformed.SerializeAsString())),
              StartsWith("INVALID_ARGUMENT"));
}

TEST_F(GrantsTest, TheStreamsOfARemovedUserEnd) {
  RawCall bystander(Connect(router_, Login("admin")), kRouterPipe);
  const security::User reader = policy_.users.at("reader");
  for (const auto& credentials : {Login("reader"), As(security::Role::kUser, "reader")}) {
    const auto channel = Connect(router_, credentials);
    RawCall pipe(channel, kRouterPipe);
    RawCall batch(channel, kStoreBatch);
    ASSERT_THAT(OnPipe(pipe, {UntypedGet("orders")}), ElementsAre("OK"));
    ASSERT_THAT(OnBatch(batch, {TypedGet("orders")}), ElementsAre("OK"));
    policy_.users.erase("reader");
    ApplyPolicy();
    for (RawCall* stream : {&pipe, &batch}) {
      EXPECT_FALSE(stream->Read()) << "an idle stream ends too";
      EXPECT_THAT(Summary(stream->Finish()), StartsWith("UNAUTHENTICATED"));
    }
    policy_.users["reader"] = reader;
    ApplyPolicy();
  }
  EXPECT_THAT(OnPipe(bystander, {UntypedGet("secrets")}), ElementsAre("OK"));
}

TEST_F(GrantsTest, OnlyTheOperatorSetsARoutersZone) {
  const std::string method = "/etalon.v1.Router/Info";
  EXPECT_THAT(Summary(Call("admin", method, RequestOf(method, "zone: 'of-admin'"))),
              StartsWith("PERMISSION_DENIED"));
  const Outcome outcome = CallOnce(Connect(router_, As(security::Role::kOperator)), method,
                                   RequestOf(method, "zone: 'of-operator'"));
  EXPECT_EQ(Parsed<v1::RouterInfoResponse>(outcome.responses.at(0)).zone(), "of-operator");
}

}  // namespace
}  // namespace etalon::access_test

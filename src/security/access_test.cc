#include "security/access.h"

#include <gmock/gmock.h>
#include <google/protobuf/stubs/logging.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

#include "common/random.h"
#include "etalon/v1/call.pb.h"
#include "etalon/v1/peer.pb.h"
#include "proto/elements.h"

namespace etalon::security {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

Caller Alice(Grants grants) { return {Caller::Kind::kUser, "alice", std::move(grants)}; }

// The space is the first field in the arguments of get, scan and the single writes.
std::string InSpace(const std::string& space) {
  v1::GetArgs args;
  args.set_space(space);
  args.set_key(std::string("k\0\xff", 3));
  return args.SerializeAsString();
}

std::string TxnOn(std::initializer_list<const char*> conditions,
                  std::initializer_list<const char*> mutations) {
  v1::TxnArgs args;
  for (const char* space : conditions) args.add_conditions()->set_space(space);
  for (const char* space : mutations) args.add_mutations()->set_space(space);
  return args.SerializeAsString();
}

v1::ClientCall CallOf(const std::string& function, const std::string& args) {
  v1::ClientCall call;
  call.set_id(7);
  call.set_function(function);
  call.set_args(args);
  return call;
}

// Returns "OK" or the error message, and expects the same of a call, a map call and a stream.
std::string Decide(const Caller& caller, const std::string& function, const std::string& args) {
  v1::ClientRequest request;
  *request.mutable_call() = CallOf(function, args);
  const Status status = AuthorizeRequest(caller, &request);
  request.mutable_map_call()->set_function(function);
  request.mutable_map_call()->set_args(args);
  EXPECT_EQ(AuthorizeRequest(caller, &request).ToString(), status.ToString());
  const CallDecision streamed =
      AuthorizeSerializedCall(caller, CallOf(function, args).SerializeAsString()).value();
  EXPECT_EQ(streamed.id, 7U);
  EXPECT_EQ(streamed.status.ToString(), status.ToString());
  return status.ok() ? "OK" : status.message();
}

TEST(AccessTest, EachFunctionNeedsItsOwnGrantOnItsOwnSpace) {
  const Caller alice = Alice({.read = {"r"}, .write = {"w"}, .function = {"f"}});
  for (const char* function : {"get", "scan"}) {
    EXPECT_EQ(Decide(alice, function, InSpace("r")), "OK");
    for (const std::string space : {"w", "f", "rr", "R", "*"}) {
      EXPECT_EQ(Decide(alice, function, InSpace(space)),
                "user alice has no Read grant on the space \"" + space + "\"");
    }
  }
  for (const char* function : {"put", "insert", "update", "delete"}) {
    EXPECT_EQ(Decide(alice, function, InSpace("w")), "OK");
    for (const std::string space : {"r", "f", "", "*"}) {
      EXPECT_EQ(Decide(alice, function, InSpace(space)),
                "user alice has no Write grant on the space \"" + space + "\"");
    }
  }
}

TEST(AccessTest, AScanWithoutASpaceNeedsReadOnAllSpaces) {
  EXPECT_EQ(Decide(Alice({.read = {"*"}}), "scan", ""), "OK");
  EXPECT_THAT(Decide(Alice({.read = {"a", ""}, .write = {"*"}}), "scan", ""),
              HasSubstr("no Read grant on \"*\""));
}

TEST(AccessTest, EveryItemOfATransactionIsChecked) {
  const Caller alice = Alice({.read = {"r"}, .write = {"w"}});
  EXPECT_EQ(Decide(alice, "txn", TxnOn({"r", "r"}, {"w", "w"})), "OK");
  EXPECT_THAT(Decide(alice, "txn", TxnOn({"r", "w", "r"}, {"w"})), HasSubstr("no Read grant"));
  EXPECT_THAT(Decide(alice, "txn", TxnOn({"r"}, {"w", "r", "w"})), HasSubstr("no Write grant"));
  EXPECT_EQ(Decide(alice, "txn", ""), "OK");
  EXPECT_THAT(Decide(Alice({.read = {"*"}}), "txn", ""), HasSubstr("no Write grant"));
}

// The arguments of a mutate with one change, which is the concatenation of these messages.
std::string ChangeOf(std::initializer_list<const char*> parts) {
  std::string bytes;
  for (const char* part : parts) {
    v1::Change change;
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(part, &change)) << part;
    bytes += change.SerializeAsString();
  }
  std::string args;
  AddElement(&args, v1::MutateArgs::kChangesFieldNumber, bytes);
  return args;
}

TEST(AccessTest, AMutateNeedsTheGrantsOfAllThatItReadsAndWrites) {
  const Caller alice = Alice({.read = {"r", "rw"}, .write = {"w", "rw"}});
  const std::string allowed = ChangeOf({"space: 'w' delete_range {}"});
  const std::string no_read = "no Read grant on the space \"w\"";
  const std::string no_write = "no Write grant on the space \"r\"";
  const std::string not_all = "no Write grant on \"*\"";
  const std::vector<std::pair<std::string, std::string>> cases = {
      {ChangeOf({"space: 'rw' put: '' previous: PREVIOUS_VALUE"}), "OK"},
      {TxnOn({"r"}, {}), "OK"},
      {TxnOn({"w"}, {}), no_read},
      {ChangeOf({"space: 'r' delete_range {}"}), no_write},
      {ChangeOf({"space: 'r' delete: true previous: PREVIOUS_FOUND"}), no_write},
      {ChangeOf({"space: 'w' delete: true previous: PREVIOUS_FOUND"}), no_read},
      {ChangeOf({"space: 'w' put: '' previous: -1"}), no_read},
      {ChangeOf({"space: 'rw' increment: 1"}), "OK"},
      {ChangeOf({"space: 'w' touch: true"}), "OK"},
      {ChangeOf({"space: 'rw' touch: true", "space: 'w' increment: 1"}), no_read},
      {ChangeOf({"space: 'w' increment: 0"}), no_read},
      {ChangeOf({"space: 'r' touch: true"}), no_write},
      {ChangeOf({"delete_all: true"}), not_all},
      {ChangeOf({"space: 'w' put: ''", "delete_all: true"}), not_all},
      {ChangeOf({"space: 'w' put: ''", "space: 'r'"}), no_write},
      {ChangeOf({"space: 'rw' put: '' previous: PREVIOUS_VALUE", "space: 'w'"}), no_read},
      {"\x12\x01\xff", "cannot be parsed"},
  };
  for (const auto& [item, expected] : cases) {
    EXPECT_THAT(Decide(alice, "mutate", allowed + item), HasSubstr(expected));
    EXPECT_THAT(Decide(alice, "mutate", item + allowed), HasSubstr(expected));
  }
  EXPECT_EQ(Decide(Alice({.write = {"*"}}), "mutate", ChangeOf({"delete_all: true"})), "OK");
  EXPECT_THAT(Decide(Alice({.read = {"*"}}), "mutate", ""), HasSubstr("no Write grant"));
}

TEST(AccessTest, APageNeedsReadOnItsLastSpace) {
  const Caller alice = Alice({.read = {"r"}, .write = {"*"}});
  std::string args;
  EXPECT_THAT(Decide(alice, "page", args), HasSubstr("no Read grant"));
  AddElement(&args, v1::PageArgs::kSpaceFieldNumber, "r");
  EXPECT_EQ(Decide(alice, "page", args), "OK");
  AddElement(&args, v1::PageArgs::kSpaceFieldNumber, "w");
  EXPECT_THAT(Decide(alice, "page", args), HasSubstr("no Read grant on the space \"w\""));
}

TEST(AccessTest, UnknownFunctionsAreDeniedExceptToCallersWithAllGrants) {
  for (const char* function : {"effects", "", "GET", "truncate"}) {
    EXPECT_THAT(Decide(Alice({.read = {"*"}, .write = {"*"}, .function = {"*"}}), function, ""),
                HasSubstr("unknown function"));
    EXPECT_EQ(Decide(Alice({.admin = true}), function, ""), "OK");
    EXPECT_EQ(Decide({Caller::Kind::kPlaintextClient}, function, ""), "OK");
    EXPECT_EQ(Decide({Caller::Kind::kUnrestricted}, function, ""), "OK");
  }
}

TEST(AccessTest, OtherRolesHaveNoGrants) {
  for (const auto kind : {Caller::Kind::kAnonymous, Caller::Kind::kStorage, Caller::Kind::kRouter,
                          Caller::Kind::kOperator}) {
    EXPECT_THAT(Decide({kind}, "get", InSpace("a")), HasSubstr("no Read grant"));
  }
}

TEST(AccessTest, AMessageQuotesLittleOfTheRequestAndNothingUnprintable) {
  std::string args;
  AddElement(&args, v1::GetArgs::kSpaceFieldNumber, "\n\xff" + std::string(100'000, 'x'));
  const std::string message = Decide(Alice({}), "get", args);
  EXPECT_THAT(message, ::testing::MatchesRegex("[ -~]*"));
  EXPECT_LT(message.size(), 200U);
}

TEST(AccessTest, AllowedSpacesComeFromTheGrantsAndNeverFromTheClient) {
  v1::ClientRequest request;
  v1::ClientCall& call = *request.mutable_call() = CallOf("bank.pay", "{}");
  call.mutable_allowed_spaces()->add_names("secrets");
  const Caller alice = Alice({.read = {"r"}, .function = {"a", "b"}});

  v1::ClientCall streamed;
  ASSERT_TRUE(streamed.ParseFromString(
      AuthorizeSerializedCall(alice, call.SerializeAsString())->replacement));
  ASSERT_TRUE(AuthorizeRequest(alice, &request).ok());
  EXPECT_THAT(call.allowed_spaces().names(), ElementsAre("a", "b"));
  EXPECT_EQ(streamed.SerializeAsString(), call.SerializeAsString());

  ASSERT_TRUE(AuthorizeRequest(Alice({.function = {"a", "*"}}), &request).ok());
  EXPECT_FALSE(call.has_allowed_spaces());

  request.mutable_map_call()->set_function("bank.total");
  request.mutable_map_call()->mutable_allowed_spaces()->add_names("secrets");
  ASSERT_TRUE(AuthorizeRequest(alice, &request).ok());
  EXPECT_THAT(request.map_call().allowed_spaces().names(), ElementsAre("a", "b"));

  EXPECT_THAT(Decide(Alice({.read = {"*"}, .write = {"*"}}), "bank.pay", "{}"),
              HasSubstr("no Function grant"));
}

TEST(AccessTest, TheLastValueOfARepeatedFieldIsChecked) {
  const Caller alice = Alice({.read = {"r"}});
  EXPECT_EQ(Decide(alice, "get", InSpace("x") + InSpace("r")), "OK");
  EXPECT_THAT(Decide(alice, "get", InSpace("r") + InSpace("x")), HasSubstr("\"x\""));
  std::string emptied = InSpace("r");
  AddElement(&emptied, v1::ScanArgs::kSpaceFieldNumber, "");
  EXPECT_THAT(Decide(alice, "scan", emptied), HasSubstr("without a space"));

  const std::string get = CallOf("get", InSpace("r")).SerializeAsString();
  for (const v1::ClientCall& tail : {CallOf("delete", ""), CallOf("", InSpace("x"))}) {
    EXPECT_EQ(AuthorizeSerializedCall(alice, get + tail.SerializeAsString())->status.code(),
              Code::kPermissionDenied);
  }
}

TEST(AccessTest, WhatCannotBeReadIsRejected) {
  const Caller alice = Alice({.read = {"r"}, .write = {"r"}});
  // Protobuf ignores the fields inside a group, so they must not count here.
  const std::string group = "\x7b" + InSpace("r") + "\x7c";
  for (const std::string& args : {InSpace("r") + "\x0a\x05x", InSpace("x") + group}) {
    EXPECT_EQ(Decide(alice, "get", args), "the arguments of get cannot be parsed");
    EXPECT_EQ(Decide(alice, "txn", args), "the arguments of txn cannot be parsed");
  }
  EXPECT_EQ(AuthorizeSerializedCall(alice, "\x22\x7f").status().code(), Code::kInvalidArgument);
}

// Whether a storage that parses `call` with protobuf would use only the space "r" to read and "w"
// to write. A call that it cannot parse uses nothing.
bool StaysWithinGrants(const v1::ClientCall& call) {
  if (call.function() == "get") {
    v1::GetArgs args;
    return !args.ParseFromString(call.args()) || args.space() == "r";
  }
  if (call.function() == "put") {
    v1::PutArgs args;
    return !args.ParseFromString(call.args()) || args.space() == "w";
  }
  v1::TxnArgs args;
  if (!args.ParseFromString(call.args())) return call.function() == "txn";
  bool within = call.function() == "txn";
  for (const v1::Condition& condition : args.conditions()) within &= condition.space() == "r";
  for (const v1::Mutation& mutation : args.mutations()) within &= mutation.space() == "w";
  return within;
}

TEST(AccessTest, AgreesWithProtobufOnDamagedCalls) {
  const google::protobuf::LogSilencer no_utf8_errors;
  const Caller alice = Alice({.read = {"r"}, .write = {"w"}});
  const std::vector<std::string> calls = {
      CallOf("get", InSpace("w") + InSpace("r")).SerializeAsString(),
      CallOf("put", InSpace("r") + InSpace("w")).SerializeAsString(),
      CallOf("txn", TxnOn({"r", "r"}, {"w", "w"})).SerializeAsString()};
  Random random(28);
  int allowed = 0;
  for (int i = 0; i < 50'000; ++i) {
    std::string bytes = calls[random.Next() % 3] + calls[random.Next() % 3];
    for (std::size_t flips = 1 + random.Next() % 3; flips > 0; --flips) {
      char& byte = bytes[random.Next() % bytes.size()];
      byte = static_cast<char>(byte ^ (1 << random.Next() % 8));
    }
    const Result<CallDecision> decision = AuthorizeSerializedCall(alice, bytes);
    v1::ClientCall call;
    if (!decision.ok() || !decision->status.ok() || !call.ParseFromString(bytes)) continue;
    ++allowed;
    ASSERT_TRUE(StaysWithinGrants(call)) << call.DebugString();
  }
  EXPECT_GT(allowed, 1000);
}

TEST(AccessTest, OnlyTheOperatorSetsTheZone) {
  v1::ClientRequest request;
  request.mutable_info();
  EXPECT_TRUE(AuthorizeRequest(Alice({}), &request).ok());
  request.mutable_info()->set_zone("a");
  EXPECT_TRUE(AuthorizeRequest({Caller::Kind::kOperator}, &request).ok());
  EXPECT_TRUE(AuthorizeRequest({Caller::Kind::kUnrestricted}, &request).ok());
  EXPECT_FALSE(AuthorizeRequest({Caller::Kind::kPlaintextClient}, &request).ok());
  EXPECT_FALSE(AuthorizeRequest(Alice({.admin = true}), &request).ok());
}

TEST(AccessTest, AMessageIsDeniedIfAnyOfItsFieldsIs) {
  v1::NodeMessage message;
  message.set_collection(1);
  message.mutable_ping();
  const std::string ping = message.SerializeAsString();
  message.mutable_admin_call();
  const std::string admin = message.SerializeAsString();
  std::string future;
  AddElement(&future, 99, "");

  const Caller router{Caller::Kind::kRouter};
  EXPECT_TRUE(AuthorizeMessage(router, ping).ok());
  for (const std::string& bytes : {admin, ping + admin, admin + ping}) {
    EXPECT_EQ(AuthorizeMessage(router, bytes).message(),
              "router may not send messages of the kind admin_call");
  }
  EXPECT_EQ(AuthorizeMessage(router, ping + future).code(), Code::kPermissionDenied);
  EXPECT_EQ(AuthorizeMessage(router, ping + "\x3a\x05").code(), Code::kInvalidArgument);
  EXPECT_FALSE(AuthorizeMessage(Alice({.admin = true}), ping).ok());
  EXPECT_TRUE(AuthorizeMessage({Caller::Kind::kUnrestricted}, admin).ok());
}

TEST(AccessTest, OnlyRoutersReadJournals) {
  v1::NodeMessage message;
  message.mutable_journal_request();
  const std::string bytes = message.SerializeAsString();
  EXPECT_TRUE(AuthorizeMessage({Caller::Kind::kRouter}, bytes).ok());
  EXPECT_FALSE(AuthorizeMessage({Caller::Kind::kStorage}, bytes).ok());
  EXPECT_FALSE(AuthorizeMessage(Alice({.watch = {"*"}}), bytes).ok());
}

TEST(AccessTest, AWatchNeedsItsGrantOnEverySpace) {
  const auto watch = [](Grants grants, std::initializer_list<const char*> spaces) {
    // The grants reach a router through the file.
    const Policy policy{.users = {{"alice", {.grants = std::move(grants)}}}};
    const Caller alice =
        Alice(ParsePolicy(SerializePolicy(policy)).value().users.at("alice").grants);
    v1::ClientRequest request;
    v1::WatchStep* step = request.mutable_watch();
    for (const char* space : spaces) step->add_spaces(space);
    const Status status = AuthorizeRequest(alice, &request);
    return status.ok() ? "OK" : status.message();
  };
  EXPECT_EQ(watch({.watch = {"a", "b"}}, {"b", "a"}), "OK");
  EXPECT_EQ(watch({.watch = {"a"}}, {"a", "b"}),
            "user alice has no Watch grant on the space \"b\"");
  EXPECT_THAT(watch({.watch = {"a"}}, {}), HasSubstr("no Watch grant on \"*\""));
  EXPECT_EQ(watch({.watch = {"*"}}, {}), "OK");
  EXPECT_EQ(watch({.watch = {"*"}}, {"a"}), "OK");
  EXPECT_EQ(watch({.admin = true}, {}), "OK");
  EXPECT_THAT(watch({.read = {"*"}, .write = {"*"}, .function = {"*"}}, {"a"}),
              HasSubstr("no Watch grant"));
  EXPECT_THAT(Decide(Alice({.watch = {"*"}}), "get", InSpace("a")), HasSubstr("no Read grant"));
}

TEST(AccessTest, AConsumerBelongsToTheUserWithItsName) {
  const auto may_confirm = [](const char* granted, const char* consumer) {
    v1::ClientRequest request;
    request.mutable_watch()->add_spaces("a");
    request.mutable_watch()->mutable_request()->set_consumer(consumer);
    return AuthorizeRequest(Alice({.watch = {granted}}), &request).ok();
  };
  EXPECT_TRUE(may_confirm("a", "alice"));
  EXPECT_FALSE(may_confirm("a", "index"));
  EXPECT_TRUE(may_confirm("*", "index"));
}

TEST(AccessTest, APeersNameComesFromItsCertificate) {
  const Caller named{Caller::Kind::kStorage, "s-0"};
  EXPECT_EQ(PeerName(named, "s-0").value(), "s-0");
  EXPECT_EQ(PeerName(named, "").value(), "s-0");
  EXPECT_EQ(PeerName(named, "s-1").status().code(), Code::kPermissionDenied);
  EXPECT_EQ(PeerName({Caller::Kind::kStorage}, "s-1").value(), "s-1");
  EXPECT_EQ(PeerName({Caller::Kind::kUnrestricted}, "s-1").value(), "s-1");
}

}  // namespace
}  // namespace etalon::security

#include "router/service/router_service.h"

#include <gmock/gmock.h>
#include <grpcpp/create_channel.h>
#include <gtest/gtest.h>

#include <condition_variable>
#include <future>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "etalon/v1/peer.pb.h"
#include "etalon/v1/services.grpc.pb.h"
#include "proto/wire.h"
#include "router/service/call_stream.h"
#include "rpc/channel.h"
#include "rpc/client/router_client.h"
#include "rpc/client/router_pipe.h"
#include "rpc/client/router_pool.h"
#include "rpc/server.h"
#include "rpc/testing/gate.h"
#include "rpc/testing/process.h"

namespace etalon::router {
namespace {

using rpc::testing::Eventually;
using rpc::testing::Process;
using rpc::testing::RawClient;

constexpr char kPipe[] = "/etalon.v1.Router/Pipe";
constexpr std::chrono::seconds kLong{20};

// A process that serves as a router does. Its node echoes the arguments of calls, keeps calls of
// function "hold", or with that for arguments, until Release, fails "fail", and answers everything
// else with `answer`.
class FakeRouter {
 public:
  explicit FakeRouter(int port = 0, const rpc::Limits& limits = {},
                      CollectionId collection = CollectionId(7))
      : process("router-0", "", limits),
        collection_(collection),
        service_(process.endpoint(), collection) {
    process.on_message = [this](const Process::Message& message) { OnMessage(message); };
    auto server = rpc::Server::Start({.listen = "127.0.0.1:" + std::to_string(port),
                                      .health_listen = "",
                                      .limits = limits,
                                      .self = {.collection = collection}},
                                     process.endpoint()->loop(), {&service_});
    EXPECT_TRUE(server.ok()) << server.status().ToString();
    server_ = std::move(server).value();
    address = "127.0.0.1:" + std::to_string(server_->port());
  }
  ~FakeRouter() { Stop(Duration::zero()); }

  void Stop(Duration limit) {
    if (!server_) return;
    process.endpoint()->BeginClose();
    server_->Stop(limit);
    server_.reset();
  }
  int port() const { return server_->port(); }

  void Release() {
    process.OnCore([this] {
      for (auto& [to, bytes] : held_) process.net().Send(to, Lane::kControl, bytes);
      held_.clear();
    });
  }
  std::size_t held() {
    std::size_t count = 0;
    process.OnCore([&] { count = held_.size(); });
    return count;
  }

  Process process;
  std::string address;
  v1::ClientResponse answer;  // before it is asked
  v1::ClientRequest asked;    // core

 private:
  void OnMessage(const Process::Message& message) {
    v1::NodeMessage in;
    ASSERT_TRUE(in.ParseFromString(message.bytes));
    EXPECT_EQ(in.collection(), collection_.value());
    if (in.body_case() == v1::NodeMessage::kClientCalls) {
      return OnCalls(message.from, in.client_calls());
    }
    ASSERT_TRUE(asked.ParseFromString(in.client_request()));
    v1::ClientResponse response = answer;
    if (asked.has_call()) *response.mutable_call() = ReplyTo(asked.call());
    response.set_id(asked.id());
    v1::NodeMessage out;
    out.set_client_reply(response.SerializeAsString());
    Answer(message.from, out);
  }

  void OnCalls(const NodeName& from, const std::string& bytes) {
    v1::ClientFrame calls;
    ASSERT_TRUE(calls.ParseFromString(bytes));
    for (const std::string& call : calls.calls()) {
      v1::NodeMessage out;
      v1::ClientReplies& replies = *out.mutable_client_replies();
      asked.Clear();
      if (asked.mutable_call()->ParseFromString(call)) {
        v1::ClientReplyFrame frame;
        frame.add_replies(ReplyTo(asked.call()).SerializeAsString());
        replies.set_frame(frame.SerializeAsString());
        replies.set_call_bytes(call.size());
      } else {
        *replies.mutable_malformed() = ToProto(InvalidArgument("no call"));
      }
      Answer(from, out);
    }
  }

  static v1::ClientReply ReplyTo(const v1::ClientCall& call) {
    v1::ClientReply reply;
    reply.set_id(call.id());
    if (call.function() == "fail") {
      *reply.mutable_status() = ToProto(Unavailable(Reason::kNoRouteToBucket, "nobody has it"));
    } else {
      reply.set_result(call.args());
    }
    return reply;
  }

  // What was asked last.
  void Answer(const NodeName& to, const v1::NodeMessage& message) {
    const v1::ClientCall& call = asked.call();
    if (call.function() == "hold" || call.args() == "hold" || asked.map_call().args() == "hold") {
      held_.emplace_back(to, message.SerializeAsString());
    } else {
      process.net().Send(to, Lane::kControl, message.SerializeAsString());
    }
  }

  const CollectionId collection_;
  std::vector<std::pair<NodeName, std::string>> held_;  // core
  RouterService service_;
  std::unique_ptr<rpc::Server> server_;
};

v1::ClientCall Call(const std::string& function, const std::string& args = {}) {
  v1::ClientCall call;
  call.mutable_target()->set_bucket(1);
  call.set_function(function);
  call.set_args(args);
  return call;
}

// Calls that a FakeRouter holds, and the reason that each fails with when the router is gone.
std::vector<std::pair<v1::ClientCall, std::string>> CallsOfEachKind() {
  const v1::ClientCall write = Call("hold");
  v1::ClientCall repeatable = write;
  repeatable.mutable_request()->set_client(5);
  v1::ClientCall read_only = write;
  read_only.set_mode(v1::MODE_RO);
  return {{write, "OUTCOME_UNKNOWN"},
          {repeatable, "UNREACHABLE_REPLICASET"},
          {read_only, "UNREACHABLE_REPLICASET"},
          {Call("get", "hold"), "UNREACHABLE_REPLICASET"},
          {Call("scan", "hold"), "UNREACHABLE_REPLICASET"}};
}

// Callbacks may run until it has stopped.
class Pipe : public rpc::RouterPipe {
 public:
  using RouterPipe::RouterPipe;
  ~Pipe() { EXPECT_TRUE(Stop(kLong)); }
};

// Outcomes of piped calls; made before the pipe.
class Outcomes {
 public:
  rpc::RouterPipe::Done Next() {
    std::lock_guard lock(mutex_);
    return [this, number = next_++](const Status& status, std::string result) {
      std::lock_guard inner(mutex_);
      EXPECT_TRUE(outcomes_.emplace(number, status.ok() ? result : status.ToString()).second);
      changed_.notify_all();
    };
  }
  std::map<int, std::string> Wait(std::size_t count) {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, kLong, [&] { return outcomes_.size() >= count; });
    return outcomes_;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  int next_ = 0;
  std::map<int, std::string> outcomes_;
};

TEST(RouterService, UnaryCalls) {
  FakeRouter router;
  rpc::RouterClient client(router.address);
  const auto result = client.Call(Call("echo", "x"), kLong);
  ASSERT_TRUE(result.ok()) << result.status().ToString();
  EXPECT_EQ(*result, "x");
  EXPECT_EQ(client.Call(Call("fail"), kLong).status().ToString(),
            "UNAVAILABLE/NO_ROUTE_TO_BUCKET: nobody has it");
}

// A failure of a method whose response has a status is a success of gRPC's.
TEST(RouterService, FailuresStandInTheResponseWhereItHasAStatus) {
  FakeRouter router;
  v1::Router::Stub stub(rpc::MakeChannel(router.address));
  grpc::ClientContext context;
  v1::ClientReply reply;
  EXPECT_TRUE(stub.Call(&context, Call("fail"), &reply).ok());
  EXPECT_EQ(FromProto(reply.status()).reason(), Reason::kNoRouteToBucket);
}

TEST(RouterService, TheShorterOfDeadlineAndTimeoutGoesAlong) {
  FakeRouter router;
  rpc::RouterClient client(router.address);
  v1::ClientCall call = Call("echo");
  call.set_timeout_millis(50);
  (void)client.Call(call, kLong);
  router.process.OnCore([&] { EXPECT_EQ(router.asked.call().timeout_millis(), 50u); });
  call.set_timeout_millis(100'000'000);
  (void)client.Call(call, kLong);
  // In time for the router to say what it waited for.
  router.process.OnCore([&] { EXPECT_LE(router.asked.call().timeout_millis(), 19'500u); });
  call = Call("hold");
  call.set_timeout_millis(50);
  const auto late = client.Call(call, kLong);
  EXPECT_EQ(late.status().reason(), Reason::kDeadlinePassed);
}

TEST(RouterService, EveryMethodAsksItsOwnQuestionAndReadsItsOwnPart) {
  FakeRouter router;
  rpc::RouterClient client(router.address);
  using Case = v1::ClientRequest::RequestCase;
  struct Method {
    Case request;
    std::function<void(v1::ClientResponse*)> answer;
    std::function<Status()> ask;
  };
  const std::vector<Method> methods = {
      {Case::kMapCall, [](auto* r) { r->mutable_map_call(); },
       [&] { return client.MapCall({}, kLong).status(); }},
      {Case::kRoute, [](auto* r) { r->mutable_route(); },
       [&] { return client.Route({}, kLong).status(); }},
      {Case::kRouteAll, [](auto* r) { r->mutable_route_all(); },
       [&] { return client.RouteAll(kLong).status(); }},
      {Case::kBucketId, [](auto* r) { r->mutable_bucket_id(); },
       [&] { return client.BucketId({}, kLong).status(); }},
      {Case::kBuckets, [](auto* r) { r->mutable_buckets(); },
       [&] { return client.BucketsInfo({}, kLong).status(); }},
      {Case::kInfo, [](auto* r) { r->mutable_info(); },
       [&] { return client.Info(kLong).status(); }},
      {Case::kSync, [](auto* r) { r->mutable_sync(); }, [&] { return client.Sync(kLong); }},
      {Case::kDescribe, [](auto* r) { r->mutable_describe(); },
       [&] { return client.DescribeCollection(kLong).status(); }},
      {Case::kApplyTopology, [](auto* r) { r->mutable_done(); },
       [&] { return client.ApplyTopology({}, kLong); }},
  };
  for (const Method& method : methods) {
    router.process.OnCore([&] { method.answer(&router.answer); });
    const Status status = method.ask();
    EXPECT_TRUE(status.ok()) << status.ToString();
    router.process.OnCore([&] { EXPECT_EQ(router.asked.request_case(), method.request); });
  }
  router.process.OnCore([&] { router.answer.mutable_done(); });
  EXPECT_EQ(client.Info(kLong).status().code(),
            Code::kInternal);  // not the part that was asked for
}

TEST(RouterClient, ALostConnectionFailsItsCallsByWhatTheyWere) {
  auto router = std::make_unique<FakeRouter>();
  rpc::RouterClient client(router->address);
  v1::MapCallRequest map;
  map.set_args("hold");
  v1::MapCallRequest map_write = map;
  map_write.set_write(true);
  std::vector<std::pair<std::future<Status>, std::string>> lost;
  const auto ask = [&](auto call, const std::string& reason) {
    lost.emplace_back(std::async(std::launch::async, std::move(call)), reason);
  };
  for (const auto& [call, reason] : CallsOfEachKind())
    ask([&client, call = call] { return client.Call(call, kLong).status(); }, reason);
  ask([&] { return client.MapCall(map, kLong).status(); }, "UNREACHABLE_REPLICASET");
  ask([&] { return client.MapCall(map_write, kLong).status(); }, "OUTCOME_UNKNOWN");
  ASSERT_TRUE(Eventually([&] { return router->held() == lost.size(); }));
  const int port = router->port();
  router.reset();
  for (auto& [status, reason] : lost) {
    const std::string expected = "UNAVAILABLE/" + reason + ":";
    EXPECT_EQ(status.get().ToString().substr(0, expected.size()), expected);
  }
  // What found no connection was not sent, whatever it is.
  EXPECT_EQ(client.Call(Call("put"), kLong).status().reason(), Reason::kUnreachableReplicaset);
  EXPECT_EQ(client.MapCall(map_write, kLong).status().reason(), Reason::kUnreachableReplicaset);
  FakeRouter again(port);
  EXPECT_TRUE(Eventually([&] { return client.Call(Call("put"), kLong).ok(); }));
}

TEST(RouterPipe, ManyCallsInFewFrames) {
  FakeRouter router;
  rpc::testing::Gate gate(router.port());
  Outcomes outcomes;
  Pipe pipe(gate.address(), 1);
  constexpr int kCalls = 3000;
  for (int i = 0; i < kCalls; ++i) {
    const std::string function = i % 10 == 0 ? "fail" : "echo";
    ASSERT_TRUE(pipe.Call(Call(function, std::to_string(i)), kLong, outcomes.Next()).ok());
  }
  gate.Open();
  const auto got = outcomes.Wait(kCalls);
  ASSERT_EQ(got.size(), static_cast<std::size_t>(kCalls));
  for (const auto& [i, outcome] : got) {
    EXPECT_EQ(outcome,
              i % 10 == 0 ? "UNAVAILABLE/NO_ROUTE_TO_BUCKET: nobody has it" : std::to_string(i));
  }
  EXPECT_EQ(pipe.counters().messages_sent, static_cast<std::uint64_t>(kCalls));
  // All that queued until there was a connection: each frame has a quarter of what is unanswered.
  // That makes 5 frames if no answer comes meanwhile, and 18 if each comes at once.
  EXPECT_GE(pipe.counters().frames_sent, 5u);
  EXPECT_LE(pipe.counters().frames_sent, 18u);
}

TEST(RouterPipe, RepliesComeInAnyOrder) {
  FakeRouter router;
  Outcomes outcomes;
  Pipe pipe(router.address, 1);
  ASSERT_TRUE(pipe.Call(Call("hold", "first"), kLong, outcomes.Next()).ok());
  ASSERT_TRUE(pipe.Call(Call("echo", "second"), kLong, outcomes.Next()).ok());
  EXPECT_EQ(outcomes.Wait(1), (std::map<int, std::string>{{1, "second"}}));
  router.Release();
  EXPECT_EQ(outcomes.Wait(2).at(0), "first");
}

TEST(RouterPipe, EnforcesTheTimeoutItself) {
  FakeRouter router;
  Outcomes outcomes;
  Pipe pipe(router.address, 1);
  ASSERT_TRUE(pipe.Call(Call("hold"), std::chrono::milliseconds(50), outcomes.Next()).ok());
  EXPECT_EQ(outcomes.Wait(1).at(0).substr(0, 33), "DEADLINE_EXCEEDED/DEADLINE_PASSED");
  router.process.OnCore([&] { EXPECT_EQ(router.asked.call().timeout_millis(), 50u); });
}

TEST(RouterPipe, ABrokenStreamFailsItsCallsByWhatTheyWere) {
  auto router = std::make_unique<FakeRouter>();
  const int port = router->port();
  Outcomes outcomes;
  Pipe pipe(router->address, 1);
  const auto calls = CallsOfEachKind();
  for (const auto& [call, reason] : calls)
    ASSERT_TRUE(pipe.Call(call, kLong, outcomes.Next()).ok());
  ASSERT_TRUE(Eventually([&] { return router->held() == calls.size(); }));
  router.reset();
  const auto got = outcomes.Wait(calls.size());
  ASSERT_EQ(got.size(), calls.size());
  for (const auto& [i, outcome] : got) {
    const std::string expected = "UNAVAILABLE/" + calls[static_cast<std::size_t>(i)].second + ":";
    EXPECT_EQ(outcome.substr(0, expected.size()), expected) << i;
  }
  // It connects again by itself.
  FakeRouter again(port);
  std::size_t asked = 0;
  EXPECT_TRUE(Eventually([&] {
    if (pipe.Call(Call("echo", "back"), kLong, outcomes.Next()).ok()) ++asked;
    return outcomes.Wait(calls.size() + asked).rbegin()->second == "back";
  }));
}

TEST(RouterPipe, AGracefulStopAnswersWhatIsInFlight) {
  FakeRouter router;
  Outcomes outcomes;
  Pipe pipe(router.address, 1);
  for (int i = 0; i < 10; ++i)
    ASSERT_TRUE(pipe.Call(Call("hold", "x"), kLong, outcomes.Next()).ok());
  ASSERT_TRUE(Eventually([&] { return router.held() == 10; }));
  router.process.endpoint()->BeginClose();
  // The pipe takes no new calls for this stream once it knows.
  ASSERT_TRUE(
      Eventually([&] { return !pipe.Call(Call("hold", "late"), kLong, outcomes.Next()).ok(); }));
  const std::size_t held = router.held();
  EXPECT_GE(held, 10u);
  router.Release();
  ASSERT_TRUE(Eventually([&] {
    router.Release();
    return pipe.counters().streams_broken == 1;
  }));
  router.Stop(kLong);
  for (const auto& [i, outcome] : outcomes.Wait(held))
    EXPECT_TRUE(outcome == "x" || outcome == "late") << outcome;
}

// While too many of a client's calls are unanswered its stream is not read, and its own queue fills
// up.
TEST(RouterPipe, UnansweredCallsAreBounded) {
  FakeRouter router(0, {.client_calls = 100});
  Outcomes outcomes;
  Pipe pipe(router.address, 1, {.frame = 1 << 10, .control_queue = 1 << 20});
  std::size_t sent = 0;
  int stuck = 0;
  ASSERT_TRUE(Eventually([&] {
    const std::size_t before = sent;
    while (pipe.Call(Call("hold", std::string(500, 'x')), kLong * 10, outcomes.Next()).ok()) ++sent;
    stuck = sent == before && router.held() > 0 ? stuck + 1 : 0;
    return stuck == 50;
  }));
  // At most the frame that went over the bound came in besides.
  EXPECT_GE(router.held(), 100u);
  EXPECT_LT(router.held(), 110u);
  EXPECT_TRUE(Eventually([&] {
    router.Release();
    return outcomes.Wait(0).size() == sent;
  }));
}

// A keepalive ping can enlarge the client's window, which would look as if the client had read.
TEST(RouterPipe, AClientThatDoesNotReadIsCutBeforeTheNextKeepalivePing) {
  using std::chrono::steady_clock;
  FakeRouter router;
  grpc::ChannelArguments args;
  args.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);  // The window stays smaller than the reply.
  args.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  v1::Router::Stub stub(
      grpc::CreateCustomChannel(router.address, grpc::InsecureChannelCredentials(), args));
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kLong);
  const auto client = stub.Pipe(&context);
  v1::ClientFrame frame;
  frame.add_calls(Call("hold", std::string(1 << 20, 'x')).SerializeAsString());
  ASSERT_TRUE(client->Write(frame));
  const NodeName name = router.process.Wait(1).at(0).from;
  const auto before_write = steady_clock::now();
  router.Release();
  ASSERT_TRUE(Eventually([&] { return router.process.counters().frames_sent == 1; }));
  const auto is_cut = [&](steady_clock::time_point now, std::size_t held_bytes) {
    router.process.OnCore([&] {
      const auto stream =
          std::dynamic_pointer_cast<CallStream>(router.process.endpoint()->Find(name));
      if (stream) stream->OnReadsHeld(now, held_bytes);
    });
    return router.process.counters().streams_cut != 0;
  };
  const std::size_t queue = rpc::Limits().reply_queue;
  EXPECT_FALSE(is_cut(before_write + std::chrono::seconds(3), queue + 1));
  EXPECT_FALSE(is_cut(before_write + std::chrono::hours(1), queue));
  ASSERT_TRUE(
      is_cut(steady_clock::now() + rpc::kKeepaliveInterval - std::chrono::seconds(1), queue + 1));
  v1::ClientReplyFrame replies;
  EXPECT_FALSE(client->Read(&replies));
  EXPECT_EQ(client->Finish().error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
}

TEST(RouterPipe, MalformedCallsEndTheStream) {
  FakeRouter router;
  RawClient client(router.address, kPipe);
  v1::ClientFrame frame;
  frame.add_calls("\xff\xff");
  client.Write(frame.SerializeAsString());
  EXPECT_EQ(client.Finish().error_code(), grpc::StatusCode::INVALID_ARGUMENT);
  EXPECT_EQ(router.process.counters().malformed, 1u);
}

TEST(RouterPipe, AHalfClosedStreamGetsAllItsReplies) {
  FakeRouter router;
  RawClient client(router.address, kPipe);
  v1::ClientFrame frame;
  for (const std::uint64_t id : {11, 12}) {
    v1::ClientCall call = Call("hold", "x");
    call.set_id(id);
    frame.add_calls(call.SerializeAsString());
  }
  ASSERT_TRUE(client.Write(frame.SerializeAsString()));
  client.WritesDone();
  ASSERT_TRUE(Eventually([&] { return router.held() == 2; }));
  router.Release();
  std::vector<std::uint64_t> ids;
  for (std::string bytes; client.Read(&bytes);) {
    v1::ClientReplyFrame replies;
    ASSERT_TRUE(replies.ParseFromString(bytes));
    for (const std::string& one : replies.replies()) {
      v1::ClientReply reply;
      ASSERT_TRUE(reply.ParseFromString(one));
      ids.push_back(reply.id());
    }
  }
  EXPECT_EQ(ids, (std::vector<std::uint64_t>{11, 12}));
  EXPECT_TRUE(client.Finish().ok());
}

TEST(RouterPipe, AResultThatIsTooLargeFailsItsCallAlone) {
  FakeRouter router(0, {.message = 1 << 20});
  Outcomes outcomes;
  Pipe pipe(router.address, 1);
  // The request passes; the reply, with its envelope, does not.
  ASSERT_TRUE(
      pipe.Call(Call("echo", std::string((1 << 20) - 40, 'x')), kLong, outcomes.Next()).ok());
  EXPECT_EQ(outcomes.Wait(1).at(0).substr(0, 29), "RESOURCE_EXHAUSTED/TOO_LARGE:");
  ASSERT_TRUE(pipe.Call(Call("echo", "small"), kLong, outcomes.Next()).ok());
  EXPECT_EQ(outcomes.Wait(2).at(1), "small");
}

TEST(RouterPipe, StopFailsWhatIsInFlight) {
  FakeRouter router;
  Outcomes outcomes;
  Pipe pipe(router.address, 1);
  ASSERT_TRUE(pipe.Call(Call("hold"), kLong, outcomes.Next()).ok());
  EXPECT_TRUE(pipe.Stop(kLong));
  EXPECT_EQ(outcomes.Wait(0).size(), 1u);  // before Stop returned
  EXPECT_EQ(pipe.Call(Call("echo"), kLong, outcomes.Next()).code(), Code::kUnavailable);
}

// What one router leaves open when it ends is answered by another, under the same request IDs.
TEST(RouterPool, SendsAgainToWhoeverIsThere) {
  auto first = std::make_unique<FakeRouter>();
  FakeRouter second;
  Outcomes outcomes;
  rpc::RouterPool pool({first->address, second.address}, 1, kLong);
  for (int i = 0; i < 4; ++i) pool.Write(Call("hold", std::to_string(i)), outcomes.Next());
  ASSERT_TRUE(Eventually([&] { return first->held() == 2 && second.held() == 2; }));
  first.reset();
  ASSERT_TRUE(Eventually([&] { return second.held() == 4; }));
  second.process.OnCore([&] { EXPECT_NE(second.asked.call().request().client(), 0u); });
  second.Release();
  EXPECT_EQ(outcomes.Wait(4), (std::map<int, std::string>{{0, "0"}, {1, "1"}, {2, "2"}, {3, "3"}}));
  EXPECT_NE(pool.Resent(), "0");
}

// The second address was a router of this collection once.
TEST(RouterPool, ARouterOfAnotherCollectionGetsNoCall) {
  FakeRouter ours;
  FakeRouter other(0, {}, CollectionId(8));
  Outcomes outcomes;
  rpc::RouterPool pool({ours.address, other.address}, 1, kLong, {.collection = CollectionId(7)});
  for (int i = 0; i < 10; ++i) pool.Write(Call("echo", std::to_string(i)), outcomes.Next());
  const auto all = outcomes.Wait(10);
  ASSERT_EQ(all.size(), 10u);
  for (const auto& [number, outcome] : all) EXPECT_EQ(outcome, std::to_string(number));
  other.process.OnCore([&] { EXPECT_FALSE(other.asked.has_call()); });

  RawClient stream(other.address, kPipe, {{"etalon-collection", "0000000000000007"}});
  const grpc::Status end = stream.Finish();
  EXPECT_EQ(end.error_code(), grpc::StatusCode::FAILED_PRECONDITION);
  EXPECT_THAT(end.error_message(), testing::HasSubstr("collection 0000000000000008"));
}

TEST(RouterPool, WithoutARouterNoCallSucceeds) {
  Outcomes outcomes;
  rpc::RouterPool pool({}, 1, std::chrono::milliseconds(50));
  pool.Read(Call("echo"), outcomes.Next());
  const std::string outcome = outcomes.Wait(1).at(0);
  EXPECT_EQ(outcome.substr(0, 18), "DEADLINE_EXCEEDED/");
  EXPECT_NE(outcome.find("no router is known"), std::string::npos) << outcome;
}

}  // namespace
}  // namespace etalon::router

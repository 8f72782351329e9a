#include "sim/kube/transport.h"

#include <gtest/gtest.h>

#include "env/sim/world.h"

namespace etalon::sim {
namespace {

using kube::HttpFailure;
using kube::HttpOutcome;
using kube::Method;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr const char* kMapsPath = "/api/v1/namespaces/shop/configmaps";

struct Sink final : kube::WatchSink {
  void OnLine(std::string line) override {
    const Json event = Json::parse(line);
    const Json& object = event["object"];
    events.push_back(TextAt(event, {"type"}) + " " + TextAt(object, {"metadata", "name"}) +
                     TextAt(object, {"reason"}));
  }
  void OnEnd(HttpOutcome outcome) override { end = std::move(outcome); }

  std::vector<std::string> events;
  std::optional<HttpOutcome> end;
};

class ApiTransportTest : public ::testing::Test {
 protected:
  HttpOutcome Call(Method method, const std::string& path, const Json& body = nullptr) {
    std::optional<HttpOutcome> outcome;
    const Deadline deadline = Deadline::After(client.clock.Now(), seconds(10));
    transport.Call(
        {method, path, "application/merge-patch+json", body.is_null() ? "" : body.dump(), deadline},
        [&](HttpOutcome result) { outcome = std::move(result); });
    EXPECT_FALSE(outcome);  // never from within the call
    EXPECT_TRUE(world.RunUntil([&] { return outcome.has_value(); }, seconds(11)));
    return *outcome;
  }
  HttpOutcome Create(const std::string& name) {
    return Call(Method::kPost, kMapsPath,
                {{"apiVersion", "v1"}, {"kind", "ConfigMap"}, {"metadata", {{"name", name}}}});
  }
  // From the revision on that the server has now.
  std::unique_ptr<kube::WatchHandle> Watch(Sink& sink, const std::string& more = "") {
    const std::string revision = std::to_string(server.store().revision());
    return WatchFrom(revision + more, sink);
  }
  std::unique_ptr<kube::WatchHandle> WatchFrom(const std::string& revision, Sink& sink) {
    auto handle = transport.Watch({Method::kGet,
                                   std::string(kMapsPath) + "?watch=true&allowWatchBookmarks=true" +
                                       "&resourceVersion=" + revision,
                                   "",
                                   "",
                                   {}},
                                  1 << 20, seconds(90), sink);
    world.RunFor(seconds(1));
    return handle;
  }

  using Events = std::vector<std::string>;

  SimWorld world{1};
  Env api = world.AddNode("api", SimWorld::ClockOptions{});
  Env client = world.AddNode("client");
  ApiServer server{api.clock, api.core, api.random};
  ApiTransport transport{server, "operator", client.clock, client.core, client.random};
};

TEST_F(ApiTransportTest, TellsOnlyWhatAClientCanKnow) {
  Fault next = Fault::kNone;
  transport.faults().script = [&](const kube::HttpRequest&) { return next; };
  const auto exists = [&](const char* name) {
    return server.Find(kube::kConfigMaps, {"shop", name}) != nullptr;
  };
  EXPECT_EQ(Create("a").response.status, 201);
  next = Fault::kLostRequest;
  HttpOutcome lost = Create("b");
  EXPECT_FALSE(exists("b"));
  next = Fault::kLostAnswer;
  const HttpOutcome done = Create("c");
  EXPECT_TRUE(exists("c"));
  for (const HttpOutcome& outcome : {lost, done}) {
    ASSERT_TRUE(outcome.failure);
    EXPECT_EQ(outcome.failure->kind, HttpFailure::Kind::kTimeout);
    EXPECT_TRUE(outcome.failure->maybe_sent);
  }
  next = Fault::kRefused;
  EXPECT_FALSE(Create("d").failure->maybe_sent);
  next = Fault::kThrottled;
  EXPECT_EQ(Create("d").response.retry_after, seconds(1));
  next = Fault::kError;
  EXPECT_EQ(Create("d").response.status, 500);
  EXPECT_FALSE(exists("d"));
  next = Fault::kNone;
  transport.SetLine(ApiTransport::Line::kDead);
  EXPECT_EQ(Create("d").failure->kind, HttpFailure::Kind::kTimeout);
  ASSERT_EQ(server.writes().size(), 2u);
  EXPECT_EQ(server.writes()[1].who, "operator");
}

TEST_F(ApiTransportTest, FaultsComeAsOftenAsTheyAreSet) {
  transport.faults().refused = 300;
  transport.faults().errors = 300;
  int refused = 0;
  int errors = 0;
  for (int i = 0; i < 300; ++i) {
    const HttpOutcome outcome = Call(Method::kGet, kMapsPath);
    refused += outcome.failure ? 1 : 0;
    errors += outcome.response.status == 500 ? 1 : 0;
  }
  EXPECT_NEAR(refused, 90, 40);
  EXPECT_NEAR(errors, 90, 40);
}

TEST_F(ApiTransportTest, WatchesFollowChangesAndLabels) {
  Sink sink;
  const auto watch = Watch(sink, "&labelSelector=app&timeoutSeconds=90");
  Create("a");
  const std::string path = std::string(kMapsPath) + "/a";
  Call(Method::kPatch, path, {{"metadata", {{"labels", {{"app", "x"}}}}}});
  Call(Method::kPatch, path, {{"metadata", {{"labels", {{"app", "y"}}}}}});
  Call(Method::kPatch, path, {{"metadata", {{"labels", nullptr}}}});
  world.RunFor(seconds(1));
  EXPECT_EQ(sink.events, (Events{"ADDED a", "MODIFIED a", "DELETED a"}));
  world.RunFor(seconds(70));
  EXPECT_EQ(sink.events.back(), "BOOKMARK ");
  EXPECT_FALSE(sink.end);
  world.RunFor(seconds(20));
  ASSERT_TRUE(sink.end);  // its time is over
  EXPECT_FALSE(sink.end->failure);

  Sink all;
  const auto from_start = WatchFrom("0", all);
  EXPECT_EQ(all.events, Events{"ADDED a"});
}

TEST_F(ApiTransportTest, AForgottenRevisionIsGoneInTheStatusOrInTheStream) {
  const std::string old = std::to_string(server.store().revision());
  Create("a");
  server.ForgetHistory();
  Sink stream;
  const auto first = WatchFrom(old, stream);
  EXPECT_EQ(stream.events, Events{"ERROR Expired"});
  EXPECT_EQ(stream.end->response.status, 200);
  transport.faults().gone = Faults::Gone::kStatus;
  Sink status;
  const auto second = WatchFrom(old, status);
  EXPECT_TRUE(status.events.empty());
  EXPECT_EQ(status.end->response.status, 410);
}

TEST_F(ApiTransportTest, WatchesAreCutSilentLateAndDoubled) {
  Sink cut;
  Sink silent;
  Sink late;
  Sink doubled;
  Faults& faults = transport.faults();
  const auto with = [&](std::uint32_t Faults::*fault, Sink& sink, const char* name) {
    auto watch = Watch(sink);
    faults.*fault = 1000;
    Create(name);
    faults.*fault = 0;
    world.RunFor(milliseconds(100));
    return watch;
  };
  const auto a = with(&Faults::cut, cut, "a");
  EXPECT_EQ(cut.end->failure->kind, HttpFailure::Kind::kClosed);
  const auto b = with(&Faults::silent, silent, "b");
  const auto c = with(&Faults::delayed, late, "c");
  EXPECT_TRUE(late.events.empty());
  world.RunFor(seconds(21));
  EXPECT_EQ(late.events, Events{"ADDED c"});
  const auto d = with(&Faults::doubled, doubled, "d");
  EXPECT_EQ(doubled.events, (Events{"ADDED d", "ADDED d"}));
  world.RunFor(seconds(90));
  EXPECT_TRUE(silent.events.empty());
  EXPECT_EQ(silent.end->failure->kind, HttpFailure::Kind::kTimeout);
}

TEST_F(ApiTransportTest, AServerThatGoesAwayEndsWatchesAndMayComeBackOlder) {
  Create("a");
  const Store backup = server.Backup();
  Create("b");
  Sink sink;
  auto watch = Watch(sink);
  server.Stop();
  EXPECT_EQ(Create("c").failure->kind, HttpFailure::Kind::kConnect);
  world.RunFor(seconds(1));
  EXPECT_EQ(sink.end->failure->kind, HttpFailure::Kind::kClosed);

  const std::string later = std::to_string(server.store().revision());
  server.Restore(backup, ApiServer::Revisions::kGoBack);
  EXPECT_EQ(server.All(kube::kConfigMaps).size(), 1u);
  Sink deaf;
  watch = WatchFrom(later, deaf);
  Create("c");
  world.RunFor(seconds(1));
  EXPECT_TRUE(deaf.events.empty());  // the revision has come back to where the watch begins
  server.Restore(backup, ApiServer::Revisions::kGoOn);
  Sink gone;
  watch = WatchFrom(later, gone);
  EXPECT_EQ(gone.events, Events{"ERROR Expired"});
}

TEST_F(ApiTransportTest, NothingIsHeardFromWhatWasDestroyed) {
  Sink sink;
  bool called = false;
  auto mine =
      std::make_unique<ApiTransport>(server, "old", client.clock, client.core, client.random);
  const auto watch = mine->Watch({Method::kGet, std::string(kMapsPath) + "?watch=true", "", "", {}},
                                 1 << 20, seconds(90), sink);
  mine->Call({Method::kPost,
              kMapsPath,
              "",
              R"({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "late"}})",
              {}},
             [&](HttpOutcome) { called = true; });
  mine.reset();
  world.RunFor(seconds(100));
  EXPECT_FALSE(called);
  EXPECT_FALSE(sink.end);
  EXPECT_NE(server.Find(kube::kConfigMaps, {"shop", "late"}), nullptr);  // it was under way
}

}  // namespace
}  // namespace etalon::sim

#include "kube/informer/informer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "env/sim/world.h"
#include "kube/testing/fake_transport.h"

namespace etalon::kube {
namespace {

using nlohmann::json;
using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

json Map(const std::string& name, int version, const json& value = "") {
  return {{"metadata",
           {{"namespace", "shop"},
            {"name", name},
            {"resourceVersion", std::to_string(version)},
            {"labels", {{"group", name.substr(0, 1)}}}}},
          {"data", {{"value", value}}}};
}

std::string ListOf(int version, const std::vector<json>& items, const std::string& more = "") {
  return json{{"metadata", {{"resourceVersion", std::to_string(version)}, {"continue", more}}},
              {"items", items}}
      .dump();
}

std::string Event(const char* type, const json& object) {
  return json{{"type", type}, {"object", object}}.dump();
}

const char kExpired[] = R"({"code":410,"reason":"Expired"})";

class InformerTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ReflectorOptions options{.resource = kConfigMaps};
    options.label_selector = "app=etalon";
    informer = std::make_unique<Informer<ConfigMap>>(
        client, env.clock, env.core, env.random, options,
        [](const Meta& meta) { return meta.Label("group"); },
        [this](const std::string& group) {
          changes.push_back(group);
          if (on_change) on_change();
        });
    informer->Start();
  }

  // Answers the list that is asked for, after which it watches.
  void Listed(int version, const std::vector<json>& items) {
    ASSERT_TRUE(world.RunUntil([&] { return net.open() == 1; }, seconds(1)));
    net.Answer(200, ListOf(version, items));
    ASSERT_TRUE(world.RunUntil([&] { return net.watching(); }, seconds(1)));
    changes.clear();
  }
  void Say(const std::string& line) {
    net.Line(line);
    Settle();
  }
  void Settle() { world.RunFor(milliseconds(1)); }
  // "a1=17 ...": names and versions.
  std::vector<std::string> Shown() const {
    std::vector<std::string> out;
    for (const auto& [group, objects] : informer->groups()) {
      for (const auto& [name, map] : objects) out.push_back(name + "=" + map.meta.resource_version);
    }
    return out;
  }
  bool WatchesAgain(Duration within) {
    return world.RunUntil([&] { return net.watching(); }, within);
  }
  bool ListsAgain() {
    return world.RunUntil([&] { return net.open() == 1; }, seconds(2)) &&
           net.call().path.find("limit=") != std::string::npos;
  }

  sim::SimWorld world{1};
  Env env = world.AddNode("operator", sim::SimWorld::ClockOptions{});
  testing::FakeTransport net{env.core};
  Client client{net, env.clock, env.core, env.random};
  std::vector<std::string> changes;
  std::function<void()> on_change;
  std::unique_ptr<Informer<ConfigMap>> informer;
};

TEST_F(InformerTest, NothingIsSeenBeforeTheLastPage) {
  EXPECT_EQ(net.call().path, "/api/v1/configmaps?limit=100&labelSelector=app%3Detalon");
  net.Answer(200, ListOf(20, {Map("a1", 7), Map("a2", 8)}, "next page"));
  Settle();
  EXPECT_FALSE(informer->synced());
  EXPECT_THAT(Shown(), IsEmpty());
  EXPECT_THAT(net.call().path, HasSubstr("&continue=next%20page&"));
  net.Answer(200, ListOf(20, {Map("b1", 9)}));
  Settle();
  EXPECT_TRUE(informer->synced());
  EXPECT_THAT(Shown(), ElementsAre("a1=7", "a2=8", "b1=9"));
  EXPECT_THAT(changes, ElementsAre("a", "b"));
  EXPECT_EQ(informer->In("b").size(), 1u);
  EXPECT_EQ(informer->In("c").size(), 0u);
  EXPECT_THAT(net.watch().path,
              HasSubstr("?watch=true&allowWatchBookmarks=true&resourceVersion=20&timeoutSeconds="));
}

TEST_F(InformerTest, PagesOfTwoVersionsAreNeverMixed) {
  net.Answer(200, ListOf(20, {Map("a1", 7)}, "more"));
  Settle();
  net.Answer(410, kExpired);
  ASSERT_TRUE(ListsAgain());
  EXPECT_THAT(net.call().path, ::testing::Not(HasSubstr("continue")));
  Listed(30, {Map("b1", 25)});
  EXPECT_THAT(Shown(), ElementsAre("b1=25"));
}

TEST_F(InformerTest, EventsOnceAndInOrder) {
  Listed(20, {Map("a1", 7)});
  Say(Event("ADDED", Map("b1", 21)));
  Say(Event("MODIFIED", Map("a1", 22)));
  EXPECT_THAT(changes, ElementsAre("b", "a"));
  changes.clear();
  Say(Event("MODIFIED", Map("a1", 22)));
  Say(Event("ADDED", Map("b1", 21)));
  Say(Event("DELETED", Map("a1", 19)));
  EXPECT_THAT(changes, IsEmpty()) << "told before";
  Say(Event("DELETED", Map("b1", 23)));
  Say(Event("ADDED", Map("b1", 21)));
  EXPECT_THAT(changes, ElementsAre("b"));
  EXPECT_THAT(Shown(), ElementsAre("a1=22"));
}

TEST_F(InformerTest, AnObjectMayChangeItsGroup) {
  Listed(20, {Map("a1", 7)});
  json moved = Map("a1", 21);
  moved["metadata"]["labels"]["group"] = "z";
  Say(Event("MODIFIED", moved));
  EXPECT_THAT(changes, ElementsAre("a", "z"));
  EXPECT_EQ(informer->groups().count("a"), 0u);
  EXPECT_EQ(informer->In("z").size(), 1u);
}

TEST_F(InformerTest, GoesOnFromTheLastVersionAtOnce) {
  Listed(20, {});
  Say(Event("BOOKMARK", {{"metadata", {{"resourceVersion", "55"}}}}));
  net.End();
  ASSERT_TRUE(WatchesAgain(milliseconds(1)));
  EXPECT_THAT(net.watch().path, HasSubstr("&resourceVersion=55&"));
  net.End();
  EXPECT_FALSE(WatchesAgain(milliseconds(300))) << "a server that ends each watch is not pressed";
  EXPECT_TRUE(WatchesAgain(seconds(1)));
  EXPECT_EQ(informer->counters().lists, 1u);
}

TEST_F(InformerTest, ACutWatchWaitsAndGoesOn) {
  Listed(20, {});
  net.Cut();
  EXPECT_FALSE(WatchesAgain(milliseconds(300)));
  ASSERT_TRUE(WatchesAgain(seconds(1)));
  EXPECT_THAT(net.watch().path, HasSubstr("&resourceVersion=20&"));
  net.End(500, R"({"message":"etcd is away"})");
  ASSERT_TRUE(WatchesAgain(seconds(2)));
  EXPECT_EQ(informer->counters().last_failure, "etcd is away");
  EXPECT_EQ(informer->counters().lists, 1u);
}

TEST_F(InformerTest, AWatchThatNeverSaidAWordIsFollowedByAList) {
  Listed(20, {Map("a1", 7)});
  world.RunFor(ReflectorOptions().idle);
  net.Cut();
  ASSERT_TRUE(ListsAgain());
  Listed(20, {Map("a1", 7)});
  EXPECT_FALSE(informer->stale());
}

TEST_F(InformerTest, ASilentWatchIsAFailureOnlyIfTheNextListFails) {
  Listed(20, {Map("a1", 7)});
  world.RunFor(ReflectorOptions().idle);
  net.Cut();
  ASSERT_TRUE(ListsAgain());
  EXPECT_EQ(informer->failure(), "");
  net.Answer(403, R"({"message":"not allowed"})");
  Settle();
  EXPECT_THAT(informer->failure(), HasSubstr("not allowed"));
}

TEST_F(InformerTest, ListsAgainWhenTheWatchCannotGoOn) {
  Listed(20, {Map("a1", 7)});
  const std::vector<std::function<void()>> faults = {
      [&] { net.End(410, kExpired); },
      [&] { net.Line(Event("ERROR", json::parse(kExpired))); },
      [&] { net.Line("{\"type\":"); },
  };
  int version = 20;
  for (const auto& fault : faults) {
    fault();
    Say(Event("DELETED", Map("a1", version + 5)));
    EXPECT_EQ(Shown().size(), 1u) << "of a watch that was given up";
    ASSERT_TRUE(ListsAgain());
    version += 10;
    Listed(version, {Map("a1", version)});
    EXPECT_THAT(Shown(), ElementsAre("a1=" + std::to_string(version)));
    world.RunFor(seconds(40));  // healthy again
  }
  EXPECT_EQ(informer->counters().undecodable, 1u);
}

TEST_F(InformerTest, ANewListTellsOnlyWhatDiffers) {
  Listed(20, {Map("a1", 7), Map("b1", 8), Map("c1", 9)});
  net.End(410, kExpired);
  ASSERT_TRUE(ListsAgain());
  net.Answer(200, ListOf(30, {Map("a1", 7), Map("c1", 25)}));
  Settle();
  EXPECT_THAT(changes, ElementsAre("b", "c"));
}

TEST_F(InformerTest, OwnWritesAreSeenAtOnceAndStay) {
  Listed(20, {Map("a1", 7)});
  informer->TakeOver(Map("a1", 25));
  informer->TakeOver(Map("b1", 26));
  EXPECT_THAT(Shown(), ElementsAre("a1=25", "b1=26"));
  Say(Event("MODIFIED", Map("a1", 22)));
  Say(Event("DELETED", Map("b1", 23)));  // the b1 before ours
  informer->TakeOver(Map("a1", 24));
  EXPECT_THAT(Shown(), ElementsAre("a1=25", "b1=26"));
  changes.clear();
  Say(Event("MODIFIED", Map("a1", 25)));
  EXPECT_THAT(changes, IsEmpty());
  Say(Event("DELETED", Map("b1", 27)));
  informer->TakeOver(Map("b1", 26));  // an answer that was late
  EXPECT_THAT(Shown(), ElementsAre("a1=25"));
  informer->TakeOver({{"kind", "Status"}});
  EXPECT_THAT(Shown(), ElementsAre("a1=25"));
}

TEST_F(InformerTest, OwnWritesOutliveAListThatIsOlder) {
  informer->TakeOver(Map("a1", 5));
  EXPECT_THAT(Shown(), IsEmpty()) << "half a store is none";
  Listed(20, {});
  informer->TakeOver(Map("b1", 99));
  net.End(410, kExpired);
  ASSERT_TRUE(ListsAgain());
  informer->TakeOver(Map("c1", 28));
  informer->TakeOver(Map("d1", 31));
  Listed(30, {});
  EXPECT_THAT(Shown(), ElementsAre("d1=31"))
      << "the others are gone, whatever their versions: what was there before the list is in it";
}

TEST_F(InformerTest, AnUnreadableObjectStaysAsItWas) {
  Listed(20, {Map("a1", 7), Map("b1", 8, 5)});
  EXPECT_THAT(Shown(), ElementsAre("a1=7"));
  Say(Event("MODIFIED", Map("a1", 21, 5)));
  Say(Event("MODIFIED", Map("b1", 22)));
  EXPECT_THAT(Shown(), ElementsAre("a1=7", "b1=22"));
  EXPECT_EQ(informer->counters().undecodable, 2u);
  EXPECT_EQ(informer->counters().last_failure,
            "ConfigMap shop/a1: data.value is number, not a string");
  net.End(410, kExpired);
  ASSERT_TRUE(ListsAgain());
  Listed(30, {Map("a1", 21, 5)});
  EXPECT_THAT(Shown(), ElementsAre("a1=7"));
  Say(Event("DELETED", Map("a1", 31, 5)));
  EXPECT_THAT(Shown(), IsEmpty());
}

TEST_F(InformerTest, SilenceIsToldAndEndsInANewList) {
  EXPECT_TRUE(informer->stale());
  Listed(20, {});
  world.RunFor(seconds(100));
  EXPECT_FALSE(informer->stale());
  Say(Event("BOOKMARK", {{"metadata", {{"resourceVersion", "21"}}}}));
  world.RunFor(seconds(110));
  EXPECT_FALSE(informer->stale());
  world.RunFor(seconds(20));
  EXPECT_TRUE(informer->stale());
  net.Cut(HttpFailure::Kind::kTimeout);
  ASSERT_TRUE(ListsAgain()) << "the version may be one that the server will never reach";
  Listed(5, {});
  EXPECT_FALSE(informer->stale());
  EXPECT_THAT(net.watch().path, HasSubstr("&resourceVersion=5&"));
}

TEST_F(InformerTest, MayBeDestroyedByItsOwnCallback) {
  on_change = [&] { informer.reset(); };
  net.Answer(200, ListOf(20, {Map("a1", 7), Map("b1", 8)}));
  world.RunFor(seconds(60));
  EXPECT_THAT(changes, ElementsAre("a"));
  on_change = nullptr;
  SetUp();
  Listed(20, {Map("a1", 7)});
  on_change = [&] { informer.reset(); };
  net.Line(Event("DELETED", Map("a1", 21)));
  net.Line(Event("ADDED", Map("a1", 22)));
  world.RunFor(seconds(60));
  EXPECT_THAT(changes, ElementsAre("a"));
  EXPECT_FALSE(net.watching());
}

}  // namespace
}  // namespace etalon::kube

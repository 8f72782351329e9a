#include "operator/platform/kubernetes/kube_secret_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "env/sim/world.h"
#include "kube/testing/fake_transport.h"

namespace etalon::controller {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class KubeSecretStoreTest : public ::testing::Test {
 protected:
  KubeSecretStoreTest() {
    owner_.ns = "shop";
    owner_.name = "orders";
    owner_.uid = "collection-uid";
    owner_.collection = CollectionId(0xc0ffee);
    store_->Open();
  }

  // Responds to the only open request, and returns its body.
  Json Respond(kube::Method method, int status, const Json& body) {
    world_.RunFor(std::chrono::milliseconds(1));
    EXPECT_EQ(net_.open(), 1U);
    if (net_.open() == 0) return {};
    EXPECT_EQ(net_.call().method, method);
    Json request = Json::parse(net_.call().body, nullptr, false);
    net_.Answer(status, body.dump());
    world_.RunFor(std::chrono::milliseconds(1));
    return request;
  }
  void Get() {
    store_->Get("orders-ca", [this](Result<StoredSecret> result) { got_ = std::move(result); });
  }
  void Put(const security::Files& files, const std::string& version) {
    store_->Put("orders-ca", files, version,
                [this](Result<std::string> result) { put_ = std::move(result); });
  }
  void Delete(const std::string& version) {
    store_->Delete("orders-ca", version, [this](const Status& status) { deleted_ = status; });
  }
  // Creates a Secret through the store, and returns it with the version "u/1".
  Json Created(const security::Files& files) {
    Put(files, "");
    world_.RunFor(std::chrono::milliseconds(1));
    Json live = Json::parse(net_.call().body);
    live["metadata"].update({{"uid", "u"}, {"resourceVersion", "1"}});
    Respond(kube::Method::kPost, 201, live);
    return live;
  }

  sim::SimWorld world_{1};
  Env env_ = world_.AddNode("operator", sim::SimWorld::ClockOptions{});
  kube::testing::FakeTransport net_{env_.core};
  kube::Client client_{net_, env_.clock, env_.core, env_.random};
  OwnerRef owner_;
  std::vector<std::string> changed_;
  std::unique_ptr<KubeSecretStore> store_ = std::make_unique<KubeSecretStore>(
      client_, owner_, [this](const std::string& name) { changed_.push_back(name); });
  std::optional<Result<StoredSecret>> got_;
  std::optional<Result<std::string>> put_;
  std::optional<Status> deleted_;
};

TEST_F(KubeSecretStoreTest, SendsNoRequestUntilItIsOpened) {
  store_ = std::make_unique<KubeSecretStore>(client_, owner_, nullptr);
  Get();
  world_.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(net_.open(), 0U);
  EXPECT_EQ(got_.value()->owner, StoredSecret::kAbsent);
}

TEST_F(KubeSecretStoreTest, ReadsWhatItWroteAndReplacesAllFiles) {
  const security::Files files = {{"a.key", std::string("\0\xff\n", 3)}, {"empty", ""}};
  const Json live = Created(files);
  EXPECT_EQ(live["metadata"]["ownerReferences"][0]["uid"], owner_.uid);
  Get();
  Respond(kube::Method::kGet, 200, live);
  EXPECT_EQ(*got_.value(), (StoredSecret{StoredSecret::kOurs, files, *put_.value()}));

  Put({{"b.key", "b"}, {"empty", ""}}, "u/1");
  Respond(kube::Method::kGet, 200, live);
  EXPECT_EQ(Respond(kube::Method::kPatch, 200, live),
            Json::parse(R"({"metadata": {"uid": "u", "resourceVersion": "1"},
                            "data": {"a.key": null, "b.key": "Yg==", "empty": ""}})"));
  EXPECT_EQ(changed_.size(), 2U);
}

TEST_F(KubeSecretStoreTest, ChangesNeitherAnotherVersionNorAForeignSecret) {
  Json newer = Created({{"a", "a"}});
  Json foreign = newer;
  newer["metadata"]["resourceVersion"] = "2";
  foreign["metadata"].erase("ownerReferences");
  foreign["metadata"].erase("annotations");  // Our labels prove nothing.
  for (const auto& [live, code] :
       {std::pair(newer, Code::kAborted), std::pair(foreign, Code::kAlreadyExists)}) {
    Put({}, "u/1");
    Respond(kube::Method::kGet, 200, live);
    EXPECT_EQ(put_->status().code(), code);
    Delete("u/1");
    Respond(kube::Method::kGet, 200, live);
    EXPECT_EQ(deleted_->code(), code);
    EXPECT_EQ(net_.open(), 0U);
  }
  Get();
  Respond(kube::Method::kGet, 200, foreign);
  EXPECT_EQ(got_.value()->owner, StoredSecret::kForeign);
}

TEST_F(KubeSecretStoreTest, WaitsForTheSecretOfAPredecessorAndAdoptsAnOrphan) {
  Json live = Created({{"a", "a"}});
  owner_.uid = "successor-uid";
  Get();
  Respond(kube::Method::kGet, 200, live);
  EXPECT_EQ(got_->status().code(), Code::kUnavailable);

  live["metadata"].erase("ownerReferences");
  Get();
  Respond(kube::Method::kGet, 200, live);
  EXPECT_EQ(got_.value()->owner, StoredSecret::kForeign);

  owner_.adopt = owner_.collection;
  Json collection = {{"metadata", {{"uid", owner_.uid}}}};
  Get();
  Respond(kube::Method::kGet, 200, live);
  Respond(kube::Method::kGet, 200, collection);
  const Json patch = Respond(kube::Method::kPatch, 200, live);
  EXPECT_EQ(patch["metadata"]["ownerReferences"][0]["uid"], owner_.uid);
  EXPECT_FALSE(patch.contains("data"));
  EXPECT_EQ(got_.value()->owner, StoredSecret::kOurs);

  collection["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z";
  Get();
  Respond(kube::Method::kGet, 200, live);
  Respond(kube::Method::kGet, 200, collection);
  EXPECT_EQ(net_.open(), 0U) << "an orphaning deletion must not be undone";
}

TEST_F(KubeSecretStoreTest, ErrorsAreNotAbsenceAndQuoteNoContent) {
  Get();
  Respond(kube::Method::kGet, 403,
          {{"message", R"(secrets "orders-ca" is forbidden: User "operator" cannot get it)"}});
  EXPECT_THAT(got_->status().message(), HasSubstr("rbac.secrets"));
  for (const int status : {400, 403, 409, 422}) {
    Put({{"password", "hunter2"}}, "");
    Respond(kube::Method::kPost, status, {{"message", "denied: aHVudGVyMg== hunter2"}});
    ASSERT_FALSE(put_->ok());
    EXPECT_THAT(put_->status().message(), Not(HasSubstr("hunter2")));
  }
}

TEST_F(KubeSecretStoreTest, DropsCallbacksWhenItIsDestroyed) {
  Get();
  store_.reset();
  Respond(kube::Method::kGet, 404, Json::object());
  EXPECT_FALSE(got_.has_value());
}

}  // namespace
}  // namespace etalon::controller

// Whatever the server and the network do: what the informer shows never goes back in time, own
// writes are there as soon as they are taken over, and in the end it is what the server has.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "env/sim/world.h"
#include "kube/informer/event.h"
#include "kube/informer/informer.h"

namespace etalon::kube {
namespace {

using nlohmann::json;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

// Objects, their history, and all the faults that an API server may have.
class FaultyServer final : public HttpTransport {
 public:
  FaultyServer(const Env& env, Random random) : env_(env), random_(random) {}

  void Heal() { healthy_ = true; }
  const std::map<std::string, json>& objects() const { return objects_; }

  json Write(const std::string& name) {
    json object = {{"metadata", {{"name", name}}}};
    const char* type = objects_.count(name) == 0 ? "ADDED" : "MODIFIED";
    return objects_[name] = Record(type, std::move(object));
  }
  void Remove(const std::string& name) {
    const auto node = objects_.extract(name);
    if (!node.empty()) Record("DELETED", node.mapped());
  }
  void Compact() { compacted_ = version_; }

  void Call(HttpRequest request, UniqueFunction<void(HttpOutcome)> done) override {
    After(Delay(), [this, request = std::move(request), done = std::move(done)]() mutable {
      After(Delay(), [done = std::move(done), page = List(request.path)]() mutable {
        done(std::move(page));
      });
    });
  }

  std::unique_ptr<WatchHandle> Watch(HttpRequest request, std::size_t, Duration,
                                     WatchSink& sink) override {
    auto stream = std::make_shared<Stream>();
    stream->sink = &sink;
    stream->at = std::stoull(Parameter(request.path, "resourceVersion"));
    // Some tell what they should have left out.
    if (Fault(4)) stream->at -= std::min<std::uint64_t>(stream->at, 5);
    Continue(stream);
    return std::make_unique<Handle>(stream);
  }

 private:
  struct Stream {
    WatchSink* sink = nullptr;  // null: over
    std::uint64_t at = 0;       // told up to here
  };
  struct Handle final : WatchHandle {
    explicit Handle(std::shared_ptr<Stream> of) : stream(std::move(of)) {}
    ~Handle() override { stream->sink = nullptr; }
    std::shared_ptr<Stream> stream;
  };

  bool Fault(std::uint64_t one_of) { return !healthy_ && random_.Chance(1, one_of); }
  Duration Delay() { return random_.Between(Duration(milliseconds(1)), milliseconds(30)); }
  void After(Duration delay, Task task) {
    env_.core.PostAt(env_.clock.Now() + delay, std::move(task));
  }

  json Record(const char* type, json object) {
    object["metadata"]["resourceVersion"] = std::to_string(++version_);
    history_[version_] = json{{"type", type}, {"object", object}};
    return object;
  }

  static std::string Parameter(const std::string& path, const std::string& name) {
    const std::size_t at = path.find(name + "=");
    if (at == std::string::npos) return "";
    const std::size_t from = at + name.size() + 1;
    return path.substr(from, path.find('&', from) - from);
  }

  HttpOutcome List(const std::string& path) {
    if (Fault(8)) return {{}, HttpFailure{HttpFailure::Kind::kClosed, true, ""}};
    if (Fault(8)) return {{500, {}, "{}"}, {}};
    if (Fault(8)) return {{200, {}, "{\"items\":"}, {}};
    // A page goes on where the last one ended, in the objects as they were then.
    const std::string more = Parameter(path, "continue");
    std::uint64_t version = version_;
    std::string last;
    if (more.empty()) {
      snapshots_[version] = objects_;
    } else {
      version = std::stoull(more);
      last = more.substr(more.find('-') + 1);
      if (version < compacted_ || Fault(8)) return {{410, {}, "{}"}, {}};
    }
    const auto& snapshot = snapshots_[version];
    json page = {{"metadata", {{"resourceVersion", std::to_string(version)}}},
                 {"items", json::array()}};
    auto next = snapshot.upper_bound(last);
    for (; next != snapshot.end() && page["items"].size() < 3; ++next) {
      page["items"].push_back(next->second);
      last = next->first;
    }
    if (next != snapshot.end()) {
      page["metadata"]["continue"] = std::to_string(version) + "-" + last;
    }
    return {{200, {}, page.dump()}, {}};
  }

  void Continue(const std::shared_ptr<Stream>& stream) {
    After(Delay(), [this, stream] {
      if (stream->sink != nullptr) Tell(*stream);
      if (stream->sink != nullptr) Continue(stream);
    });
  }

  void Tell(Stream& stream) {
    if (stream.at < compacted_) {
      const json gone = {{"type", "ERROR"}, {"object", {{"code", 410}}}};
      if (Fault(2)) return End(stream, {{410, {}, "{}"}, {}});
      stream.sink->OnLine(gone.dump());
      return End(stream, {{200, {}, ""}, {}});
    }
    if (Fault(30)) return End(stream, {{}, HttpFailure{HttpFailure::Kind::kClosed, true, ""}});
    if (Fault(30)) return End(stream, {{200, {}, ""}, {}});
    if (Fault(40)) return stream.sink->OnLine("{\"type\":\"ADDED\",");
    const auto next = history_.upper_bound(stream.at);
    if (next == history_.end()) {
      stream.at = version_;
      return stream.sink->OnLine(
          json{{"type", "BOOKMARK"},
               {"object", {{"metadata", {{"resourceVersion", std::to_string(version_)}}}}}}
              .dump());
    }
    stream.at = next->first;
    const std::string line = next->second.dump();
    stream.sink->OnLine(line);
    if (stream.sink != nullptr && Fault(5)) stream.sink->OnLine(line);
  }

  void End(Stream& stream, HttpOutcome outcome) {
    if (WatchSink* sink = std::exchange(stream.sink, nullptr)) sink->OnEnd(std::move(outcome));
  }

  Env env_;
  Random random_;
  bool healthy_ = false;
  std::uint64_t version_ = 100;
  std::uint64_t compacted_ = 0;
  std::map<std::string, json> objects_;
  std::map<std::uint64_t, json> history_;  // events by version
  std::map<std::uint64_t, std::map<std::string, json>> snapshots_;
};

class PropertyTest : public ::testing::TestWithParam<std::uint64_t> {
 protected:
  using Versions = std::map<std::string, std::uint64_t>;

  Versions Shown() const {
    Versions out;
    for (const auto& [name, map] : informer.In("")) {
      out[name] = std::stoull(map.meta.resource_version);
    }
    return out;
  }
  Versions OnServer() const {
    Versions out;
    for (const auto& [name, object] : server.objects()) {
      out[name] = std::stoull(object["metadata"]["resourceVersion"].get<std::string>());
    }
    return out;
  }

  // No object is older than it was, nor comes back as something that is gone.
  void Check() {
    const Versions shown = Shown();
    for (auto& [name, least] : least_) {
      if (shown.count(name) == 0) least = std::max(least, last_[name] + 1);
    }
    for (const auto& [name, version] : shown) {
      EXPECT_GE(version, least_[name]) << name;
      least_[name] = version;
    }
    last_ = shown;
  }

  void TakeOver(const json& object) {
    const std::string name = object["metadata"]["name"];
    const std::uint64_t version = VersionOf(object);
    const Versions server_has = OnServer();
    const auto there = server_has.find(name);
    informer.TakeOver(object);
    if (informer.synced() && there != server_has.end() && there->second == version) {
      EXPECT_EQ(Shown()[name], version) << "an own write is not seen";
    }
    Check();
  }

  sim::SimWorld world{GetParam()};
  Env env = world.AddNode("operator", sim::SimWorld::ClockOptions{});
  FaultyServer server{env, world.random().Fork()};
  Client client{server, env.clock, env.core, env.random.Fork()};
  Informer<ConfigMap> informer{client,
                               env.clock,
                               env.core,
                               env.random.Fork(),
                               {.resource = kConfigMaps, .page = 3},
                               [](const Meta&) { return ""; },
                               [this](const std::string&) { Check(); }};
  Versions least_;  // by name: anything older went back in time
  Versions last_;
};

TEST_P(PropertyTest, TheStoreBecomesTheServers) {
  Random& random = world.random();
  informer.Start();
  for (int i = 0; i < 300; ++i) {
    const std::string name = "o" + std::to_string(random.Below(12));
    switch (random.Below(8)) {
      case 0:
      case 1:
        server.Remove(name);
        break;
      case 2:
      case 3:
      case 4:
        server.Write(name);
        break;
      case 5:
        if (random.Chance(1, 5)) server.Compact();
        break;
      default:  // the answer takes its time
        world.After(random.Between(Duration(0), milliseconds(60)),
                    [this, object = server.Write(name)] { TakeOver(object); });
    }
    world.RunFor(random.Between(Duration(0), milliseconds(random.Chance(1, 20) ? 3000 : 40)));
  }
  server.Heal();
  EXPECT_TRUE(world.RunUntil([&] { return Shown() == OnServer(); }, minutes(2)));
  for (int i = 0; i < 20; ++i) server.Write("o" + std::to_string(i));
  EXPECT_TRUE(world.RunUntil([&] { return Shown() == OnServer(); }, minutes(1)));
  EXPECT_GT(informer.counters().events, 0u);
}

INSTANTIATE_TEST_SUITE_P(Seeds, PropertyTest, ::testing::Range<std::uint64_t>(1, 31));

}  // namespace
}  // namespace etalon::kube

#include "sim/workloads/table.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "placement/hash.h"
#include "proto/wire.h"
#include "sim/workloads/answers.h"
#include "sim/workloads/questions.h"

namespace etalon::sim {

namespace {

constexpr std::uint64_t kTableClient = 0x7ab1e;
constexpr int kLoaders = 64;

}  // namespace

Table::Table(Collection& collection, Options options)
    : collection_(collection), options_(options), busy_(options.keys, false) {
  for (std::uint32_t i = 0; i < options_.keys; ++i) {
    Key key{DrawKey(collection, "k", i)};
    key.routing =
        placement::HashKey(placement::KeyType::kString, placement::HashFunction::kCrc32, key.name)
            .value();
    by_sharding_key_[key.sharding_key] = i;
    keys_.push_back(std::move(key));
  }
}

v1::ClientRequest Table::Request(const Key& key, const std::string& function,
                                 const std::string& args) const {
  return CallOf(key.sharding_key, function, args,
                std::chrono::duration_cast<std::chrono::milliseconds>(options_.timeout));
}

// What was acknowledged last, or what nobody knows the outcome of: that may come late.
bool Table::Matches(const Key& key, const std::string& value) const {
  const auto is = [&](std::uint64_t n) { return value == key.label() + "=" + std::to_string(n); };
  return (key.written != 0 && is(key.written)) ||
         std::any_of(key.unknown.begin(), key.unknown.end(), is);
}

void Table::Write(std::uint32_t key, bool until_done) {
  Key& k = keys_[key];
  const std::uint64_t number = ++k.tried;
  busy_[key] = true;
  v1::PutArgs put;
  put.set_space("rows");
  put.set_key(k.name);
  put.set_value(k.label() + "=" + std::to_string(number));
  v1::ClientRequest request = Request(k, "put", put.SerializeAsString());
  request.mutable_call()->mutable_request()->set_client(kTableClient);
  request.mutable_call()->mutable_request()->set_sequence(++sequence_);
  ++under_way_;
  collection_.Client(collection_.AnyRouter(), std::move(request),
                     [this, key, number, until_done](const v1::ClientResponse& response) {
                       --under_way_;
                       busy_[key] = false;
                       const Status status = StatusOf(response);
                       if (status.ok()) {
                         keys_[key].written = number;
                         ++acknowledged_;
                       } else {
                         keys_[key].unknown.push_back(number);
                         ++unknown_;
                         if (until_done) return Write(key, true);
                       }
                       if (!until_done) NextWriter();
                     });
}

bool Table::Load(Duration limit) {
  SimWorld& world = collection_.world();
  const SteadyTime end = world.now() + limit;
  for (std::uint32_t next = 0; next < keys(); ++next) {
    Write(next, true);
    if (!world.RunUntil([&] { return under_way_ < kLoaders; }, end - world.now())) return false;
  }
  return world.RunUntil([&] { return idle(); }, end - world.now());
}

void Table::Start() {
  stopping_ = false;
  for (; writers_ < options_.writers; ++writers_) NextWriter();
}

void Table::NextWriter() {
  Random& random = collection_.world().random();
  collection_.world().After(random.Between(Duration::zero(), options_.pause), [this] {
    if (stopping_) {
      --writers_;
      return;
    }
    const auto key = static_cast<std::uint32_t>(collection_.world().random().Below(keys()));
    busy_[key] ? NextWriter() : Write(key, false);
  });
}

bool Table::CompareByScan(Duration limit) {
  v1::ScanArgs scan;
  scan.set_whole_bucket(true);
  scan.set_limit(keys());
  v1::ClientRequest request;
  request.mutable_map_call()->set_function("scan");
  request.mutable_map_call()->set_args(scan.SerializeAsString());
  request.mutable_map_call()->set_timeout_millis(10'000);
  // A rough network loses messages without a word, now and then all that one call repeats.
  const auto lost = [](const Status& status) {
    return status.code() == Code::kDeadlineExceeded &&
           status.reason() == Reason::kUnreachableReplicaset;
  };
  const SteadyTime end = collection_.world().now() + limit;
  std::optional<v1::ClientResponse> answer;
  Status scanned;
  do {
    answer =
        collection_.AskRouter(collection_.AnyRouter(), request, end - collection_.world().now());
    if (!answer) return false;
    scanned = FromProto(answer->has_map_call() ? answer->map_call().status() : answer->status());
  } while (lost(scanned));
  if (!scanned.ok()) {
    Fail("the collection cannot be scanned: " + scanned.ToString());
    return true;
  }
  std::vector<int> found(keys_.size(), 0);
  for (const v1::MapResult& bucket : answer->map_call().results()) {
    const std::string name = "bucket " + std::to_string(bucket.bucket());
    Status status = FromProto(bucket.status());
    std::string result = bucket.result();
    v1::ScanResult page;
    for (;;) {
      // A scan ends with its last page: when that is asked for twice, it is not known any more.
      if (status.reason() == Reason::kScanRestarted || lost(status))
        return CompareByScan(end - collection_.world().now());
      if (!status.ok() || !page.ParseFromString(result)) {
        Fail(name + " cannot be scanned: " + status.ToString());
        return true;
      }
      for (const v1::Record& record : page.records()) {
        // A keyless record has no twin, so its key is its sharding key.
        const auto it =
            by_sharding_key_.find(record.has_string_key() ? record.string_key() : record.key());
        if (it == by_sharding_key_.end() || keys_[it->second].name != record.key() ||
            !Matches(keys_[it->second], record.value())) {
          Fail(name + " has " + record.key() + " with " + record.value());
          return true;
        }
        ++found[it->second];
      }
      if (page.cursor().empty()) break;
      scan.set_cursor(page.cursor());
      request = CallOf("", "scan", scan.SerializeAsString(), std::chrono::seconds(10));
      request.mutable_call()->mutable_target()->set_bucket(bucket.bucket());
      const auto next = collection_.AskRouter(collection_.AnyRouter(), request, limit);
      if (!next) return false;
      status = StatusOf(*next);
      result = next->call().result();
    }
  }
  for (std::uint32_t i = 0; i < keys(); ++i) {
    if (found[i] == 1) continue;
    Fail(keys_[i].label() + " was found " + std::to_string(found[i]) + " times");
    return true;
  }
  return true;
}

void Table::Read(std::uint32_t key) {
  v1::GetArgs args;
  args.set_space("rows");
  args.set_key(keys_[key].name);
  ++under_way_;
  collection_.Client(collection_.AnyRouter(), Request(keys_[key], "get", args.SerializeAsString()),
                     [this, key](const v1::ClientResponse& response) {
                       --under_way_;
                       ++reads_;
                       if (response.status().code() != 0) return Read(key);
                       const Status status = StatusOf(response);
                       v1::GetResult result;
                       if (!status.ok() || !result.ParseFromString(response.call().result())) {
                         return Fail(keys_[key].label() + " cannot be read: " + status.ToString());
                       }
                       if (!Matches(keys_[key], result.value()))
                         Fail(keys_[key].label() + " has '" + result.value() + "'");
                     });
}

bool Table::Verify(Duration limit) {
  SimWorld& world = collection_.world();
  const SteadyTime end = world.now() + limit;
  stopping_ = true;
  if (!CompareByScan(limit)) return false;
  for (std::uint32_t next = 0; next < keys() && failures().empty(); ++next) {
    Read(next);
    if (!world.RunUntil([&] { return under_way_ < kLoaders; }, end - world.now())) return false;
  }
  return world.RunUntil([&] { return idle(); }, end - world.now());
}

}  // namespace etalon::sim

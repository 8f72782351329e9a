#include "sim/feed/mirror.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <string_view>

#include "common/text/utf8.h"
#include "placement/hash.h"
#include "sim/workloads/answers.h"
#include "sim/workloads/questions.h"

namespace etalon::sim {
namespace {

struct ScanInProgress {
  ScannedRecords records;
  std::uint32_t buckets_left = 0;
  std::function<void(const ScannedRecords&)> done;
};

void ScanFrom(Collection& collection, const std::shared_ptr<ScanInProgress>& scan,
              const v1::ScanPosition& from) {
  v1::ScanArgs args;
  args.set_position(from.position());
  v1::ClientRequest request = CallOf("", "scan", args.SerializeAsString(), std::chrono::seconds(2));
  request.mutable_call()->mutable_target()->set_routing_value(from.routing_value());
  collection.Call(std::move(request), [&collection, scan, from](const v1::ClientResponse& reply) {
    v1::ScanResult page;
    if (!StatusOf(reply).ok() || !page.ParseFromString(reply.call().result())) {
      return collection.world().After(std::chrono::milliseconds(500), [&collection, scan, from] {
        ScanFrom(collection, scan, from);
      });
    }
    scan->records.insert(scan->records.end(), page.records().begin(), page.records().end());
    if (!page.next().done()) return ScanFrom(collection, scan, page.next());
    if (--scan->buckets_left == 0) scan->done(scan->records);
  });
}

std::string KeylessOwner(std::uint64_t value) { return fmt::format("routing value {}", value); }
std::string KeyedOwner(const std::string& sharding_key) { return "key " + sharding_key; }

bool SelectsValue(const api::v1::WatchRequest& selection, std::uint32_t bucket_count,
                  std::uint64_t value) {
  if (selection.has_sharding_key()) {
    return value == RoutingValueOfKey(BytesOfKey(selection.sharding_key()));
  }
  return value % bucket_count % std::max(selection.parts(), 1U) == selection.part();
}

}  // namespace

void ScanCollection(Collection& collection, std::function<void(const ScannedRecords&)> done) {
  const auto scan = std::make_shared<ScanInProgress>();
  scan->buckets_left = collection.bucket_count();
  scan->done = std::move(done);
  for (std::uint32_t bucket = 0; bucket < collection.bucket_count(); ++bucket) {
    v1::ScanPosition first;
    first.set_routing_value(bucket);
    ScanFrom(collection, scan, first);
  }
}

std::uint64_t RoutingValueOfKey(const std::string& sharding_key) {
  return placement::Crc32Ieee(std::string_view(sharding_key).substr(0, 100));
}

const std::string& BytesOfKey(const api::v1::ShardingKey& key) {
  return key.has_text() ? key.text() : key.raw();
}

bool SelectsKey(const api::v1::WatchRequest& selection, std::uint32_t bucket_count,
                const std::string& sharding_key) {
  if (selection.has_sharding_key()) return sharding_key == BytesOfKey(selection.sharding_key());
  return SelectsValue(selection, bucket_count, RoutingValueOfKey(sharding_key));
}

bool SelectsSpace(const api::v1::WatchRequest& selection, const std::string& space) {
  const auto& spaces = selection.spaces();
  return spaces.empty() || std::find(spaces.begin(), spaces.end(), space) != spaces.end();
}

Mirror::Mirror(const api::v1::WatchRequest& selection, std::uint32_t bucket_count,
               const ScannedRecords& records) {
  for (const v1::Record& record : records) {
    const bool keyed = record.has_string_key();
    const bool selected = keyed ? SelectsKey(selection, bucket_count, record.string_key())
                                : SelectsValue(selection, bucket_count, record.routing_value());
    if (!selected || !SelectsSpace(selection, record.space())) continue;
    const std::string owner =
        keyed ? KeyedOwner(record.string_key()) : KeylessOwner(record.routing_value());
    records_[{owner, record.space(), record.key()}] = {record.value(), record.expires_at_millis()};
  }
}

void Mirror::Apply(const api::v1::WatchResponse& response) {
  for (const std::string& space : response.dropped_spaces()) {
    std::erase_if(records_, [&](const auto& each) { return std::get<1>(each.first) == space; });
  }
  for (const api::v1::ChangeEvent& event : response.events()) {
    for (const api::v1::RecordChange& change : event.changes()) {
      const auto& key = event.sharding_keys(static_cast<int>(change.sharding_key_index()));
      Apply(
          key.has_routing_value() ? KeylessOwner(key.routing_value()) : KeyedOwner(BytesOfKey(key)),
          change);
    }
  }
}

void Mirror::Apply(const std::string& owner, const api::v1::RecordChange& change) {
  if (change.has_removes_keyless()) {
    const std::string keyless = KeylessOwner(change.removes_keyless().routing_value());
    records_.erase({keyless, change.space(), change.key()});
  }
  if (change.has_put()) {
    records_[{owner, change.space(), change.key()}] = {change.put(), change.expires_at_millis()};
  } else if (!change.has_delete_range()) {
    records_.erase({owner, change.space(), change.key()});
  } else if (const api::v1::KeyRange& range = change.delete_range();
             range.end().empty() || range.start() < range.end()) {
    const Key end = range.end().empty() ? Key(owner, change.space() + '\0', "")
                                        : Key(owner, change.space(), range.end());
    records_.erase(records_.lower_bound({owner, change.space(), range.start()}),
                   records_.lower_bound(end));
  }
}

std::string Mirror::Compare(const Mirror& scanned) const {
  const auto [mine, theirs] = std::ranges::mismatch(records_, scanned.records_);
  if (mine == records_.end() && theirs == scanned.records_.end()) return "";
  const bool is_mine =
      theirs == scanned.records_.end() || (mine != records_.end() && mine->first < theirs->first);
  const Key& key = is_mine ? mine->first : theirs->first;
  const auto describe = [&key](const std::map<Key, Value>& records) {
    const auto found = records.find(key);
    if (found == records.end()) return std::string("nothing");
    return fmt::format("'{}' with expiry {}", text::Printable(found->second.first.substr(0, 20)),
                       found->second.second);
  };
  return fmt::format("its mirror has {} for {}/{} of {}, and a scan finds {}", describe(records_),
                     std::get<1>(key), text::Printable(std::get<2>(key)),
                     text::Printable(std::get<0>(key)), describe(scanned.records_));
}

}  // namespace etalon::sim

#include "sim/feed/linked_writes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "sim/workloads/answers.h"
#include "sim/workloads/keys.h"
#include "sim/workloads/questions.h"

namespace etalon::sim {
namespace {

constexpr std::chrono::seconds kLinkTimeout{2};

constexpr char kLinkModule[] = R"lua(
local links = {}

links.add = etalon.read_write(function(tx, args)
  local head = tx.space.rows:get("head") or "0"
  tx.space.rows:put("head", args.number)
  tx.space[args.space]:put("head", args.number)
  if head ~= args.parent then error({code = "STALE", message = "the puts are discarded"}) end
end)

return links
)lua";

std::uint64_t LinkNumber(const std::string& value) {
  return std::strtoull(value.c_str(), nullptr, 10);
}

std::string DescribePut(const std::string& space, const std::string& key, const std::string& value,
                        bool expires) {
  return fmt::format("put {}/{}={}{}", space, key, value, expires ? " with a TTL" : "");
}

std::string DescribeRange(const std::string& space, const std::string& start,
                          const std::string& end) {
  return fmt::format("delete {}/[{},{})", space, start, end);
}

std::string DescribeChange(const api::v1::RecordChange& change) {
  if (change.has_put()) {
    return DescribePut(change.space(), change.key(), change.put(), change.expires_at_millis() != 0);
  }
  if (change.has_delete_range()) {
    const api::v1::KeyRange& range = change.delete_range();
    return DescribeRange(change.space(), range.start(), range.end());
  }
  return fmt::format("{} {}/{}", change.expired() ? "expire" : "delete", change.space(),
                     change.key());
}

}  // namespace

void LinkedWrites::Declare(v1::Topology* topology, v1::Settings* settings) {
  v1::Space& space = *topology->add_spaces();
  space.set_name(kTtlSpace);
  space.set_number(static_cast<std::uint32_t>(topology->spaces_size()));
  space.set_default_ttl_millis(700);
  v1::FunctionSet& set = *settings->mutable_functions();
  set.set_version(1);
  set.add_modules()->set_name("links");
  set.mutable_modules(0)->set_source(kLinkModule);
  set.add_declarations()->set_name("links.add");
}

LinkedWrites::LinkedWrites(Collection& collection, Options options)
    : collection_(collection),
      options_(std::move(options)),
      random_(collection.world().random().Fork()) {
  const std::string prefix = fmt::format("link-{}-", random_.Below(1'000'000));
  for (std::size_t i = 0; i < options_.keys; ++i) {
    keys_.push_back({DrawKey(collection, prefix, i).sharding_key});
  }
}

void LinkedWrites::Start() {
  if (life_ % 2 == 1) return;
  ++life_;
  for (std::size_t key = 0; key < keys_.size(); ++key) Later(key, &LinkedWrites::WriteNext);
}

void LinkedWrites::Later(std::size_t key, void (LinkedWrites::*step)(std::size_t)) {
  if (life_ % 2 == 0) return;
  collection_.world().After(random_.Between(Duration::zero(), options_.pause),
                            [this, key, step, life = life_] {
                              if (life == life_) (this->*step)(key);
                            });
}

void LinkedWrites::ReadHead(std::size_t key) {
  v1::GetArgs args;
  args.set_space(kFirstSpace);
  args.set_key(kHead);
  ++in_flight_;
  collection_.Call(CallOf(keys_[key].sharding_key, "get", args.SerializeAsString(), kLinkTimeout),
                   [this, key](const v1::ClientResponse& response) {
                     --in_flight_;
                     v1::GetResult result;
                     const bool read = StatusOf(response).ok() &&
                                       result.ParseFromString(response.call().result());
                     if (read) keys_[key].head = LinkNumber(result.value());
                     Later(key, read ? &LinkedWrites::WriteNext : &LinkedWrites::ReadHead);
                   });
}

void LinkedWrites::WriteNext(std::size_t key) {
  Write& write = writes_.emplace_back();
  write.key = key;
  write.sent = collection_.world().now();
  write.must_fail = random_.Chance(1, 10);
  write.parent = write.must_fail ? last_number() : keys_[key].head;
  write.by_function = options_.declared && random_.Chance(1, 5);
  v1::Condition& condition = *write.args.add_conditions();
  condition.set_space(kFirstSpace);
  condition.set_key(kHead);
  condition.set_kind(write.parent == 0 ? v1::Condition::ABSENT : v1::Condition::EQUALS);
  if (write.parent != 0) condition.set_value(std::to_string(write.parent));
  AddChanges(&write);
  const std::string args = write.by_function
                               ? fmt::format(R"({{"number":"{}","parent":"{}","space":"{}"}})",
                                             last_number(), write.parent, options_.second_space)
                               : write.args.SerializeAsString();
  v1::ClientRequest request = CallOf(
      keys_[key].sharding_key, write.by_function ? "links.add" : "mutate", args, kLinkTimeout);
  RequestIdOf(request).set_client(client_);
  RequestIdOf(request).set_sequence(last_number());
  Send(last_number(), request);
}

void LinkedWrites::AddChanges(Write* write) {
  const std::string number = std::to_string(last_number());
  const auto add = [write](const std::string& space, const std::string& key) -> v1::Change& {
    v1::Change& change = *write->args.add_changes();
    change.set_space(space);
    change.set_key(key);
    return change;
  };
  if (!write->by_function && random_.Chance(1, 12)) add("", "").set_delete_all(true);
  add(kFirstSpace, kHead).set_put(number);
  add(options_.second_space, kHead).set_put(number);
  if (write->by_function) return;
  const std::vector<std::string> spaces = Spaces();
  for (std::uint64_t left = random_.Below(4); left > 0; --left) {
    const std::string& space = spaces[random_.Below(spaces.size())];
    const std::string key = fmt::format("item-{}", random_.Below(4));
    const std::uint64_t kind = random_.Below(6);
    if (kind == 0) {
      add(space, key).set_delete_(true);
    } else if (kind == 1) {
      v1::KeyRange& range = *add(space, "").mutable_delete_range();
      range.set_start(key);
      if (random_.Chance(1, 2)) range.set_end("item-3x");
    } else {
      v1::Change& put = add(space, key);
      put.set_put(number);
      if (options_.some_never_expire && space == kTtlSpace && random_.Chance(1, 2)) {
        put.mutable_expiry()->set_never(true);
      }
    }
  }
}

// Some writes are repeated with their request ID, whatever their outcome was.
void LinkedWrites::Send(std::uint64_t number, const v1::ClientRequest& request) {
  ++in_flight_;
  collection_.Call(request, [this, number, request](const v1::ClientResponse& response) {
    --in_flight_;
    Write& write = writes_[number - 1];
    const std::size_t key = write.key;
    const bool applied = StatusOf(response).ok();
    if (applied) write.acknowledged = std::min(write.acknowledged, collection_.world().now());
    if (applied && keys_[key].acknowledged != number) ++acknowledged_;
    if (applied) keys_[key].head = keys_[key].acknowledged = number;
    if (life_ % 2 == 1 && random_.Chance(1, 8)) return Send(number, request);
    Later(key, applied ? &LinkedWrites::WriteNext : &LinkedWrites::ReadHead);
  });
}

// They are in the order of their numbers.
std::vector<std::string> LinkedWrites::Spaces() const {
  std::vector<std::string> spaces = {kFirstSpace, options_.second_space};
  if (options_.declared) spaces.emplace_back(kTtlSpace);
  return spaces;
}

std::vector<std::string> LinkedWrites::ExpectedChanges(
    const Write& write, const api::v1::WatchRequest& selection) const {
  std::vector<std::string> expected;
  for (const v1::Change& change : write.args.changes()) {
    for (const std::string& space : Spaces()) {
      if (!SelectsSpace(selection, space) || (!change.delete_all() && space != change.space())) {
        continue;
      }
      if (change.has_put()) {
        expected.push_back(DescribePut(space, change.key(), change.put(), space == kTtlSpace));
      } else if (change.delete_()) {
        expected.push_back(fmt::format("delete {}/{}", space, change.key()));
      } else {
        const v1::KeyRange& range = change.delete_range();
        expected.push_back(DescribeRange(space, range.start(), range.end()));
      }
    }
  }
  return expected;
}

LinkedWrites::Match LinkedWrites::Identify(const api::v1::ChangeEvent& event,
                                           const api::v1::WatchRequest& selection) const {
  if (event.changes().empty() || event.sharding_keys().empty()) return {.problem = "is empty"};
  const auto key = std::ranges::find(keys_, BytesOfKey(event.sharding_keys(0)), &Key::sharding_key);
  if (key == keys_.end()) return {};
  if (!SelectsKey(selection, collection_.bucket_count(), key->sharding_key)) {
    return {.problem = "is of a key that was not selected"};
  }
  if (event.changes_size() == 1 && event.changes(0).expired()) {
    return {.problem = event.changes(0).space() == kTtlSpace ? "" : "expires a lasting record"};
  }
  Match match{.key = static_cast<std::size_t>(key - keys_.begin())};
  const std::vector<std::string> spaces = Spaces();
  std::vector<std::string> changes;
  for (const api::v1::RecordChange& change : event.changes()) {
    if (change.key() == kHead) match.number = LinkNumber(change.put());
    // An erase also covers the spaces of other workloads.
    if (!change.has_delete_range() || std::ranges::count(spaces, change.space()) > 0) {
      changes.push_back(DescribeChange(change));
    }
  }
  if (match.number == 0 || match.number > last_number()) {
    return {.problem = fmt::format("is no whole transaction: {}", fmt::join(changes, "; "))};
  }
  const Write& write = writes_[match.number - 1];
  match.parent = write.parent;
  std::vector<std::string> expected = ExpectedChanges(write, selection);
  if (write.by_function) {
    std::ranges::sort(changes);
    std::ranges::sort(expected);
  }
  if (write.must_fail || write.key != match.key) {
    match.problem = fmt::format("shows write {}, which was not applied to its key", match.number);
  } else if (changes != expected) {
    match.problem = fmt::format("has '{}' instead of '{}'", fmt::join(changes, "; "),
                                fmt::join(expected, "; "));
  }
  return match;
}

std::vector<std::uint64_t> LinkedWrites::HeadsIn(const ScannedRecords& records) const {
  std::vector<std::uint64_t> heads(keys_.size());
  for (const v1::Record& record : records) {
    if (record.space() != kFirstSpace || record.key() != kHead) continue;
    const auto key = std::ranges::find(keys_, record.string_key(), &Key::sharding_key);
    if (key != keys_.end()) heads[key - keys_.begin()] = LinkNumber(record.value());
  }
  return heads;
}

}  // namespace etalon::sim

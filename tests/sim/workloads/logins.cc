#include "sim/workloads/logins.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include "common/check.h"
#include "engine/bucket/record_expiry.h"
#include "engine/store/keys.h"
#include "proto/functions.h"
#include "sim/scenarios/run.h"
#include "sim/workloads/answers.h"
#include "sim/workloads/questions.h"

namespace etalon::sim {
namespace {

constexpr std::size_t kLoginUsers = 6;
constexpr Duration kLoginPause = std::chrono::milliseconds(120);
constexpr std::uint64_t kRenewedMillis = 500;

// Keys are arrays of bytes, because JSON has only text.
constexpr char kLoginsModule[] = R"lua(
local logins = {}

logins.renew = etalon.strict.read_write(function(tx, args)
  local key = string.char(table.unpack(args.key))
  local value = tx.space.logins:get(key)
  if value then tx.space.logins:with_ttl(args.millis / 1000):put(key, value) end
  return value ~= nil
end)

logins.replace = etalon.strict.read_write(function(tx, args)
  local space, key = tx.space[args.space], string.char(table.unpack(args.key))
  space:put(key .. "a", "deleted by the range")
  space:delete_range({ prefix = key })
  for _ in space:scan({ prefix = key }) do error("the range is not empty") end
  space:put(key, args.value)
end)

return logins
)lua";

UnixTime WallTimeAt(SteadyTime time) {
  return SimClock::kWallStart + std::chrono::floor<UnixTime::duration>(time.time_since_epoch());
}

std::string JsonBytes(const std::string& key) {
  std::string list;
  for (const char byte : key) list += (list.empty() ? "" : ",") + std::to_string(byte & 0xff);
  return "[" + list + "]";
}

template <class Message>
Message ResultIn(const v1::ClientReply& reply) {
  Message result;
  ETALON_CHECK(result.ParseFromString(reply.result()), "a result can be parsed");
  return result;
}

v1::MutateArgs AsMutate(const ExpectedRecords::Key& key, const std::string& value) {
  v1::MutateArgs args;
  v1::Change& change = *args.add_changes();
  change.set_space(key.first);
  change.set_key(key.second);
  change.set_put(value);
  return args;
}

v1::PageArgs PageOfSpace(const std::string& space) {
  v1::PageArgs args;
  args.set_space(space);
  return args;
}

}  // namespace

void Logins::Declare(v1::Topology* topology, v1::Settings* settings) {
  v1::Space& space = *topology->add_spaces();
  space.set_name(kLoginSpace);
  space.set_number(0xff);  // The end of its keys needs a carry.
  space.set_default_ttl_millis(kDefaultLoginMillis);
  v1::FunctionSet& set = *settings->mutable_functions();
  set.set_version(1);
  set.add_modules()->set_name("logins");
  set.mutable_modules(0)->set_source(kLoginsModule);
  for (const char* name : {"logins.renew", "logins.replace"})
    set.add_declarations()->set_name(name);
}

Logins::Logins(Collection& collection, Options options)
    : collection_(collection),
      world_(collection.world()),
      random_(world_.random().Fork()),
      options_(std::move(options)) {
  for (std::size_t i = 0; i < kLoginUsers; ++i) users_.push_back({DrawKey(collection, "user-", i)});
}

void Logins::Start() {
  stopping_ = false;
  for (User& user : users_) Later(user);
}

std::uint64_t Logins::expired() const {
  std::uint64_t sum = 0;
  for (const User& user : users_) sum += user.records.expired();
  return sum;
}

// ---- arguments

std::string Logins::AnySpace() {
  return random_.Chance(options_.login_percent, 100) ? kLoginSpace : "rows";
}

std::string Logins::AnyKey(std::uint64_t max_bytes) {
  constexpr std::string_view kBytes("\0a\xff", 3);
  std::string key;
  while (key.size() < max_bytes && random_.Chance(7, 8))
    key += kBytes[random_.Below(kBytes.size())];
  return key;
}

v1::KeyRange Logins::AnyRange() {
  v1::KeyRange range;
  if (random_.Chance(1, 3)) range.set_start(AnyKey(options_.key_bytes));
  if (random_.Chance(1, 3)) range.set_end(AnyKey(options_.key_bytes));
  if (random_.Chance(1, 2)) range.set_prefix(AnyKey(1 + random_.Below(2)));
  return range;
}

std::string Logins::NewValue() { return fmt::format("{:.<40}", ++sequence_); }

void Logins::AddAnyExpiry(v1::Change* change) {
  const std::uint64_t millis = 1 + random_.Below(random_.Chance(1, 4) ? 8000 : 600);
  const std::uint64_t kind = random_.Below(8);
  if (kind < 3) {
    change->mutable_expiry()->set_ttl_millis(millis);
  } else if (kind < 5) {
    change->mutable_expiry()->set_at_millis(UnixMillis(WallTimeAt(world_.now())) + millis - 50);
  } else if (kind == 5) {
    change->mutable_expiry()->set_never(true);
  } else if (kind == 6) {
    change->mutable_expiry()->set_keep(true);
    change->set_previous(v1::PREVIOUS_FOUND);
  }
}

// Counters have keys of their own, so that they always hold a number.
v1::Change Logins::AnyUpdate() {
  v1::Change change;
  change.set_previous(v1::PREVIOUS_FOUND);
  const bool counter = random_.Chance(2, 3);
  change.set_key(counter ? "counter" + AnyKey(1) : AnyKey(options_.key_bytes));
  if (counter && random_.Chance(4, 5)) {
    change.set_space(AnySpace());
    // Large random steps make each value of a counter a new one.
    change.set_increment(static_cast<std::int64_t>(random_.Next() >> 20U) -
                         (std::int64_t{1} << 43));
  } else {
    change.set_space(kLoginSpace);
    change.set_touch(true);
  }
  if (change.space() == kLoginSpace) AddAnyExpiry(&change);
  return change;
}

v1::Change Logins::AnyChange() {
  if (options_.updates && random_.Chance(1, 2)) return AnyUpdate();
  v1::Change change;
  const std::uint64_t kind = random_.Below(150);
  if (kind == 0) {
    change.set_delete_all(true);
    return change;
  }
  change.set_space(AnySpace());
  if (kind < 7) {
    *change.mutable_delete_range() = AnyRange();
    return change;
  }
  change.set_key(AnyKey(options_.key_bytes));
  if (random_.Chance(1, 2)) change.set_previous(static_cast<v1::Previous>(random_.Below(3)));
  if (kind < 20) {
    change.set_delete_(true);
    return change;
  }
  change.set_put(NewValue());
  if (change.space() == kLoginSpace) AddAnyExpiry(&change);
  return change;
}

// ---- operations

void Logins::Later(User& user) {
  if (stopping_) return;
  world_.After(random_.Between(Duration::zero(), kLoginPause), [this, &user] {
    if (!stopping_) Next(user);
  });
}

void Logins::Next(User& user) {
  if (random_.Chance(options_.login_percent, 400)) return RaceAnExpiry(user);
  if (random_.Chance(options_.login_percent, 400)) Watch(user);
  const std::uint64_t kind = random_.Below(16);
  if (kind < 8) return Mutate(user);
  if (kind < 10) return Get(user);
  if (kind == 10) return Replace(user);
  if (kind == 11) return PlainWrite(user, "put", AnyKey(options_.key_bytes));
  if (kind == 12) return PlainWrite(user, "insert", AnyKey(options_.key_bytes));
  v1::PageArgs args = PageOfSpace(AnySpace());
  *args.mutable_range() = AnyRange();
  args.set_reverse(random_.Chance(1, 2));
  args.set_keys_only(random_.Chance(1, 4));
  args.set_limit(static_cast<std::uint32_t>(random_.Below(10)));
  Page(user, args, std::nullopt);
}

void Logins::Get(User& user) {
  v1::GetArgs args;
  args.set_space(AnySpace());
  args.set_key(AnyKey(options_.key_bytes));
  Call(user, "get", args.SerializeAsString(),
       [this, &user, args](const v1::ClientReply& reply, const CallTime& time) {
         user.records.OnGet({args.space(), args.key()}, ResultIn<v1::GetResult>(reply), true, time);
         Later(user);
       });
}

void Logins::Page(User& user, const v1::PageArgs& args, const std::optional<std::string>& after) {
  Call(user, "page", args.SerializeAsString(),
       [this, &user, args, after](const v1::ClientReply& reply, const CallTime& time) {
         const auto page = ResultIn<v1::PageResult>(reply);
         user.records.OnPage(args, after, page, time);
         if (page.next_page_token().empty()) return Later(user);
         v1::PageArgs next = args;
         next.set_page_token(page.next_page_token());
         Page(user, next, page.records().empty() ? after : page.records().rbegin()->key());
       });
}

void Logins::PlainWrite(User& user, const std::string& function, const std::string& key) {
  v1::PutArgs args;
  args.set_space(kLoginSpace);
  args.set_key(key);
  // An update renews the record, so a concurrent read must not have found its value absent.
  args.set_value(function == "update" ? user.records.ValueOf({kLoginSpace, key}) : NewValue());
  Call(user, function, args.SerializeAsString(),
       [this, &user, function, args](const v1::ClientReply& reply, const CallTime& time) {
         const ExpectedRecords::Key login(kLoginSpace, args.key());
         const bool written = reply.status().code() == 0;
         if (function != "put")
           user.records.OnFound(login, written == (function == "update"), time);
         if (written) user.records.OnMutate(AsMutate(login, args.value()), {}, time);
         Page(user, PageOfSpace(kLoginSpace), std::nullopt);
       });
}

void Logins::Mutate(User& user) {
  v1::MutateArgs args;
  for (std::uint64_t i = 1 + random_.Below(8); i > 0; --i) *args.add_changes() = AnyChange();
  Call(user, "mutate", args.SerializeAsString(),
       [this, &user, args](const v1::ClientReply& reply, const CallTime& time) {
         user.records.OnMutate(args, ResultIn<v1::MutateResult>(reply), time);
         Later(user);
       });
}

void Logins::Renew(User& user, const std::string& key) {
  const std::string args =
      fmt::format(R"({{"key":{},"millis":{}}})", JsonBytes(key), kRenewedMillis);
  Call(user, "logins.renew", args,
       [this, &user, key](const v1::ClientReply& reply, const CallTime& time) {
         const ExpectedRecords::Key login(kLoginSpace, key);
         const bool found = reply.result() == "true";
         user.records.OnFound(login, found, time);
         v1::MutateArgs renewal = AsMutate(login, user.records.ValueOf(login));
         renewal.mutable_changes(0)->mutable_expiry()->set_ttl_millis(kRenewedMillis);
         if (found) user.records.OnMutate(renewal, {}, time);
         Page(user, PageOfSpace(kLoginSpace), std::nullopt);
       });
}

void Logins::Replace(User& user) {
  const ExpectedRecords::Key key{AnySpace(), AnyKey(2)};
  const std::string value = NewValue();
  const std::string args = fmt::format(R"({{"space":"{}","key":{},"value":"{}"}})", key.first,
                                       JsonBytes(key.second), value);
  v1::MutateArgs effect;
  effect.add_changes()->set_space(key.first);
  effect.mutable_changes(0)->mutable_delete_range()->set_prefix(key.second);
  effect.MergeFrom(AsMutate(key, value));
  Call(user, "logins.replace", args,
       [this, &user, effect](const v1::ClientReply& /*reply*/, const CallTime& time) {
         user.records.OnMutate(effect, {}, time);
         Later(user);
       });
}

// A write arrives just before an expiry, and a read just after it.
void Logins::RaceAnExpiry(User& user) {
  const Duration margin = std::chrono::microseconds(250U << random_.Below(5));
  const UnixTime now = WallTimeAt(world_.now());
  const auto next = user.records.NextToExpire(WallTimeAt(world_.now() + margin));
  if (!next || next->second - now > 3 * kLoginPause) return Renew(user, AnyKey(options_.key_bytes));
  const Duration left = next->second - now;
  world_.After(left - random_.Between(Duration::zero(), margin), [this, &user, key = next->first] {
    if (stopping_) return;
    random_.Chance(1, 3) ? Renew(user, key) : PlainWrite(user, "update", key);
  });
  world_.After(left + random_.Between(Duration::zero(), margin), [this, &user] { Watch(user); });
}

void Logins::Watch(User& user) {
  if (stopping_) return;
  Call(user, "page", PageOfSpace(kLoginSpace).SerializeAsString(),
       [&user, before = user.records.LoginValues()](const v1::ClientReply& reply,
                                                    const CallTime& time) {
         user.records.OnWatched(before, ResultIn<v1::PageResult>(reply), time);
       });
}

// ---- calls

void Logins::Call(User& user, const std::string& function, const std::string& args,
                  const Done& done) {
  v1::ClientRequest request = CallOf(user.sharding_key, function, args, std::chrono::seconds(2));
  if (!IsRead(function)) {
    v1::RequestId& id = RequestIdOf(request);
    id.set_client(0x1091);
    id.set_sequence(++sequence_);
    id.set_ttl_millis(300'000);
  }
  ++in_flight_;
  Attempt(user, request, world_.now(), done);
}

void Logins::Attempt(User& user, const v1::ClientRequest& request, SteadyTime sent,
                     const Done& done) {
  const auto answered = [this, &user, request, sent, done](const v1::ClientResponse& response) {
    const Status status = StatusOf(response);
    if (status.code() == Code::kInvalidArgument || status.reason() == Reason::kFunctionFailed ||
        bucket::IsExpiryUnsettled(status)) {
      return Fail(user.label() + ": " + request.call().function() + ": " + status.ToString());
    }
    const bool write = request.call().has_request();
    const bool decided = status.ok() || status.reason() == Reason::kKeyExists ||
                         status.reason() == Reason::kKeyNotFound;
    // Some responses are ignored, so that the retry must get the first result.
    if (!decided || (write && random_.Chance(1, 10))) {
      if (write && !decided) ++unknown_;
      return world_.After(
          random_.Between(kLoginPause / 4, kLoginPause),
          [this, &user, request, sent, done] { Attempt(user, request, sent, done); });
    }
    --in_flight_;
    ++(write ? acknowledged_ : reads_);
    done(response.call(),
         {sent, world_.now(), WallTimeAt(sent - options_.time_lag),
          WallTimeAt(sent - options_.base_lag), WallTimeAt(world_.now() + options_.lead()),
          WallTimeAt(world_.now() + options_.base_lead())});
    if (!user.records.failure().empty()) Fail(user.label() + ": " + user.records.failure());
  };
  collection_.Client(collection_.AnyRouter(), request, answered);
}

// ---- the end

std::size_t Logins::StoredRecords() const {
  const store::KeyRange all = store::DataRange();
  std::size_t records = 0;
  for (const int shard : collection_.shards()) {
    const storage::Node* node = collection_.NodesOf(shard).front();
    if (node == nullptr || node->shard() == nullptr || !node->shard()->formed()) continue;
    const auto it = node->shard()->store().NewSnapshot()->NewIterator(all.begin, all.end);
    for (; it->Valid(); it->Next()) ++records;
  }
  return records;
}

bool Logins::Verify(Duration limit) {
  UnixTime last;
  std::size_t lasting = 0;
  for (const User& user : users_) {
    last = std::max(last, user.records.LastExpiry());
    lasting += user.records.CountWithoutExpiry();
  }
  // This comes before the reads, because the removal must not depend on any call.
  // It waits for jumps of the time that are not confirmed.
  Duration unconfirmed{};
  for (const int shard : collection_.shards()) {
    const bucket::StateMachine* state = collection_.LeaderState(shard);
    if (state == nullptr) continue;
    unconfirmed = std::max<Duration>(unconfirmed, state->time().now() - state->time().Confirmed());
  }
  const Duration wait =
      std::max<Duration>(last + unconfirmed - WallTimeAt(world_.now()), Duration::zero());
  const auto removed = [&] { return StoredRecords() == lasting; };
  world_.RunUntil(Every(world_, std::chrono::milliseconds(100), removed), wait + limit);
  if (!removed())
    Fail(fmt::format("{} records stay in the stores, not {}", StoredRecords(), lasting));
  for (User& user : users_) {
    for (const char* space : {"rows", kLoginSpace}) Page(user, PageOfSpace(space), std::nullopt);
  }
  return world_.RunUntil([this] { return idle(); }, limit) && failures().empty();
}

}  // namespace etalon::sim

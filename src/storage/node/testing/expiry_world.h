// For tests of expiry and pages: a FunctionWorld whose space "orders" has a TTL without a default.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "storage/node/testing/function_world.h"

namespace etalon::storage::testing {

// The wall clock at the start, in milliseconds.
inline constexpr std::uint64_t kStartMillis = 1'000'000;

inline v1::FormRequest TtlForm() {
  v1::FormRequest form = buckets::KeyedForm();
  form.mutable_topology()->mutable_spaces(0)->set_default_ttl_millis(0);
  return form;
}

inline v1::Call MutateOne(std::uint64_t value, const v1::Change& change) {
  v1::MutateArgs args;
  *args.add_changes() = change;
  v1::Call call;
  call.set_routing_value(value);
  call.set_function("mutate");
  call.set_args(args.SerializeAsString());
  return call;
}

// Puts the value "v", which expires that many milliseconds after the start.
inline v1::Call PutUntil(std::uint64_t value, const std::string& key, std::uint64_t millis) {
  v1::Change change;
  change.set_space("orders");
  change.set_key(key);
  change.set_put("v");
  change.mutable_expiry()->set_at_millis(kStartMillis + millis);
  return MutateOne(value, change);
}

class ExpiryWorld : public FunctionWorld {
 public:
  explicit ExpiryWorld(const v1::FormRequest& form = TtlForm()) : FunctionWorld(form) {
    SetWall(0);
  }

  // Sets the wall clock to that many milliseconds after the start. Only LogWall also logs it.
  void SetWall(std::uint64_t millis) { shard.wall_millis = kStartMillis + millis; }
  void LogWall(std::uint64_t millis) {
    SetWall(millis);
    shard.Apply({shard.Entry()});
    calls.OnApplied();
  }
  void Write(const std::vector<v1::Call>& writes_of_entry) {
    for (const bucket::CallOutcome& outcome : shard.DoAll(writes_of_entry)) {
      ASSERT_TRUE(outcome.status.ok()) << outcome.status.ToString();
    }
  }
  // Writes keyless records whose keys begin with "k".
  void Fill(std::uint64_t value, std::uint64_t count, std::uint64_t until_millis) {
    std::vector<v1::Call> puts;
    puts.reserve(count);
    for (std::uint64_t i = 0; i < count; ++i) {
      puts.push_back(PutUntil(value, "k" + std::to_string(i), until_millis));
    }
    Write(puts);
  }
  TransferId Freeze(std::uint32_t bucket) {
    const TransferId id = Open(bucket);
    Control(buckets::StepCommand(v1::TransferStep::SENDING, id));
    return id;
  }

  template <class Message>
  Message ResultOf(std::uint64_t id) {
    Message result;
    EXPECT_TRUE(StatusOf(id).ok() && result.ParseFromString(answers.at(id).result))
        << StatusOf(id).ToString();
    return result;
  }
  template <class Message>
  Message Fetch(v1::Call call) {
    const std::uint64_t id = Send(std::move(call));
    RunAll();
    return ResultOf<Message>(id);
  }
};

}  // namespace etalon::storage::testing

// Fakes and a fixture for the tests of stored functions.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "engine/function/interpreter.h"
#include "engine/function/transaction.h"

namespace etalon::function {

// Advances by `tick` each time it is read.
class FakeClock : public Clock {
 public:
  SteadyTime Now() const override { return now += tick; }

  mutable SteadyTime now;
  Duration tick{0};
};

// Has every space but "missing". Time stands still, and scans go forward only.
class FakeTransaction : public Transaction {
 public:
  using Owner = std::variant<std::int64_t, std::string>;

  std::optional<ShardingKey> sharding_key() const override {
    return key ? std::optional(View(*key)) : std::nullopt;
  }
  BucketId bucket() const override { return {.level = 2, .number = 17}; }
  bool HasTtl(std::string_view space) const override { return space == "leases"; }
  Result<UnixTime> Now() const override { return FromUnixMillis(kNowMillis); }
  void Log(std::string line) override { lines.push_back(std::move(line)); }

  Result<std::optional<RecordValue>> Get(const Table& table, std::string_view name) override {
    ETALON_ASSIGN_OR_RETURN(const Address address, Locate(table, name));
    const auto found = records.find(address);
    if (found == records.end()) return std::optional<RecordValue>();
    return std::optional(RecordValue{found->second, expiries_[address]});
  }
  Status Put(const Table& table, std::string_view name, std::string_view value) override {
    ETALON_ASSIGN_OR_RETURN(const Address address, Locate(table, name));
    records[address] = value;
    expiries_[address] =
        table.expiry.millis + (table.expiry.kind == Expiry::Kind::kAfter ? kNowMillis : 0);
    return OkStatus();
  }
  Status Delete(const Table& table, std::string_view name) override {
    ETALON_ASSIGN_OR_RETURN(const Address address, Locate(table, name));
    records.erase(address);
    return OkStatus();
  }
  // The tests of FunctionTxn cover what these two delete.
  Status DeleteRange(const Table& table, std::string_view, std::string_view) override {
    return Use(table);
  }
  Status DeleteAll(const std::optional<ShardingKey>& owner) override { return Use({"", owner}); }
  Result<std::optional<Record>> Next(const Table& table, const ScanRange& range,
                                     std::string_view position) override {
    ETALON_RETURN_IF_ERROR(Use(table));
    const std::optional<ShardingKey> wanted = table.owner ? table.owner : sharding_key();
    for (auto it = position.empty()
                       ? records.begin()
                       : records.upper_bound(positions_[std::stoul(std::string(position))]);
         it != records.end(); ++it) {
      const auto& [space, owner, name] = it->first;
      if (space != table.space || (wanted && View(owner) != *wanted) || name < range.start ||
          (!range.end.empty() && name >= range.end)) {
        continue;
      }
      position_ = std::to_string(positions_.size());
      positions_.push_back(it->first);
      return std::optional(Record{name, it->second, View(owner), position_});
    }
    return std::optional<Record>();
  }

  using Address = std::tuple<std::string, Owner, std::string>;  // Space, owner and key.
  std::map<Address, std::string> records;
  std::optional<Owner> key = "alice";
  Status failure;  // Of every operation.
  int operations = 0;
  std::vector<std::string> lines;

 private:
  static constexpr std::uint64_t kNowMillis = 1'790'000'000'123;

  static ShardingKey View(const Owner& owner) {
    return std::visit([](const auto& value) { return ShardingKey(value); }, owner);
  }
  Status Use(const Table& table) {
    ++operations;
    if (table.space == "missing") return NotFound("no space missing", Reason::kUnknownSpace);
    return failure;
  }
  Result<Address> Locate(const Table& table, std::string_view name) {
    ETALON_RETURN_IF_ERROR(Use(table));
    const std::optional<ShardingKey> owner = table.owner ? table.owner : sharding_key();
    if (!owner) return InvalidArgument("a map call has no sharding key");
    const auto* number = std::get_if<std::int64_t>(&*owner);
    return Address(table.space,
                   number != nullptr ? Owner(*number) : Owner(std::string(std::get<1>(*owner))),
                   name);
  }

  std::map<Address, std::uint64_t> expiries_;
  std::vector<Address> positions_;
  std::string position_;
};

class FunctionTest : public testing::Test {
 protected:
  // Compiles the modules and returns "" or the error.
  std::string Load(const std::vector<Module>& modules) {
    auto compiled = Interpreter::Compile(modules, clock_);
    if (!compiled.ok()) return compiled.status().ToString();
    interpreter_ = *std::move(compiled);
    return "";
  }

  // Returns the JSON result, or the text of the error, which is also left in status_.
  std::string Call(std::string_view function, std::string_view args = "") {
    const Result<std::string> result = interpreter_->Run({function, args, seed_, limits_}, tx_);
    status_ = result.status();
    return result.ok() ? *result : status_.ToString();
  }

  // Runs `body` as the function m.f(tx, args). It starts in line 1 of m.lua.
  std::string Eval(const std::string& body, std::string_view args = "") {
    const std::string error =
        Load({{"m", "return {f = " + declaration_ + "(function(tx, args) " + body + "\nend)}"}});
    return error.empty() ? Call("m.f", args) : error;
  }

  std::string declaration_ = "etalon.read_write";  // Of the function that Eval runs.
  FakeClock clock_;
  FakeTransaction tx_;
  // The limits of a call's first attempt.
  Limits limits_{.steps = 20'000, .memory_bytes = 256 << 10};
  std::uint64_t seed_ = 1;
  std::unique_ptr<Interpreter> interpreter_;
  Status status_;
};

inline auto Fails(const std::string& part) {
  return testing::AllOf(testing::StartsWith("FAILED_PRECONDITION/FUNCTION_FAILED: "),
                        testing::HasSubstr(part));
}

inline auto Exceeds(const std::string& part) {
  return testing::AllOf(testing::StartsWith("RESOURCE_EXHAUSTED/FUNCTION_LIMIT: "),
                        testing::HasSubstr(part));
}

}  // namespace etalon::function

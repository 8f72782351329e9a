#include "tests/collection/ledger.h"

#include <absl/time/clock.h>
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <nlohmann/json.hpp>
#include <utility>

namespace etalon::e2e {
namespace {

// Write n sets "last" and adds an entry, which stays. It also replaces the previous note, and adds
// a draft or deletes all drafts. So a lost, repeated or reordered change leaves a trace.
constexpr std::size_t kWritesPerDraftRound = 7;

std::string Numbered(const char* kind, std::size_t number) {
  return fmt::format("{}-{}", kind, number);
}

std::map<std::string, std::string> LedgerAfter(std::size_t writes) {
  std::map<std::string, std::string> records;
  for (std::size_t number = 1; number <= writes; ++number) {
    const std::string value = Numbered("write", number);
    records["last"] = records[Numbered("entry", number)] = value;
    if (number == writes) records[Numbered("note", number)] = value;
    if (number > writes - writes % kWritesPerDraftRound) records[Numbered("draft", number)] = value;
  }
  return records;
}

}  // namespace

std::int64_t WallMillis() { return absl::ToUnixMillis(absl::Now()); }

CustomerRecords ExportCustomers(const Collection& collection, std::vector<std::string> options) {
  const TempDir directory;
  const std::string file = directory.path() + "/export";
  options.insert(options.begin(), {"export", file});
  const Collection::Output output = collection.Ctl(options);
  EXPECT_EQ(output.code, 0) << fmt::to_string(fmt::join(options, " ")) << ": " << output.text;
  CustomerRecords records;
  std::ifstream in(file);
  for (std::string line; std::getline(in, line);) {
    const auto record = nlohmann::json::parse(line);
    auto& customer = records[record.at("shardKey").get<std::string>()];
    EXPECT_TRUE(customer.emplace(record.at("key"), record.at("value")).second) << line;
  }
  return records;
}

Ledger::Ledger(const Collection& collection, std::size_t customers) : collection_(collection) {
  std::vector<std::string> routers;
  for (const Process& router : collection.routers()) routers.push_back(router.address);
  client_ = *client::Client::Connect(routers, {.timeout = kCallDeadline});
  for (std::size_t i = 0; i < customers; ++i) histories_[Numbered("customer", i * 37)];
  for (const std::string& customer : Customers()) {
    threads_.emplace_back([this, customer](const std::stop_token& stop) { Run(stop, customer); });
  }
}

std::vector<std::string> Ledger::Customers() const {
  std::vector<std::string> names;
  names.reserve(histories_.size());
  for (const auto& [name, history] : histories_) names.push_back(name);
  return names;
}

int Ledger::failed_calls() const {
  const std::lock_guard lock(mutex_);
  return failed_calls_;
}

void Ledger::Run(const std::stop_token& stop, const std::string& customer) {
  History& history = histories_.at(customer);
  for (std::size_t number = 1; !stop.stop_requested();) {
    std::unique_lock lock(mutex_);
    if (history.begun.size() < number) history.begun.push_back(WallMillis());
    lock.unlock();
    const bool written = TryWrite(customer, number);
    lock.lock();
    if (written) {
      history.acknowledged.push_back(WallMillis());
      ++number;
    } else {
      ++failed_calls_;
    }
    lock.unlock();
    std::this_thread::sleep_for(std::chrono::milliseconds(50));  // This limits the load.
  }
}

bool Ledger::TryWrite(const std::string& customer, std::size_t number) {
  const std::string value = Numbered("write", number);
  client::Transaction txn(customer);
  if (number > 1) txn.IfEquals("accounts", "last", Numbered("write", number - 1));
  txn.Put("accounts", "last", value);
  txn.Put("accounts", Numbered("entry", number), value);
  txn.Put("accounts", Numbered("note", number), value);
  txn.Delete("accounts", Numbered("note", number - 1));
  if (number % kWritesPerDraftRound == 0) {
    txn.DeleteRange("accounts", {.prefix = "draft"});
  } else {
    txn.Put("accounts", Numbered("draft", number), value);
  }
  const client::Status written = client_->Txn(txn);
  if (written.ok() || written.error().type != client::ErrorType::kConditionFailed)
    return written.ok();
  // An earlier attempt may have been applied.
  const auto last = client_->Get(customer, "accounts", "last");
  return last.ok() && *last == value;
}

void Ledger::AwaitProgress() const {
  const std::int64_t start = WallMillis();
  collection_.Await("a write of each customer", [&] {
    const std::lock_guard lock(mutex_);
    return std::ranges::all_of(histories_, [start](const auto& entry) {
      const History& history = entry.second;
      return !history.acknowledged.empty() &&
             history.begun[history.acknowledged.size() - 1] > start;
    });
  });
}

void Ledger::ExpectState(const CustomerRecords& records, const Span& span) const {
  ExpectState(records, [&span](const std::string& /*customer*/) { return span; });
}

void Ledger::ExpectState(const CustomerRecords& records,
                         const std::function<Span(const std::string&)>& span_of) const {
  std::unique_lock lock(mutex_);
  const std::map<std::string, History> histories = histories_;
  lock.unlock();
  for (const auto& [customer, history] : histories) {
    const auto found = records.contains(customer) ? records.at(customer) : LedgerAfter(0);
    const std::ptrdiff_t writes = std::ranges::count_if(
        found, [](const auto& record) { return record.first.starts_with("entry"); });
    EXPECT_TRUE(found == LedgerAfter(static_cast<std::size_t>(writes)))
        << customer << " has a state that never existed: " << nlohmann::json(found);
    const Span span = span_of(customer);
    EXPECT_GE(writes, std::ranges::lower_bound(history.acknowledged, span.acknowledged_before) -
                          history.acknowledged.begin())
        << customer << " lacks a write";
    EXPECT_LE(writes,
              std::ranges::upper_bound(history.begun, span.begun_until) - history.begun.begin())
        << customer << " has a later write";
  }
}

}  // namespace etalon::e2e

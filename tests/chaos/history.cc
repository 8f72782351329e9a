#include "tests/chaos/history.h"

#include <fmt/format.h>

#include <chrono>
#include <future>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>

#include "tests/collection/calls.h"

namespace etalon::e2e {
namespace {

using std::chrono::milliseconds;

constexpr int kClients = 6;
// Short enough that some outcomes stay unknown when a leader dies.
constexpr milliseconds kDeadline{1000};
constexpr milliseconds kPause{4};
// Registers are used a few at a time and then left: what a checker does grows faster than a
// history.
constexpr std::uint64_t kRegisters = 4;
constexpr std::uint64_t kOperationsOfEach = 300;
constexpr char kSpace[] = "customers";
constexpr char kRecord[] = "value";

std::int64_t Now() { return std::chrono::steady_clock::now().time_since_epoch().count(); }

std::optional<std::string> Stored(const std::string& value) {
  return value.empty() ? std::nullopt : std::optional(value);
}

}  // namespace

History::History(const std::vector<std::string>& routers, const std::string& file,
                 std::uint64_t seed)
    : random_(seed), routers_(routers, random_.Next(), kDeadline), out_(file) {}

void History::Start() {
  stopping_ = false;
  for (int client = 0; client < kClients; ++client)
    clients_.emplace_back([this, client, random = random_.Fork()] { Run(client, random); });
}

void History::Stop() {
  stopping_ = true;
  for (std::thread& client : clients_) client.join();
  clients_.clear();
  out_.flush();
}

void History::Run(int client, Random random) {
  std::map<std::string, std::string> seen;  // the last value of each register, as far as is known
  while (!stopping_) {
    const std::uint64_t number = operations_++;
    const std::uint64_t turn = number / (kRegisters * kOperationsOfEach);
    const std::string key = CollidingKey("register", turn * kRegisters + random.Below(kRegisters));
    std::string& last = seen[key];
    const std::string value = fmt::format("{}-{}", client, number);
    nlohmann::ordered_json line = {{"client", client}, {"key", key}};

    // Shared: the pool is not done with it when the answer is here.
    const auto answer = std::make_shared<std::promise<Result<std::string>>>();
    const auto done = [answer](const Status& status, std::string result) {
      answer->set_value(status.ok() ? Result<std::string>(std::move(result)) : status);
    };
    const std::uint64_t what = random.Below(3);
    line["op"] = what == 0 ? "read" : what == 1 ? "write" : "swap";
    line["call"] = Now();
    if (what == 0) {
      routers_.Read(GetCall(key, kSpace, kRecord), done);
      const auto found = ReadGet(answer->get_future().get());
      if (!found.ok()) continue;  // says nothing
      line["return"] = Now();
      line["value"] = last = found->value_or("");
    } else {
      Txn txn;
      txn.Put(kSpace, kRecord, value);
      line["value"] = value;
      if (what == 2) {
        txn.Expect(kSpace, kRecord, Stored(last));
        line["expected"] = last;
      }
      routers_.Write(txn.On(key), done);
      const Status status = answer->get_future().get().status();
      const bool refused = status.reason() == Reason::kConditionFailed;
      if (status.ok() || refused) line["return"] = Now();
      if (what == 2) line["swapped"] = status.ok();
      if (status.ok()) last = value;
    }
    {
      const std::lock_guard lock(mutex_);
      out_ << line.dump() << "\n";
    }
    std::this_thread::sleep_for(kPause);
  }
}

}  // namespace etalon::e2e

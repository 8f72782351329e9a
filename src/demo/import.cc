#include "demo/import.h"

#include <atomic>
#include <chrono>
#include <mutex>
#include <string>
#include <utility>

#include "rpc/client/window.h"

namespace etalon::show {

namespace {

constexpr std::size_t kImportsInFlight = 256;
constexpr std::size_t kPackagesInTxn = 32;
constexpr std::size_t kBytesInTxn = 512u << 10;

struct State {
  State(Client& c, std::function<void(std::uint64_t)> p) : client(c), progress(std::move(p)) {}

  Client& client;
  rpc::Window window{kImportsInFlight};
  std::function<void(std::uint64_t)> progress;
  std::atomic<std::uint64_t> packages{0};
  std::atomic<std::uint64_t> bytes{0};
  std::atomic<std::uint64_t> failed{0};
  std::mutex mutex;
  std::string first_failure;
};

// The packages of one source from `from` on: one transaction after the other, each moving the
// counter on.
void ImportSource(State& state, const std::string& source, const std::vector<Package>& packages,
                  std::size_t from) {
  client::Transaction txn(source);
  if (from == 0) {
    txn.IfMissing("sources", source);
  } else {
    txn.IfEquals("sources", source, std::to_string(from));
  }
  std::size_t to = from;
  std::size_t bytes = 0;
  while (to < packages.size() && to - from < kPackagesInTxn && bytes < kBytesInTxn) {
    txn.Put("packages", packages[to].key, packages[to].json);
    bytes += packages[to].json.size();
    ++to;
  }
  txn.Put("sources", source, std::to_string(to));
  state.client.Txn(txn,
                   [&state, &source, &packages, from, to, bytes](const Client::Outcome& outcome) {
                     if (!outcome.ok()) {
                       state.failed += packages.size() - from;
                       {
                         std::lock_guard lock(state.mutex);
                         if (state.first_failure.empty())
                           state.first_failure = source + ": " + outcome.error().ToString();
                       }
                       return state.window.Leave();
                     }
                     state.bytes += bytes;
                     state.progress(state.packages += to - from);
                     if (to < packages.size()) return ImportSource(state, source, packages, to);
                     state.window.Leave();
                   });
}

}  // namespace

ImportResult Import(Client& client, const std::map<std::string, std::vector<Package>>& index,
                    const std::function<void(std::uint64_t)>& progress) {
  State state(client, progress);
  const auto begin = std::chrono::steady_clock::now();
  for (const auto& [source, packages] : index) {
    state.window.Enter();
    ImportSource(state, source, packages, 0);
  }
  state.window.Drain();
  ImportResult out;
  out.packages = state.packages;
  out.bytes = state.bytes;
  out.failed = state.failed;
  out.first_failure = state.first_failure;
  out.seconds = std::chrono::duration<double>(std::chrono::steady_clock::now() - begin).count();
  return out;
}

}  // namespace etalon::show

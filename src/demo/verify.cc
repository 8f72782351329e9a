#include "demo/verify.h"

#include <mutex>

#include "rpc/client/window.h"

namespace etalon::show {

namespace {
constexpr std::size_t kReadsInFlight = 512;
constexpr std::size_t kMostNamed = 10;
}  // namespace

std::vector<std::string> VerifyDocuments(Client& client,
                                         const std::map<std::string, std::vector<Package>>& index) {
  std::vector<std::string> wrong;
  std::mutex mutex;
  rpc::Window window(kReadsInFlight);
  const auto check = [&](const std::string& source, const char* space, const std::string& key,
                         const std::string& expected) {
    window.Enter();
    client.Get(
        source, space, key, /*max_staleness_millis=*/0,
        [&, space, key, expected](const Client::Outcome& outcome) {
          if (!outcome.ok() || !outcome->get().found() || outcome->get().value() != expected) {
            std::lock_guard lock(mutex);
            if (wrong.size() < kMostNamed) {
              wrong.push_back(std::string(space) + " " + key + ": " +
                              (!outcome.ok()            ? outcome.error().ToString()
                               : outcome->get().found() ? "differs from what was written"
                                                        : "is missing"));
            }
          }
          window.Leave();
        });
  };
  for (const auto& [source, packages] : index) {
    for (const Package& package : packages) check(source, "packages", package.key, package.json);
    check(source, "sources", source, std::to_string(packages.size()));
  }
  window.Drain();
  return wrong;
}

}  // namespace etalon::show

#include "demo/mirror.h"

#include <chrono>
#include <cstddef>
#include <utility>

namespace etalon::show {
namespace {

api::v1::WatchRequest MirrorRequest() {
  api::v1::WatchRequest request;
  request.set_consumer(Mirror::kConsumer);
  return request;
}

}  // namespace

Mirror::Mirror(std::unique_ptr<Client> client)
    : client_(std::move(client)), feed_(client_->library().Watch(MirrorRequest())) {
  feed_.Next();  // The first batch has no events.
  thread_ = std::jthread([this] { Follow(); });
}

Mirror::~Mirror() { client_->library().Close(); }

void Mirror::Follow() {
  for (client::ChangeBatch& batch : feed_) {
    const std::lock_guard lock(mutex_);
    for (client::ChangeEvent& event : batch.events) {
      for (auto& [owner, change] : event.changes) {
        const Records::key_type id(owner.SerializeAsString(), change.space(), change.key());
        // The demo deletes no ranges, and gives no keyless record a sharding key.
        if (change.has_put()) {
          records_[id] = std::move(*change.mutable_put());
        } else {
          records_.erase(id);
        }
      }
    }
    events_ += batch.events.size();
  }
  const std::lock_guard lock(mutex_);
  failure_ = feed_.error().value().ToString();
}

std::vector<std::string> Mirror::Differences(const Records& stored) const {
  constexpr std::size_t kMostDifferences = 10;
  std::vector<std::string> found;
  const auto add = [&](const Records::key_type& id, const char* what) {
    if (found.size() == kMostDifferences) return;
    found.push_back(std::get<1>(id) + " " + std::get<2>(id) + ": " + what);
  };
  for (const auto& [id, value] : stored) {
    const auto copy = records_.find(id);
    if (copy == records_.end()) {
      add(id, "is missing in the mirror");
    } else if (copy->second != value) {
      add(id, "differs in the mirror");
    }
  }
  for (const auto& [id, value] : records_) {
    if (!stored.contains(id)) add(id, "is only in the mirror");
  }
  return found;
}

std::vector<std::string> Mirror::Verify(Duration patience) {
  Records stored;
  auto scan = client_->library().ScanAll(api::v1::ScanRequest());
  for (api::v1::Record& record : scan) {
    stored[{record.sharding_key().SerializeAsString(), record.space(), record.key()}] =
        std::move(*record.mutable_value());
  }
  if (scan.error()) return {"cannot scan the collection: " + scan.error()->ToString()};
  const auto deadline = std::chrono::steady_clock::now() + patience;
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(200))) {
    const std::lock_guard lock(mutex_);
    if (!failure_.empty()) return {"the change feed has failed: " + failure_};
    if (records_ == stored || std::chrono::steady_clock::now() >= deadline) {
      return Differences(stored);
    }
  }
}

}  // namespace etalon::show

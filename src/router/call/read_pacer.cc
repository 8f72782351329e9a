#include "router/call/read_pacer.h"

#include <algorithm>

namespace etalon::router {
namespace {

// This is the window of a whole stream.
constexpr std::size_t kMaxReadWindow = 4096;
constexpr std::size_t kSmallReadBytes = ReadPacer::kBudgetBytes / kMaxReadWindow;
// Each result adds this many places, so the window is fully open after two round trips.
constexpr std::size_t kReadWindowGrowth = 16;
// Each smaller result lowers the expected size by this fraction.
constexpr std::size_t kResultSizeDecay = 16;

}  // namespace

bool ReadPacer::HasSpace(const Window& window) const {
  if (window.in_flight >= window.size) return false;
  if (window.result_bytes <= kSmallReadBytes) return true;
  std::size_t bytes = unread_bytes_();
  // One read is always allowed, so that a stuck flow cannot block the others.
  if (window.in_flight != 0) {
    for (const auto& [flow, other] : windows_) bytes += other.in_flight * other.result_bytes;
  }
  return bytes < kBudgetBytes;
}

bool ReadPacer::BeginAttempt(const Flow& flow, std::uint64_t call) {
  Window& window = windows_[flow];
  window.used = true;
  if ((window.held.empty() || call < *window.held.begin()) && HasSpace(window)) {
    ++window.in_flight;
    return true;
  }
  window.held.insert(window.held.end(), call);
  ++held_;
  return false;
}

void ReadPacer::OnResult(const Flow& flow, std::size_t bytes) {
  Window& window = windows_.at(flow);
  window.result_bytes =
      std::max(bytes, window.result_bytes - window.result_bytes / kResultSizeDecay);
  // A window grows only while it is in use. Sequential reads say little about a later burst.
  if (!window.held.empty()) window.size = std::min(window.size + kReadWindowGrowth, kMaxReadWindow);
}

std::optional<std::uint64_t> ReadPacer::NextReady() const {
  for (const auto& [flow, window] : windows_) {
    if (!window.held.empty() && HasSpace(window)) return *window.held.begin();
  }
  return std::nullopt;
}

void ReadPacer::Remove(const Flow& flow, std::uint64_t call) {
  held_ -= windows_.at(flow).held.erase(call);
}

void ReadPacer::Age() {
  std::erase_if(windows_, [](const auto& entry) { return !entry.second.used; });
  for (auto& [flow, window] : windows_) {
    window.used = window.in_flight != 0 || !window.held.empty();
    if (flow.kind == Flow::Kind::kFunction && !window.held.empty()) {
      window.size = std::min(2 * window.size, kMaxReadWindow);
    }
  }
}

std::size_t ReadPacer::HeldBytes() const {
  std::size_t bytes = 0;
  for (const auto& [flow, window] : windows_) bytes += window.held.size() * window.result_bytes;
  return bytes;
}

}  // namespace etalon::router

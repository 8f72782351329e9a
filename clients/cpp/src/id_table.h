// Remembers the request IDs that the application knows, so that a repeat has the expiry of the
// first use and never reports a write that may have been applied as not applied.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <mutex>
#include <unordered_map>

#include "clock.h"

namespace etalon::client::internal {

// An attempt sent later might arrive after its request ID has expired, and be applied again.
inline constexpr std::chrono::seconds kTtlMargin{5};

// Whether an attempt with a request ID may have been applied.
enum class Doubt {
  kNone,
  kElsewhere,  // Not by this process, but another one may have used the ID.
  kInDoubt,
};

// How a call has ended.
enum class Outcome {
  kNotApplied,
  kResult,
  kUnknown,
  kUnknownElsewhere,  // This call has applied nothing, but another one may have.
};

struct IdKey {
  std::uint64_t client = 0;
  std::uint64_t sequence = 0;
  // A hash of the sharding key, because a shard takes the same ID on another key for another write.
  std::uint64_t scope = 0;

  bool operator==(const IdKey&) const = default;
};

struct IdTerms {
  // The expiry of an ID that cannot repeat its map call, because the call has renewed it.
  static constexpr std::uint64_t kSpent = 1;

  std::uint32_t ttl_millis = 0;
  std::uint64_t expires_at_millis = 0;
  TimePoint expiry = {};
};

// Thread-safe.
class IdTable {
 public:
  struct Use {
    IdTerms terms;
    Doubt doubt = Doubt::kNone;
    bool chose_expiry = false;
  };

  // Besides the IDs in use, it keeps the latest `capacity` of each kind. So settled IDs never
  // displace one whose outcome is unknown.
  explicit IdTable(std::size_t capacity) : capacity_(capacity) {}
  // The table that all clients share.
  static IdTable& OfProcess();

  // Records a generated ID whose outcome is unknown.
  void AddUnknown(const IdKey& key, const IdTerms& terms);

  // Starts a call with a supplied ID. `proposed` applies unless the table knows better, and
  // `has_expiry` says whether its expiry came with the ID. Each Begin needs one End.
  Use Begin(const IdKey& key, const IdTerms& proposed, bool has_expiry, TimePoint now);
  // Whether an earlier or a concurrent call may have applied the write. Requires Begin.
  bool MayBeApplied(const IdKey& key);
  // Changes the terms and returns true, unless MayBeApplied. Requires Begin.
  bool Change(const IdKey& key, const IdTerms& terms);
  void End(const IdKey& key, Outcome outcome);

 private:
  // Only the loss of a kUnknownBare entry can make a repeat after kOutcomeUnknown a second write.
  enum Kind { kSettled, kOpenWithExpiry, kUnknownBare, kKinds };

  struct Entry {
    IdTerms terms = {};
    Doubt doubt = Doubt::kNone;
    bool local = false;         // This process has chosen the expiry.
    bool bare = false;          // The application holds the ID without its expiry.
    bool applied_here = false;  // An attempt of this process may have been applied.
    std::uint64_t generation = 0;
    std::size_t calls = 0;
    // The entry's place in `idle_` while it has no calls.
    Kind kind = kSettled;
    std::list<IdKey>::iterator position = {};
  };
  struct Hash {
    std::size_t operator()(const IdKey& key) const;
  };

  // Whether the ID gets a new expiry if it comes without one.
  static bool IsReusable(const Entry& entry, TimePoint now);
  // Returns the entry, which is no longer idle, or null. This and Park require the mutex.
  Entry* Take(const IdKey& key);
  void Park(const IdKey& key, Entry* entry);

  const std::size_t capacity_;
  std::mutex mutex_;
  std::unordered_map<IdKey, Entry, Hash> entries_;
  std::array<std::list<IdKey>, kKinds> idle_;  // The oldest first.
};

}  // namespace etalon::client::internal

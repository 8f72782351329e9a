#include "sim/checkers/invariants.h"

#include <algorithm>
#include <vector>

#include "common/ids.h"

namespace etalon::sim {

namespace {

// Ownership is compared at the finest level that any replica stands at.
std::uint8_t FinestLevel(Collection& collection) {
  std::uint8_t level = 0;
  for (int shard : collection.shards()) {
    for (const storage::Node* node : collection.NodesOf(shard)) {
      if (node != nullptr && node->shard() != nullptr && node->shard()->formed())
        level = std::max(level, node->shard()->state().level());
    }
  }
  return level;
}

template <typename F>
void ForEachPart(const bucket::StateMachine& state, std::uint32_t number, std::uint8_t level,
                 F&& f) {
  const std::uint64_t modulus = std::uint64_t{state.bucket_count()} << level;
  for (std::uint64_t b = number; b < modulus; b += state.modulus()) f(static_cast<std::size_t>(b));
}

// f(shard, name, its state) for each leader with a lease.
template <typename F>
void ForEachLease(Collection& collection, F&& f) {
  for (int shard : collection.shards()) {
    const auto& nodes = collection.NodesOf(shard);
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      if (nodes[i] == nullptr || nodes[i]->shard() == nullptr) continue;
      const storage::Shard& replica = *nodes[i]->shard();
      if (replica.is_leader() && replica.replica().HasLease())
        f(shard, collection.StoragesOf(shard)[i], replica);
    }
  }
}

std::string NameOf(int shard) { return "shard " + std::to_string(shard); }

}  // namespace

std::string CheckLeases(Collection& collection) {
  int last = -1;
  const NodeName* leader = nullptr;
  std::string violated;
  ForEachLease(collection, [&](int shard, const NodeName& name, const storage::Shard&) {
    if (shard == last) violated = *leader + " and " + name + " lead one shard, both with a lease";
    last = shard;
    leader = &name;
  });
  return violated;
}

std::string CheckOwners(Collection& collection) {
  const std::uint8_t level = FinestLevel(collection);
  std::vector<const NodeName*> owner(std::size_t{collection.bucket_count()} << level, nullptr);
  std::string violated;
  ForEachLease(collection, [&](int, const NodeName& name, const storage::Shard& shard) {
    for (const auto& [number, row] : shard.state().rows()) {
      if (!bucket::IsWritable(row.status)) continue;
      ForEachPart(shard.state(), number, level, [&](std::size_t part) {
        if (owner[part] != nullptr) {
          violated =
              "bucket " + std::to_string(part) + " is writable on " + *owner[part] + " and " + name;
        }
        owner[part] = &name;
      });
    }
  });
  return violated;
}

std::string CheckAlarms(Collection& collection) {
  for (int s : collection.shards()) {
    for (const storage::Node* node : collection.NodesOf(s)) {
      if (node != nullptr && node->shard() != nullptr && node->shard()->Diverged())
        return node->identity().replica + " has diverged from its shard";
    }
    const auto leader = collection.LeaderOf(s);
    if (!leader) continue;
    const storage::AlertFacts facts = collection.storage(*leader)->shard()->Facts();
    const std::string lost = facts.TextOf(AlertCode::kLostBuckets);
    if (!lost.empty()) return *leader + " finds lost buckets: " + lost;
    const std::string held = facts.TextOf(AlertCode::kHeldTransfer);
    if (!held.empty()) return *leader + " holds a transfer: " + held;
    if (facts.quarantined > 0) return *leader + " has quarantined buckets";
  }
  return "";
}

bool IsSettled(Collection& collection, std::string* why) {
  const std::uint8_t level = FinestLevel(collection);
  std::vector<int> owners(std::size_t{collection.bucket_count()} << level, 0);
  for (int s : collection.shards()) {
    const bucket::StateMachine* state = collection.LeaderState(s);
    if (state == nullptr) {
      *why = NameOf(s) + " has no leader";
      return false;
    }
    if (!state->outgoing().empty() || !state->incoming().empty()) {
      *why = NameOf(s) + " has open transfers";
      return false;
    }
    for (const auto& [number, row] : state->rows()) {
      if (!bucket::IsWritable(row.status) || row.transfer) {
        *why = "bucket " + std::to_string(number) + " is " +
               std::string(bucket::RowStatusName(row.status)) + " on " + NameOf(s);
        return false;
      }
      ForEachPart(*state, number, level, [&](std::size_t part) { ++owners[part]; });
    }
  }
  for (std::size_t b = 0; b < owners.size(); ++b) {
    if (owners[b] == 1) continue;
    *why = "bucket " + std::to_string(b) + " is owned " + std::to_string(owners[b]) + " times";
    return false;
  }
  return true;
}

bool AtEtalon(Collection& collection, std::string* why) {
  for (int s : collection.shards()) {
    const auto leader = collection.LeaderOf(s);
    if (!leader) {
      *why = NameOf(s) + " has no leader";
      return false;
    }
    const storage::Shard& shard = *collection.storage(*leader)->shard();
    const auto counts = shard.state().counts();
    const auto have = static_cast<double>(counts.active() + counts.pinned());
    const std::optional<double> etalon = shard.resharding().etalon();
    if (!etalon || *etalon != have) {
      *why = NameOf(s) + " has " + std::to_string(have) + " buckets, its etalon is " +
             (etalon ? std::to_string(*etalon) : "unknown");
      return false;
    }
  }
  return true;
}

bool IsWhole(Collection& collection, int shard) {
  constexpr std::uint64_t kCaughtUp = 100;  // entries
  const bucket::StateMachine* leader = collection.LeaderState(shard);
  if (leader == nullptr) return false;
  const auto& nodes = collection.NodesOf(shard);
  const auto& members = leader->members();
  const auto follows = [&](const storage::Node* node) {
    if (node == nullptr || node->shard() == nullptr || !node->shard()->formed()) return false;
    const std::uint64_t applied = node->shard()->state().applied_index().value();
    return applied + kCaughtUp >= leader->applied_index().value() &&
           std::any_of(members.begin(), members.end(), [&](const v1::MemberInfo& m) {
             return !m.learner() && MemberId(m.member()) == node->identity().member;
           });
  };
  return members.size() == nodes.size() && std::all_of(nodes.begin(), nodes.end(), follows);
}

bool ReplicasEqual(Collection& collection, std::string* why) {
  for (int s : collection.shards()) {
    const auto& nodes = collection.NodesOf(s);
    const auto& names = collection.StoragesOf(s);
    std::optional<v1::ChecksumResponse> first;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      if (nodes[i] == nullptr || nodes[i]->shard() == nullptr || !nodes[i]->shard()->formed()) {
        *why = names[i] + " is down";
        return false;
      }
      auto sum = nodes[i]->shard()->state().Checksum();
      if (!sum.ok()) {
        *why = names[i] + ": " + sum.status().ToString();
        return false;
      }
      if (!first) first = *sum;
      if (sum->applied_index() != first->applied_index()) {
        *why = names[i] + " has not applied what the others have";
        return false;
      }
      if (sum->checksum() != first->checksum()) {
        *why = names[i] + " differs from the other replicas at index " +
               std::to_string(first->applied_index());
        return false;
      }
    }
  }
  return true;
}

std::string CompareTable(Collection& collection, const v1::RouterBucketsResponse& table) {
  const auto router_level = static_cast<std::uint8_t>(table.level());
  const std::uint8_t level = std::max(FinestLevel(collection), router_level);
  std::vector<ShardUid> owners(std::size_t{collection.bucket_count()} << level);
  for (int s : collection.shards()) {
    const bucket::StateMachine* state = collection.LeaderState(s);
    if (state == nullptr) return NameOf(s) + " has no leader";
    for (const auto& [number, row] : state->rows()) {
      if (!bucket::IsWritable(row.status)) continue;
      ForEachPart(*state, number, level, [&](std::size_t part) { owners[part] = state->shard(); });
    }
  }
  const std::size_t known = std::size_t{collection.bucket_count()} << router_level;
  if (static_cast<std::size_t>(table.buckets_size()) != known) return "it names too few buckets";
  for (std::size_t part = 0; part < owners.size(); ++part) {
    const v1::RouterBucket& bucket = table.buckets(static_cast<int>(part % known));
    if (ShardUid(bucket.shard()) == owners[part]) continue;
    return "it names " + ToHex(bucket.shard()) + " for bucket " + std::to_string(bucket.bucket()) +
           ", which is on " + ToHex(owners[part].value());
  }
  return "";
}

}  // namespace etalon::sim

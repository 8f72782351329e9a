#include "write_id.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "process.h"

namespace etalon::client::internal {
namespace {

constexpr std::chrono::milliseconds kTtlSlack{10'000};
constexpr std::chrono::milliseconds kMaxTtl{600'000};
constexpr int kMaxRaises = 3;

std::uint64_t ScopeOf(const api::v1::ShardingKey& key) {
  if (key.has_int_()) return static_cast<std::uint64_t>(key.int_());
  if (key.has_routing_value()) return ~key.routing_value();
  return std::hash<std::string>()(key.has_text() ? key.text() : key.raw());
}

IdKey GenerateKey(std::uint64_t scope, Instant now) {
  thread_local std::uint64_t sequence = 0;
  return {UniqueClientNumber(now.wall_millis), ++sequence, scope};
}

IdTerms TermsStarting(Instant now, std::chrono::milliseconds ttl) {
  const std::chrono::milliseconds kept = std::min(ttl, kMaxTtl);
  return {static_cast<std::uint32_t>(ttl.count()), now.wall_millis + kept.count(),
          now.steady + kept};
}

IdTerms ProposeTerms(const api::v1::RequestId& given, TimePoint deadline, Instant now) {
  const std::uint64_t expires = given.expires_at_millis();
  const std::chrono::milliseconds until_expiry(
      std::clamp<std::uint64_t>(expires, now.wall_millis, now.wall_millis + kMaxTtl.count()) -
      now.wall_millis);
  std::chrono::milliseconds ttl(given.ttl_millis());
  if (ttl.count() == 0) {
    const auto left = std::clamp<Clock::duration>(deadline - now.steady, {}, kMaxTtl - kTtlSlack);
    ttl = std::max(std::chrono::ceil<std::chrono::milliseconds>(left) + kTtlSlack, until_expiry);
  }
  if (expires == 0) return TermsStarting(now, ttl);
  return {static_cast<std::uint32_t>(ttl.count()), expires, now.steady + until_expiry};
}

void FillId(const IdKey& key, const IdTerms& terms, api::v1::RequestId* id) {
  id->set_client(key.client);
  id->set_sequence(key.sequence);
  id->set_ttl_millis(terms.ttl_millis);
  id->set_expires_at_millis(terms.expires_at_millis);
}

}  // namespace

api::v1::RequestId MintRequestId(std::chrono::milliseconds ttl, Instant now) {
  const IdKey key = GenerateKey(0, now);
  const IdTerms terms = TermsStarting(now, std::clamp(ttl, std::chrono::milliseconds(1), kMaxTtl));
  api::v1::RequestId id;
  FillId(key, terms, &id);
  return id;
}

WriteId::WriteId(IdTable* table, const api::v1::RequestId& given,
                 const api::v1::ShardingKey& sharding_key, TimePoint deadline, Instant now)
    : table_(table),
      key_{given.client(), given.sequence(), ScopeOf(sharding_key)},
      terms_(ProposeTerms(given, deadline, now)) {
  const bool has_expiry = given.expires_at_millis() != 0;
  if (given.client() == 0) {
    key_ = GenerateKey(key_.scope, now);
    chose_expiry_ = !has_expiry;
    return;
  }
  const IdTable::Use use = table_->Begin(key_, terms_, has_expiry, now.steady);
  terms_ = use.terms;
  doubt_ = use.doubt;
  chose_expiry_ = use.chose_expiry;
  in_table_ = true;
}

WriteId::~WriteId() {
  if (in_table_) End(Outcome::kUnknown);
}

void WriteId::CopyTo(api::v1::RequestId* id) const { FillId(key_, terms_, id); }

api::v1::RequestId WriteId::ForRepeat() const {
  api::v1::RequestId id;
  FillId(key_, TermsForRepeat(), &id);
  return id;
}

Doubt WriteId::doubt() const {
  return in_table_ && table_->MayBeApplied(key_) ? Doubt::kInDoubt : doubt_;
}

bool WriteId::Raise(std::uint64_t time_millis, TimePoint now) {
  if (!chose_expiry_ || doubt_ == Doubt::kInDoubt || raises_ == kMaxRaises || now >= expiry())
    return false;
  IdTerms raised = terms_;
  raised.expires_at_millis = std::max<std::uint64_t>(
      terms_.expires_at_millis, time_millis + (expiry() - now) / std::chrono::milliseconds(1));
  if (in_table_ && !table_->Change(key_, raised)) return false;
  terms_ = raised;
  ++raises_;
  return true;
}

bool WriteId::Renew(Instant now) {
  const IdTerms renewed = TermsStarting(now, std::chrono::milliseconds(terms_.ttl_millis));
  if (in_table_ && !table_->Change(key_, {renewed.ttl_millis, IdTerms::kSpent, renewed.expiry}))
    return false;
  terms_ = renewed;
  renewed_ = true;
  return true;
}

void WriteId::End(Outcome outcome) {
  if (std::exchange(in_table_, false)) {
    table_->End(key_, outcome);
  } else if (outcome == Outcome::kUnknown) {
    table_->AddUnknown(key_, TermsForRepeat());
  }
}

IdTerms WriteId::TermsForRepeat() const {
  return renewed_ ? IdTerms{terms_.ttl_millis, IdTerms::kSpent, terms_.expiry} : terms_;
}

}  // namespace etalon::client::internal

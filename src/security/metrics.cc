#include "security/metrics.h"

#include <map>
#include <string_view>
#include <utility>

namespace etalon::security {
namespace {

struct FamilyNames {
  metrics::FamilyName expiry;
  metrics::FamilyName invalid;
  metrics::FamilyName plaintext;
  metrics::FamilyName calls;
  metrics::FamilyName connections;
};

constexpr FamilyNames kOfStorage = {"etalon_certificate_expiry_seconds",
                                    "etalon_security_files_invalid", "etalon_plaintext_calls_total",
                                    "etalon_rejected_calls_total",
                                    "etalon_rejected_connections_total"};
constexpr FamilyNames kOfRouter = {
    "etalon_router_certificate_expiry_seconds", "etalon_router_security_files_invalid",
    "etalon_router_plaintext_calls_total", "etalon_router_rejected_calls_total",
    "etalon_router_rejected_connections_total"};

void AddByReason(metrics::FamilyName family, const auto& counts, metrics::Samples* out) {
  // Protobuf's map has no order.
  const std::map<std::string_view, std::uint64_t> sorted(counts.begin(), counts.end());
  for (const auto& [reason, count] : sorted) out->Add(family, {reason}, count);
}

}  // namespace

void AppendSecurityFamilies(Role role, const metrics::Labels& subject, const v1::SecurityInfo& info,
                            std::int64_t now, metrics::Families* families) {
  if (!info.enabled()) return;
  const FamilyNames& names = role == Role::kRouter ? kOfRouter : kOfStorage;
  metrics::Samples out(subject);
  out.Add(names.expiry, {"leaf"}, info.certificate_not_after() - now);
  out.Add(names.expiry, {"ca"}, info.issuer_not_after() - now);
  out.Add(names.invalid, !info.load_error().empty());
  out.Add(names.plaintext, info.plaintext_calls());
  AddByReason(names.calls, info.rejected_calls(), &out);
  AddByReason(names.connections, info.rejected_connections(), &out);
  for (auto& family : out.Take()) families->push_back(std::move(family));
}

}  // namespace etalon::security

#include "operator/security/secure_condition.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <utility>

namespace etalon::controller {
namespace {

Condition NotSecure(std::string reason, std::string message) {
  return MakeSecure(ConditionStatus::kFalse, std::move(reason), std::move(message));
}

std::optional<Condition> FindSecurityProblem(const SecurityFacts& facts,
                                             const SecretDrafts& drafts) {
  for (const auto& [name, draft] : drafts) {
    const StoredSecret* stored = facts.Secret(name);
    if (stored == nullptr) {
      return MakeSecure(ConditionStatus::kUnknown, "SecretsUnavailable", facts.WhyUnknown(name));
    }
    if (stored->owner == StoredSecret::kForeign) {
      return NotSecure("Conflict", fmt::format("the Secret {} does not belong to this collection: "
                                               "delete it or give it another name",
                                               name));
    }
  }
  for (const auto& [name, process] : facts.processes) {
    if (process.too_old && facts.wish.security) {
      return NotSecure("ProgramTooOld",
                       name + " runs a version without TLS: raise spec.version or its image");
    }
    if (const auto* info = process.info.get(); info != nullptr && !info->load_error().empty()) {
      return NotSecure("FilesRejected",
                       fmt::format("{} keeps its previous files: {}", name, info->load_error()));
    }
  }
  return std::nullopt;
}

// Empty if the record has spread everywhere.
std::string Awaited(const Spread& spread) {
  for (const auto* missing :
       {&spread.server_secret, &spread.process, &spread.stream, &spread.user_secret}) {
    if (!missing->empty()) return "waiting for " + *missing;
  }
  return "";
}

// Empty if no rotation is in progress.
std::string DescribeRotation(const SecurityRecord& record) {
  for (const TrustedCa& ca : record.authorities) {
    if (!ca.usable) return "a new CA is trusted, and is put to use after the grace period";
    if (ca.unused_since != 0) return "a previous CA stays trusted for the grace period";
  }
  for (const auto& [name, user] : record.users) {
    if (user.next.exists()) return fmt::format("a new credential of {} is not published yet", name);
    if (!user.retired.empty()) {
      return fmt::format("a previous credential of {} stays valid for the grace period", name);
    }
  }
  return "";
}

const char* DescribeLevel(TlsLevel level) {
  switch (level) {
    case TlsLevel::kUnmounted:
      return "processes run without certificates";
    case TlsLevel::kAccept:
      return "processes accept TLS and dial plaintext";
    case TlsLevel::kDial:
      return "processes dial TLS and accept plaintext";
    case TlsLevel::kRequire:
      break;
  }
  return "processes require TLS";
}

}  // namespace

Condition MakeSecure(ConditionStatus status, std::string reason, std::string message) {
  return {"Secure", status, std::move(reason), std::move(message), SteadyTime()};
}

Condition PlaintextCondition() {
  return NotSecure("Plaintext",
                   "traffic is not encrypted and nobody is authenticated: set spec.security to {}");
}

bool NeedsTheUser(const Condition& secure) {
  constexpr std::array<std::string_view, 6> kReasons = {"Conflict",      "FilesRejected",
                                                        "InvalidSecret", "IssuingFailed",
                                                        "ProgramTooOld", "StateDamaged"};
  return std::ranges::find(kReasons, secure.reason) != kReasons.end();
}

Condition DescribeSecurity(const SecurityFacts& facts, const SecurityRecord& record,
                           const SecretDrafts& drafts, const Spread& spread,
                           const std::string& supplied_problem) {
  if (!supplied_problem.empty()) {
    return NotSecure("InvalidSecret", supplied_problem + "; the previous certificate stays in use");
  }
  if (auto problem = FindSecurityProblem(facts, drafts)) return *std::move(problem);
  const char* step = DescribeLevel(record.level);
  if (!facts.wish.security) {
    const bool waits = record.level != TlsLevel::kUnmounted && !spread.secured_process.empty();
    return NotSecure("Disabling",
                     fmt::format("next, {}; waiting for {}", step,
                                 waits ? spread.secured_process : "processes to be replaced"));
  }
  const std::string awaited = Awaited(spread);
  if (!record.enforced) {
    return NotSecure("Enabling",
                     fmt::format("step {} of 3: {}; {}", static_cast<int>(record.level), step,
                                 awaited.empty() ? "waiting for routers to be replaced" : awaited));
  }
  if (record.settings.allow_plaintext_clients) {
    return NotSecure("PlaintextClientsAllowed",
                     "processes use mutual TLS, but routers accept applications without it, "
                     "because spec.security.allowPlaintextClients is true");
  }
  if (!awaited.empty()) return MakeSecure(ConditionStatus::kTrue, "Updating", awaited);
  if (std::string rotation = DescribeRotation(record); !rotation.empty()) {
    return MakeSecure(ConditionStatus::kTrue, "Rotating", std::move(rotation));
  }
  return MakeSecure(ConditionStatus::kTrue, "Secured",
                    "every connection needs TLS and credentials");
}

}  // namespace etalon::controller

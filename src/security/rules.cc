#include "security/rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace etalon::security {
namespace {

// Sets of callers.
constexpr unsigned kAnyone = 1u << 0;
constexpr unsigned kStorages = 1u << 1;
constexpr unsigned kRouters = 1u << 2;
constexpr unsigned kTheOperator = 1u << 3;
constexpr unsigned kApplications = 1u << 4;  // Users, and plaintext clients while they are allowed.
constexpr unsigned kAdmins = 1u << 5;
constexpr unsigned kManagers = kTheOperator | kAdmins;
constexpr unsigned kAuthenticated = kStorages | kRouters | kTheOperator | kApplications;

struct Rule {
  std::string_view method;
  unsigned callers;
  bool audited = false;
};

constexpr bool kAudited = true;

// docs/operate/users.md shows this table, and tests/access checks it against real servers.
constexpr auto kRules = std::to_array<Rule>({
    // The services check each call against the user's grants (security/access.h).
    {"/etalon.api.v1.Store/Get", kApplications},
    {"/etalon.api.v1.Store/BatchGet", kApplications},
    {"/etalon.api.v1.Store/Put", kApplications},
    {"/etalon.api.v1.Store/Insert", kApplications},
    {"/etalon.api.v1.Store/Update", kApplications},
    {"/etalon.api.v1.Store/Delete", kApplications},
    {"/etalon.api.v1.Store/Txn", kApplications},
    {"/etalon.api.v1.Store/Mutate", kApplications},
    {"/etalon.api.v1.Store/ScanPage", kApplications},
    {"/etalon.api.v1.Store/Scan", kApplications},
    {"/etalon.api.v1.Store/Call", kApplications},
    {"/etalon.api.v1.Store/MapCall", kApplications},
    {"/etalon.api.v1.Store/Batch", kApplications},
    {"/etalon.api.v1.Store/Watch", kApplications},
    {"/etalon.api.v1.Store/ConfirmWatch", kApplications},
    {"/etalon.v1.Router/Call", kApplications},
    {"/etalon.v1.Router/Pipe", kApplications},
    {"/etalon.v1.Router/MapCall", kApplications},

    // These return routing information and no records, so they need no grant.
    {"/etalon.v1.Router/Route", kApplications},
    {"/etalon.v1.Router/RouteAll", kApplications},
    {"/etalon.v1.Router/BucketId", kApplications},
    {"/etalon.v1.Router/BucketsInfo", kApplications},
    {"/etalon.v1.Router/Sync", kApplications},
    {"/etalon.v1.Router/DescribeCollection", kApplications},
    {"/etalon.v1.Router/Info", kApplications | kTheOperator},
    {"/etalon.v1.Router/ApplyTopology", kTheOperator, kAudited},

    // The services check the kind of each message on the two streams.
    {"/etalon.v1.Storage/Pipe", kRouters},
    {"/etalon.v1.Storage/Call", kRouters},
    {"/etalon.v1.Peer/Pipe", kStorages},

    // A sidecar has the identity of its storage.
    {"/etalon.v1.Admin/Info", kManagers | kStorages},
    {"/etalon.v1.Security/Info", kManagers | kStorages},
    {"/etalon.v1.Admin/BucketsInfo", kManagers},
    {"/etalon.v1.Admin/SplitStatus", kManagers},
    {"/etalon.v1.Admin/RebalancerState", kManagers},
    {"/etalon.v1.Admin/Checksum", kManagers},
    {"/etalon.v1.Admin/Functions", kManagers},
    {"/etalon.v1.Admin/TransferLeader", kManagers, kAudited},
    {"/etalon.v1.Admin/Split", kManagers, kAudited},
    {"/etalon.v1.Admin/AbortSplit", kManagers, kAudited},
    {"/etalon.v1.Admin/Verify", kManagers, kAudited},
    {"/etalon.v1.Admin/Rebuild", kManagers, kAudited},

    // These apply the manifest, which only the operator may do.
    {"/etalon.v1.Admin/Form", kTheOperator, kAudited},
    {"/etalon.v1.Admin/ChangeMembers", kTheOperator, kAudited},
    {"/etalon.v1.Admin/ApplyTopology", kTheOperator, kAudited},
    {"/etalon.v1.Admin/ApplySettings", kTheOperator, kAudited},
    {"/etalon.v1.Admin/ApplyAddresses", kTheOperator, kAudited},
    {"/etalon.v1.Admin/RaiseFormat", kTheOperator, kAudited},
    {"/etalon.v1.Admin/Retire", kTheOperator, kAudited},

    // These are a person's decisions, which the operator never makes.
    {"/etalon.v1.Admin/Recover", kAdmins, kAudited},
    {"/etalon.v1.Admin/ReleaseQuarantine", kAdmins, kAudited},
    {"/etalon.v1.Admin/Pin", kAdmins, kAudited},
    {"/etalon.v1.Admin/Unpin", kAdmins, kAudited},
    {"/etalon.v1.Admin/Send", kAdmins, kAudited},
    {"/etalon.v1.Admin/Checkpoint", kAdmins, kAudited},
    {"/etalon.v1.Admin/SetTimeBack", kAdmins, kAudited},
    {"/etalon.v1.Admin/ResetJournal", kAdmins, kAudited},

    // Backups. Each reads the index of every shard, so the pages need no audit entries.
    {"/etalon.v1.Admin/ReadIndex", kAdmins, kAudited},
    {"/etalon.v1.Admin/ReadBucket", kAdmins},
    {"/etalon.v1.Admin/ReadJournal", kAdmins},
    {"/etalon.v1.Admin/Restore", kAdmins, kAudited},
    {"/etalon.v1.Admin/Salvage", kAdmins},
    {"/etalon.v1.Admin/Isolate", kAdmins, kAudited},
    {"/etalon.v1.Admin/Purge", kAdmins, kAudited},

    {"/grpc.health.v1.Health/Check", kAnyone},
    {"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", kAuthenticated},
});

const Rule* FindRule(std::string_view method) {
  const auto* found = std::ranges::find(kRules, method, &Rule::method);
  return found == kRules.end() ? nullptr : found;
}

unsigned SetsOf(const Caller& caller) {
  switch (caller.kind) {
    case Caller::Kind::kStorage:
      return kAnyone | kStorages;
    case Caller::Kind::kRouter:
      return kAnyone | kRouters;
    case Caller::Kind::kOperator:
      return kAnyone | kTheOperator;
    case Caller::Kind::kPlaintextClient:
      return kAnyone | kApplications;
    case Caller::Kind::kUser:
      return kAnyone | kApplications | (caller.grants.admin ? kAdmins : 0);
    case Caller::Kind::kAnonymous:
    case Caller::Kind::kUnrestricted:
      break;
  }
  return kAnyone;
}

}  // namespace

Status AuthorizeMethod(const Caller& caller, std::string_view method) {
  if (caller.kind == Caller::Kind::kUnrestricted) return OkStatus();
  const Rule* rule = FindRule(method);
  if (rule != nullptr && (rule->callers & SetsOf(caller)) != 0) return OkStatus();
  if (caller.kind == Caller::Kind::kAnonymous) {
    return {Code::kUnauthenticated, Reason::kNone,
            "this collection requires TLS and a password or a client certificate: connect with "
            "the files of a user's Secret"};
  }
  return {Code::kPermissionDenied, Reason::kNone,
          fmt::format("{} may not call {}", Describe(caller), method)};
}

bool IsAudited(std::string_view method) {
  const Rule* rule = FindRule(method);
  return rule != nullptr && rule->audited;
}

}  // namespace etalon::security

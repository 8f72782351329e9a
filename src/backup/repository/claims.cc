#include "backup/repository/claims.h"

#include <absl/strings/numbers.h>

#include <utility>

#include "backup/format/manifest.h"
#include "backup/repository/catalog.h"
#include "backup/retrier.h"

namespace etalon::backup {
namespace {

constexpr char kEmptyClaimSuffix[] = ".deleting";

bool ClaimHasExpired(std::int64_t deadline_millis, std::int64_t unix_millis) {
  return deadline_millis < unix_millis - kClaimGrace.count();
}

Result<Claims> ReadEmptyClaims(ObjectStore& store, const Layout& layout, std::int64_t unix_millis) {
  ETALON_ASSIGN_OR_RETURN(const auto objects, store.List(layout.Manifests()));
  Claims claims;
  bool removing = false;
  for (const ObjectInfo& object : objects) {
    const std::string& name = object.name;
    if (const std::string id = IdOfObject(name); !id.empty()) claims.removes.insert(id);
    std::int64_t deadline_millis = 0;
    if (object.is_directory || !name.ends_with(kEmptyClaimSuffix) ||
        !absl::SimpleAtoi(name.substr(0, name.find('.')), &deadline_millis)) {
      continue;
    }
    removing = true;
    if (ClaimHasExpired(deadline_millis, unix_millis)) {
      claims.expired.push_back(layout.Manifests() + "/" + name);
    }
  }
  claims.expired_deletions = claims.expired;
  if (!removing) claims.removes.clear();
  return claims;
}

}  // namespace

std::string PathOfEmptyClaim(const Layout& layout, std::int64_t deadline_millis,
                             std::uint64_t random) {
  return layout.Manifests() + "/" + std::to_string(deadline_millis) + "." + ToHex(random) +
         kEmptyClaimSuffix;
}

Result<Claims> ReadClaims(ObjectStore& store, const Layout& layout, std::int64_t unix_millis) {
  ETALON_ASSIGN_OR_RETURN(Claims claims, ReadEmptyClaims(store, layout, unix_millis));
  ETALON_ASSIGN_OR_RETURN(const auto objects, store.List(layout.Claims()));
  for (const ObjectInfo& object : objects) {
    const std::string id = IdOfObject(object.name);
    if (id.empty() || object.is_directory) continue;
    const std::string path = layout.ClaimOf(id);
    const Result<std::string> text = store.Get(path, kMaxManifestBytes);
    if (text.status().code() == Code::kNotFound) {
      ETALON_RETURN_IF_ERROR(ConfirmDeleted(store, path));
      continue;  // Its owner has just finished.
    }
    const Result<Claim> claim = text.ok() ? DecodeClaim(*text) : text.status();
    if (!claim.ok())
      return claim.status().Annotate("cannot read the claim " + path +
                                     " (remove it if it is damaged)");
    claims.reusable.insert(claim->reusable.begin(), claim->reusable.end());
    claims.removes.insert(claim->removes.begin(), claim->removes.end());
    claims.deleting = claims.deleting || claim->deleting;
    if (!ClaimHasExpired(claim->deadline_millis, unix_millis)) {
      claims.backups.insert(claim->backups.begin(), claim->backups.end());
      continue;
    }
    claims.expired.push_back(path);
    if (claim->deleting || !claim->removes.empty()) claims.expired_deletions.push_back(path);
    claims.expired_backup = claims.expired_backup || !claim->backups.empty();
  }
  return claims;
}

Result<std::optional<Claims>> AwaitClaims(ObjectStore& store, Runtime& runtime,
                                          const Layout& layout,
                                          const std::function<bool(const Claims&)>& clear) {
  Retrier retrier(runtime, kClaimWait);
  const Status deleting = Unavailable(Reason::kNone, "a deletion of backups is in progress");
  Claims claims;
  do {
    ETALON_ASSIGN_OR_RETURN(claims, ReadClaims(store, layout, runtime.UnixMillis()));
    if (clear(claims)) return std::optional(std::move(claims));
  } while (retrier.Pause(deleting, "stops waiting").ok());
  if (claims.expired_deletions.empty() || !runtime.Interrupted().ok())
    return std::optional<Claims>();
  ETALON_RETURN_IF_ERROR(store.Delete(claims.expired_deletions));
  ETALON_ASSIGN_OR_RETURN(claims, ReadClaims(store, layout, runtime.UnixMillis()));
  return clear(claims) ? std::optional(std::move(claims)) : std::optional<Claims>();
}

}  // namespace etalon::backup

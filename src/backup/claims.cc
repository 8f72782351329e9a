#include "backup/claims.h"

#include <utility>

#include "backup/catalog.h"
#include "backup/manifest.h"
#include "backup/retrier.h"

namespace etalon::backup {

Result<Claims> ReadClaims(ObjectStore& store, const Layout& layout, std::int64_t unix_millis) {
  ETALON_ASSIGN_OR_RETURN(const auto objects, store.List(layout.Claims()));
  Claims claims;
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
    if (claim->deadline_millis < unix_millis - kClaimGrace.count()) {
      claims.expired.push_back(path);
      continue;
    }
    claims.backups.insert(claim->backups.begin(), claim->backups.end());
    claims.removes.insert(claim->removes.begin(), claim->removes.end());
    claims.deleting = claims.deleting || claim->deleting;
  }
  return claims;
}

Result<std::optional<Claims>> AwaitClaims(ObjectStore& store, Runtime& runtime,
                                          const Layout& layout,
                                          const std::function<bool(const Claims&)>& clear) {
  Retrier retrier(runtime, std::chrono::seconds(30));
  do {
    ETALON_ASSIGN_OR_RETURN(Claims claims, ReadClaims(store, layout, runtime.UnixMillis()));
    if (clear(claims)) return std::optional(std::move(claims));
  } while (retrier.Pause(Unavailable(Reason::kNone, "a deletion of backups is in progress")).ok());
  return std::optional<Claims>();
}

}  // namespace etalon::backup

#include "backup/repository/holds.h"

#include "backup/repository/catalog.h"
#include "backup/repository/claims.h"

namespace etalon::backup {
namespace {

constexpr char kUnprotected[] = "the backup is not protected from deletion while it is read";

Status Protect(ObjectStore& store, Runtime& runtime, const Layout& layout, const Tag& tag) {
  ETALON_RETURN_IF_ERROR(WriteTag(store, layout, tag));
  const auto spared = [&tag](const Claims& claims) { return !claims.removes.contains(tag.backup); };
  ETALON_ASSIGN_OR_RETURN(const auto claims, AwaitClaims(store, runtime, layout, spared));
  ETALON_ASSIGN_OR_RETURN(const bool exists, IsListed(store, layout.ManifestOf(tag.backup)));
  if (!exists) return NotFound("the backup " + tag.backup + " has just been deleted");
  if (claims) return OkStatus();
  return Unavailable(Reason::kNone,
                     "an unfinished deletion may still remove the backup " + tag.backup);
}

}  // namespace

Status HoldBackup(ObjectStore& store, Runtime& runtime, CollectionId collection,
                  const std::string& id) {
  return Protect(store, runtime, Layout(collection), {id, Tag::Kind::kHold});
}

Status ReleaseBackup(ObjectStore& store, CollectionId collection, const std::string& id) {
  return DeleteTags(store, Layout(collection), [&id](const Tag& tag) {
    return tag.backup == id && tag.kind != Tag::Kind::kVerified;
  });
}

Status BackupUse::Begin() {
  const std::scoped_lock lock(mutex_);
  tag_.millis = runtime_.UnixMillis() + kLease.count();
  Status status = Protect(store_, runtime_, layout_, tag_);
  if (status.ok() || status.code() == Code::kNotFound) return status;
  runtime_.OnWarning(status.Annotate(kUnprotected));
  return runtime_.Interrupted();
}

void BackupUse::Renew() {
  constexpr std::chrono::milliseconds kInterval = std::chrono::hours(1);
  const std::scoped_lock lock(mutex_);
  const std::int64_t expiry = runtime_.UnixMillis() + kLease.count();
  if (expiry < tag_.millis + kInterval.count()) return;
  tag_.millis = expiry;
  const Status written = WriteTag(store_, layout_, tag_);
  if (!written.ok()) runtime_.OnWarning(written.Annotate(kUnprotected));
}

void BackupUse::End() {
  const std::scoped_lock lock(mutex_);
  // A tag that stays behind expires.
  (void)DeleteTags(store_, layout_, [this](const Tag& tag) {
    return tag.backup == tag_.backup && tag.kind == tag_.kind && tag.user == tag_.user;
  });
}

}  // namespace etalon::backup

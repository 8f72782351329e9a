// Small files, written so that a crash leaves the old or the new content, whole.
#pragma once

#include <string>
#include <vector>

#include "common/status.h"

namespace etalon::controller {

// NOT_FOUND when there is none.
Result<std::string> ReadFile(const std::string& path);
enum class Durable : bool { kNo, kYes };
Status ReplaceFile(const std::string& path, const std::string& bytes,
                   Durable durable = Durable::kYes);
// Makes it, durably, if it is not there. The same content again is success; another content is
// refused with TOPOLOGY_CONFLICT.
Status CreateFile(const std::string& path, const std::string& bytes);
// Writes in place and durably. A new file gets mode 0600.
Status WritePrivateFile(const std::string& path, const std::string& bytes);
// Makes the entry of `path` in its directory durable.
Status SyncParent(const std::string& path);
Status MakeDirs(const std::string& path);
// As MakeDirs, and only the owner may enter it. An existing directory of another user is left as
// is.
Status MakePrivateDir(const std::string& path);
// Names in it that begin with `prefix` and end with `suffix`, without both; sorted. An absent
// directory has none.
Result<std::vector<std::string>> ListMiddles(const std::string& dir, const std::string& prefix,
                                             const std::string& suffix);

}  // namespace etalon::controller

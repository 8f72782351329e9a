// What the etalonctl of a Job supports, judging by its version. A tag such as "latest" is neither
// old nor new: it gets the flags that the user asked for, and no others.
#pragma once

#include <string>
#include <string_view>

#include "operator/manifest/collection_spec.h"

namespace etalon::controller {

std::string EtalonctlVersionOf(const CollectionSpec& spec);
bool IsOldEtalonctl(std::string_view version);  // It is older than 0.3.0.
bool IsNewEtalonctl(std::string_view version);
bool EtalonctlCanArchive(std::string_view version);  // It is not older than 0.4.0.
// The error message for a field that needs such a version.
std::string ArchiveNeedsNewerEtalonctl(std::string_view field, std::string_view version);

// An error message if a field is set for which that version has no flag. Otherwise empty.
std::string WhyEtalonctlCannot(std::string_view version, const BackupSpec& backup);
std::string WhyEtalonctlCannot(std::string_view version, const RestoreSpec& restore);

}  // namespace etalon::controller

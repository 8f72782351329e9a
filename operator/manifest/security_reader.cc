#include "operator/manifest/security_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace etalon::controller {
namespace {

// With these two limits, the policy fits into a Secret of 1 MiB.
constexpr std::size_t kMaxUsers = 100;
constexpr std::size_t kMaxGrants = 32;
constexpr std::size_t kMaxUserName = 63;
constexpr std::size_t kMaxSecretName = 253;
constexpr std::int64_t kMinLifetime = 30;
constexpr std::int64_t kMaxSeconds = 3'153'600'000;  // 100 years
constexpr std::uint64_t kMaxRotation = std::numeric_limits<std::int64_t>::max();

bool IsLowerOrDigit(char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); }

void ReadSeconds(YamlReader* reader, const std::string& key, std::uint64_t min,
                 std::int64_t* seconds) {
  *seconds = static_cast<std::int64_t>(
      reader->Number(key, static_cast<std::uint64_t>(*seconds), min, kMaxSeconds));
}

std::string ReadSecretName(YamlReader* reader, const std::string& key) {
  return ReadObjectName(reader, key, "Secret");
}

SecuritySpec ReadSecurity(YamlReader reader) {
  SecuritySpec out;
  out.allow_plaintext_clients = reader.Bool("allowPlaintextClients", false);
  ReadSeconds(&reader, "certificateLifetimeSeconds", kMinLifetime,
              &out.certificate_lifetime_seconds);
  ReadSeconds(&reader, "caLifetimeSeconds", kMinLifetime, &out.ca_lifetime_seconds);
  ReadSeconds(&reader, "rotationGraceSeconds", 0, &out.rotation_grace_seconds);
  out.ca_rotation = reader.Number("caRotation", 0, 0, kMaxRotation);
  YamlReader secrets = reader.Map("secrets");
  out.secrets = {ReadSecretName(&secrets, "storage"), ReadSecretName(&secrets, "router"),
                 ReadSecretName(&secrets, "operator")};
  secrets.Finish();
  reader.Finish();
  return out;
}

void ReadGrant(YamlReader* reader, const std::vector<std::string>& spaces, UserSpec* user) {
  const std::string space = reader->String("space");
  if (space.empty()) {
    reader->Error("space", "must name a space, or be \"*\" for all spaces");
  } else if (space != "*" && std::ranges::find(spaces, space) == spaces.end()) {
    reader->Error("space", fmt::format("{} is not declared in spec.spaces", space));
  }
  const std::vector<std::string> allowed = reader->Strings("allow");
  if (allowed.empty())
    reader->Error("allow", "must list at least one of Read, Write, Function, Watch");
  for (const std::string& action : allowed) {
    if (action == "Read") {
      user->read.insert(space);
    } else if (action == "Write") {
      user->write.insert(space);
    } else if (action == "Function") {
      user->function.insert(space);
    } else if (action == "Watch") {
      user->watch.insert(space);
    } else {
      reader->Error(
          "allow",
          fmt::format("must list only Read, Write, Function and Watch, got \"{}\"", action));
    }
  }
  reader->Finish();
}

UserSpec ReadUser(YamlReader* reader, const std::vector<std::string>& spaces) {
  UserSpec user{.name = reader->String("name")};
  if (!IsObjectName(user.name, kMaxUserName, "-")) {
    reader->Error("name", fmt::format("must have 1 to {} lowercase letters, digits and '-', and "
                                      "neither start nor end with '-': it names a Secret",
                                      kMaxUserName));
  }
  user.authentication = reader->Enum<Authentication>(
      "authentication", Authentication::kPassword,
      {{"Password", Authentication::kPassword}, {"Certificate", Authentication::kCertificate}});
  user.admin = reader->Bool("admin", false);
  user.rotation = reader->Number("rotation", 0, 0, kMaxRotation);
  std::vector<YamlReader> grants = reader->Maps("grants");
  if (grants.size() > kMaxGrants) {
    reader->Error("grants", fmt::format("at most {} are allowed", kMaxGrants));
  }
  for (YamlReader& grant : grants) ReadGrant(&grant, spaces, &user);
  reader->Finish();
  return user;
}

}  // namespace

bool IsObjectName(std::string_view name, std::size_t max_size, std::string_view punctuation) {
  return !name.empty() && name.size() <= max_size && IsLowerOrDigit(name.front()) &&
         IsLowerOrDigit(name.back()) && std::ranges::all_of(name, [&](char c) {
           return IsLowerOrDigit(c) || punctuation.find(c) != std::string_view::npos;
         });
}

std::string ReadObjectName(YamlReader* reader, const std::string& key, std::string_view kind) {
  std::string name = reader->String(key);
  if (!name.empty() && !IsObjectName(name, kMaxSecretName, "-.")) {
    reader->Error(
        key, fmt::format("must be the name of a {}: lowercase letters, digits, '-' and '.'", kind));
  }
  return name;
}

void ReadSecurityAndUsers(YamlReader* spec_reader, CollectionSpec* spec) {
  // A key without a value turns security on too, because ignoring it would leave the data open.
  SecuritySpec security = ReadSecurity(spec_reader->Map("security"));
  if (spec_reader->Has("security")) spec->security = std::move(security);

  std::set<std::string> names;
  for (YamlReader& item : spec_reader->Maps("users")) {
    const UserSpec& user = spec->users.emplace_back(ReadUser(&item, spec->spaces));
    if (!user.name.empty() && !names.insert(user.name).second) {
      item.Error("name", fmt::format("user {} is declared twice", user.name));
    }
  }
  if (spec->users.size() > kMaxUsers) {
    spec_reader->Error("users", fmt::format("at most {} are allowed", kMaxUsers));
  }
  if (!spec->users.empty() && !spec->security) {
    spec_reader->Error("users", "need spec.security; add `security: {}` to turn it on");
  }
}

}  // namespace etalon::controller

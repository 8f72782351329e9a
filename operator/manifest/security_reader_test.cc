#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "operator/manifest/manifest.h"

namespace etalon::controller {
namespace {

Manifest ParseWithSecurity(const std::string& lines) {
  return ParseManifest(
      "apiVersion: sharding.etalon.dev/v1alpha1\nkind: ShardedCollection\nmetadata: {name: a}\n"
      "spec:\n  version: 0.2.0\n  shardNum: 1\n  spaces: [{name: rows}]\n"
      "  shardBy: {field: id, type: String, hash: Crc32}\n" +
      lines);
}

TEST(SecurityReader, AKeyWithoutAValueTurnsSecurityOn) {
  EXPECT_EQ(ParseWithSecurity("").spec->security, std::nullopt);
  EXPECT_EQ(ParseWithSecurity("  security: {}\n").spec->security, SecuritySpec());
  EXPECT_EQ(ParseWithSecurity("  security:\n").spec->security, SecuritySpec());
}

TEST(SecurityReader, ReadsEveryField) {
  const Manifest parsed = ParseWithSecurity(R"(  security:
    allowPlaintextClients: true
    certificateLifetimeSeconds: 60
    caLifetimeSeconds: 600
    caRotation: 2
    rotationGraceSeconds: 0
    secrets: {storage: s, router: r.tls, operator: o}
  users:
  - name: app
    grants: [{space: rows, allow: [Write, Function]}, {space: "*", allow: [Read, Watch]}]
  - {name: ops, admin: true, authentication: Certificate, rotation: 7}
)");
  ASSERT_THAT(parsed.errors, ::testing::IsEmpty());
  EXPECT_EQ(parsed.spec->security, (SecuritySpec{true, 60, 600, 2, 0, {"s", "r.tls", "o"}}));
  EXPECT_EQ(parsed.spec->users,
            (std::vector<UserSpec>{
                {"app", Authentication::kPassword, false, 0, {"*"}, {"rows"}, {"rows"}, {"*"}},
                {"ops", Authentication::kCertificate, true, 7}}));
}

TEST(SecurityReader, NamesTheInvalidField) {
  const std::string users = "  security: {}\n  users: ";
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"  security: true", "spec.security"},
      {"  security: false", "spec.security"},
      {"  security: {tls: false}", "tls"},
      {"  security: {certificateLifetimeSeconds: 29}", "certificateLifetimeSeconds: must be 30"},
      {"  security: {secrets: {router: ../keys}}", "secrets.router: must be the name of a Secret"},
      {"  users: [{name: app}]", "need spec.security"},
      {users + "[{name: ../app}]", "it names a Secret"},
      {users + "[{name: " + std::string(64, 'a') + "}]", "it names a Secret"},
      {users + "[{name: app}, {name: app}]", "declared twice"},
      {users + "[{name: app, password: mine}]", "password"},
      {users + "[{name: app, grants: [{space: row, allow: [Read]}]}]", "row is not declared"},
      {users + "[{name: app, grants: [{space: rows, allow: []}]}]", "at least one"},
      {users + "[{name: app, grants: [{space: rows, allow: [read]}]}]", "got \"read\""}};
  for (const auto& [lines, error] : cases) {
    const Manifest parsed = ParseWithSecurity(lines + "\n");
    EXPECT_FALSE(parsed.spec.has_value()) << lines;
    EXPECT_THAT(parsed.errors, ::testing::Contains(::testing::HasSubstr(error))) << lines;
  }
}

}  // namespace
}  // namespace etalon::controller

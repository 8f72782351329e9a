#include "backup/stores/s3_credentials.h"

#include <algorithm>
#include <cstdlib>

#include "security/certificate.h"
#include "security/credentials.h"
#include "security/text_files.h"

namespace etalon::backup {
namespace {

constexpr char kKeyIdName[] = "AWS_ACCESS_KEY_ID";
constexpr char kSecretKeyName[] = "AWS_SECRET_ACCESS_KEY";
constexpr char kSessionTokenName[] = "AWS_SESSION_TOKEN";

// Returns "" for a value that is missing or blank.
Result<std::string> CredentialValue(const security::Files& files, const std::string& name) {
  if (!files.contains(name)) return std::string();
  ETALON_ASSIGN_OR_RETURN(std::string value, security::TextFile(files, name));
  if (value.find_first_not_of(" \t\r\n") == std::string::npos) return std::string();
  ETALON_ASSIGN_OR_RETURN(value, security::OneLineFile(files, name));
  if (std::ranges::any_of(value, [](unsigned char c) { return c < ' '; }))
    return InvalidArgument(name + " must be one line with nothing but the value");
  return value;
}

Result<S3Credentials> ParseS3Credentials(const security::Files& files, bool ambient) {
  S3Credentials out;
  ETALON_ASSIGN_OR_RETURN(out.key_id, CredentialValue(files, kKeyIdName));
  ETALON_ASSIGN_OR_RETURN(out.secret_key, CredentialValue(files, kSecretKeyName));
  ETALON_ASSIGN_OR_RETURN(out.session_token, CredentialValue(files, kSessionTokenName));
  const bool none = out.key_id.empty() && out.secret_key.empty();
  if (!(none && ambient) && (out.key_id.empty() || out.secret_key.empty())) {
    return InvalidArgument(std::string(out.key_id.empty() ? kKeyIdName : kSecretKeyName) +
                           " is missing or empty");
  }
  if (files.contains(security::kTrustFile)) {
    ETALON_ASSIGN_OR_RETURN(const std::string pem, security::TextFile(files, security::kTrustFile));
    const auto certificates = security::ParseCertificates(pem);
    ETALON_RETURN_IF_ERROR(certificates.status().Annotate(security::kTrustFile));
    for (const security::Certificate& certificate : *certificates) out.trust += certificate.pem;
  }
  return out;
}

Result<S3Credentials> CredentialsOfEnvironment(bool ambient) {
  security::Files variables;
  for (const char* name : {kKeyIdName, kSecretKeyName, kSessionTokenName}) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment.
    if (const char* value = std::getenv(name)) variables[name] = value;
  }
  Result<S3Credentials> credentials = ParseS3Credentials(variables, ambient);
  if (credentials.ok()) return credentials;
  return InvalidArgument("no S3 credentials: the variable " + credentials.status().message() +
                         "; set it, or pass --s3-credentials DIR or --s3-ambient-credentials");
}

}  // namespace

Result<S3Credentials> ReadS3Credentials(const S3Options& options) {
  if (options.credentials_dir.empty()) return CredentialsOfEnvironment(options.ambient_credentials);
  const Result<security::Files> files = security::ReadFiles(options.credentials_dir);
  Result<S3Credentials> credentials =
      files.ok() ? ParseS3Credentials(*files, options.ambient_credentials) : files.status();
  if (credentials.ok()) return credentials;
  return InvalidArgument("cannot use the S3 credentials in " + options.credentials_dir + ": " +
                         credentials.status().message());
}

}  // namespace etalon::backup

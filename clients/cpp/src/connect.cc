#include "connect.h"

#include <algorithm>

#include "errors.h"
#include "process.h"

namespace etalon::client::internal {
namespace {

// gRPC aborts the process on malformed metadata.
std::optional<Error> CheckMetadata(const std::string& key, const std::string& value) {
  if (key.empty() ||
      key.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") != std::string::npos) {
    return MalformedError("the metadata key '" + key + "' must consist of a-z, 0-9, '-', '_', '.'");
  }
  if (!key.ends_with("-bin") &&
      !std::all_of(value.begin(), value.end(), [](char c) { return c >= ' ' && c <= '~'; })) {
    return MalformedError("the value of the metadata key '" + key + "' must be printable ASCII");
  }
  return std::nullopt;
}

// Fills `addresses` from a directory if it is empty.
Result<std::shared_ptr<SecretWatcher>> OpenSecret(const Options& options,
                                                  std::vector<std::string>* addresses) {
  if (options.credentials || options.metadata.contains("authorization"))
    return MalformedError("a Secret excludes credentials and authorization metadata");
  const std::optional<std::string>& directory = options.secret_directory;
  if (directory && options.secret_source)
    return MalformedError("secret_directory excludes secret_source");
  SecretSource source =
      directory ? DirectorySource(*directory) : options.secret_source.value_or(SecretSource());
  if (!source.read) return MalformedError("secret_source needs a read function");
  const auto unusable = [&](const Error& error) {
    return MalformedError("cannot use the Secret in '" + source.name + "': " + error.message);
  };
  Result<Secret> secret = ReadSecret(source, /*after_failure=*/false);
  if (!secret.ok()) return unusable(secret.error());
  if (directory && addresses->empty()) {
    Result<std::vector<std::string>> listed = ReadSecretAddresses(*directory);
    if (!listed.ok()) return unusable(listed.error());
    *addresses = *std::move(listed);
  }
  return std::make_shared<SecretWatcher>(std::move(source), *std::move(secret));
}

}  // namespace

Result<std::shared_ptr<Dispatcher>> OpenDispatcher(const std::vector<std::string>& addresses,
                                                   Options options) {
  std::vector<std::string> routers = addresses;
  std::shared_ptr<SecretWatcher> secrets;
  if (options.secret_directory || options.secret_source) {
    auto opened = OpenSecret(options, &routers);
    if (!opened.ok()) return opened.error();
    secrets = *std::move(opened);
  }
  if (routers.empty()) return MalformedError("at least one router address is required");
  if (options.timeout.count() <= 0) return MalformedError("timeout must be positive");
  if (options.max_calls_in_flight == 0 || options.max_bytes_in_flight == 0)
    return MalformedError("max_calls_in_flight and max_bytes_in_flight must be positive");
  for (const auto& [key, value] : options.metadata) {
    if (auto error = CheckMetadata(key, value)) return *std::move(error);
  }
  std::vector<HostPort> parsed;
  for (const std::string& address : routers) {
    Result<HostPort> one = ParseAddress(address);
    if (!one.ok()) return one.error();
    parsed.push_back(*std::move(one));
  }
  if (!ClaimGrpc()) return ForkedError();
  return std::make_shared<Dispatcher>(std::move(parsed), std::move(options), SystemLookup,
                                      std::move(secrets));
}

}  // namespace etalon::client::internal

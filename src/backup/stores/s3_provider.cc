#include "backup/stores/s3_provider.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_join.h>

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "backup/stores/rclone.h"
#include "common/text/utf8.h"

namespace etalon::backup {
namespace {

std::string DefaultProvider(const std::string& endpoint) {
  if (endpoint.empty()) return "AWS";
  const std::string rest = absl::AsciiStrToLower(endpoint.substr(endpoint.find("://") + 3));
  // Google also has regional and private endpoints in this domain.
  return rest.substr(0, rest.find_first_of(":/")).ends_with(".googleapis.com") ? "GCS" : "Other";
}

// Returns `field` of the element that has this name, or null.
nlohmann::json FieldOfNamed(const nlohmann::json& list, const char* name, const char* field) {
  if (!list.is_array()) return nullptr;
  for (const nlohmann::json& element : list) {
    if (element.contains("Name") && element["Name"] == name && element.contains(field)) {
      return element[field];
    }
  }
  return nullptr;
}

Result<std::vector<std::string>> KnownProviders(S3Options options,
                                                const S3Credentials& credentials) {
  options.patience = {};  // The store is not involved, so waiting cannot help.
  Rclone rclone(options, credentials);
  const Rclone::Command command{.action = "list the S3 providers",
                                .arguments = {"config", "providers"}};
  ETALON_ASSIGN_OR_RETURN(const std::string text, rclone.Run(command));
  const auto backends = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  std::vector<std::string> names;
  for (const nlohmann::json& example :
       FieldOfNamed(FieldOfNamed(backends, "s3", "Options"), "provider", "Examples")) {
    if (example.contains("Value") && example["Value"].is_string()) {
      names.push_back(example["Value"].get<std::string>());
    }
  }
  if (!names.empty()) return names;
  return FailedPrecondition(Reason::kNone, "'rclone config providers' lists no S3 providers");
}

// rclone would treat a provider that it does not know as Other.
Result<std::string> SpellProvider(const S3Options& options, const S3Credentials& credentials) {
  if (options.provider == "AWS" || options.provider == "Other") return options.provider;
  ETALON_ASSIGN_OR_RETURN(const auto known, KnownProviders(options, credentials));
  for (const std::string& name : known) {
    if (absl::EqualsIgnoreCase(name, options.provider)) return name;
  }
  if (absl::EqualsIgnoreCase(options.provider, "GCS")) {
    return FailedPrecondition(Reason::kNone,
                              "the rclone on PATH is too old for Google Cloud Storage (provider "
                              "GCS); install a current one from https://rclone.org/install/");
  }
  return InvalidArgument("the installed rclone does not know the S3 provider '" +
                         text::Printable(options.provider, 64) + "'; choose one of " +
                         absl::StrJoin(known, ", "));
}

}  // namespace

Result<S3Options> ResolveS3Provider(S3Options options, const S3Credentials& credentials) {
  if (options.provider.empty()) options.provider = DefaultProvider(options.endpoint);
  ETALON_ASSIGN_OR_RETURN(options.provider, SpellProvider(options, credentials));
  if (!options.endpoint.empty() || options.provider == "AWS") return options;
  // Without an endpoint, rclone would send the requests to Amazon.
  if (options.provider != "GCS") {
    return InvalidArgument("the S3 provider " + options.provider + " needs an endpoint");
  }
  options.endpoint = "https://storage.googleapis.com";
  return options;
}

}  // namespace etalon::backup

// Chooses the collection and the user from etalonctl's flags.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/status.h"
#include "common/time.h"
#include "ctl/kubernetes/kubectl.h"
#include "ctl/target.h"

namespace etalon::ctl {

struct TargetOptions {
  // The first of these four that is given names the collection. The default is the data directory
  // ".".
  std::vector<std::string> routers = {};
  std::optional<KubectlOptions> kubernetes = {};
  std::optional<std::string> data_dir = {};
  std::optional<std::string> secret_dir = {};
  // Selects one of the platform's Secrets, and takes precedence over `secret_dir`. Without either,
  // etalonctl connects to a collection with security as the user admin.
  std::optional<std::string> user = {};

  bool NamesCollection() const { return !routers.empty() || kubernetes || data_dir || secret_dir; }
};

// Follows the user's Secret in `directory`. INVALID_ARGUMENT if it is missing or unusable.
Result<std::shared_ptr<Login>> LoginWithDirectory(const std::string& directory);

// `timeout` is of each request.
Result<Target> OpenTarget(const TargetOptions& options, Duration timeout);

}  // namespace etalon::ctl

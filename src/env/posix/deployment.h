// How a program finds out which deployment it belongs to (see common/deployment.h).
#pragma once

#include <optional>
#include <string>

#include "common/deployment.h"

namespace etalon {

// The name of the deployment in a data directory of the local operator: its device and inode
// numbers. Renaming the directory keeps the name; a copy or a snapshot has another. Empty if the
// directory does not exist.
std::string DeploymentNameOfDirectory(const std::string& dir);

// The deployment that ETALON_DEPLOYMENT names; nullopt if the variable is not set.
std::optional<DeploymentId> DeploymentFromEnvironment();

// The deployment of the storage or router `name`: ETALON_DEPLOYMENT if it is set, else the
// namespace if the process is the Kubernetes pod of that name, else not stated.
DeploymentId DeploymentOfProcess(const std::string& name);

}  // namespace etalon

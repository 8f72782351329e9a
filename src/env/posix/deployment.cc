#include "env/posix/deployment.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

namespace etalon {

std::string DeploymentNameOfDirectory(const std::string& dir) {
  struct stat info {};
  if (::stat(dir.c_str(), &info) != 0) return "";
  return fmt::format("directory-{}-{}", info.st_dev, info.st_ino);
}

std::optional<DeploymentId> DeploymentFromEnvironment() {
  const char* const name = ::secure_getenv(kDeploymentVariable);
  if (name == nullptr) return std::nullopt;
  return DeploymentNamed(name);
}

DeploymentId DeploymentOfProcess(const std::string& name) {
  if (const auto given = DeploymentFromEnvironment()) return *given;
  const char* const pod = ::secure_getenv("POD_NAME");
  if (pod == nullptr || pod != name) return {};
  // A pod has no other source for its namespace: a new variable in the pod template would restart
  // all pods when the operator is upgraded, and a ConfigMap is restored along with a copy.
  std::ostringstream resolv_conf;
  resolv_conf << std::ifstream("/etc/resolv.conf").rdbuf();
  return DeploymentNamed(NamespaceOfResolvConf(resolv_conf.str()));
}

}  // namespace etalon

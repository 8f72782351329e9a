#include "bench/limits/cgroup.h"

#include <sstream>

namespace etalon::bench {
namespace {

bool ListsMemory(const std::string& list) {
  return ("," + list + ",").find(",memory,") != std::string::npos;
}

}  // namespace

Result<std::string> FindMemoryCgroup(const std::string& cgroups, const std::string& mountinfo) {
  std::string path;
  bool version1 = false;
  std::istringstream memberships(cgroups);
  for (std::string id, controllers, rest; !version1 && std::getline(memberships, id, ':') &&
                                          std::getline(memberships, controllers, ':') &&
                                          std::getline(memberships, rest);) {
    version1 = ListsMemory(controllers);
    if (version1 || controllers.empty()) path = rest;
  }
  std::istringstream mounts(mountinfo);
  for (std::string line; !path.empty() && std::getline(mounts, line);) {
    std::istringstream fields(line);
    std::string skipped, root, mount_point, type, options;
    fields >> skipped >> skipped >> skipped >> root >> mount_point;
    while (fields >> skipped && skipped != "-") {
    }
    fields >> type >> skipped >> options;
    if (version1 ? type != "cgroup" || !ListsMemory(options) : type != "cgroup2") continue;
    // A container may see only its own part of the hierarchy.
    if (root == "/") root.clear();
    if ((path + "/").starts_with(root + "/")) return mount_point + path.substr(root.size());
  }
  return FailedPrecondition(Reason::kNone, "no memory cgroup is mounted");
}

}  // namespace etalon::bench

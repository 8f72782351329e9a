#include "bench/limits/cgroup.h"

#include <sstream>

namespace etalon::bench {
namespace {

bool Lists(const std::string& list, const std::string& controller) {
  return ("," + list + ",").find("," + controller + ",") != std::string::npos;
}

}  // namespace

Result<std::string> FindCgroup(const std::string& controller, const std::string& cgroups,
                               const std::string& mountinfo) {
  std::string path;
  bool version1 = false;
  std::istringstream memberships(cgroups);
  for (std::string id, controllers, rest; !version1 && std::getline(memberships, id, ':') &&
                                          std::getline(memberships, controllers, ':') &&
                                          std::getline(memberships, rest);) {
    version1 = Lists(controllers, controller);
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
    if (version1 ? type != "cgroup" || !Lists(options, controller) : type != "cgroup2") continue;
    // A container may see only its own part of the hierarchy.
    if (root == "/") root.clear();
    if ((path + "/").starts_with(root + "/")) return mount_point + path.substr(root.size());
  }
  return FailedPrecondition(Reason::kNone, "no " + controller + " cgroup is mounted");
}

}  // namespace etalon::bench

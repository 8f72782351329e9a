#include "common/deployment.h"

#include <cstdint>
#include <sstream>

namespace etalon {
namespace {

// Of "NAMESPACE.svc.DOMAIN"; empty for any other domain.
std::string NamespaceOfDomain(std::string_view domain) {
  const std::string_view first = domain.substr(0, domain.find('.'));
  return domain.substr(first.size()).starts_with(".svc.") ? std::string(first) : "";
}

}  // namespace

DeploymentId DeploymentNamed(std::string_view name) {
  if (name.empty()) return {};
  std::uint64_t hash = 0xcbf29ce484222325;  // FNV-1a
  for (const char c : name) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  return DeploymentId(hash == 0 ? 1 : hash);
}

std::string NamespaceOfDnsName(std::string_view name) {
  // Labels are counted, because a namespace or a cluster domain may itself contain "svc".
  for (int label = 0; label < 2; ++label) {
    const std::size_t dot = name.find('.');
    if (dot == std::string_view::npos) return "";
    name.remove_prefix(dot + 1);
  }
  return NamespaceOfDomain(name);
}

std::string NamespaceOfResolvConf(const std::string& resolv_conf) {
  std::istringstream lines(resolv_conf);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string keyword, first_domain;
    if (words >> keyword >> first_domain && keyword == "search")
      return NamespaceOfDomain(first_domain);
  }
  return "";
}

}  // namespace etalon

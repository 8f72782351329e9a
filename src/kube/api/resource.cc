#include "kube/api/resource.h"

#include <string>

namespace etalon::kube {

std::string ApiVersion(const Resource& resource) {
  std::string out(resource.group);
  if (!out.empty()) out += '/';
  return out.append(resource.version);
}

std::string Encoded(std::string_view text) {
  constexpr std::string_view kPlain =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~";
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string out;
  for (const char c : text) {
    if (kPlain.find(c) != std::string_view::npos) {
      out += c;
      continue;
    }
    const auto byte = static_cast<unsigned char>(c);
    out += '%';
    out += kDigits[byte >> 4];
    out += kDigits[byte & 15];
  }
  return out;
}

std::string PathOf(const Resource& resource, const ObjectKey& key, std::string_view subresource) {
  std::string out = (resource.group.empty() ? "/api/" : "/apis/") + ApiVersion(resource);
  if (resource.namespaced && !key.ns.empty()) out += "/namespaces/" + Encoded(key.ns);
  out.append("/").append(resource.plural);
  if (!key.name.empty()) out += "/" + Encoded(key.name);
  if (!subresource.empty()) out.append("/").append(subresource);
  return out;
}

}  // namespace etalon::kube

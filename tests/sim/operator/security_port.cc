#include "sim/operator/security_port.h"

#include <absl/strings/escaping.h>

namespace etalon::sim {

Result<v1::SecurityInfo> SimSecurityPort::InfoOf(const std::string& pod,
                                                 security::Role role) const {
  const ObjectPtr object = server_.Find(kube::kPods, {ns_, pod});
  if (object == nullptr) return Unavailable(Reason::kNone, "there is no such pod");
  security::Files files;
  for (const Json& volume : At(*object, {"spec", "volumes"})) {
    const ObjectPtr secret =
        server_.Find(kube::kSecrets, {ns_, TextAt(volume, {"secret", "secretName"})});
    if (secret == nullptr) continue;
    for (const auto& [name, text] : At(*secret, {"data"}).items()) {
      absl::Base64Unescape(text.get<std::string>(), &files[name]);
    }
  }
  ETALON_ASSIGN_OR_RETURN(const auto config, security::ParseServerConfig(files, role, pod));
  v1::SecurityInfo info;
  info.set_enabled(true);
  info.set_policy_digest(config.policy_digest);
  for (const security::Certificate& ca : config.trusted) info.add_trusted(ca.fingerprint);
  info.set_issuer(config.issuer.fingerprint);
  info.set_certificate_not_after(config.leaf.not_after);
  return info;
}

}  // namespace etalon::sim

#include "security/policy.h"

#include <nlohmann/json.hpp>

namespace etalon::security {

std::string SerializePolicy(const Policy& policy) {
  nlohmann::json users = nlohmann::json::object();
  for (const auto& [name, user] : policy.users) {
    users[name] = {{"admin", user.grants.admin},
                   {"read", user.grants.read},
                   {"write", user.grants.write},
                   {"function", user.grants.function},
                   {"passwordDigests", user.password_digests},
                   {"certificate", user.certificate},
                   {"keyDigests", user.key_digests}};
    // Without the key, an upgrade of the operator leaves the file as it is.
    if (!user.grants.watch.empty()) users[name]["watch"] = user.grants.watch;
  }
  const nlohmann::json json = {{"acceptPlaintext", policy.accept_plaintext},
                               {"acceptPlaintextClients", policy.accept_plaintext_clients},
                               {"dialTls", policy.dial_tls},
                               {"users", users}};
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

Result<Policy> ParsePolicy(std::string_view json) {
  using Strings = std::vector<std::string>;
  try {
    const nlohmann::json root = nlohmann::json::parse(json);
    Policy policy;
    policy.accept_plaintext = root.value("acceptPlaintext", false);
    policy.accept_plaintext_clients = root.value("acceptPlaintextClients", false);
    policy.dial_tls = root.value("dialTls", true);
    if (!root.contains("users")) return policy;
    if (!root.at("users").is_object()) {
      return InvalidArgument("a value has the wrong type: users must be an object");
    }
    // A copy would be recursive, and overflow the stack if a value is nested deeply.
    for (const auto& [name, user] : root.at("users").get_ref<const nlohmann::json::object_t&>()) {
      policy.users[name] = {
          .grants = {user.value("admin", false), user.value("read", Spaces()),
                     user.value("write", Spaces()), user.value("function", Spaces()),
                     user.value("watch", Spaces())},
          .password_digests = user.value("passwordDigests", Strings()),
          .certificate = user.value("certificate", false),
          .key_digests = user.value("keyDigests", Strings())};
    }
    return policy;
  } catch (const nlohmann::json::parse_error& error) {
    // The library's message quotes the text, which may hold a digest.
    return InvalidArgument("the JSON is invalid at byte " + std::to_string(error.byte));
  } catch (const nlohmann::json::exception& error) {
    return InvalidArgument(std::string("a value has the wrong type: ") + error.what());
  }
}

}  // namespace etalon::security

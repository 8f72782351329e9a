#include "kube/http/kubeconfig.h"

#include <fmt/format.h>
#include <yaml-cpp/yaml.h>

#include <array>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string_view>

namespace etalon::kube {
namespace {

std::optional<std::string> DecodeBase64(std::string_view text) {
  constexpr std::string_view kDigits =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  std::string out;
  std::uint32_t bits = 0;
  int count = 0;
  const std::size_t end = text.find_last_not_of("= \n");
  for (const char c : text.substr(0, end + 1)) {
    if (c == ' ' || c == '\n') continue;
    const std::size_t digit = kDigits.find(c);
    if (digit == std::string_view::npos) return std::nullopt;
    bits = bits << 6 | static_cast<std::uint32_t>(digit);
    count += 6;
    if (count < 8) continue;
    count -= 8;
    out += static_cast<char>(bits >> count & 0xff);
  }
  return out;
}

// One map of the file, and what errors call it.
struct Section {
  YAML::Node node;
  std::string name;

  bool Has(const std::string& key) const {
    return node.IsDefined() && node.IsMap() && node[key].IsDefined() && !node[key].IsNull();
  }
  std::string NameOf(const std::string& key) const { return name.empty() ? key : name + "." + key; }
  // Empty when absent.
  Result<std::string> Text(const std::string& key) const {
    if (!Has(key)) return std::string();
    if (!node[key].IsScalar()) return InvalidArgument(NameOf(key) + ": must be a string");
    return node[key].Scalar();
  }
};

// The map `kind` of the entry `name` in a list such as clusters: [{name: a, cluster: {...}}].
Result<Section> Find(const Section& root, const std::string& list, const std::string& kind,
                     const std::string& name) {
  std::string known;
  if (root.Has(list) && root.node[list].IsSequence()) {
    for (const auto& item : root.node[list]) {
      const Section entry{item, list};
      ETALON_ASSIGN_OR_RETURN(const std::string found, entry.Text("name"));
      if (found == name && entry.Has(kind) && entry.node[kind].IsMap()) {
        return Section{entry.node[kind], fmt::format("{}[{}]", list, name)};
      }
      known += (known.empty() ? "" : ", ") + found;
    }
  }
  return InvalidArgument(fmt::format("{}: there is no {} \"{}\"; available: {}", list, kind, name,
                                     known.empty() ? "none" : known));
}

// `key`-data with the text itself goes before `key` with a path.
Result<TextSource> PemOf(const Section& section, const std::string& key,
                         const std::filesystem::path& directory) {
  const std::string data_key = key + "-data";
  ETALON_ASSIGN_OR_RETURN(const std::string data, section.Text(data_key));
  if (!data.empty()) {
    const auto pem = DecodeBase64(data);
    if (!pem || pem->empty())
      return InvalidArgument(section.NameOf(data_key) + ": is not valid base64");
    return TextSource{.field = section.NameOf(data_key), .text = *pem};
  }
  ETALON_ASSIGN_OR_RETURN(const std::string path, section.Text(key));
  return TextSource{.field = section.NameOf(key),
                    .path = path.empty() ? path : (directory / path).string()};
}

// Fields that change who we are or where we connect to: to pass over them would be a riddle later.
Status RefuseUnsupported(const Section& cluster, const Section& user) {
  constexpr std::string_view kInstead =
      "use a token (kubectl create token NAME) or a client certificate";
  if (cluster.Has("proxy-url")) {
    return InvalidArgument(cluster.NameOf("proxy-url") + ": proxies are not supported");
  }
  for (const char* key : {"exec", "auth-provider"}) {
    if (!user.Has(key)) continue;
    return InvalidArgument(
        fmt::format("{}: credential plugins are not supported; {}", user.NameOf(key), kInstead));
  }
  for (const char* key : {"username", "password", "as", "as-uid", "as-groups", "as-user-extra"}) {
    if (!user.Has(key)) continue;
    return InvalidArgument(fmt::format("{}: is not supported; {}", user.NameOf(key), kInstead));
  }
  return OkStatus();
}

Status ReadCluster(const Section& cluster, const std::string& directory,
                   const KubeconfigOptions& options, Credentials& out) {
  ETALON_ASSIGN_OR_RETURN(out.server, cluster.Text("server"));
  ETALON_ASSIGN_OR_RETURN(out.tls_server_name, cluster.Text("tls-server-name"));
  ETALON_ASSIGN_OR_RETURN(out.ca, PemOf(cluster, "certificate-authority", directory));
  ETALON_ASSIGN_OR_RETURN(const std::string skip, cluster.Text("insecure-skip-tls-verify"));
  ETALON_ASSIGN_OR_RETURN(const ServerUrl url, ParseServer(out.server));
  if (skip == "true") {
    if (options.unchecked == KubeconfigOptions::Unchecked::kRefuse) {
      return InvalidArgument(cluster.NameOf("insecure-skip-tls-verify") +
                             ": would send credentials to an unverified server; set "
                             "certificate-authority instead, or allow it explicitly");
    }
    out.check = ServerCheck::kNone;
  } else if (url.tls && out.ca.empty()) {
    return InvalidArgument(cluster.NameOf("certificate-authority") + ": is missing");
  }
  return OkStatus();
}

Status ReadUser(const Section& user, const std::string& directory, Credentials& out) {
  ETALON_ASSIGN_OR_RETURN(out.client_certificate, PemOf(user, "client-certificate", directory));
  ETALON_ASSIGN_OR_RETURN(out.client_key, PemOf(user, "client-key", directory));
  if (out.client_certificate.empty() != out.client_key.empty()) {
    return InvalidArgument(user.name + ": client-certificate and client-key: set both or neither");
  }
  ETALON_ASSIGN_OR_RETURN(const std::string path, user.Text("tokenFile"));
  ETALON_ASSIGN_OR_RETURN(const std::string token, user.Text("token"));
  if (!path.empty()) {
    const std::string full = (std::filesystem::path(directory) / path).string();
    out.token = {.field = user.NameOf("tokenFile"), .path = full};
  } else if (!token.empty()) {
    out.token = {.field = user.NameOf("token"), .text = token};
  }
  if (out.server.starts_with("http://") && !(out.token.empty() && out.client_key.empty())) {
    return InvalidArgument(user.name + ": credentials require an https:// server");
  }
  return OkStatus();
}

Result<Credentials> Parse(const Section& root, const std::string& directory,
                          const KubeconfigOptions& options) {
  std::string name = options.context;
  if (name.empty()) {
    ETALON_ASSIGN_OR_RETURN(name, root.Text("current-context"));
  }
  if (name.empty()) return InvalidArgument("current-context: is not set, and no context was named");
  ETALON_ASSIGN_OR_RETURN(const Section context, Find(root, "contexts", "context", name));
  ETALON_ASSIGN_OR_RETURN(const std::string cluster_name, context.Text("cluster"));
  ETALON_ASSIGN_OR_RETURN(const std::string user_name, context.Text("user"));
  ETALON_ASSIGN_OR_RETURN(const Section cluster, Find(root, "clusters", "cluster", cluster_name));
  Section user;
  if (!user_name.empty()) {
    ETALON_ASSIGN_OR_RETURN(user, Find(root, "users", "user", user_name));
  }
  ETALON_RETURN_IF_ERROR(RefuseUnsupported(cluster, user));
  Credentials credentials;
  ETALON_RETURN_IF_ERROR(ReadCluster(cluster, directory, options, credentials));
  ETALON_RETURN_IF_ERROR(ReadUser(user, directory, credentials));
  return credentials;
}

}  // namespace

Result<Credentials> ParseKubeconfig(const std::string& text, const std::string& directory,
                                    const KubeconfigOptions& options) {
  try {
    return Parse({YAML::Load(text), ""}, directory, options);
  } catch (const YAML::Exception& error) {
    // Its own words may quote what stands there, which may be a token.
    return InvalidArgument(fmt::format("invalid YAML at line {}, column {}", error.mark.line + 1,
                                       error.mark.column + 1));
  }
}

Result<Credentials> LoadKubeconfig(const std::string& path, const KubeconfigOptions& options) {
  const TextSource file{.field = "kubeconfig", .path = path};
  ETALON_ASSIGN_OR_RETURN(const std::string text, file.Read());
  auto credentials =
      ParseKubeconfig(text, std::filesystem::path(path).parent_path().string(), options);
  const Status problem = credentials.ok() ? CheckCredentials(*credentials) : credentials.status();
  if (!problem.ok()) return problem.Annotate("kubeconfig " + path);
  return credentials;
}

}  // namespace etalon::kube

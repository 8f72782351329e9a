#include "secret.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <initializer_list>
#include <map>
#include <optional>
#include <sstream>
#include <system_error>
#include <utility>

#include "errors.h"
#include "tls.h"

namespace etalon::client::internal {
namespace {

constexpr std::size_t kMaxSecretFileBytes = std::size_t{1} << 20;
constexpr int kMaxReadPasses = 5;

using SecretFiles = SecretSource::Files;

// Every file of a Secret is ASCII, so UTF-16 needs no real decoder.
std::string PlainText(const std::string& bytes) {
  const bool little = bytes.starts_with("\xFF\xFE");
  const bool utf16 = little || bytes.starts_with("\xFE\xFF");
  std::string text;
  std::size_t i = utf16 ? (little ? 2 : 3) : (bytes.starts_with("\xEF\xBB\xBF") ? 3 : 0);
  for (char last = 0; i < bytes.size(); last = bytes[i], i += utf16 ? 2 : 1) {
    if (bytes[i] != '\n' || last != '\r') text += bytes[i] == '\r' ? '\n' : bytes[i];
  }
  text.erase(text.find_last_not_of(" \t\n") + 1);
  return text.erase(0, text.find_first_not_of(" \t\n"));
}

// Files that do not exist are left out.
Result<SecretFiles> ReadExisting(const std::filesystem::path& directory,
                                 std::initializer_list<std::string> names) {
  std::error_code error;
  if (!std::filesystem::is_directory(directory, error))
    return MalformedError(error ? error.message() : "it is not a directory");
  SecretFiles files;
  for (const std::string& name : names) {
    if (!std::filesystem::exists(directory / name, error) && !error) continue;
    std::ifstream in(directory / name, std::ios::binary);
    std::string bytes;
    for (std::array<char, 4096> block{}; in && bytes.size() <= kMaxSecretFileBytes;) {
      in.read(block.data(), block.size());
      bytes.append(block.data(), in.gcount());
    }
    if (bytes.size() > kMaxSecretFileBytes)
      return MalformedError("the file " + name + " is larger than 1 MiB");
    if (!in.eof()) return MalformedError("the file " + name + " cannot be read");
    files[name] = std::move(bytes);
  }
  return files;
}

std::optional<Error> CheckPresent(const SecretFiles& files, const std::string& name) {
  if (!files.contains(name)) return MalformedError("the file " + name + " is missing");
  if (files.at(name).empty()) return MalformedError("the file " + name + " is empty");
  return std::nullopt;
}

std::optional<Error> CheckOneLine(const SecretFiles& files, const std::string& name) {
  if (auto error = CheckPresent(files, name)) return error;
  if (std::ranges::none_of(files.at(name), [](unsigned char c) { return c < ' '; })) return {};
  return MalformedError("the file " + name + " must contain one line of text");
}

std::optional<Error> CheckCertificates(const SecretFiles& files, const std::string& name) {
  if (auto error = CheckPresent(files, name)) return error;
  if (AreCertificates(files.at(name))) return std::nullopt;
  return MalformedError("the file " + name + " must contain complete certificates in PEM format");
}

Result<Secret> ParseSecret(const SecretFiles& files) {
  if (auto error = CheckCertificates(files, "ca.crt")) return *error;
  if (auto error = CheckOneLine(files, "server-name")) return *error;
  Secret secret;
  secret.trust = files.at("ca.crt");
  secret.server_name = files.at("server-name");
  if (files.contains("password")) {
    if (auto error = CheckOneLine(files, "username")) return *error;
    if (auto error = CheckOneLine(files, "password")) return *error;
    secret.authorization = "Basic " + Base64(files.at("username") + ":" + files.at("password"));
    return secret;
  }
  if (!files.contains("tls.crt"))
    return MalformedError("neither the file password nor the file tls.crt exists");
  if (auto error = CheckCertificates(files, "tls.crt")) return *error;
  if (auto error = CheckPresent(files, "tls.key")) return *error;
  secret.certificate = files.at("tls.crt");
  secret.key = files.at("tls.key");
  if (!IsKeyOf(secret.key, secret.certificate))
    return MalformedError("the file tls.key is not the unencrypted key of tls.crt");
  return secret;
}

Result<SecretFiles> ReadOneVersion(const std::string& directory) {
  std::optional<SecretFiles> previous;
  for (int pass = 0; pass < kMaxReadPasses; ++pass) {
    Result<SecretFiles> files = ReadExisting(
        directory, {"ca.crt", "server-name", "username", "password", "tls.crt", "tls.key"});
    if (!files.ok()) return files.error();
    if (previous == *files) return files;
    previous = *std::move(files);
  }
  return MalformedError("the files keep changing");
}

}  // namespace

SecretSource DirectorySource(const std::string& directory) {
  return {directory, [directory](bool /*after_failure*/) { return ReadOneVersion(directory); }};
}

Result<Secret> ReadSecret(const SecretSource& source, bool after_failure) {
  Result<SecretFiles> files = source.read(after_failure);
  if (!files.ok()) return files.error();
  for (auto& [name, content] : *files) content = PlainText(content);
  return ParseSecret(*files);
}

Result<std::vector<std::string>> ReadSecretAddresses(const std::string& directory) {
  Result<SecretFiles> files = ReadExisting(directory, {"address", "service-address"});
  if (!files.ok()) return files.error();
  for (auto& [name, content] : *files) content = PlainText(content);
  if (auto error = CheckPresent(*files, "address")) return *error;
  std::string text = files->at("address") + " " + (*files)["service-address"];
  std::ranges::replace(text, ',', ' ');
  std::istringstream list(text);
  std::vector<std::string> addresses;
  for (std::string address; list >> address;) addresses.push_back(address);
  return addresses;
}

}  // namespace etalon::client::internal

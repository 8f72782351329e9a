// The file by which kubectl and its like know clusters.
#pragma once

#include <string>

#include "common/status.h"
#include "kube/http/credentials.h"

namespace etalon::kube {

struct KubeconfigOptions {
  enum class Unchecked : unsigned char { kRefuse, kAllow };

  std::string context = {};  // empty: the current one
  // Clusters with insecure-skip-tls-verify: anybody can be their server, and gets our token.
  Unchecked unchecked = Unchecked::kRefuse;
};

// Errors name the file and the field.
Result<Credentials> LoadKubeconfig(const std::string& path, const KubeconfigOptions& options = {});

// `directory` is the file's, which its relative paths begin at. Reads no file.
Result<Credentials> ParseKubeconfig(const std::string& text, const std::string& directory,
                                    const KubeconfigOptions& options = {});

}  // namespace etalon::kube

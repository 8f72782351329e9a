#pragma once

#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "ctl/kubernetes/kubectl.h"
#include "env/posix/testing/temp_dir.h"

namespace etalon::ctl {

// An empty `shard` makes it a router.
inline nlohmann::json PodObject(const std::string& name, const std::string& shard = "",
                                const std::string& phase = "Running") {
  nlohmann::json pod;
  pod["metadata"]["name"] = name;
  pod["metadata"]["labels"]["app.kubernetes.io/component"] = shard.empty() ? "router" : "storage";
  if (!shard.empty()) pod["metadata"]["labels"]["etalon.dev/shard"] = shard;
  pod["status"]["phase"] = phase;
  return pod;
}

// A script in place of kubectl. It records its calls and prints the file "output". A port-forward
// opens no socket, and runs until the file "POD.gone" exists. With a file "error", all calls fail.
// With a file "VERB.error", the next call of that verb fails.
class FakeKubectl {
 public:
  FakeKubectl() {
    Write("kubectl", R"sh(#!/bin/sh
cd "${0%/*}"
echo "$*" >>calls
if [ -e error ]; then cat error >&2; exit 1; fi
if [ -e "$1.error" ]; then cat "$1.error" >&2; rm "$1.error"; exit 1; fi
[ "$1" = port-forward ] || exec cat output
gone=${2#pod/}.gone port=${3%:*}
if [ -e "$gone" ]; then echo "pod not found" >&2; exit 1; fi
echo "Forwarding from 127.0.0.1:${port:-41234} -> 7100"
until [ -e "$gone" ]; do sleep 0.02; done
)sh");
    std::filesystem::permissions(dir_.path() + "/kubectl", std::filesystem::perms::owner_all);
    Write("output", "{}");
  }

  std::string program() const { return dir_.path() + "/kubectl"; }

  Kubectl kubectl(KubectlOptions options = {.collection = "orders"}) const {
    options.program = program();
    return *Kubectl::For(options);
  }

  void Write(const std::string& file, const std::string& text) const {
    std::ofstream(dir_.path() + "/new") << text;
    std::filesystem::rename(dir_.path() + "/new", dir_.path() + "/" + file);
  }
  void Remove(const std::string& file) const { std::filesystem::remove(dir_.path() + "/" + file); }

  void SetRouters(const std::vector<std::string>& names) const {
    nlohmann::json list = nlohmann::json::object();
    for (const std::string& name : names) list["items"].push_back(PodObject(name));
    Write("output", list.dump());
  }

  std::vector<std::string> Calls(const std::string& prefix = "") const {
    std::vector<std::string> calls;
    std::ifstream in(dir_.path() + "/calls");
    for (std::string line; std::getline(in, line);) {
      if (line.starts_with(prefix)) calls.push_back(line);
    }
    return calls;
  }

 private:
  TempDir dir_;
};

}  // namespace etalon::ctl

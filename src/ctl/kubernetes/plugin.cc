#include "ctl/kubernetes/plugin.h"

#include <cstddef>
#include <set>
#include <string_view>

namespace etalon::ctl {

std::optional<std::vector<std::string>> TranslateCommandLine(std::vector<std::string> words) {
  if (words.empty()) return words;
  bool plugin = words[0].substr(words[0].rfind('/') + 1) == "kubectl-etalon";
  words.erase(words.begin());
  if (!words.empty() && words[0] == "--kubectl-plugin") {
    plugin = true;
    words.erase(words.begin());
  }
  if (!plugin) return words;
  const std::set<std::string_view> with_value = {"-n",           "--namespace", "--context",
                                                 "--kubeconfig", "-o",          "--output",
                                                 "--timeout",    "--secret",    "--user"};
  std::size_t at = 0;
  while (at < words.size() && words[at].starts_with('-')) {
    if (words[at] == "-h" || words[at] == "--help" || words[at] == "--version") return words;
    at += with_value.contains(words[at]) ? 2 : 1;
  }
  if (at + 1 >= words.size()) return std::nullopt;
  words[at].insert(0, "--collection=");
  return words;
}

}  // namespace etalon::ctl

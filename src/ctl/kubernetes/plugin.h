// The command line of `kubectl etalon`.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace etalon::ctl {

inline constexpr char kPluginUsage[] =
    "Usage: kubectl etalon [-n NAMESPACE] [--context NAME] [--kubeconfig FILE] [--user NAME] "
    "COLLECTION COMMAND...\n"
    "Runs an etalonctl command on a collection, for example: kubectl etalon orders status\n"
    "To list the commands, run: kubectl etalon --help\n";

// Returns etalonctl's own arguments for a command line, without the program's name. The command
// line is the plugin's if the program is called kubectl-etalon or its first argument is
// --kubectl-plugin. Returns nullopt if the plugin's lacks the collection or the command.
std::optional<std::vector<std::string>> TranslateCommandLine(std::vector<std::string> words);

}  // namespace etalon::ctl

// The modules that the user wants as stored functions, as a platform has read them.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "etalon/v1/topology.pb.h"

namespace etalon::controller {

// Storages enforce the same limits. The operator checks them first, to bound what it holds and
// sends.
inline constexpr std::size_t kMaxFunctionModules = 64;
inline constexpr std::size_t kMaxFunctionSourceBytes = std::size_t{256} << 10;

// Reasons of the FunctionsReady condition for modules that cannot be rolled out.
inline constexpr char kSourceMissing[] = "SourceMissing";
inline constexpr char kSourceUnreadable[] = "SourceUnreadable";
inline constexpr char kSourceTooLarge[] = "SourceTooLarge";
inline constexpr char kInvalidModule[] = "InvalidModule";

struct FunctionSource {
  std::string ref;            // The spec.functionsConfigMapRef.name that was read.
  v1::FunctionSet functions;  // Only its modules are set.
  std::string reason;         // If not empty, `functions` is unusable, and `message` says why.
  std::string message;
};

// Whether a file name or ConfigMap key is that of a module: NAME.lua, but no hidden or editor file.
bool IsModuleFile(std::string_view name);

// An error message if so many modules or bytes exceed a limit, otherwise empty.
std::string CheckSourceSize(std::size_t modules, std::size_t bytes);

// `files` maps names for which IsModuleFile holds to their contents.
FunctionSource SourceOfFiles(std::string ref, const std::map<std::string, std::string>& files);

// Compares only the modules.
bool SameModules(const v1::FunctionSet& a, const v1::FunctionSet& b);

}  // namespace etalon::controller

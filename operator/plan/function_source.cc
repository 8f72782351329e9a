#include "operator/plan/function_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace etalon::controller {
namespace {

constexpr std::string_view kModuleSuffix = ".lua";

// File names are arbitrary bytes, but protobuf strings and JSON must be UTF-8.
std::string EscapedFileName(std::string_view name) {
  std::string out;
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    out += byte >= ' ' && byte <= '~' ? std::string(1, c) : fmt::format("\\x{:02x}", byte);
  }
  return out;
}

}  // namespace

bool IsModuleFile(std::string_view name) {
  return name.ends_with(kModuleSuffix) && !name.starts_with('.') && !name.starts_with('#');
}

std::string CheckSourceSize(std::size_t modules, std::size_t bytes) {
  if (modules > kMaxFunctionModules)
    return fmt::format("there are {} modules; the limit is {}", modules, kMaxFunctionModules);
  if (bytes > kMaxFunctionSourceBytes) {
    return fmt::format("the modules have {} bytes in total; the limit is {}", bytes,
                       kMaxFunctionSourceBytes);
  }
  return "";
}

FunctionSource SourceOfFiles(std::string ref, const std::map<std::string, std::string>& files) {
  std::size_t bytes = 0;
  // The order of module names differs from that of file names: "a-b.lua" sorts before "a.lua".
  std::map<std::string, std::string_view> modules;
  for (const auto& [file, text] : files) {
    if (const std::string escaped = EscapedFileName(file); escaped != file)
      return {std::move(ref), {}, kInvalidModule, escaped + ": a module's name must be ASCII text"};
    bytes += text.size();
    modules.emplace(file.substr(0, file.size() - kModuleSuffix.size()), text);
  }
  if (std::string excess = CheckSourceSize(modules.size(), bytes); !excess.empty())
    return {std::move(ref), {}, kSourceTooLarge, std::move(excess)};
  FunctionSource out{std::move(ref), {}, "", ""};
  for (const auto& [name, text] : modules) {
    v1::FunctionModule* module = out.functions.add_modules();
    module->set_name(name);
    module->set_source(std::string(text));
  }
  return out;
}

bool SameModules(const v1::FunctionSet& a, const v1::FunctionSet& b) {
  return std::ranges::equal(a.modules(), b.modules(), [](const auto& x, const auto& y) {
    return x.name() == y.name() && x.source() == y.source();
  });
}

}  // namespace etalon::controller

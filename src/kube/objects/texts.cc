#include "kube/objects/texts.h"

#include <cstdint>
#include <cstring>

namespace etalon::kube {
namespace {

using Length = std::uint32_t;

void Append(std::string_view text, std::string* all) {
  const auto length = static_cast<Length>(text.size());
  all->append(reinterpret_cast<const char*>(&length), sizeof length);
  all->append(text);
}

std::string_view Take(std::string_view* rest) {
  Length length = 0;
  std::memcpy(&length, rest->data(), sizeof length);
  const std::string_view out = rest->substr(sizeof length, length);
  rest->remove_prefix(sizeof length + length);
  return out;
}

}  // namespace

Texts::Texts(const std::map<std::string, std::string>& texts) {
  std::size_t size = 0;
  for (const auto& [name, value] : texts) size += 2 * sizeof(Length) + name.size() + value.size();
  all_.reserve(size);
  for (const auto& [name, value] : texts) {
    Append(name, &all_);
    Append(value, &all_);
  }
}

std::string Texts::At(std::string_view name) const {
  for (std::string_view rest = all_; !rest.empty();) {
    const std::string_view one = Take(&rest);
    const std::string_view value = Take(&rest);
    if (one == name) return std::string(value);
  }
  return {};
}

std::map<std::string, std::string> Texts::WithPrefix(std::string_view prefix) const {
  std::map<std::string, std::string> out;
  for (std::string_view rest = all_; !rest.empty();) {
    const std::string_view name = Take(&rest);
    const std::string_view value = Take(&rest);
    if (name.starts_with(prefix)) out.emplace(name, value);
  }
  return out;
}

std::size_t Texts::size() const {
  std::size_t out = 0;
  for (std::string_view rest = all_; !rest.empty(); ++out) {
    Take(&rest);
    Take(&rest);
  }
  return out;
}

}  // namespace etalon::kube

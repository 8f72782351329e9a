#include "operator/plan/versions.h"

#include <array>
#include <charconv>
#include <utility>

#include "proto/format.h"

namespace etalon::controller {
namespace {

using Release = std::pair<std::uint32_t, std::uint32_t>;  // major, minor

// The release that introduced each format, starting with format 1.
constexpr std::array kFirstReleases = {Release{0, 0}, Release{0, 2}, Release{0, 2}, Release{0, 2},
                                       Release{0, 2}, Release{0, 3}, Release{0, 4}};
static_assert(kFirstReleases.size() == kMaxFormat, "add the release that introduces the format");

bool TakeNumber(std::string_view* text, std::uint32_t* number) {
  const auto [end, error] = std::from_chars(text->data(), text->data() + text->size(), *number);
  text->remove_prefix(static_cast<std::size_t>(end - text->data()));
  return error == std::errc();
}

bool TakeCharacter(std::string_view* text, char wanted) {
  if (!text->starts_with(wanted)) return false;
  text->remove_prefix(1);
  return true;
}

}  // namespace

std::optional<std::uint32_t> FormatOfVersion(std::string_view version) {
  TakeCharacter(&version, 'v');
  Release release;
  if (!TakeNumber(&version, &release.first) || !TakeCharacter(&version, '.') ||
      !TakeNumber(&version, &release.second)) {
    return std::nullopt;
  }
  std::uint32_t patch = 0;
  if (TakeCharacter(&version, '.') && !TakeNumber(&version, &patch)) return std::nullopt;
  if (!version.empty() && version.find_first_of("-_+") != 0) return std::nullopt;
  std::uint32_t format = 0;
  for (const Release& first : kFirstReleases) format += first <= release;
  return format;
}

std::string ImageTag(std::string_view image) {
  image = image.substr(0, image.find('@'));
  const std::size_t last = image.find_last_of(":/");
  if (last == std::string_view::npos || image[last] == '/') return "";
  return std::string(image.substr(last + 1));
}

}  // namespace etalon::controller

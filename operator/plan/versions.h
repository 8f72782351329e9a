// What a version or an image tag says about the data formats that its programs support.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace etalon::controller {

// The highest format of release [v]MAJOR.MINOR[.PATCH][-SUFFIX], as far as this operator knows
// formats. nullopt: the text is not a version, such as "latest".
std::optional<std::uint32_t> FormatOfVersion(std::string_view version);

// The tag of registry:port/name:tag@digest. Empty if the image has none.
std::string ImageTag(std::string_view image);

}  // namespace etalon::controller

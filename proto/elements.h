// Lists of serialized messages, as frames and log entries hold them (`repeated bytes`): read and
// written in place, so that nobody on the way copies each element.
#pragma once

#include <cstddef>
#include <cstdint>
#include <protozero/exception.hpp>
#include <protozero/pbf_reader.hpp>
#include <string>
#include <string_view>

namespace etalon {

// Bytes before an element, at most: the tag of a field below 16, and a length.
inline constexpr std::size_t kElementOverhead = 6;

// Adds an element to the list in `field` of a serialized message.
void AddElement(std::string* message, std::uint32_t field, std::string_view element);

// Gives each element of the list in `field` to `take`, in order, as a view into `message`. False
// when the message is malformed; what stands before the fault has been taken then.
template <class Take>
bool ForEachElement(std::string_view message, std::uint32_t field, Take take) {
  try {
    protozero::pbf_reader reader(message.data(), message.size());
    while (reader.next()) {
      if (reader.tag() == field &&
          reader.has_wire_type(protozero::pbf_wire_type::length_delimited)) {
        const protozero::data_view element = reader.get_view();
        take(std::string_view(element.data(), element.size()));
      } else {
        reader.skip();
      }
    }
    return true;
  } catch (const protozero::exception&) {
    return false;
  }
}

}  // namespace etalon

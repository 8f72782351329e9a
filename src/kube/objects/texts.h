#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

namespace etalon::kube {

// Names with their values, in one string: as maps they would be half of all that is kept.
class Texts {
 public:
  Texts() = default;
  explicit Texts(const std::map<std::string, std::string>& texts);

  std::string At(std::string_view name) const;  // empty when there is none
  std::map<std::string, std::string> WithPrefix(std::string_view prefix) const;
  std::size_t size() const;
  bool operator==(const Texts&) const = default;

 private:
  std::string all_;  // each name and each value after its length
};

}  // namespace etalon::kube

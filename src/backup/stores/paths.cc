#include "backup/stores/paths.h"

#include "common/text/utf8.h"

namespace etalon::backup {

Status CheckObjectPath(const std::string& path) {
  const std::string printable = text::Printable(path, path.size());
  if (printable != path)
    return InvalidArgument("the path '" + printable + "' must be UTF-8 without control characters");
  for (const char* element : {"//", "/./", "/../"}) {
    if (("/" + path + "/").find(element) != std::string::npos)
      return InvalidArgument("the path '" + path + "' has an element that is empty, '.' or '..'");
  }
  return OkStatus();
}

std::string ParentOfObject(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  return slash == std::string::npos ? "" : path.substr(0, slash);
}

}  // namespace etalon::backup

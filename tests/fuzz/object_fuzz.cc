// Any bytes as an object of the API server: decoded, or refused with a sentence, never a crash.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "common/check.h"
#include "kube/api/json.h"
#include "kube/objects/objects.h"

namespace etalon::kube {
namespace {

template <class T>
void Try(const nlohmann::json& object) {
  const Result<T> decoded = Decode<T>(object);
  if (decoded.ok()) {
    ETALON_CHECK(decoded->meta.key() == KeyOf(object), "the same object");
  } else {
    ETALON_CHECK(!decoded.status().message().empty(), "a reason");
  }
}

void Run(std::string_view text) {
  const Result<nlohmann::json> object = ParseJson(text);
  if (!object.ok()) return;
  Try<Pod>(*object);
  Try<StatefulSet>(*object);
  Try<Deployment>(*object);
  Try<ConfigMap>(*object);
  Try<Claim>(*object);
  Try<Node>(*object);
  Try<Other>(*object);
  Try<Collection>(*object);
  ETALON_CHECK(ParseJson(ToText(*object)).ok(), "what was read can be written");
}

}  // namespace
}  // namespace etalon::kube

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  etalon::kube::Run({reinterpret_cast<const char*>(data), size});
  return 0;
}

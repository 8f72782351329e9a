// Any bytes as a manifest: an answer, never a crash; an answer is a spec or errors, never both or
// neither.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "common/check.h"
#include "operator/manifest/manifest.h"
#include "operator/manifest/manifest_source.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using etalon::controller::CheckChange;
  const auto parsed =
      etalon::controller::ParseManifest({reinterpret_cast<const char*>(data), size});
  ETALON_CHECK(parsed.spec.has_value() == parsed.errors.empty(), "a spec or errors");
  if (parsed.spec)
    ETALON_CHECK(CheckChange(*parsed.spec, *parsed.spec).empty(), "no change is no error");
  const auto source =
      etalon::controller::ManifestSource::Decode({reinterpret_cast<const char*>(data), size}, "f");
  if (source.ok()) {
    const auto errors = etalon::controller::ParseManifest(source->text()).errors;
    ETALON_CHECK(source->Locate(errors).size() >= errors.size(), "every error has a line");
    (void)source->WithNumber("shardNum", 7);
  }
  return 0;
}

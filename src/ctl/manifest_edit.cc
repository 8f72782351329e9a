#include "ctl/manifest_edit.h"

#include "operator/manifest/manifest_source.h"

namespace etalon::ctl {

Result<std::string> WithShardNum(const std::string& manifest, std::uint32_t shard_num,
                                 const std::string& file) {
  const auto source = controller::ManifestSource::Decode(manifest, file);
  auto edited = source.ok() ? source->WithNumber("shardNum", shard_num) : source.status();
  if (edited.ok()) return edited;
  const Status failure = edited.status();
  return FailedPrecondition(Reason::kInvalidCfg, failure.message() + "; edit the manifest manually",
                            failure.hint());
}

}  // namespace etalon::ctl

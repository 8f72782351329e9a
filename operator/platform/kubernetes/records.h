// Declarations of one collection, kept in ConfigMaps that are made once and never changed: creating
// one allocates its version.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "common/ids.h"
#include "kube/objects/objects.h"
#include "operator/plan/observed.h"

namespace etalon::controller {

class RecordReader {
 public:
  using ConfigMaps = std::map<std::string, const kube::ConfigMap*>;  // by name

  // Puts what is on record into `seen`. A record that cannot be read makes its kind unknown.
  void Read(const std::string& collection, const ConfigMaps& maps, Observed* seen);

 private:
  // Messages in their wire form, by UID of the ConfigMap: their JSON is slow to read, and as
  // objects they are large.
  std::map<std::string, kube::Packed> read_;
};

// "topology", "settings", "form", "doomed" or "format"; empty for any other name. The label of a
// record can be edited, and its name cannot.
std::string_view RecordKind(const std::string& collection, std::string_view name);
std::string RecordText(const kube::ConfigMap& map);

// The names of the records of one shard. The second replaces the first after the bootstrap.
std::string FormName(const std::string& collection, ShardUid shard);
std::string CompactFormName(const std::string& collection, ShardUid shard);
std::string DoomedName(const std::string& collection, ShardUid shard);

}  // namespace etalon::controller

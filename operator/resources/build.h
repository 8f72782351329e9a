// What the builders of single kinds have in common.
#pragma once

#include <string>

#include "operator/resources/resources.h"

namespace etalon::controller {

// apiVersion, kind, name, labels, and the collection as its controller.
Json Child(const OwnerRef& owner, const std::string& api_version, const std::string& kind,
           const std::string& name, const std::string& component);
// Notes the digest of all that the object has by now.
Json Sealed(Json object);

// Labels of the pods of one shard, or of the routers: what selectors name.
Json ShardSelector(const Owner& owner, ShardUid uid);
Json RouterSelector(const Owner& owner);

// spec[section][key], or `otherwise` when it is absent.
Json Setting(const Owner& owner, const char* section, const char* key, Json otherwise);
std::string ImageOf(const Owner& owner, const char* section, const std::string& program);
// A message for each field of spec.storage that is set although the storages' version ignores it.
std::vector<std::string> IgnoredStorageSettings(const Owner& owner);

bool HasOldDefaults(const Owner& owner);
// Seals a StatefulSet or Deployment, and notes which pod defaults it has.
Json SealedWorkload(const Owner& owner, Json object);
// A ResourceQuota can demand requests and limits of both CPU and memory.
void SetDefaultResources(const char* cpu, const char* memory, const char* cpu_limit,
                         const char* memory_limit, Json* container);
// Adds the user's volumes to a pod that has its own and its container. The user's spread
// constraints replace ours, and select `selector` unless they say otherwise.
void AddUserSettings(const Owner& owner, const char* section, const Json& selector, Json* pod);
// A volume with the files of a Secret, which the containers of `pod` can read.
Json SecretVolume(const Json& pod, const std::string& name, const std::string& secret);
// If the owner is secured, gives every container of the pod the Secret as its security directory.
void MountSecurity(const Owner& owner, const std::string& secret, Json* pod);

// What every pod of ours has: no root, no token, nothing that is not needed. The user's part of the
// spec (`section`.pod) goes in.
Json PodSpec(const Owner& owner, const char* section);
Json PodLabels(const Owner& owner, const char* section, Json labels);
Json PodAnnotations(const Owner& owner, const char* section);
Json ContainerBase(const Owner& owner, const char* section, const std::string& name,
                   const std::string& program);
// gRPC's health service on the port for probes. `service`: "live" answers while the loop turns.
Json Probe(const std::string& service, int period_seconds, int failures);

}  // namespace etalon::controller

// A deployment is the place where a collection runs: a data directory of the local operator, or a
// Kubernetes namespace. A copy of a collection has the collection ID, the member IDs and the stored
// addresses of its original, so only the deployment tells the two apart. It is therefore derived
// from the environment at every start and never stored.
#pragma once

#include <string>
#include <string_view>

#include "common/ids.h"

namespace etalon {

using DeploymentId = StrongId<struct DeploymentIdTag>;  // 0 = not stated, as by version 0.1.0

// The environment variable that gives a process the name of its deployment.
inline constexpr char kDeploymentVariable[] = "ETALON_DEPLOYMENT";

// The ID of the deployment with this name; not stated for an empty name. Processes of different
// versions compare the result, so the function must never change.
DeploymentId DeploymentNamed(std::string_view name);

// True if both are stated and differ.
constexpr bool AreDifferentDeployments(DeploymentId a, DeploymentId b) { return a && b && a != b; }

// The namespace in the DNS name of a pod, "POD.SERVICE.NAMESPACE.svc.DOMAIN[:PORT]"; empty for
// any other name.
std::string NamespaceOfDnsName(std::string_view name);

// The namespace of a pod, from the search list that the kubelet wrote into its resolv.conf; empty
// if the list names none.
std::string NamespaceOfResolvConf(const std::string& resolv_conf);

// The process that a request is meant for. An address outlives the process that listened on it, so
// a server rejects requests for any other addressee. Parts that are not stated are not checked.
struct Addressee {
  CollectionId collection = {};
  DeploymentId deployment = {};
  std::string name = {};  // of the replica or router
};

}  // namespace etalon

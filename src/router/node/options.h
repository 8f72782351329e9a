// The configuration of a router's node.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "common/deployment.h"
#include "common/ids.h"
#include "common/time.h"
#include "etalon/v1/topology.pb.h"
#include "router/feed/feed.h"
#include "router/node/alerts.h"
#include "router/node/calls.h"
#include "router/node/clients.h"
#include "router/node/health.h"
#include "router/node/maps.h"

namespace etalon::router {

struct Options {
  NodeName name;
  std::string zone;                      // empty: leaders are read first
  CollectionId collection;               // 0: the first topology's
  std::optional<v1::Topology> topology;  // else the operator pushes one
  std::string version;                   // of the program, for Info
  DeploymentId deployment;               // for Info
  std::string metrics_address;           // for Info
  std::shared_ptr<Clients> clients = std::make_shared<Clients>();
  FeedOptions feed;
  HealthOptions health;
  CallsOptions calls;
  MapsOptions maps;
  AlertBounds alerts;
  Duration ready_bound = std::chrono::seconds(5);  // for dials and lists, from the first response
  Duration doubled_after = std::chrono::seconds(5);
  Duration stuck_after = std::chrono::seconds(5);
  Duration slow_call = std::chrono::milliseconds(500);  // The threshold of SlowCallLog.
};

}  // namespace etalon::router

// Builds the response to Info from the state of the other parts, which it only reads.
#pragma once

#include "common/recent_texts.h"
#include "common/time.h"
#include "etalon/v1/router.pb.h"
#include "router/node/alerts.h"
#include "router/node/counters.h"
#include "router/node/discovery.h"
#include "router/node/options.h"

namespace etalon::router {

class Reporter {
 public:
  Reporter(const Options& options, const Discovery& discovery, const Counters& counters,
           const RecentTexts& rejections)
      : options_(options), discovery_(discovery), counters_(counters), rejections_(rejections) {}

  v1::RouterInfoResponse Info(SteadyTime time) const;

 private:
  RouterFacts Facts(SteadyTime time) const;

  const Options& options_;
  const Discovery& discovery_;
  const Counters& counters_;
  const RecentTexts& rejections_;
};

}  // namespace etalon::router

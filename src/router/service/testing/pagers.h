// Runs a Pager against a function that plays the node.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "router/call/pager.h"

namespace etalon::router {

template <class Message>
struct PagerRun {
  std::vector<Message> messages;
  Status status;
  std::size_t most_in_flight = 0;
  std::size_t largest_message = 0;
};

using NodeModel = std::function<v1::ClientResponse(const v1::ClientRequest&)>;

// Answers each round of requests in reverse order. Each round takes `round_time`.
template <class Message>
PagerRun<Message> RunPager(Result<std::unique_ptr<Pager>> created, const NodeModel& node,
                           Duration round_time = Duration::zero()) {
  PagerRun<Message> run;
  run.status = created.status();
  if (!created.ok()) return run;
  Pager& pager = **created;
  for (SteadyTime now;;) {
    const std::size_t messages = run.messages.size();
    while (const std::optional<std::string> bytes = pager.TakeMessage()) {
      EXPECT_TRUE(run.messages.emplace_back().ParseFromString(*bytes));
      run.largest_message = std::max(run.largest_message, bytes->size());
    }
    const std::vector<v1::ClientRequest> requests = pager.TakeRequests(now);
    if (requests.empty() && run.messages.size() == messages) break;
    run.most_in_flight = std::max(run.most_in_flight, requests.size());
    now += round_time;
    for (auto request = requests.rbegin(); request != requests.rend(); ++request) {
      v1::ClientResponse response = node(*request);
      response.set_id(request->id());
      pager.OnResponse(now, std::move(response));
    }
  }
  run.status = pager.end().value_or(Internal("the pager is stuck"));
  return run;
}

inline v1::ClientResponse BucketCountResponse(std::uint32_t count, std::uint32_t level) {
  v1::ClientResponse response;
  response.mutable_bucket_id()->set_modulus(std::uint64_t{count} << level);
  response.mutable_bucket_id()->mutable_bucket()->set_level(level);
  return response;
}

}  // namespace etalon::router

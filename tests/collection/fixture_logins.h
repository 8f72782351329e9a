// The records that tests/fixtures/make writes into its space with a TTL.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/collection/calls.h"
#include "tests/collection/collection.h"

namespace etalon::e2e {

inline void ExpectFixtureLogins(Collection& collection, const std::string& customer) {
  v1::ScanArgs args;
  args.set_space("logins");
  const auto page =
      ReadScan(collection.router().Call(MakeCall(customer, "scan", args), kCallDeadline));
  ASSERT_TRUE(page.ok()) << page.status().ToString();
  std::vector<std::string> found;
  for (const v1::Record& record : page->records()) {
    found.push_back(record.key() + "=" + record.value() + "@" +
                    std::to_string(record.expires_at_millis()));
  }
  EXPECT_THAT(found, ::testing::ElementsAre("far=F@32503680000000", "never=N@0")) << customer;
}

}  // namespace etalon::e2e

// A verifying load on a collection that runs elsewhere: e2e/ starts it beside what it does to the
// cluster. Writes until its standard input ends; then everything is read back and compared.
//
//   ETALON_ROUTERS   addresses, separated by commas; one that does not answer is left for the next
//   ETALON_WRITERS   default 8
//   ETALON_PAUSE     milliseconds between the writes of one writer; default 3
//   ETALON_CUSTOMERS what their names begin with; a second load on the same collection needs
//   another
//
// One line of JSON tells how it was: {"acknowledged": 1234, "longestMillis": 56}.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <sstream>

#include "tests/collection/load.h"

namespace etalon::e2e {
namespace {

std::vector<std::string> Routers() {
  std::vector<std::string> out;
  const char* const text = std::getenv("ETALON_ROUTERS");
  std::istringstream list(text == nullptr ? "" : text);
  for (std::string address; std::getline(list, address, ',');) out.push_back(address);
  return out;
}

TEST(KubernetesLoad, UntilInputEnds) {
  const std::vector<std::string> routers = Routers();
  ASSERT_FALSE(routers.empty()) << "ETALON_ROUTERS names nobody";
  Load::Options options;
  options.try_other_routers = true;
  if (const char* const pause = std::getenv("ETALON_PAUSE"))
    options.pause = std::chrono::milliseconds(std::stol(pause));
  if (const char* const writers = std::getenv("ETALON_WRITERS"))
    options.writers = std::stoul(writers);
  if (const char* const names = std::getenv("ETALON_CUSTOMERS")) options.customers = names;
  Load load(routers, options);
  load.Start();
  load.AwaitProgress(1);
  std::cout << "writing" << std::endl;  // whoever waits for it reads the line now
  for (std::string line; std::getline(std::cin, line);) {
  }
  load.Stop();
  Duration longest{};
  for (std::size_t i = 0; i < load.writers(); ++i) {
    for (const Load::Answer& answer : load.answers(i)) longest = std::max(longest, answer.took);
  }
  load.ExpectNoFailure();
  load.ExpectAllStored();
  std::cout << "{\"acknowledged\": " << load.acknowledged() << ", \"longestMillis\": "
            << std::chrono::duration_cast<std::chrono::milliseconds>(longest).count() << "}"
            << std::endl;
}

}  // namespace
}  // namespace etalon::e2e

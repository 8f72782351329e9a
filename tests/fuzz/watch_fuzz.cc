// Any lines in a watch: the informer goes on watching, or lists again, and then has what the server
// has.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/check.h"
#include "env/sim/world.h"
#include "kube/informer/informer.h"
#include "kube/testing/fake_transport.h"

namespace etalon::kube {
namespace {

using std::chrono::minutes;

void Run(std::string_view text) {
  sim::SimWorld world(1);
  const Env env = world.AddNode("operator", sim::SimWorld::ClockOptions{});
  testing::FakeTransport net(env.core);
  Client client(net, env.clock, env.core, env.random);
  Informer<Pod> informer(
      client, env.clock, env.core, env.random, {.resource = kPods},
      [](const Meta& meta) { return meta.ns; }, [](const std::string&) {});
  const std::string list =
      R"({"metadata":{"resourceVersion":"9"},"items":[{"metadata":{"name":"a","resourceVersion":"5"}}]})";
  informer.Start();
  net.Answer(200, list);
  ETALON_CHECK(world.RunUntil([&] { return net.watching(); }, minutes(1)), "it watches");
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    net.Line(std::string(text.substr(0, end)));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  net.End(410, "{}");
  ETALON_CHECK(world.RunUntil([&] { return net.open() == 1 || net.watching(); }, minutes(1)),
               "it goes on");
  // After an ERROR in the stream it may have watched again from the same version.
  if (net.watching()) net.End(410, "{}");
  ETALON_CHECK(world.RunUntil([&] { return net.open() == 1; }, minutes(1)), "it lists again");
  net.Answer(200, list);
  ETALON_CHECK(world.RunUntil([&] { return net.watching(); }, minutes(1)), "it watches again");
  ETALON_CHECK(informer.groups().size() == 1 && informer.In("").size() == 1, "what the list says");
}

}  // namespace
}  // namespace etalon::kube

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  etalon::kube::Run({reinterpret_cast<const char*>(data), size});
  return 0;
}

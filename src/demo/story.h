// The show: a collection with real data in it grows and shrinks under load, loses a process, and
// loses nothing.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "demo/client.h"
#include "demo/load.h"
#include "demo/mirror.h"
#include "demo/package_index.h"
#include "demo/screen.h"
#include "launcher/view.h"

namespace etalon::show {

struct StoryOptions {
  std::string data_dir;
  std::uint64_t bucket_count = 3000;
  std::uint64_t calls_per_second = 3000;
};

class Story {
 public:
  Story(StoryOptions options, const std::map<std::string, std::vector<Package>>& index);

  // Everything up to the verdict; false: something was lost, doubled, refused or never finished.
  // Says what, all the way.
  bool Run();

 private:
  bool WaitSettled(std::size_t shards, Duration limit, const char* doing);
  // Null after a failure, which it reports.
  std::unique_ptr<Client> Connect();
  bool Scale(int shards, Duration limit, bool kill_a_leader);
  // A leader that was moving buckets when the view was polled last.
  std::optional<bench::Endpoints::Process> MovingLeader() const;
  // Returns when its shard takes writes again.
  void Kill(const bench::Endpoints::Process& leader);
  void Draw(const std::string& doing, double progress = -1);
  bool Verify();
  bool Verdict();
  void Wrong(const std::string& what);
  void Figure(const std::string& figure);

  const std::chrono::steady_clock::time_point begin_ = std::chrono::steady_clock::now();
  const StoryOptions options_;
  const std::map<std::string, std::vector<Package>>& index_;
  std::uint64_t packages_ = 0;
  Screen screen_;
  bench::View view_;
  std::unique_ptr<Client> client_;
  std::unique_ptr<Load> load_;
  std::unique_ptr<Mirror> mirror_;
  std::vector<std::string> wrong_;
  std::vector<std::string> figures_;
};

// The directory of the stored functions, relative to the manifest.
inline constexpr char kModuleDirectory[] = "modules";

// The manifest of the show's collection, as a person would write it.
Status WriteManifest(const std::string& path, int shards, std::uint64_t bucket_count);

}  // namespace etalon::show

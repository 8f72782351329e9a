#include "demo/story.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <future>
#include <thread>

#include "demo/import.h"
#include "demo/verify.h"
#include "env/posix/os.h"
#include "launcher/admin_secret.h"
#include "operator/platform/local/files.h"

namespace etalon::show {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using SteadyClock = std::chrono::steady_clock;

constexpr std::size_t kRouters = 2;

double Since(SteadyClock::time_point begin) {
  return std::chrono::duration<double>(SteadyClock::now() - begin).count();
}

std::string Bar(double share) {
  const int width = 40;
  const int full = static_cast<int>(share * width);
  return "[" + std::string(static_cast<std::size_t>(full), '#') +
         std::string(static_cast<std::size_t>(width - full), '.') +
         fmt::format("] {:3.0f} %", share * 100);
}

// A lower bound, because the counts of former leaders are missing.
std::uint64_t TablesReceived(const bench::Shards& shards) {
  std::uint64_t tables = 0;
  for (const auto& [name, shard] : shards) {
    if (!shard.leader) continue;
    const auto& counters = shard.leader->counters();
    if (const auto it = counters.find("transfers_in_tables"); it != counters.end())
      tables += it->second;
  }
  return tables;
}

}  // namespace

Status WriteManifest(const std::string& path, int shards, std::uint64_t bucket_count) {
  const std::string text = fmt::format(
      "apiVersion: sharding.etalon.dev/v1alpha1\n"
      "kind: ShardedCollection\n"
      "metadata: {{name: debian}}\n"
      "spec:\n"
      "  version: 0.4.0\n"
      "  shardNum: {}\n"
      "  bucketCount: {}\n"
      "  shardBy: {{field: source, type: String, hash: Crc32}}\n"
      "  replicasPerShard: 3\n"
      "  spaces: [{{name: packages}}, {{name: sources}}, {{name: load}}, {{name: accounts}}]\n"
      "  functionsConfigMapRef: {{name: {}}}\n"
      "  router: {{replicas: {}}}\n"
      "  changes: {{consumers: [{}], retiredShardSeconds: 0}}\n"
      "  security: {{}}\n",
      shards, bucket_count, kModuleDirectory, kRouters, Mirror::kConsumer);
  return controller::ReplaceFile(path, text);
}

Story::Story(StoryOptions options, const std::map<std::string, std::vector<Package>>& index)
    : options_(std::move(options)), index_(index), view_(options_.data_dir) {
  for (const auto& [source, packages] : index_) packages_ += packages.size();
}

void Story::Wrong(const std::string& what) {
  wrong_.push_back(what);
  screen_.Line("  WRONG: " + what);
}

void Story::Figure(const std::string& figure) {
  figures_.push_back(figure);
  screen_.Line("  " + figure);
}

void Story::Draw(const std::string& doing, double progress) {
  std::string block = "\n" + bench::RenderShards(view_.shards());
  if (load_) {
    const auto sample = load_->Take();
    block += fmt::format(
        "\n  LOAD  {:.0f} calls/s   p50 {:.1f} ms   p99 {:.1f} ms   longest {:.0f} ms   errors "
        "{}\n",
        sample.per_second, sample.p50_ms, sample.p99_ms, sample.longest_ms, sample.errors);
  }
  block += "\n  " + doing + (progress < 0 ? "" : "  " + Bar(progress)) + "\n";
  screen_.Block(block);
}

bool Story::WaitSettled(std::size_t shards, Duration limit, const char* doing) {
  const auto end = SteadyClock::now() + limit;
  std::string why;
  while (SteadyClock::now() < end) {
    // Asked first: what is polled after it has every process that the operator calls ready.
    const bool ready = bench::IsReady(options_.data_dir);
    view_.Poll();
    if (bench::Settled(view_.shards(), shards, &why)) {
      const std::size_t routers = view_.endpoints().routers.size();
      if (ready && routers == kRouters) return true;
      why = ready ? fmt::format("{} routers exist, {} expected", routers, kRouters)
                  : "the operator has not reported Ready yet";
    }
    Draw(std::string(doing) + ": " + why);
    // A person reads the table; polling faster would only take from what is shown.
    std::this_thread::sleep_for(milliseconds(250));
  }
  Wrong(fmt::format("{}: not done after {} s: {}", doing,
                    std::chrono::duration_cast<seconds>(limit).count(), why));
  return false;
}

std::optional<bench::Endpoints::Process> Story::MovingLeader() const {
  for (const auto& [name, shard] : view_.shards()) {
    if (!shard.leader || shard.leader->transfers_size() == 0) continue;
    if (shard.leader->buckets().active() == 0) continue;  // nobody would notice
    for (const auto& storage : view_.endpoints().storages) {
      if (storage.name == shard.leader->replica() && storage.pid > 0) return storage;
    }
  }
  return std::nullopt;
}

void Story::Kill(const bench::Endpoints::Process& leader) {
  const auto bucket = view_.RestingBucket(leader.shard);
  screen_.Line(fmt::format("  kill -9 {} ({}, the leader of {}, which is moving buckets)",
                           leader.pid, leader.name, leader.shard));
  kill(leader.pid, SIGKILL);
  const auto begin = SteadyClock::now();
  if (!bucket) return;
  const auto written = std::make_shared<std::promise<std::pair<Client::Outcome, double>>>();
  client_->PutInBucket(*bucket, "load", "failover", "over",
                       [written, begin](const Client::Outcome& outcome) {
                         written->set_value({outcome, Since(begin)});
                       });
  auto answer = written->get_future();
  do {
    view_.Poll();
    Draw(leader.shard + " elects a leader");
  } while (answer.wait_for(milliseconds(200)) != std::future_status::ready);
  const auto [outcome, took] = answer.get();
  if (!outcome.ok())
    return Wrong(leader.shard +
                 " accepts no writes after its leader was killed: " + outcome.error().ToString());
  Figure(fmt::format("{} accepted writes again {:.2f} s after its leader was killed", leader.shard,
                     took));
}

bool Story::Scale(int shards, Duration limit, bool kill_a_leader) {
  load_->ResetLongest();
  const auto begin = SteadyClock::now();
  if (Status s =
          WriteManifest(options_.data_dir + "/collection.yaml", shards, options_.bucket_count);
      !s.ok()) {
    Wrong(s.message());
    return false;
  }
  const std::string doing = fmt::format("shardNum: {}", shards);
  screen_.Line(fmt::format("\n* The manifest now specifies {}.", doing));
  double longest = 0;
  if (kill_a_leader) {
    std::optional<bench::Endpoints::Process> leader;
    while (!leader && SteadyClock::now() < begin + seconds(30)) {
      view_.Poll();
      Draw(doing + ": starting new shards");
      leader = MovingLeader();
    }
    if (leader) {
      // What waits for the next leader is the failover, and is told by itself.
      longest = load_->longest_write_ms();
      Kill(*leader);
      load_->ResetLongest();
    } else {
      Wrong("found no leader with a bucket transfer in progress");
    }
  }
  if (!WaitSettled(static_cast<std::size_t>(shards), limit, doing.c_str())) return false;
  Figure(
      fmt::format("{} shards at their etalon after {:.1f} s; longest write meanwhile {:.0f} ms{}",
                  shards, Since(begin), std::max(longest, load_->longest_write_ms()),
                  kill_a_leader ? ", excluding the failover" : ""));
  return true;
}

std::unique_ptr<Client> Story::Connect() {
  auto client = Client::Connect(view_.endpoints().RouterAddresses(), view_.endpoints().collection,
                                seconds(10), bench::AdminSecretDirectory(options_.data_dir));
  if (client.ok()) return *std::move(client);
  Wrong("cannot create the client: " + client.status().message());
  return nullptr;
}

bool Story::Run() {
  screen_.Line("* Starting a collection of 2 shards with 3 replicas each, and 2 routers, from " +
               options_.data_dir + "/collection.yaml.");
  if (!WaitSettled(2, seconds(60), "starting the collection")) return Verdict();
  screen_.Line(fmt::format("  Ready after {:.1f} s.", Since(begin_)));
  client_ = Connect();
  std::unique_ptr<Client> reader = client_ ? Connect() : nullptr;
  if (!reader) return Verdict();
  screen_.Line("\n* Starting a mirror that follows the change feed.");
  mirror_ = std::make_unique<Mirror>(std::move(reader));

  screen_.Line(fmt::format(
      "\n* Importing {} packages of {} sources, each with its source's counter in one transaction.",
      packages_, index_.size()));
  std::atomic<std::uint64_t> imported{0};
  std::atomic<bool> importing{true};
  ImportResult result;
  std::thread importer([&] {
    result = Import(*client_, index_, [&](std::uint64_t n) { imported = n; });
    importing = false;
  });
  while (importing) {
    view_.Poll();
    Draw("import", static_cast<double>(imported) / static_cast<double>(packages_));
    std::this_thread::sleep_for(milliseconds(200));
  }
  importer.join();
  if (result.failed > 0) {
    Wrong(fmt::format("{} packages were not imported, first: {}", result.failed,
                      result.first_failure));
    return Verdict();
  }
  Figure(fmt::format("{} packages ({} MiB) imported in {:.1f} s: {:.0f}/s", result.packages,
                     result.bytes >> 20, result.seconds,
                     static_cast<double>(result.packages) / result.seconds));

  screen_.Line(
      "\n* Starting a continuous load of reads, writes, two-record transactions\n"
      "  and transfers by the stored function accounts.transfer.");
  Load::Options load;
  load.calls_per_second = options_.calls_per_second;
  load_ = std::make_unique<Load>(*client_, index_, load, OsSeed());
  load_->Start();
  if (!Scale(4, seconds(120), true) || !Scale(3, seconds(120), false)) return Verdict();
  Figure(
      fmt::format("at least {} table files moved between shards", TablesReceived(view_.shards())));
  load_->Stop();
  figures_.push_back(
      fmt::format("{} load calls, {} acknowledged writes, {} errors, {} retried by the client",
                  load_->calls(), load_->acknowledged(), load_->errors(), client_->Resent()));
  screen_.Line("\n* Stopping the load. " + figures_.back() + ".");
  if (load_->errors() > 0) Wrong("load calls failed, first error: " + load_->first_error());
  return Verify();
}

bool Story::Verify() {
  screen_.Line("\n* Reading all data back.");
  const auto begin = SteadyClock::now();
  for (const auto& what : VerifyDocuments(*client_, index_)) Wrong(what);
  for (const auto& what : load_->Verify()) Wrong(what);
  for (const auto& what : mirror_->Verify(seconds(60))) Wrong(what);
  // Not by one look: an answer may be late, or a transfer just ended.
  if (!WaitSettled(3, seconds(60), "final check")) return Verdict();
  if (const auto owners = view_.Owners(options_.bucket_count); !owners.ok()) {
    Wrong("invalid bucket ownership: " + owners.status().message());
  } else if (const auto lost = std::find(owners->begin(), owners->end(), "");
             lost != owners->end()) {
    Wrong(fmt::format("invalid bucket ownership: bucket {} has no owner", lost - owners->begin()));
  }
  if (Status s = view_.ReplicasEqual(); !s.ok()) Wrong(s.message());
  screen_.Line(fmt::format("  Read and compared in {:.1f} s.", Since(begin)));
  Draw("done");
  return Verdict();
}

bool Story::Verdict() {
  figures_.push_back(fmt::format("{:.1f} s in total", Since(begin_)));
  screen_.Line("\nFigures:");
  for (const auto& figure : figures_) screen_.Line("  " + figure);
  if (wrong_.empty()) {
    screen_.Line(fmt::format(
        "\nVERDICT: good. {} documents match the index, {} source counters correct, {} "
        "acknowledged writes found,\n"
        "         {} transfers by a stored function applied once each, money conserved,\n"
        "         the mirror equals the collection after {} events of the change feed,\n"
        "         every bucket has one owner, replicas are identical, no call failed.",
        packages_, index_.size(), load_->acknowledged(), load_->transfers(), mirror_->events()));
  } else {
    screen_.Line(fmt::format("\nVERDICT: BAD, {} checks failed (see above).", wrong_.size()));
  }
  return wrong_.empty();
}

}  // namespace etalon::show

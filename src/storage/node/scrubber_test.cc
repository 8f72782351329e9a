#include "storage/node/scrubber.h"

#include <gmock/gmock.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/store/memory/memory_store.h"
#include "engine/store/testing/wrapped_store.h"
#include "env/sim/world.h"
#include "storage/node/base/replica_files.h"

namespace etalon::storage {
namespace {

class ScrubberTest : public ::testing::Test {
 protected:
  static constexpr int kParts = 100;
  static constexpr std::uint64_t kPartBytes = std::uint64_t{4} << 30;
  static constexpr Duration kDay = std::chrono::hours(24);

  // Outlives the process.
  struct Platter {
    int bad_part = -1;
    int failures_left = -1;  // Negative: the fault lasts.
    Status read_error;
    Status damage;  // As Store::Damage.
    std::vector<int> read;
  };

  class PartedStore final : public store::WrappedStore {
   public:
    PartedStore(std::unique_ptr<Store> store, Env& env, Platter& platter)
        : WrappedStore(std::move(store)), env_(env), platter_(platter) {}

    std::uint64_t ApproximateBytes(std::string_view, std::string_view) const override {
      return kParts * kPartBytes;
    }
    Status Damage() const override { return platter_.damage; }
    void ForgetDamage() override { platter_.damage = OkStatus(); }
    void Verify(std::string cursor, std::uint64_t /*max_bytes*/,
                UniqueFunction<void(Result<Verified>)> done) override {
      const int part = cursor.empty() ? 0 : std::stoi(cursor);
      platter_.read.push_back(part);
      auto finish = [this, part, done = std::move(done)]() mutable {
        if (!platter_.read_error.ok()) return done(platter_.read_error);
        Verified result{part + 1 == kParts ? "" : std::to_string(part + 1), kPartBytes, {}};
        if (part == platter_.bad_part && platter_.failures_left != 0) {
          --platter_.failures_left;
          platter_.damage = result.damage = DataLoss("bad block");
        }
        done(result);
      };
      env_.core.PostAt(env_.clock.Now() + std::chrono::milliseconds(10),
                       tasks_.Bind(std::move(finish)));
    }

   private:
    Env& env_;
    Platter& platter_;
    TaskScope tasks_;
  };

  struct Process final : store::StoreFactory {
    Process(const Env& node_env, const NodeOptions& options, Platter& disk)
        : env(node_env), platter(disk), files(env, options, *this, stats) {
      EXPECT_TRUE(files.Open().ok());
      scrubber.emplace(env, options, files.stores(), files.log(), budget);
    }
    Result<std::unique_ptr<store::Store>> Open(std::string_view dir,
                                               store::OpenMode mode) override {
      ETALON_ASSIGN_OR_RETURN(auto opened, memory.Open(dir, mode));
      return std::unique_ptr<store::Store>(
          std::make_unique<PartedStore>(std::move(opened), env, platter));
    }

    Env env;
    Platter& platter;
    Stats stats;
    BackgroundBudget budget{env.clock, 1};
    store::MemoryStoreFactory memory{env.disk};
    ReplicaFiles files;
    std::optional<Scrubber> scrubber;
  };

  ScrubberTest() {
    options_.replica = "orders-0";
    options_.log_segment_bytes = 64 << 10;
    process_ = std::make_unique<Process>(world_.AddNode("n"), options_, platter_);
    ReplaceStore("g-1");
  }

  Scrubber& scrubber() { return *process_->scrubber; }
  void ReplaceStore(const std::string& name) {
    store::StoreSet& stores = process_->files.stores();
    stores.CreateFresh(name, [&stores, name](const Result<store::Store*>&) {
      stores.Activate(name, [](const Status&) {});
    });
    ASSERT_TRUE(world_.RunUntil([&] { return stores.CurrentName() == name; }, kDay));
  }
  void Run(Duration time, int ticks = 200) {
    for (int i = 0; i < ticks; ++i) {
      scrubber().OnTick();
      world_.RunFor(time / ticks);
    }
  }
  void Restart(Duration stopped = {}, Duration wall_error = {}) {
    process_.reset();
    world_.Crash("n");
    world_.RunFor(stopped);
    platter_.damage = OkStatus();
    const Env env = world_.Restart("n");
    world_.SetWallError("n", wall_error);
    process_ = std::make_unique<Process>(env, options_, platter_);
  }
  v1::Integrity Shown() {
    v1::Integrity out;
    scrubber().Describe(&out);
    EXPECT_EQ(scrubber().damaged(), out.state() != v1::Integrity::INTACT);
    return out;
  }
  Duration Age() { return std::chrono::milliseconds(Shown().scrub_age_millis()); }
  std::string Alert(AlertCode code) {
    AlertFacts facts;
    scrubber().AddAlerts(&facts);
    return facts.TextOf(code);
  }

  sim::SimWorld world_{1};
  NodeOptions options_;
  Platter platter_;
  std::unique_ptr<Process> process_;
};

TEST_F(ScrubberTest, APassingFailureIsSuspectUntilEverythingWasRead) {
  platter_.damage = DataLoss("a get failed");
  EXPECT_EQ(Shown().state(), v1::Integrity::SUSPECT) << "before the next tick";
  Run(std::chrono::milliseconds(500), 10);
  EXPECT_EQ(Shown().state(), v1::Integrity::SUSPECT);
  EXPECT_GT(Shown().running().bytes(), 0U);
  EXPECT_THAT(Alert(AlertCode::kStoreFailure), ::testing::ContainsRegex("orders-0.*a get failed"));
  Run(std::chrono::seconds(2));
  EXPECT_EQ(Shown().state(), v1::Integrity::INTACT);
  EXPECT_EQ(platter_.read.size(), std::size_t{kParts});
  EXPECT_TRUE(Shown().has_finished());
  EXPECT_EQ(Alert(AlertCode::kStoreFailure), "");
}

TEST_F(ScrubberTest, OneFailureDuringAVerificationIsNoDamage) {
  platter_.bad_part = 50;
  platter_.failures_left = 1;
  scrubber().StartVerification();
  for (int i = 0; i < 100; ++i) {
    Run(std::chrono::milliseconds(50), 1);
    ASSERT_NE(Shown().state(), v1::Integrity::DAMAGED);
  }
  EXPECT_EQ(Shown().state(), v1::Integrity::INTACT);
  EXPECT_EQ(platter_.failures_left, 0);
}

TEST_F(ScrubberTest, LastingDamageIsVerifiedWithBackoffAndClearsWhenItPasses) {
  platter_.bad_part = 0;
  scrubber().StartVerification();
  Run(std::chrono::seconds(5));
  EXPECT_EQ(Shown().state(), v1::Integrity::DAMAGED);
  EXPECT_EQ(Shown().finished().damage(), "bad block");
  Run(std::chrono::hours(2), 7200);
  EXPECT_LT(platter_.read.size(), 50U);
  platter_.bad_part = -1;
  Run(std::chrono::minutes(11));
  EXPECT_EQ(Shown().state(), v1::Integrity::INTACT);
  EXPECT_TRUE(platter_.damage.ok());
}

TEST_F(ScrubberTest, FailuresThatKeepReturningAreDamageForAnHour) {
  for (std::size_t i = 1; i <= Scrubber::kMaxFailures; ++i) {
    EXPECT_EQ(Shown().state(), v1::Integrity::INTACT);
    platter_.damage = DataLoss("a get failed");
    Run(std::chrono::minutes(1));
  }
  Run(std::chrono::minutes(50));
  EXPECT_EQ(Shown().state(), v1::Integrity::DAMAGED);
  EXPECT_TRUE(platter_.damage.ok()) << "compactions go on";
  Run(std::chrono::minutes(10));
  EXPECT_EQ(Shown().state(), v1::Integrity::INTACT);
}

TEST_F(ScrubberTest, AFailureRestartsARunningVerification) {
  scrubber().StartVerification();
  Run(std::chrono::milliseconds(500), 10);
  platter_.bad_part = 3;
  platter_.damage = DataLoss("a get failed");
  Run(std::chrono::seconds(3));
  EXPECT_EQ(Shown().state(), v1::Integrity::DAMAGED);
  EXPECT_EQ(Shown().finished().damage(), "bad block");
}

TEST_F(ScrubberTest, ARestartKeepsTheVerdictAndANewStoreResetsIt) {
  platter_.bad_part = 70;
  scrubber().StartVerification();
  Run(std::chrono::seconds(5));
  Restart();
  EXPECT_EQ(Shown().state(), v1::Integrity::DAMAGED);
  EXPECT_EQ(Shown().cause(), "bad block");
  Run(std::chrono::seconds(5));
  EXPECT_EQ(Shown().state(), v1::Integrity::DAMAGED);

  platter_ = {};
  ReplaceStore("g-2");
  EXPECT_EQ(Shown().state(), v1::Integrity::INTACT);
  EXPECT_FALSE(Shown().has_finished());
  Restart();
  EXPECT_EQ(Shown().state(), v1::Integrity::INTACT);
}

TEST_F(ScrubberTest, TheScrubIsEvenAndContinuesAfterARestart) {
  Run(4 * kDay, 2000);
  EXPECT_NEAR(static_cast<double>(platter_.read.size()), 51, 5);
  const int last = platter_.read.back();
  platter_.read.clear();
  Restart(std::chrono::hours(1));
  EXPECT_GE(Age(), 4 * kDay + std::chrono::minutes(59));
  Run(4 * kDay, 2000);
  EXPECT_GE(platter_.read.front(), last);
  EXPECT_LT(Age(), kDay + std::chrono::hours(2));
  EXPECT_EQ(Alert(AlertCode::kScrubOverdue), "");
}

TEST_F(ScrubberTest, TheScrubFindsDamageThatNobodyReads) {
  platter_.bad_part = 20;
  Run(3 * kDay, 1000);
  EXPECT_EQ(Shown().state(), v1::Integrity::DAMAGED);
}

TEST_F(ScrubberTest, AnOverduePassRaisesAnAlert) {
  platter_.read_error = Internal("no descriptors");
  Run(13 * kDay);
  EXPECT_EQ(Alert(AlertCode::kScrubOverdue), "");
  Run(2 * kDay);
  EXPECT_EQ(Shown().state(), v1::Integrity::INTACT);
  EXPECT_THAT(Alert(AlertCode::kScrubOverdue), ::testing::HasSubstr("orders-0"));
  platter_.read_error = OkStatus();
  scrubber().StartVerification();
  Run(std::chrono::minutes(2));
  EXPECT_EQ(Alert(AlertCode::kScrubOverdue), "");
}

TEST_F(ScrubberTest, AnIntervalOfZeroTurnsOffOnlyTheScrub) {
  options_.scrub_interval = {};
  Restart();
  Run(30 * kDay);
  EXPECT_THAT(platter_.read, ::testing::IsEmpty());
  EXPECT_EQ(Alert(AlertCode::kScrubOverdue), "");
  platter_.bad_part = 0;
  platter_.damage = DataLoss("a get failed");
  Run(std::chrono::seconds(5));
  EXPECT_EQ(Shown().state(), v1::Integrity::DAMAGED);
}

TEST_F(ScrubberTest, ToleratesAWrongClockAndABrokenFile) {
  Run(std::chrono::hours(10));
  Restart({}, -365 * kDay);
  EXPECT_GT(Age(), std::chrono::hours(8));
  EXPECT_LE(Age(), std::chrono::hours(11));

  const std::string whole = *ReadWhole(world_.disk("n"), kScrubFile);
  for (std::size_t at = 0; at < whole.size(); ++at) {
    world_.disk("n").FlipBit(kScrubFile, at, 1);
    EXPECT_FALSE(ReadScrubRecord(world_.disk("n"), {})) << at;
    world_.disk("n").Poke(kScrubFile, whole.substr(0, at));
    EXPECT_FALSE(ReadScrubRecord(world_.disk("n"), {})) << at;
    world_.disk("n").Poke(kScrubFile, whole);
  }
  world_.disk("n").Poke(kScrubFile, "ETSC");
  Restart();
  EXPECT_EQ(Age(), Duration::zero());
}

}  // namespace
}  // namespace etalon::storage

// Holds back a table chunk at the target's leader until its entry would commit and apply without
// delay, since client writes would queue behind it. Safety does not depend on this.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "storage/node/tables/copy_times.h"
#include "storage/node/tables/ingest_order.h"
#include "storage/node/tables/table_fetcher.h"
#include "storage/node/tables/table_files.h"

namespace etalon::storage {

class TableIntake {
 public:
  struct Follower {
    NodeName name;
    bool voter = false;
    bool available = false;  // It responds, and has space.
  };

  // The references must outlive the instance.
  TableIntake(const TableContext& context, NodeName self, TableFiles& files, TableFetcher& fetcher)
      : context_(context), self_(std::move(self)), files_(files), fetcher_(fetcher) {}

  // Its argument is false if the chunk has waited in vain.
  using Then = UniqueFunction<void(bool ready)>;
  // Calls of Then, which the owner makes.
  using Released = std::vector<std::pair<Then, bool>>;

  // `from` has the file. While there are too many chunks it drops this one, which the source sends
  // again. A repeated chunk replaces the earlier one. `rate` is as in v1::LoggedTable.
  void Add(const TransferId& transfer, const v1::TableFile& table, std::uint64_t rate,
           const NodeName& from, Then then);
  void OnStaged(const NodeName& follower, std::uint64_t id);
  // Sends the requests that are due, and releases the chunks that wait no longer.
  Released Advance(const std::vector<Follower>& followers, IngestOrder& order);
  Released ReleaseAll();
  bool empty() const { return chunks_.empty(); }
  // The replica that delays the tables, or empty.
  NodeName SlowReplica() const { return copy_times_.Slowest(context_.Now()); }

 private:
  struct Chunk {
    NodeName from;
    TransferId transfer;
    Then then;
    v1::LoggedTable file;
    SteadyTime added_at;
    SteadyTime expires;
    std::optional<SteadyTime> held_at;  // Since when this replica has the file.
    SteadyTime ask_at = SteadyTime::min();
    std::set<NodeName> staged;
    std::optional<SteadyTime> majority_at;
  };

  void NoteStragglers(const Chunk& chunk, const std::vector<Follower>& followers);
  std::uint64_t RateOfAllSources() const;
  bool Stage(Chunk& chunk, const std::vector<Follower>& followers);

  const TableContext context_;
  const NodeName self_;
  TableFiles& files_;
  TableFetcher& fetcher_;
  std::map<std::uint64_t, Chunk> chunks_;  // By the ID of the table.
  CopyTimes copy_times_;
};

}  // namespace etalon::storage

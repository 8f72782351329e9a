// Holds back a table chunk at the target's leader until its entry would commit and apply without
// delay, since client writes would queue behind it. Safety does not depend on this.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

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
  TableIntake(const TableContext& context, TableFiles& files, TableFetcher& fetcher)
      : context_(context), files_(files), fetcher_(fetcher) {}

  // Takes a message with a table chunk. It may drop it, since the source sends it again.
  void Add(const NodeName& from, v1::TransferMessage message);
  void OnStaged(const NodeName& follower, std::uint64_t id);
  // Sends the requests that are due, and returns the messages that wait no longer.
  std::vector<v1::TransferMessage> Advance(const std::vector<Follower>& followers,
                                           IngestOrder& order);
  void Clear() { chunks_.clear(); }
  bool empty() const { return chunks_.empty(); }

 private:
  struct Chunk {
    NodeName from;
    v1::TransferMessage message;
    v1::LoggedTable file;
    SteadyTime expires;
    SteadyTime ask_at = SteadyTime::min();
    std::set<NodeName> staged;
    std::optional<SteadyTime> majority_at;
  };

  bool Stage(Chunk& chunk, const std::vector<Follower>& followers);

  const TableContext context_;
  TableFiles& files_;
  TableFetcher& fetcher_;
  std::map<std::uint64_t, Chunk> chunks_;  // By the ID of the table.
};

}  // namespace etalon::storage

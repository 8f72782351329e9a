// What each shard has committed, entry by entry, over a whole run. Holds as long as no shard loses
// a majority of its disks.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "env/transport.h"
#include "storage/node/shard.h"

namespace etalon::sim {

class LogWatch {
 public:
  // To be called when a replica has applied something; `before` is what it had applied until then,
  // 0 if it was not seen yet. What is violated; empty: nothing. Violations are
  // * an entry that has another term than when somebody applied it before;
  // * a term that two replicas lead.
  std::string Check(int shard, const NodeName& name, const storage::Shard& now, LogIndex before);

 private:
  struct Committed {
    std::vector<Term> terms;           // by index; 0: nobody was seen to apply it
    std::map<Term, NodeName> leaders;  // that have applied an entry of their term
  };

  std::map<int, Committed> shards_;
};

}  // namespace etalon::sim

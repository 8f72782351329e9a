// A directory of this machine as a disk that loses power.
//
// preload.cc, loaded into the process that works there, writes down what it does to the files.
// After its death the same is done to a sim::Platter, and when the power goes the files are made to
// hold what is left there. What that may take: see env/sim/platter.h. A call that was under way
// is part of it: the last write may be torn, a rename is all or nothing.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "common/random.h"
#include "common/status.h"
#include "env/sim/platter.h"
#include "tests/powercut/journal.h"

namespace etalon::powercut {

class CutDisk {
 public:
  // Makes the directory. Its path is absolute and has no links; beside it stands the journal.
  explicit CutDisk(std::string root);

  const std::string& root() const { return root_; }

  // The process that worked here is dead; all that it wrote is there. INTERNAL: the files are not
  // what the journal says, so preload.cc has missed a call and this test proves nothing.
  Status OnDeath();
  // After OnDeath: takes what no process has flushed, in whichever life it was written.
  void LosePower(Random& random);

  // Renames, links and removals of files so far, by what they did: "rename log/#.seg.new", with #
  // for any name with a number.
  const std::map<std::string, std::uint64_t>& done() const { return done_; }
  const sim::Platter& platter() const { return platter_; }

 private:
  void Replay();
  void Replay(const Header& header, const std::string& path, std::string bytes);
  void Count(std::string_view what, const std::string& path);
  Status Compare() const;
  void Restore();

  const std::string root_;
  sim::Platter platter_;
  std::map<std::uint64_t, sim::Platter::FileRef> files_;  // by inode number
  std::map<std::string, std::uint64_t> done_;
};

}  // namespace etalon::powercut

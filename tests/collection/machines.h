// Storages as if each had a machine of its own that can go bad: its disk is full, its disk hangs,
// sectors are unreadable, its network is cut.
#pragma once

#include <cstdint>
#include <string>

#include "env/posix/testing/temp_dir.h"
#include "tests/collection/collection.h"

namespace etalon::e2e {

// To be called first of all in main(). With the rights for it (root), the program begins anew in
// namespaces of its own. There networks can be cut, nobody else sees its ports and rules, and no
// process is left when it ends, whatever ends it.
void EnterNamespaces(char** argv);
// SIGINT or SIGTERM came: the program should end in its own time. Set up by EnterNamespaces.
bool Interrupted();

class Machines {
 public:
  Machines();

  // For Collection::SetBinDir.
  const std::string& bin_dir() const { return bin_.path(); }

  // `disk`: as Collection::DiskOf says.
  static void SetFull(const std::string& disk, bool full);
  static void SetHung(const std::string& disk, bool hung);
  // Reads of these bytes of a file on that disk fail with EIO, until HealReads. The storage may
  // still have them in its own cache.
  static void FailReads(const std::string& disk, const std::string& file, std::uint64_t offset,
                        std::uint64_t size = 512);
  static void HealReads(const std::string& disk);

  // Whether this program is in namespaces of its own, and the packet filter is installed.
  static bool CanCut();
  // Nothing that the storage sends arrives, and nothing reaches its port. What others still have to
  // send over connections that it opened does, and gets no answer.
  static void SetCut(const Process& storage, bool cut);

 private:
  TempDir bin_;
};

}  // namespace etalon::e2e

// Which entries a log holds, their terms and kinds, and where they are in the segments.
//
// It stores nothing for a single entry, so its size hardly grows with the log: about 24 bytes for
// each MiB, for each term and for each membership change. It does no I/O.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>

#include "engine/consensus/types.h"
#include "engine/log/format.h"

namespace etalon::log {

// Adjacent records of one segment whose entries are consecutive. The entries from the next extent's
// `first` on have been replaced.
struct Extent {
  LogIndex first;
  Position start;
  std::uint32_t bytes = 0;
  // False for a whole segment that recovery skipped. The kinds of its entries are not known yet.
  bool scanned = true;
};

class Directory {
 public:
  // An extent is read at once. Only one with a single record or an unscanned one is larger.
  static constexpr std::uint32_t kExtentBytes = 1U << 20U;

  // Empties the log, which then continues after the entry `base` of that term.
  void Reset(LogIndex base, Term term);
  // Adds the entries of one record. They replace the log from the first of them on, which must be
  // in (base(), last() + 1].
  void Add(std::span<const consensus::Entry> entries, Position record, std::uint32_t record_bytes);
  // Adds the entries in (last(), up_to], which have the term of last(), as one unscanned extent.
  void AddUnscanned(LogIndex up_to, Position start, std::uint32_t bytes);
  // Replaces an unscanned extent with the extents of `scanned`, which begins with the same entry.
  void Resolve(const Directory& scanned);
  // Forgets the entries in the segments below `segment`.
  void DropBelow(std::uint32_t segment);

  LogIndex base() const { return base_; }
  LogIndex last() const { return last_; }
  bool Contains(LogIndex index) const { return index > base_ && index <= last_; }
  // For an index in [base(), last()].
  std::optional<Term> TermAt(LogIndex index) const;
  // The last entry in the segments below `segment`, or base() if there is none.
  LogIndex LastBelow(std::uint32_t segment) const;
  // The first entry of the newest unscanned extent.
  std::optional<LogIndex> NewestUnscanned() const;

  // These require Contains(index), and KindAt also a scanned extent.
  consensus::EntryKind KindAt(LogIndex index) const;
  const Extent& ExtentOf(LogIndex index) const { return *Find(index); }
  LogIndex LastInExtentOf(LogIndex index) const;

 private:
  std::deque<Extent>::const_iterator Find(LogIndex index) const;

  LogIndex base_;
  LogIndex last_;
  std::deque<Extent> extents_;
  std::map<LogIndex, Term> terms_{{LogIndex(), Term()}};  // By the first index of each term.
  std::set<LogIndex> member_changes_;
};

}  // namespace etalon::log

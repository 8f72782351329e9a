// Peers whose messages are carried by hand. Their log is in memory, and what is durable is the
// test's choice.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/consensus/consensus.h"

namespace etalon::consensus {

struct Record {
  Term term;
  EntryKind kind;
  std::string data;
};

// Entries (base, base + size], and the hard state: what one disk holds.
struct Tape {
  LogIndex base{1};
  Term base_term{1};
  std::deque<Record> records;
  HardState hard{Term(1), MemberId(), LogIndex(1)};

  LogIndex Last() const { return LogIndex(base.value() + records.size()); }
  const Record& At(LogIndex i) const { return records[i.value() - base.value() - 1]; }
};

// A Persist that owns its entries.
struct Write {
  std::uint64_t number = 0;
  bool sync = false;
  std::optional<HardState> hard;
  std::optional<Snapshot> snapshot;
  LogIndex first;
  std::vector<Record> records;

  void To(Tape* tape) const {
    if (snapshot) *tape = {snapshot->index, snapshot->term, {}, tape->hard};
    if (!records.empty()) {
      tape->records.resize(first.value() - tape->base.value() - 1);
      tape->records.insert(tape->records.end(), records.begin(), records.end());
    }
    if (hard) tape->hard = *hard;
  }
};

class MemoryLog final : public Log {
 public:
  Tape tape;                   // as appended
  std::vector<Write> written;  // all Persists of this life
  std::optional<Snapshot> snapshot;

  LogIndex First() const override { return tape.base.Next(); }
  LogIndex Last() const override { return tape.Last(); }
  std::optional<Term> TermAt(LogIndex i) const override {
    if (i == tape.base) return tape.base_term;
    if (i < tape.base || i > tape.Last()) return std::nullopt;
    return tape.At(i).term;
  }
  Answer Read(LogIndex low, LogIndex high, std::uint64_t max_bytes, bool with_data, bool,
              std::vector<Entry>* out) override {
    if (low <= tape.base) return Answer::kCompacted;
    if (high.value() > tape.Last().value() + 1) return Answer::kAbsent;
    for (std::uint64_t size = 0; low < high; low = low.Next()) {
      const Record& r = tape.At(low);
      if (!out->empty() && (size += r.data.size()) > max_bytes) break;
      out->push_back(
          {low, r.term, r.kind, with_data ? std::string_view(r.data) : std::string_view()});
    }
    return Answer::kOk;
  }
  std::optional<Snapshot> SnapshotFor(MemberId, LogIndex) override { return snapshot; }
  void Append(const Persist& p) override {
    Write write{p.number, p.sync, p.hard_state, p.snapshot, LogIndex(), {}};
    for (const Entry& e : p.entries) {
      if (!write.first) write.first = e.index;
      write.records.push_back({e.term, e.kind, std::string(e.data)});
    }
    write.To(&tape);
    written.push_back(std::move(write));
  }
  void Warn(std::string_view) override {}
};

struct Letter {
  MemberId from;
  MemberId to;
  std::uint32_t kind;
  std::string bytes;
};

class Peer {
 public:
  explicit Peer(std::uint64_t number) : id(number) {}

  void Start(Members as_of_applied, LogIndex applied_index = LogIndex(1),
             std::uint64_t holdoff = 10) {
    members = std::move(as_of_applied);
    applied = applied_index;
    Options o;
    o.id = id;
    o.applied = applied;
    o.hard_state = log.tape.hard;
    o.members = members;
    o.life = ++life;
    o.vote_holdoff_ticks = holdoff;
    log.written.clear();
    c.emplace(o, log);
  }
  void Tick(int times = 1) {
    while (times-- > 0) c->Tick();
  }
  bool leads() const { return c->GetStatus().role == Role::kLeader; }
  Term term() const { return c->GetStatus().term; }

  const MemberId id;
  std::uint64_t life = 0;
  MemoryLog log;
  Members members;
  LogIndex applied;
  std::string context;
  std::vector<ReadState> reads;
  std::vector<Offer> offers;
  std::optional<Consensus> c;
};

// Peers 1 to n, and the letters between them.
class Post {
 public:
  explicit Post(std::uint64_t n) {
    for (std::uint64_t i = 1; i <= n; ++i) peers.emplace_back(std::make_unique<Peer>(i));
  }
  Peer& At(std::uint64_t number) { return *peers[number - 1]; }

  static Members Voters(std::initializer_list<std::uint64_t> ids) {
    Members m;
    for (std::uint64_t id : ids) m.voters.emplace_back(id);
    return m;
  }
  void StartAll() {
    Members all;
    for (auto& p : peers) all.voters.push_back(p->id);
    for (auto& p : peers) p->Start(all);
  }

  // Everything is durable and applied at once.
  void Collect(Peer& p) {
    while (const Output* out = p.c->Take()) {
      for (const Message& m : out->send)
        letters.push_back({p.id, m.to, m.kind, std::string(m.bytes)});
      for (const ReadState& r : out->reads) p.reads.push_back(r);
      for (const Entry& e : out->committed) {
        if (e.kind == EntryKind::kMembers) {
          MembersChange change = p.c->ApplyMembers(e);
          p.members = std::move(change.members);
          p.context = std::move(change.context);
        }
        p.applied = e.index;
      }
      if (!out->committed.empty()) p.c->Applied(p.applied);
      const std::uint64_t number = out->number;
      const bool restored = out->restored;
      if (number != 0) p.c->Durable(number);
      if (restored) {
        p.applied = p.log.tape.base;
        p.c->Applied(p.applied);
      }
    }
  }
  using Filter = std::function<bool(const Letter&)>;
  static bool All(const Letter&) { return true; }
  // Carries what the filter lets through, until nothing is left; the rest stays in `letters`.
  void Carry(const Filter& lets_through = All) {
    for (;;) {
      for (auto& p : peers) {
        if (p->c) Collect(*p);
      }
      const auto next = std::find_if(letters.begin(), letters.end(), lets_through);
      if (next == letters.end()) return;
      const Letter letter = std::move(*next);
      letters.erase(next);
      Peer& to = At(letter.to.value());
      if (!to.c) continue;
      if (auto offer = to.c->Step(letter.bytes)) to.offers.push_back(*std::move(offer));
    }
  }
  static Filter Between(std::initializer_list<std::uint64_t> ids) {
    return [set = std::vector<std::uint64_t>(ids)](const Letter& l) {
      const auto in = [&](MemberId id) {
        return std::count(set.begin(), set.end(), id.value()) != 0;
      };
      return in(l.from) && in(l.to);
    };
  }
  // Makes a peer lead while all others are reachable and long without a leader.
  void Elect(std::uint64_t number) {
    for (auto& p : peers) {
      if (p->c && p->id.value() != number) p->Tick(9);
    }
    At(number).Tick(10);
    Carry();
    for (int i = 0; i < 40 && !At(number).leads(); ++i) {
      At(number).Tick();
      Carry();
    }
    ASSERT_TRUE(At(number).leads());
  }

  std::vector<std::unique_ptr<Peer>> peers;
  std::deque<Letter> letters;
};

}  // namespace etalon::consensus

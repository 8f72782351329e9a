#include "tests/powercut/story.h"

#include <poll.h>

#include <algorithm>
#include <utility>

#include "proto/wire.h"

namespace etalon::powercut {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr char kTest[] = "test";  // our name among the nodes
constexpr std::uint64_t kClients = 4;
constexpr std::uint32_t kBuckets = 4;
constexpr milliseconds kAskAgain{2};
// Of an administrative question; it or the answer may be lost where the socket is full.
constexpr milliseconds kAnswer{500};
// For what takes less than a second on a machine that has nothing else to do.
constexpr seconds kPatience{120};
// Acknowledged writes after which the log does not reach back to the first of them.
constexpr std::uint64_t kLogForgets = 300;

v1::FormRequest FormOf(const std::string& replica, std::uint64_t member) {
  v1::FormRequest form;
  form.set_collection(kCollection.value());
  form.set_shard(kShard.value());
  v1::MemberInfo& self = *form.add_members();
  self.set_name(replica);
  self.set_member(member);
  v1::BucketRange& range = *form.add_ranges();
  range.set_last(kBuckets - 1);
  v1::Topology& topology = *form.mutable_topology();
  topology.set_version(1);
  topology.set_collection(kCollection.value());
  topology.set_bucket_count(kBuckets);
  topology.set_complete(true);
  v1::Space& space = *topology.add_spaces();
  space.set_name(kSpace);
  space.set_number(1);
  v1::ShardInfo& shard = *topology.add_shards();
  shard.set_name("shard");
  shard.set_uid(kShard.value());
  shard.set_state(v1::SHARD_NORMAL);
  form.mutable_settings()->set_version(1);
  form.mutable_settings()->set_mode(v1::REBALANCER_DISABLED);
  return form;
}

}  // namespace

Story::Story(const std::string& dir, std::uint64_t seed, bool disks_lie)
    : disks_lie_(disks_lie), random_(seed), voter_(dir, "voter"), learner_(dir, "learner") {
  for (std::uint64_t i = 0; i < kClients; ++i) clients_.push_back({Writer(i + 1, random_.Fork())});
}

Status Story::Run(int cuts) {
  Await("the shard is formed", [this] { return FormShard(); });
  Await("it has a learner", [this] { return AddLearner(); });
  while (cuts_ < cuts && failure_.ok())
    Await("the next cut", [this, before = cuts_] { return cuts_ > before; });
  quiet_ = true;
  Await("both replicas run", [this] { return voter_.for_good && learner_.for_good; });
  stopping_ = true;
  Await("all writes are answered", [this] {
    return std::all_of(clients_.begin(), clients_.end(),
                       [](const Client& client) { return client.writer.idle(); });
  });
  Await("both replicas hold the same", [this] { return HoldTheSame(); });
  return failure_;
}

void Story::Await(const std::string& what, const std::function<bool()>& condition) {
  const auto end = Clock::now() + kPatience;
  while (failure_.ok() && !condition()) {
    Turn();
    if (Clock::now() > end)
      Fail(Internal("waited in vain until " + what + "; the voter says:\n" + voter_.process.Log() +
                    "\nthe learner:\n" + learner_.process.Log()));
  }
}

void Story::Fail(const Status& status) {
  if (failure_.ok()) failure_ = status;
}

std::uint64_t Story::acknowledged() const {
  std::uint64_t sum = 0;
  for (const Client& client : clients_) sum += client.writer.acknowledged();
  return sum;
}

// ---- processes ----------------------------------------------------------------------------------

void Story::Turn() {
  for (Replica* replica : {&voter_, &learner_}) {
    if (!replica->up && acknowledged() >= replica->start_at) Start(*replica);
  }
  pollfd sockets[] = {{voter_.process.socket(), POLLIN, 0}, {learner_.process.socket(), POLLIN, 0}};
  ::poll(sockets, 2, 1);
  for (Replica* replica : {&voter_, &learner_}) {
    while (const auto message = replica->process.Receive()) Route(*replica, *message);
    if (replica->up && !replica->process.runs()) OnEnd(*replica);
  }
  if (Clock::now() < ask_again_) return;
  ask_again_ = Clock::now() + kAskAgain;
  for (std::uint64_t i = 0; i < kClients; ++i) {
    if (!clients_[i].waits) Call(i);
  }
  v1::NodeMessage ping;
  ping.mutable_ping();
  if (!leads_) Send(voter_, std::move(ping));
}

void Story::Start(Replica& replica) {
  replica.up = true;
  replica.for_good = quiet_;
  replica.process.Start(quiet_ ? 0 : NextCut(), disks_lie_);
}

// A start takes about a hundred calls, which are as interesting as the thousands after them.
std::uint64_t Story::NextCut() {
  if (disks_lie_) return 2 * random_.Between(100, 400);  // when clients write, and behind a flush
  return random_.Chance(1, 2) ? random_.Between(1, 150) : random_.Between(150, 2000);
}

void Story::OnEnd(Replica& replica) {
  replica.up = false;
  if (!replica.process.was_killed()) {
    return Fail(Internal("the " + replica.process.name() + " ended with " +
                         replica.process.exit_reason() +
                         ". Its log, newest line first: " + replica.process.Log()));
  }
  ++deaths_;
  Fail(replica.disk.OnDeath());
  // Else the next life finds what this one did not flush, and has to flush it before it counts.
  if (!random_.Chance(1, 4)) {
    ++cuts_;
    replica.disk.LosePower(random_);
  }
  if (&replica == &learner_) {
    if (random_.Chance(1, 3) && !quiet_) replica.start_at = acknowledged() + kLogForgets;
    return;
  }
  leads_ = false;
  for (Client& client : clients_) {
    client.waits = false;
    client.writer.OnPowerCut();
  }
}

// ---- messages -----------------------------------------------------------------------------------

void Story::Route(Replica& from, const Message& message) {
  if (message.peer != kTest) {
    Replica& to = message.peer == voter_.process.name() ? voter_ : learner_;
    return to.process.Send({from.process.name(), message.bytes});
  }
  v1::NodeMessage parsed;
  if (!parsed.ParseFromString(message.bytes)) return Fail(Internal("a malformed message"));
  OnMessage(parsed);
}

void Story::OnMessage(const v1::NodeMessage& message) {
  if (message.has_admin_reply() && message.admin_reply().id() == question_)
    answer_ = message.admin_reply().response();
  if (message.has_pong() && message.pong().leader() && !std::exchange(leads_, true)) {
    if (message.pong().term() <= term_)
      Fail(DataLoss("the voter leads again in term " + std::to_string(message.pong().term())));
    term_ = message.pong().term();
  }
  v1::ReplyFrame frame;
  if (!frame.ParseFromString(message.reply_frame())) Fail(Internal("a malformed frame"));
  for (const std::string& bytes : frame.replies()) {
    v1::CallReply reply;
    if (!reply.ParseFromString(bytes)) return Fail(Internal("a malformed reply"));
    Client& client = clients_.at(reply.id());
    client.waits = false;
    const Status status = FromProto(reply.status());
    if (Writer::NotNow(status)) continue;
    Fail(client.writer.Take(status, reply.result()));
    Call(reply.id());
  }
}

void Story::Send(Replica& to, v1::NodeMessage message) {
  message.set_collection(kCollection.value());
  to.process.Send({kTest, message.SerializeAsString()});
}

void Story::Call(std::uint64_t number) {
  Client& client = clients_[number];
  if (!voter_.process.runs() || (stopping_ && client.writer.idle())) return;
  client.waits = true;
  v1::Call call = client.writer.Next();
  call.set_id(number);
  v1::CallFrame frame;
  frame.set_topology_version(1);
  frame.add_calls(call.SerializeAsString());
  v1::NodeMessage message;
  message.set_call_frame(frame.SerializeAsString());
  Send(voter_, std::move(message));
}

std::optional<v1::AdminResponse> Story::Ask(Replica& replica, const v1::AdminRequest& request) {
  if (!replica.process.runs()) return std::nullopt;
  v1::NodeMessage message;
  message.mutable_admin_call()->set_id(++question_);
  *message.mutable_admin_call()->mutable_request() = request;
  Send(replica, std::move(message));
  answer_.reset();
  const int before = deaths_;
  const auto end = Clock::now() + kAnswer;
  while (!answer_ && failure_.ok() && deaths_ == before && Clock::now() < end) Turn();
  return std::exchange(answer_, std::nullopt);
}

// ---- what an operator does ----------------------------------------------------------------------

bool Story::FormShard() {
  v1::AdminRequest request;
  request.mutable_info();
  const auto info = Ask(voter_, request);
  if (!info || info->info().member() == 0) return false;
  *request.mutable_form() = FormOf(voter_.process.name(), info->info().member());
  const auto formed = Ask(voter_, request);
  return formed && formed->status().code() == 0;
}

bool Story::AddLearner() {
  v1::AdminRequest request;
  request.mutable_info();
  const auto info = Ask(learner_, request);
  if (!info || info->info().member() == 0) return false;
  request.mutable_change_members()->set_kind(v1::ChangeMembersRequest::ADD_LEARNER);
  request.mutable_change_members()->set_member(info->info().member());
  request.mutable_change_members()->set_name(learner_.process.name());
  const auto added = Ask(voter_, request);
  return added && added->status().code() == 0;
}

// 0: no answer.
std::uint64_t Story::AppliedBy(Replica& replica) {
  v1::AdminRequest request;
  request.mutable_info();
  const auto answer = Ask(replica, request);
  return answer ? answer->info().applied_index() : 0;
}

bool Story::HoldTheSame() {
  const std::uint64_t applied = AppliedBy(learner_);
  if (applied == 0 || applied != AppliedBy(voter_)) return false;
  v1::AdminRequest request;
  request.mutable_checksum();
  const auto voters = Ask(voter_, request);
  if (!voters || !voters->has_checksum()) return false;
  const v1::ChecksumResponse& expected = voters->checksum();
  const auto learners = Ask(learner_, request);
  if (!learners || !learners->has_checksum()) return false;
  const v1::ChecksumResponse& found = learners->checksum();
  if (found.applied_index() != expected.applied_index()) return false;
  if (found.checksum() != expected.checksum() || found.records() != expected.records())
    Fail(Internal("at one index the replicas hold different records"));
  return true;
}

}  // namespace etalon::powercut

#include "sim/workloads/sessions.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "sim/checkers/expected_records.h"
#include "sim/workloads/answers.h"
#include "sim/workloads/questions.h"

namespace etalon::sim {
namespace {

constexpr std::uint64_t kSessionsClient = 0x5e55;
constexpr std::chrono::milliseconds kSessionTimeout{2000};

std::string SessionPut(const v1::Expiry& expiry) {
  v1::MutateArgs args;
  v1::Change& change = *args.add_changes();
  change.set_space(kLoginSpace);
  change.set_key("s");
  change.set_put("v");
  *change.mutable_expiry() = expiry;
  return args.SerializeAsString();
}

}  // namespace

UnixTime Sessions::TrueTime() const {
  return SimClock::kWallStart +
         std::chrono::floor<UnixTime::duration>(collection_.world().now().time_since_epoch());
}

void Sessions::Start() {
  stopping_ = false;
  WriteOne();
}

void Sessions::AllowLateStart() {
  for (Session& session : sessions_) {
    if (session.latest != session.earliest) session.latest = TrueTime();
  }
}

void Sessions::WriteOne() {
  if (stopping_) return;
  Random& random = collection_.world().random();
  collection_.world().After(random.Between(Duration::zero(), Duration(kSessionTimeout / 2)),
                            [this] { WriteOne(); });
  const std::chrono::milliseconds ttl =
      random.Chance(1, 4) ? std::chrono::seconds(10) : std::chrono::minutes(4 + random.Below(60));
  const UnixTime now = std::chrono::floor<std::chrono::milliseconds>(TrueTime());
  Session session{"session-" + std::to_string(++sequence_), ttl, now, {}};
  v1::Expiry expiry;
  switch (random.Below(4)) {
    case 0:
      return Renew(session);
    case 1:
      session.latest = now;
      expiry.set_at_millis(UnixMillis(now + ttl));
      break;
    default:
      expiry.set_ttl_millis(static_cast<std::uint64_t>(ttl.count()));
  }
  Send(std::move(session), "mutate", SessionPut(expiry), "");
}

// A function gives the TTL to a record that has none.
void Sessions::Renew(const Session& session) {
  v1::Expiry never;
  never.set_never(true);
  ++in_flight_;
  v1::ClientRequest request = CallOf(session.key, "mutate", SessionPut(never), kSessionTimeout);
  RequestIdOf(request).set_client(kSessionsClient);
  RequestIdOf(request).set_sequence(++sequence_);
  Call(request, [this, session](const v1::ClientResponse& response) {
    --in_flight_;
    if (!StatusOf(response).ok()) return;
    Send(session, "logins.renew",
         fmt::format(R"({{"key":[115],"millis":{}}})", session.ttl.count()), "true");
  });
}

void Sessions::Send(Session session, const std::string& function, const std::string& args,
                    const std::string& result) {
  v1::ClientRequest request = CallOf(session.key, function, args, kSessionTimeout);
  RequestIdOf(request).set_client(kSessionsClient);
  RequestIdOf(request).set_sequence(++sequence_);
  ++in_flight_;
  Call(request, [this, session = std::move(session), result,
                 round = round_](const v1::ClientResponse& response) mutable {
    --in_flight_;
    if (!StatusOf(response).ok()) {
      ++unknown_;
      return;
    }
    ++acknowledged_;
    if (response.call().result() != result) Fail(session.key + " was absent right after its put");
    if (session.latest == UnixTime()) session.latest = TrueTime();
    if (round == round_) sessions_.push_back(std::move(session));
  });
}

void Sessions::Call(const v1::ClientRequest& request, const Collection::ClientDone& done,
                    int raises) {
  collection_.Call(request, [this, request, done, raises](const v1::ClientResponse& response) {
    if (raises == 0 || StatusOf(response).reason() != Reason::kRequestExpired)
      return done(response);
    Call(request, done, raises - 1);
  });
}

void Sessions::Check(const Session& session, const v1::GetResult& seen) {
  const auto seconds = [](auto span) { return std::chrono::floor<std::chrono::seconds>(span); };
  const auto earliest = session.earliest + session.ttl - seconds(tolerance_);
  const auto latest = session.latest + session.ttl + seconds(tolerance_);
  if (!seen.found()) {
    if (earliest <= TrueTime() + seconds(tolerance_)) return;
    return Fail(
        fmt::format("{} is gone {} s early", session.key, seconds(earliest - TrueTime()).count()));
  }
  const UnixTime expiry = FromUnixMillis(seen.expires_at_millis());
  if (expiry < earliest || expiry > latest || latest < TrueTime() - seconds(tolerance_)) {
    Fail(fmt::format("{} has a TTL of {} s, and lives for {} s", session.key,
                     seconds(session.ttl).count(),
                     seconds(std::max(expiry, TrueTime()) - session.earliest).count()));
  }
}

bool Sessions::Verify(Duration limit) {
  v1::GetArgs args;
  args.set_space(kLoginSpace);
  args.set_key("s");
  if (sessions_.empty()) Fail("no session was acknowledged");
  for (const Session& session : sessions_) {
    std::optional<v1::ClientResponse> response;
    // A stream may break at any time.
    for (int tries = 0; tries < 3 && !(response && StatusOf(*response).ok()); ++tries) {
      response = collection_.AskRouter(
          collection_.AnyRouter(),
          CallOf(session.key, "get", args.SerializeAsString(), kSessionTimeout), limit);
    }
    v1::GetResult seen;
    if (!response || !StatusOf(*response).ok() ||
        !seen.ParseFromString(response->call().result())) {
      Fail(session.key + " cannot be read");
      break;
    }
    ++reads_;
    Check(session, seen);
  }
  return failures().empty();
}

}  // namespace etalon::sim

#include "operator/plan/actions.h"

#include <fmt/format.h>

#include "operator/plan/conditions.h"

namespace etalon::controller {
namespace {

std::string_view Verb(v1::ChangeMembersRequest::Kind kind) {
  switch (kind) {
    case v1::ChangeMembersRequest::ADD_LEARNER:
      return "add learner";
    case v1::ChangeMembersRequest::PROMOTE:
      return "promote";
    case v1::ChangeMembersRequest::REMOVE:
    case v1::ChangeMembersRequest_Kind_ChangeMembersRequest_Kind_INT_MIN_SENTINEL_DO_NOT_USE_:
    case v1::ChangeMembersRequest_Kind_ChangeMembersRequest_Kind_INT_MAX_SENTINEL_DO_NOT_USE_:
      break;
  }
  return "remove member";
}

struct KeyOf {
  std::string operator()(const Adopt& a) const {
    return "adopt collection " + ToHex(a.collection.value());
  }
  std::string operator()(const StartStorage& a) const { return "start storage " + a.name; }
  std::string operator()(const StopStorage& a) const { return "stop storage " + a.name; }
  std::string operator()(const StopShard& a) const { return "stop " + a.name; }
  std::string operator()(const ReplaceDisk& a) const { return "replace disk of " + a.name; }
  std::string operator()(const StartRouter& a) const { return "start router " + a.name; }
  std::string operator()(const RestartRouter& a) const {
    return fmt::format("restart router {} with topology {}", a.name, a.version);
  }
  std::string operator()(const StopRouter& a) const { return "stop router " + a.name; }
  std::string operator()(const SetRouters& a) const {
    return fmt::format("run {} with topology {}", Counted(a.replicas, "router"), a.version);
  }
  std::string operator()(const RestartStorage& a) const { return "restart storage " + a.name; }
  std::string operator()(const Declare& a) const { return "declare " + a.object; }
  std::string operator()(const CreateTopology& a) const {
    return fmt::format("create topology {}", a.topology.version());
  }
  std::string operator()(const CreateSettings& a) const {
    return fmt::format("create settings {}", a.settings.version());
  }
  std::string operator()(const CreateForm& a) const {
    return "record bootstrap of shard " + ToHex(a.form.shard());
  }
  std::string operator()(const CompactForm& a) const {
    return "record members of shard " + ToHex(a.form.shard());
  }
  std::string operator()(const PushTopology& a) const {
    return fmt::format("push topology {} to router {}", a.version, a.router);
  }
  std::string operator()(const ApplyTopology& a) const {
    return fmt::format("apply topology {}", a.version);
  }
  std::string operator()(const ApplyAddresses& a) const {
    return fmt::format("apply the addresses of topology {}", a.topology.version());
  }
  std::string operator()(const ApplySettings& a) const {
    return fmt::format("apply settings {} to shard {}", a.version, ToHex(a.shard.value()));
  }
  std::string operator()(const CheckFunctions&) const { return "check stored functions"; }
  std::string operator()(const FetchFunctions& a) const {
    if (a.restored) return "fetch the backup's stored functions";
    return fmt::format("fetch version {} of the stored functions", a.version);
  }
  std::string operator()(const RecordVolumeSize&) const { return "grow the volumes"; }
  std::string operator()(const RecordRestore&) const { return "record the restore"; }
  std::string operator()(const StartRestore& a) const {
    return fmt::format("start attempt {} of restore {}", a.attempt + 1, a.digest);
  }
  std::string operator()(const StopRestore&) const { return "stop the restore"; }
  std::string operator()(const StartArchiver&) const { return "start the archiver"; }
  std::string operator()(const StopArchiver&) const { return "stop the archiver"; }
  std::string operator()(const StartBase&) const { return "start a base backup"; }
  std::string operator()(const StopBase&) const { return "remove the run of the base backup"; }
  std::string operator()(const Form& a) const {
    return "bootstrap shard " + ToHex(a.shard.value());
  }
  std::string operator()(const ChangeMember& a) const {
    return fmt::format("{} {} of {} in shard {}", Verb(a.kind), ToHex(a.member.value()), a.name,
                       ToHex(a.shard.value()));
  }
  std::string operator()(const TransferLeader& a) const {
    return fmt::format("transfer leadership of shard {} to {}", ToHex(a.shard.value()), a.to);
  }
  std::string operator()(const Split& a) const { return "split " + a.task; }
  std::string operator()(const AbortSplit& a) const { return "abort split " + a.task; }
  std::string operator()(const RecordFormat& a) const {
    return fmt::format("record data format {}", a.format);
  }
  std::string operator()(const RaiseFormat& a) const {
    return fmt::format("raise shard {} to data format {}", ToHex(a.shard.value()), a.format);
  }
  std::string operator()(const Verify& a) const { return "verify " + a.replica; }
  std::string operator()(const Rebuild& a) const {
    return "rebuild a replica of shard " + ToHex(a.shard.value());
  }
  std::string operator()(const Retire& a) const { return "retire shard " + ToHex(a.shard.value()); }
  std::string operator()(const DeleteShard& a) const {
    return fmt::format("delete {} ({})", a.name, ToHex(a.shard.value()));
  }
};

}  // namespace

std::string Key(const Action& action) { return std::visit(KeyOf{}, action); }

}  // namespace etalon::controller

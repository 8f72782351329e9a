#include "security/access.h"

#include <fmt/format.h>

#include <optional>
#include <protozero/exception.hpp>
#include <protozero/pbf_reader.hpp>
#include <utility>

#include "common/text/utf8.h"
#include "etalon/v1/call.pb.h"
#include "etalon/v1/peer.pb.h"
#include "proto/change_view.h"
#include "proto/elements.h"
#include "proto/functions.h"

namespace etalon::security {
namespace {

Status Denied(std::string message) {
  return {Code::kPermissionDenied, Reason::kNone, std::move(message)};
}

Status MalformedArguments(std::string_view function) {
  return InvalidArgument(fmt::format("the arguments of {} cannot be parsed", function));
}

bool HasAllSpaces(const Spaces& spaces) { return spaces.contains(std::string_view(kAllSpaces)); }

// Checks the calls of a caller who lacks some grants.
class GrantCheck {
 public:
  explicit GrantCheck(const Caller& caller) : caller_(caller), grants_(caller.grants) {}

  Status Call(std::string_view function, std::string_view args) const {
    switch (FunctionNamed(function)) {
      case Function::kGet:
        return Record<v1::GetArgs>(function, args, &GrantCheck::Read);
      case Function::kScan:
        return Record<v1::ScanArgs>(function, args, &GrantCheck::Scan);
      case Function::kPage:
        return Record<v1::PageArgs>(function, args, &GrantCheck::Read);
      case Function::kPut:
      case Function::kInsert:
      case Function::kUpdate:
        return Record<v1::PutArgs>(function, args, &GrantCheck::Write);
      case Function::kDelete:
        return Record<v1::DeleteArgs>(function, args, &GrantCheck::Write);
      case Function::kTxn:
        return Transaction(function, args, &GrantCheck::Mutation);
      case Function::kMutate:
        return Transaction(function, args, &GrantCheck::Change);
      case Function::kStored:
        if (!grants_.function.empty()) return OkStatus();
        return Denied(fmt::format("{} has no Function grant, which \"{}\" needs", Describe(caller_),
                                  text::Printable(function)));
      case Function::kStoredRead:
      case Function::kStoredWrite:
      case Function::kOther:
        break;
    }
    // A newer storage may know the function, and this router cannot tell which spaces it uses.
    return Denied(fmt::format("{} may not call the unknown function \"{}\"", Describe(caller_),
                              text::Printable(function)));
  }

  Status Watch(const v1::WatchStep& step) const {
    if (step.spaces().empty() && !HasAllSpaces(grants_.watch)) {
      return Denied(Describe(caller_) +
                    " has no Watch grant on \"*\", which a watch of all spaces needs");
    }
    for (const std::string& space : step.spaces()) {
      ETALON_RETURN_IF_ERROR(Require(grants_.watch, "Watch", space));
    }
    // A confirmation can end a retired shard's wait for that consumer.
    const std::string& consumer = step.request().consumer();
    if (consumer.empty() || consumer == caller_.name || HasAllSpaces(grants_.watch)) {
      return OkStatus();
    }
    return Denied(
        fmt::format("{} may watch as the consumer \"{}\" only with the Watch grant on "
                    "\"*\". Give the consumer the name of its user",
                    Describe(caller_), text::Printable(consumer)));
  }

 private:
  Status Require(const Spaces& granted, std::string_view grant, std::string_view space) const {
    if (granted.contains(space) || HasAllSpaces(granted)) return OkStatus();
    return Denied(fmt::format("{} has no {} grant on the space \"{}\"", Describe(caller_), grant,
                              text::Printable(space)));
  }
  Status Read(std::string_view space) const { return Require(grants_.read, "Read", space); }
  Status Write(std::string_view space) const { return Require(grants_.write, "Write", space); }
  Status Scan(std::string_view space) const {
    if (!space.empty()) return Read(space);
    if (HasAllSpaces(grants_.read)) return OkStatus();
    return Denied(fmt::format("{} has no Read grant on \"*\", which a scan without a space needs",
                              Describe(caller_)));
  }

  // Applies `check` to the space of a serialized `Message`.
  template <class Message>
  Status Record(std::string_view function, std::string_view message,
                Status (GrantCheck::*check)(std::string_view) const) const {
    // If the field is repeated, protobuf gives the storage the last value.
    std::string_view space;
    if (!ForEachElement(message, Message::kSpaceFieldNumber,
                        [&space](std::string_view value) { space = value; })) {
      return MalformedArguments(function);
    }
    return (this->*check)(space);
  }

  Status Mutation(std::string_view mutation) const {
    return Record<v1::Mutation>("txn", mutation, &GrantCheck::Write);
  }

  Status Change(std::string_view bytes) const {
    const std::optional<ChangeView> change = ViewChange(bytes);
    if (!change) return MalformedArguments("mutate");
    if (change->deletes_all && !HasAllSpaces(grants_.write)) {
      return Denied(Describe(caller_) + " has no Write grant on \"*\", which delete_all needs");
    }
    ETALON_RETURN_IF_ERROR(Write(change->space));
    return change->reads_previous ? Read(change->space) : OkStatus();
  }

  // Applies `check` to each mutation of a txn, or each change of a mutate.
  Status Transaction(std::string_view function, std::string_view args,
                     Status (GrantCheck::*check)(std::string_view) const) const {
    static_assert(int{v1::TxnArgs::kConditionsFieldNumber} ==
                  v1::MutateArgs::kConditionsFieldNumber);
    static_assert(int{v1::TxnArgs::kMutationsFieldNumber} == v1::MutateArgs::kChangesFieldNumber);
    Status status;
    bool empty = true;
    const auto condition = [&](std::string_view item) {
      empty = false;
      if (status.ok()) status = Record<v1::Condition>(function, item, &GrantCheck::Read);
    };
    const auto mutation = [&](std::string_view item) {
      empty = false;
      if (status.ok()) status = (this->*check)(item);
    };
    if (!ForEachElement(args, v1::TxnArgs::kConditionsFieldNumber, condition) ||
        !ForEachElement(args, v1::TxnArgs::kMutationsFieldNumber, mutation)) {
      return MalformedArguments(function);
    }
    // An empty transaction names no space, but it is still written to the log.
    if (empty && grants_.write.empty()) {
      return Denied(Describe(caller_) + " has no Write grant, which an empty transaction needs");
    }
    return status;
  }

  const Caller& caller_;
  const Grants& grants_;
};

// `Call` is v1::ClientCall or v1::MapCallRequest.
template <class Call>
void SetAllowedSpaces(const Grants& grants, Call* call) {
  call->clear_allowed_spaces();
  if (FunctionNamed(call->function()) != Function::kStored || HasAllSpaces(grants.function)) return;
  v1::SpaceList* allowed = call->mutable_allowed_spaces();
  for (const std::string& space : grants.function) allowed->add_names(space);
}

template <class Call>
Status AuthorizeCall(const Caller& caller, Call* call) {
  if (HasAllGrants(caller)) return OkStatus();
  ETALON_RETURN_IF_ERROR(GrantCheck(caller).Call(call->function(), call->args()));
  SetAllowedSpaces(caller.grants, call);
  return OkStatus();
}

Status MalformedCall() {
  return InvalidArgument("a message on this stream is not a valid ClientCall");
}

struct CallView {
  std::uint64_t id = 0;
  std::string_view function;
  std::string_view args;
};

// Like protobuf, this takes the last value of a field and skips values of the wrong wire type.
Result<CallView> ViewCall(std::string_view call) {
  using protozero::pbf_wire_type;
  using protozero::tag_and_type;
  const auto view = [](protozero::data_view data) {
    return std::string_view(data.data(), data.size());
  };
  CallView out;
  try {
    for (protozero::pbf_reader fields(call.data(), call.size()); fields.next();) {
      switch (fields.tag_and_type()) {
        case tag_and_type(v1::ClientCall::kIdFieldNumber, pbf_wire_type::varint):
          out.id = fields.get_uint64();
          break;
        case tag_and_type(v1::ClientCall::kFunctionFieldNumber, pbf_wire_type::length_delimited):
          out.function = view(fields.get_view());
          break;
        case tag_and_type(v1::ClientCall::kArgsFieldNumber, pbf_wire_type::length_delimited):
          out.args = view(fields.get_view());
          break;
        default:
          fields.skip();
      }
    }
  } catch (const protozero::exception&) {
    return MalformedCall();
  }
  return out;
}

bool MaySendField(Caller::Kind sender, std::uint32_t field) {
  switch (field) {
    case v1::NodeMessage::kCollectionFieldNumber:
    case v1::NodeMessage::kDeploymentFieldNumber:
      return true;
    case v1::NodeMessage::kRaftFieldNumber:
    case v1::NodeMessage::kTransferFieldNumber:
    case v1::NodeMessage::kTableFieldNumber:
    case v1::NodeMessage::kSalvageFieldNumber:
    case v1::NodeMessage::kBalanceFieldNumber:
      return sender == Caller::Kind::kStorage;
    case v1::NodeMessage::kCallFrameFieldNumber:
    case v1::NodeMessage::kMapRunFieldNumber:
    case v1::NodeMessage::kSubscribeFieldNumber:
    case v1::NodeMessage::kFetchTopologyFieldNumber:
    case v1::NodeMessage::kPingFieldNumber:
    case v1::NodeMessage::kSuspicionFieldNumber:
    case v1::NodeMessage::kJournalRequestFieldNumber:
      return sender == Caller::Kind::kRouter;
    default:
      return false;
  }
}

std::string KindName(std::uint32_t field) {
  const auto* known = v1::NodeMessage::descriptor()->FindFieldByNumber(static_cast<int>(field));
  return known != nullptr ? known->name() : std::to_string(field);
}

}  // namespace

bool HasAllGrants(const Caller& caller) {
  return caller.kind == Caller::Kind::kUnrestricted ||
         caller.kind == Caller::Kind::kPlaintextClient ||
         (caller.kind == Caller::Kind::kUser && caller.grants.admin);
}

Status AuthorizeRequest(const Caller& caller, v1::ClientRequest* request) {
  if (request->has_call()) return AuthorizeCall(caller, request->mutable_call());
  if (request->has_map_call()) return AuthorizeCall(caller, request->mutable_map_call());
  if (request->has_watch() && !HasAllGrants(caller))
    return GrantCheck(caller).Watch(request->watch());
  if (!request->info().zone().empty() && caller.kind != Caller::Kind::kOperator &&
      caller.kind != Caller::Kind::kUnrestricted) {
    return Denied(Describe(caller) + " may not set the router's zone: leave `zone` empty");
  }
  return OkStatus();
}

Result<CallDecision> AuthorizeSerializedCall(const Caller& caller, std::string_view call) {
  ETALON_ASSIGN_OR_RETURN(const CallView view, ViewCall(call));
  CallDecision decision{.id = view.id};
  if (HasAllGrants(caller)) return decision;
  decision.status = GrantCheck(caller).Call(view.function, view.args);
  if (decision.status.ok() && FunctionNamed(view.function) == Function::kStored) {
    // Appending the field would not do: protobuf would merge it with a list from the client.
    v1::ClientCall parsed;
    if (!parsed.ParseFromArray(call.data(), static_cast<int>(call.size()))) return MalformedCall();
    SetAllowedSpaces(caller.grants, &parsed);
    decision.replacement = parsed.SerializeAsString();
  }
  return decision;
}

Status AuthorizeMessage(const Caller& caller, std::string_view message) {
  if (caller.kind == Caller::Kind::kUnrestricted) return OkStatus();
  try {
    for (protozero::pbf_reader fields(message.data(), message.size()); fields.next();
         fields.skip()) {
      if (!MaySendField(caller.kind, fields.tag())) {
        return Denied(fmt::format("{} may not send messages of the kind {}", Describe(caller),
                                  KindName(fields.tag())));
      }
    }
  } catch (const protozero::exception&) {
    return InvalidArgument("a message on this stream is not a valid NodeMessage");
  }
  return OkStatus();
}

Result<std::string> PeerName(const Caller& caller, std::string_view claimed) {
  if (caller.name.empty()) return std::string(claimed);
  if (claimed.empty() || claimed == caller.name) return caller.name;
  return Denied(fmt::format("{} may not send messages as \"{}\"", Describe(caller),
                            text::Printable(claimed)));
}

}  // namespace etalon::security

#include "bench/load/channel.h"

#include <grpcpp/generic/generic_stub.h>

#include <chrono>
#include <condition_variable>
#include <future>
#include <mutex>
#include <set>
#include <utility>

#include "proto/wire.h"
#include "rpc/channel.h"
#include "rpc/client/client_loop.h"
#include "rpc/client/router_pipe.h"
#include "rpc/frames.h"
#include "rpc/status_mapping.h"

namespace etalon::bench {
namespace {

class RouterChannel final : public Channel {
 public:
  RouterChannel(const std::string& address, std::uint64_t seed,
                const security::SharedCredentials& credentials)
      : pipe_(address, seed, {}, {}, credentials) {}
  Status Call(v1::ClientCall call, Duration timeout, Done done) override {
    return pipe_.Call(std::move(call), timeout, std::move(done));
  }
  bool Stop(Duration limit) override { return pipe_.Stop(limit); }

 private:
  rpc::RouterPipe pipe_;
};

class UnaryChannel final : public Channel {
 public:
  UnaryChannel(const std::string& address, Translate translate,
               const security::SharedCredentials& credentials)
      : stub_(rpc::MakeChannel(address, rpc::Tls{credentials})), translate_(translate) {}

  Status Call(v1::ClientCall call, Duration timeout, Done done) override {
    ForeignRequest request{"/etalon.v1.Router/Call", {}};
    if (translate_ != nullptr) {
      ETALON_ASSIGN_OR_RETURN(request, translate_(call));
    }
    const grpc::Slice foreign(request.bytes);
    const grpc::ByteBuffer bytes =
        translate_ != nullptr ? grpc::ByteBuffer(&foreign, 1) : rpc::Encode(call);
    auto flight = std::make_unique<Flight>(this, std::move(done));
    flight->context.set_deadline(std::chrono::system_clock::now() + timeout);
    flight->call =
        stub_.PrepareUnaryCall(&flight->context, request.method, bytes, queue_.queue.get());
    {
      std::lock_guard lock(mutex_);
      flights_.insert(flight.get());
    }
    ++queue_.users;
    Flight* const it = flight.release();  // gRPC's until Answered
    it->call->StartCall();
    it->call->Finish(&it->response, &it->status, it->answered.tag());
    return OkStatus();
  }

  bool Stop(Duration limit) override {
    std::unique_lock lock(mutex_);
    for (Flight* flight : flights_) flight->context.TryCancel();
    return changed_.wait_for(lock, limit, [this] { return flights_.empty(); });
  }

 private:
  struct Flight {
    Flight(UnaryChannel* channel, Done then) : owner(channel), done(std::move(then)) {}
    void Answered(bool) { owner->Land(std::unique_ptr<Flight>(this)); }

    UnaryChannel* const owner;
    Done done;
    grpc::ClientContext context;
    std::unique_ptr<grpc::GenericClientAsyncResponseReader> call;
    grpc::ByteBuffer response;
    grpc::Status status;
    rpc::Tag<Flight, &Flight::Answered> answered{this};
  };

  void Land(std::unique_ptr<Flight> flight) {
    v1::ClientReply reply;
    Status status = rpc::FromGrpc(flight->status, flight->context);
    if (translate_ != nullptr) {
      grpc::Slice whole;
      if (status.ok() && flight->response.DumpToSingleSlice(&whole).ok()) {
        reply.set_result(whole.begin(), whole.size());
      }
    } else if (status.ok()) {
      status = rpc::Decode(&flight->response, &reply) ? FromProto(reply.status())
                                                      : Internal("the reply cannot be parsed");
    }
    flight->done(status, std::move(*reply.mutable_result()));
    --queue_.users;
    std::lock_guard lock(mutex_);
    flights_.erase(flight.get());
    changed_.notify_all();
  }

  grpc::GenericStub stub_;
  const Translate translate_;  // Null for a router.
  rpc::ServerQueue& queue_ = rpc::ClientLoop().completions.main();
  std::mutex mutex_;
  std::condition_variable changed_;
  std::set<Flight*> flights_;
};

}  // namespace

std::unique_ptr<Channel> ConnectRouter(const std::string& address, std::uint64_t seed,
                                       const security::SharedCredentials& credentials) {
  return std::make_unique<RouterChannel>(address, seed, credentials);
}

std::unique_ptr<Channel> ConnectUnary(const std::string& address,
                                      const security::SharedCredentials& credentials) {
  return std::make_unique<UnaryChannel>(address, nullptr, credentials);
}

std::unique_ptr<Channel> ConnectUnary(const std::string& address, Translate translate) {
  return std::make_unique<UnaryChannel>(address, translate, nullptr);
}

Result<std::string> CallAndWait(Channel& channel, v1::ClientCall call, Duration timeout) {
  std::promise<Result<std::string>> reply;
  auto future = reply.get_future();
  ETALON_RETURN_IF_ERROR(
      channel.Call(std::move(call), timeout,
                   [reply = std::move(reply)](const Status& status, std::string result) mutable {
                     reply.set_value(status.ok() ? Result<std::string>(std::move(result)) : status);
                   }));
  return future.get();
}

}  // namespace etalon::bench

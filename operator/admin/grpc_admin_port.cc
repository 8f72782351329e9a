#include "operator/admin/grpc_admin_port.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

#include "proto/wire.h"
#include "rpc/client/router_client.h"
#include "rpc/client/security_client.h"
#include "rpc/client/storage_client.h"

namespace etalon::controller {
namespace {

using SteadyClock = std::chrono::steady_clock;

// Whatever was asked, as one response.
v1::AdminResponse Ask(rpc::StorageClient& client, const v1::AdminRequest& request,
                      Duration timeout) {
  v1::AdminResponse out;
  const auto put = [&](const auto& result, auto* field) {
    if (result.ok()) {
      *field = result.value();
    } else {
      *out.mutable_status() = ToProto(result.status());
    }
  };
  const auto done = [&](const Status& status) {
    if (status.ok()) {
      out.mutable_done();
    } else {
      *out.mutable_status() = ToProto(status);
    }
  };
  switch (request.request_case()) {
    case v1::AdminRequest::kInfo:
      put(client.Info(timeout, request.info()), out.mutable_info());
      break;
    case v1::AdminRequest::kForm:
      done(client.Form(request.form(), timeout));
      break;
    case v1::AdminRequest::kChangeMembers:
      done(client.ChangeMembers(request.change_members(), timeout));
      break;
    case v1::AdminRequest::kTransferLeader:
      done(client.TransferLeader(request.transfer_leader(), timeout));
      break;
    case v1::AdminRequest::kApplyTopology:
      done(client.ApplyTopology(request.apply_topology(), timeout));
      break;
    case v1::AdminRequest::kApplySettings:
      done(client.ApplySettings(request.apply_settings(), timeout));
      break;
    case v1::AdminRequest::kSplit:
      put(client.Split(request.split(), timeout), out.mutable_split());
      break;
    case v1::AdminRequest::kAbortSplit:
      put(client.AbortSplit(request.abort_split(), timeout), out.mutable_split());
      break;
    case v1::AdminRequest::kRetire:
      done(client.Retire(timeout));
      break;
    case v1::AdminRequest::kRebalancerState:
      put(client.RebalancerState(timeout), out.mutable_rebalancer_state());
      break;
    case v1::AdminRequest::kRaiseFormat:
      done(client.RaiseFormat(request.raise_format(), timeout));
      break;
    case v1::AdminRequest::kApplyAddresses:
      done(client.ApplyAddresses(request.apply_addresses(), timeout));
      break;
    case v1::AdminRequest::kFunctions:
      put(client.Functions(request.functions(), timeout), out.mutable_functions());
      break;
    case v1::AdminRequest::kVerify:
      done(client.Verify(timeout));
      break;
    case v1::AdminRequest::kRebuild:
      done(client.Rebuild(request.rebuild(), timeout));
      break;
    case v1::AdminRequest::kBucketsInfo:
    case v1::AdminRequest::kRecover:
    case v1::AdminRequest::kReleaseQuarantine:
    case v1::AdminRequest::kSplitStatus:
    case v1::AdminRequest::kPin:
    case v1::AdminRequest::kSend:
    case v1::AdminRequest::kCheckpoint:
    case v1::AdminRequest::kChecksum:
    case v1::AdminRequest::kSetTimeBack:
    case v1::AdminRequest::kResetJournal:
    case v1::AdminRequest::kPurge:
    case v1::AdminRequest::kReadIndex:
    case v1::AdminRequest::kReadBucket:
    case v1::AdminRequest::kReadJournal:
    case v1::AdminRequest::kRestore:
    case v1::AdminRequest::kSalvage:
    case v1::AdminRequest::kIsolate:
    case v1::AdminRequest::REQUEST_NOT_SET:
      done(Status(Code::kUnimplemented, Reason::kNone, "the operator does not support this call"));
      break;
  }
  return out;
}

Status NoAddress() { return Unavailable(Reason::kMissingMaster, "the current leader is unknown"); }
Status TooMany() { return ResourceExhausted("the operator's call queue is full"); }
Status InLine() { return DeadlineExceeded("the call timed out in the operator's queue"); }

}  // namespace

struct GrpcAdminPort::Pool {
  using Work = UniqueFunction<void()>;

  bool Push(Work work) {
    const std::lock_guard lock(mutex);
    if (queue.size() >= kQueuedCalls) return false;
    queue.push_back(std::move(work));
    wake.notify_one();
    return true;
  }

  void Run() {
    for (;;) {
      Work work;
      {
        std::unique_lock lock(mutex);
        wake.wait(lock, [this] { return stop || !queue.empty(); });
        if (stop) return;
        work = std::move(queue.front());
        queue.pop_front();
      }
      work();
    }
  }

  template <class Client>
  struct Clients {
    struct Kept {
      std::shared_ptr<Client> client;
      security::SharedCredentials credentials;
      std::uint64_t used = 0;  // a number that grows with each use
    };
    using Key = std::tuple<std::string, CollectionId, DeploymentId, std::string>;
    std::map<Key, Kept> by_address;  // and addressee
    std::uint64_t uses = 0;
  };

  // Connections stay open between calls, but those that were used last only: one costs about 100
  // KB, and there may be thousands of pods.
  template <class Client, class... Role>
  std::shared_ptr<Client> Connect(Clients<Client>& clients, const std::string& address,
                                  const Addressee& addressee,
                                  const security::SharedCredentials& credentials, Role... role) {
    const std::lock_guard lock(mutex);
    auto& kept =
        clients.by_address[{address, addressee.collection, addressee.deployment, addressee.name}];
    kept.used = ++clients.uses;
    if (!kept.client || kept.credentials != credentials) {
      kept.client = std::make_shared<Client>(address, role..., addressee, credentials);
      kept.credentials = credentials;
    }
    std::shared_ptr<Client> out = kept.client;
    if (clients.by_address.size() > kKeptClients) {
      clients.by_address.erase(std::min_element(
          clients.by_address.begin(), clients.by_address.end(),
          [](const auto& a, const auto& b) { return a.second.used < b.second.used; }));
    }
    return out;
  }

  security::SharedCredentials CredentialsFor(const Addressee& addressee) {
    const std::lock_guard lock(mutex);
    const auto found = credentials_by_process.find({addressee.deployment, addressee.name});
    return found == credentials_by_process.end() ? nullptr : found->second;
  }

  template <class Client>
  std::shared_ptr<Client> Get(Clients<Client>& clients, const std::string& address,
                              const Addressee& addressee) {
    return Connect(clients, address, addressee, CredentialsFor(addressee));
  }

  std::mutex mutex;
  std::condition_variable wake;
  std::deque<Work> queue;
  bool stop = false;
  Clients<rpc::StorageClient> storages;
  Clients<rpc::RouterClient> routers;
  Clients<rpc::SecurityClient> security_clients;
  std::map<std::pair<DeploymentId, std::string>, security::SharedCredentials>
      credentials_by_process;
  std::vector<std::thread> threads;
};

GrpcAdminPort::GrpcAdminPort(Executor& executor, std::size_t threads)
    : pool_(std::make_unique<Pool>()), executor_(executor) {
  for (std::size_t i = 0; i < threads; ++i)
    pool_->threads.emplace_back([pool = pool_.get()] { pool->Run(); });
}

GrpcAdminPort::~GrpcAdminPort() {
  {
    const std::lock_guard lock(pool_->mutex);
    pool_->stop = true;
    pool_->wake.notify_all();
  }
  for (std::thread& thread : pool_->threads) thread.join();
}

namespace {

// Runs `call(time left)` on the pool and hands what it returns to `done` on the executor.
template <class Pool, class Out, class Call>
void Submit(Pool& pool, Executor& executor, Duration timeout, UniqueFunction<void(Out)> done,
            Call call) {
  auto shared = std::make_shared<UniqueFunction<void(Out)>>(std::move(done));
  const auto until = SteadyClock::now() + timeout;
  const auto answer = [&executor, shared](Out out) {
    executor.Post([shared, out = std::move(out)]() mutable { (*shared)(std::move(out)); });
  };
  const bool queued = pool.Push([answer, until, call = std::move(call)]() mutable {
    const Duration left = until - SteadyClock::now();
    answer(left <= Duration::zero() ? Out(InLine()) : call(left));
  });
  if (!queued) answer(Out(TooMany()));
}

}  // namespace

void GrpcAdminPort::AskStorage(const std::string& address, const Addressee& addressee,
                               v1::AdminRequest request, Duration timeout,
                               UniqueFunction<void(Result<v1::AdminResponse>)> done) {
  Submit<Pool, Result<v1::AdminResponse>>(
      *pool_, executor_, timeout, std::move(done),
      [pool = pool_.get(), address, addressee,
       request = std::move(request)](Duration left) -> Result<v1::AdminResponse> {
        if (address.empty()) return NoAddress();
        return Ask(*pool->Get(pool->storages, address, addressee), request, left);
      });
}

void GrpcAdminPort::AskRouter(const std::string& address, const Addressee& addressee,
                              const std::string& zone, Duration timeout,
                              UniqueFunction<void(Result<v1::RouterInfoResponse>)> done) {
  Submit<Pool, Result<v1::RouterInfoResponse>>(
      *pool_, executor_, timeout, std::move(done),
      [pool = pool_.get(), address, addressee, zone](Duration left) {
        return pool->Get(pool->routers, address, addressee)->Info(left, zone);
      });
}

void GrpcAdminPort::PushTopology(const std::string& address, const Addressee& addressee,
                                 v1::Topology topology, Duration timeout,
                                 UniqueFunction<void(Status)> done) {
  Submit<Pool, Status>(
      *pool_, executor_, timeout, std::move(done),
      [pool = pool_.get(), address, addressee, topology = std::move(topology)](Duration left) {
        return pool->Get(pool->routers, address, addressee)->ApplyTopology(topology, left);
      });
}

void GrpcAdminPort::SetCredentials(DeploymentId deployment, const std::string& process,
                                   security::SharedCredentials credentials) {
  const std::lock_guard lock(pool_->mutex);
  if (credentials == nullptr) {
    pool_->credentials_by_process.erase({deployment, process});
  } else {
    pool_->credentials_by_process[{deployment, process}] = std::move(credentials);
  }
}

void GrpcAdminPort::AskSecurity(const std::string& address, const Addressee& addressee,
                                security::Role role, security::SharedCredentials credentials,
                                Duration timeout,
                                UniqueFunction<void(Result<v1::SecurityInfo>)> done) {
  Submit<Pool, Result<v1::SecurityInfo>>(
      *pool_, executor_, timeout, std::move(done),
      [pool = pool_.get(), address, addressee, role,
       credentials = std::move(credentials)](Duration left) {
        return pool->Connect(pool->security_clients, address, addressee, credentials, role)
            ->Info(left);
      });
}

}  // namespace etalon::controller

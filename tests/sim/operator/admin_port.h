// How a simulated operator asks storages and routers: by messages, as any node does.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "env/env.h"
#include "etalon/v1/peer.pb.h"
#include "operator/node/admin_port.h"

namespace etalon::sim {

class SimAdminPort final : public controller::AdminPort {
 public:
  struct Peer {
    NodeName node;
    CollectionId collection;
  };
  // Who listens at an address; nullopt: nobody.
  using Find = std::function<std::optional<Peer>(const std::string& address)>;

  // `*changes` counts the requests that change something.
  SimAdminPort(Env env, Find find, std::uint64_t* changes)
      : env_(env), find_(std::move(find)), changes_(changes) {}

  void OnMessage(const std::string& bytes);

  void AskStorage(const std::string& address, const Addressee& addressee, v1::AdminRequest request,
                  Duration timeout, UniqueFunction<void(Result<v1::AdminResponse>)> done) override;
  void AskRouter(const std::string& address, const Addressee& addressee, const std::string& zone,
                 Duration timeout,
                 UniqueFunction<void(Result<v1::RouterInfoResponse>)> done) override;
  void PushTopology(const std::string& address, const Addressee& addressee, v1::Topology topology,
                    Duration timeout, UniqueFunction<void(Status)> done) override;

 private:
  template <class Response>
  using Open = std::map<std::uint64_t, UniqueFunction<void(Result<Response>)>>;

  template <class Response>
  void Ask(const std::string& address, Duration timeout, Open<Response>* open,
           const std::function<void(v1::NodeMessage*, std::uint64_t id)>& fill,
           UniqueFunction<void(Result<Response>)> done);

  Env env_;
  Find find_;
  std::uint64_t* const changes_;
  std::uint64_t next_id_ = 1;
  Open<v1::AdminResponse> storages_;
  Open<v1::ClientResponse> routers_;
};

}  // namespace etalon::sim

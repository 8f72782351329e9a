#include "common/metrics/http_endpoint.h"

#include <microhttpd.h>
#include <prometheus/text_serializer.h>

#include <string_view>
#include <utility>

#include "common/address.h"
#include "common/metrics/listener.h"
#include "common/metrics/process.h"

namespace etalon::metrics {

namespace {

constexpr unsigned kMaxConnections = 32;
constexpr unsigned kIdleSeconds = 10;

Page Failure(int code, std::string text) { return {.code = code, .body = std::move(text) + "\n"}; }

}  // namespace

Page MetricsPage(Families families) {
  for (prometheus::MetricFamily& family : ProcessFamilies()) families.push_back(std::move(family));
  return {.type = "text/plain; version=0.0.4; charset=utf-8",
          .body = prometheus::TextSerializer().Serialize(families)};
}

struct HttpEndpoint::Server {
  std::map<std::string, Maker> pages;
  MHD_Daemon* daemon = nullptr;

  Page Make(std::string_view method, const std::string& path) const {
    if (method != "GET" && method != "HEAD") return Failure(405, "only GET is served");
    const auto page = pages.find(path);
    if (page != pages.end()) return page->second();
    std::string text = "there is no " + path + "; there are";
    for (const auto& [name, maker] : pages) text += " " + name;
    return Failure(404, std::move(text));
  }

  static MHD_Result Serve(void* server, MHD_Connection* connection, const char* path,
                          const char* method, const char* /*version*/, const char* /*upload*/,
                          std::size_t* /*upload_size*/, void** /*request_state*/) noexcept {
    Page page = static_cast<const Server*>(server)->Make(method, path);
    MHD_Response* const response =
        MHD_create_response_from_buffer(page.body.size(), page.body.data(), MHD_RESPMEM_MUST_COPY);
    if (response == nullptr) return MHD_NO;
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, page.type.c_str());
    MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close");
    const MHD_Result queued =
        MHD_queue_response(connection, static_cast<unsigned>(page.code), response);
    MHD_destroy_response(response);
    return queued;
  }
};

HttpEndpoint::HttpEndpoint() : server_(new Server) {}

Result<std::unique_ptr<HttpEndpoint>> HttpEndpoint::Start(const std::string& address,
                                                          std::map<std::string, Maker> pages) {
  ETALON_ASSIGN_OR_RETURN(const HostPort wanted, SplitHostPort(address));
  const Result<Listener> listener = OpenListener(wanted);
  if (!listener.ok()) {
    return Unavailable(Reason::kNone, "cannot serve HTTP on " + address + ": " +
                                          listener.status().message() +
                                          "; free the port, or give another address");
  }
  std::unique_ptr<HttpEndpoint> endpoint(new HttpEndpoint());
  Server& server = *endpoint->server_;
  server.pages = std::move(pages);
  server.pages.try_emplace("/healthz", [] { return Page{.body = "ok\n"}; });
  // The daemon takes over the socket.
  server.daemon =
      MHD_start_daemon(MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_THREAD_PER_CONNECTION | MHD_USE_ITC,
                       0, nullptr, nullptr, &Server::Serve, &server, MHD_OPTION_LISTEN_SOCKET,
                       listener->fd, MHD_OPTION_CONNECTION_LIMIT, kMaxConnections,
                       MHD_OPTION_CONNECTION_TIMEOUT, kIdleSeconds, MHD_OPTION_END);
  if (server.daemon == nullptr)
    return Unavailable(Reason::kNone, "cannot start the HTTP server on " + address);
  endpoint->address_ = JoinHostPort(wanted.host, listener->port);
  return endpoint;
}

HttpEndpoint::~HttpEndpoint() {
  if (server_->daemon != nullptr) MHD_stop_daemon(server_->daemon);
}

}  // namespace etalon::metrics

// The plain HTTP side of a program: metrics for Prometheus, health for probes, state for people.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "common/metrics/samples.h"
#include "common/status.h"

namespace etalon::metrics {

struct Page {
  int code = 200;
  std::string type = "text/plain; charset=utf-8";
  std::string body = {};
};

// The text that Prometheus reads: `families`, and process_* of this process.
Page MetricsPage(Families families);

class HttpEndpoint {
 public:
  // Makes a page on request. Runs on the connection's own thread, which it may block for a while.
  // At most 32 connections are served at a time, and one that is idle for 10 s is closed.
  using Maker = std::function<Page()>;

  // `address`: "host:port" (see OpenListener), port 0: any. `pages` by path; "/healthz" is there by
  // itself, and says that the process answers. INVALID_ARGUMENT for what is no address, UNAVAILABLE
  // for one that cannot be had.
  static Result<std::unique_ptr<HttpEndpoint>> Start(const std::string& address,
                                                     std::map<std::string, Maker> pages);
  // Ends after the requests that are being served.
  ~HttpEndpoint();
  HttpEndpoint(const HttpEndpoint&) = delete;
  HttpEndpoint& operator=(const HttpEndpoint&) = delete;

  const std::string& address() const { return address_; }  // with the port that it got

 private:
  struct Server;
  HttpEndpoint();
  std::unique_ptr<Server> server_;
  std::string address_;
};

}  // namespace etalon::metrics

// Cursors over the streaming calls Scan and MapCall. Nothing is sent before the first item is read.
#pragma once

#include <memory>
#include <string>

#include "dispatcher.h"
#include "etalon/client.h"

namespace etalon::client::internal {

// `Source` has a `dispatcher` and a method Fetch.
template <class Item, class Source>
Cursor<Item> CursorOf(std::unique_ptr<Source> owned) {
  // The child of a fork must neither cancel its parent's stream nor wait for its parent's threads.
  const std::shared_ptr<Source> source(owned.release(), [](Source* unused) {
    if (!unused->dispatcher->session().CheckProcess()) delete unused;
  });
  return Cursor<Item>([source] { return source->Fetch(); });
}

Cursor<api::v1::Record> OpenScan(const std::shared_ptr<Dispatcher>& dispatcher,
                                 api::v1::ScanRequest request, const CallOptions& options);

// A request without buckets runs on all of them.
Cursor<api::v1::MapResult> OpenMapCall(const std::shared_ptr<Dispatcher>& dispatcher,
                                       api::v1::MapCallRequest request, const CallOptions& options);
// An empty selection gives an empty cursor.
Cursor<api::v1::MapResult> OpenMapCall(const std::shared_ptr<Dispatcher>& dispatcher,
                                       const Buckets& buckets, std::string function,
                                       std::string args_json, bool write,
                                       const CallOptions& options);

}  // namespace etalon::client::internal

# The C++ client. It builds as part of Etalon or on its own, and either way defines etalon::client.
cmake_minimum_required(VERSION 4.4)

set(client_sources
    src/balancer.cc src/batch_stream.cc src/changes.cc src/client.cc src/connect.cc src/dispatcher.cc src/errors.cc
    src/id_table.cc src/id_text.cc src/page_reader.cc src/pager.cc src/process.cc src/requests.cc src/resolver.cc
    src/retry.cc src/router_health.cc src/routers.cc src/secret.cc src/secret_watcher.cc src/session.cc
    src/streaming_call.cc src/tls.cc src/transaction.cc src/watcher.cc src/write_id.cc)

if(TARGET etalon_api_messages)
  include(cmake/InTree.cmake)
else()
  project(EtalonClient VERSION 0.4.0 LANGUAGES C CXX)
  include(cmake/Standalone.cmake)
endif()
add_library(etalon::client ALIAS etalon_client)

find_package(gRPC CONFIG REQUIRED)
find_package(absl REQUIRED)

etalon_proto(NAME standard_messages FILES grpc/health/v1/health.proto grpc/reflection/v1alpha/reflection.proto)

etalon_library(
  NAME rpc THREADS
  SOURCES addressee.cc channel.cc client_call.cc completions.cc endpoint.cc frames.cc methods.cc outgoing_stream.cc
          program.cc server.cc server_call.cc server_stream.cc standard_services.cc status_mapping.cc stream_pool.cc
          transport.cc unary.cc
          access_control.cc connection_table.cc listener.cc secured_port.cc security_service.cc security_state.cc
          server_credentials.cc listen_address.cc listen_sockets.cc redialer.cc
  HEADERS addressee.h channel.h client_call.h completions.h endpoint.h frame_stream.h frames.h limits.h methods.h
          outgoing_stream.h program.h server.h server_call.h server_stream.h standard_services.h status_mapping.h
          stream_pool.h transport.h unary.h
          access_control.h connection_table.h listener.h secured_port.h security_flags.h security_service.h
          security_state.h server_credentials.h stall_detector.h listen_address.h listen_sockets.h redialer.h
  DEPS common env env_posix text wire services standard_messages security security_rules security_messages
       tcp_listener
  LIBS absl::strings absl::synchronization
  TESTS addressee_test.cc channel_test.cc completions_test.cc frames_test.cc server_test.cc status_mapping_test.cc
        transport_test.cc unary_test.cc program_test.cc connection_table_test.cc secured_server_test.cc listener_test.cc
        redialer_test.cc
  TEST_DEPS rpc_testing security_testing)

# For programs that ask storages and routers: ctl, bench, the operator's admin client.
etalon_library(
  NAME rpc_client
  SOURCES client/client_loop.cc client/router_client.cc client/router_pipe.cc client/router_pool.cc
          client/security_client.cc client/storage_client.cc
  HEADERS client/client_loop.h client/router_client.h client/router_pipe.h client/router_pool.h client/storage_client.h
          client/security_client.h client/unary_client.h client/window.h
  DEPS common env_posix wire services security security_services rpc)

etalon_library(
  NAME rpc_testing
  SOURCES testing/gate.cc testing/process.cc
  HEADERS testing/gate.h testing/pipe_service.h testing/process.h
  DEPS common env_posix services rpc)

if(ETALON_SANITIZE STREQUAL thread)
  target_sources(rpc_test PRIVATE testing/tsan_annotations.cc)
  set_property(TEST rpc PROPERTY ENVIRONMENT "TSAN_OPTIONS=suppressions=${PROJECT_SOURCE_DIR}/src/rpc/tsan.supp")
endif()

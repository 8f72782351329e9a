# find_package(EtalonClient) defines the target etalon::client.
include(CMakeFindDependencyMacro)
find_dependency(Threads)
find_dependency(Protobuf)
find_dependency(gRPC CONFIG)
find_dependency(absl)
find_dependency(OpenSSL)
include(${CMAKE_CURRENT_LIST_DIR}/EtalonClientTargets.cmake)

# The client on its own. Of the rest of the repository it reads only store.proto and the license.
include(CMakePackageConfigHelpers)
include(GNUInstallDirs)

find_package(Threads REQUIRED)
find_package(Protobuf REQUIRED)
find_package(gRPC CONFIG REQUIRED)
find_package(absl REQUIRED)
find_package(OpenSSL REQUIRED)

cmake_path(SET repository NORMALIZE ${PROJECT_SOURCE_DIR}/../..)
set(proto ${repository}/proto/etalon/api/v1/store.proto)
set(generated ${PROJECT_BINARY_DIR}/generated)
set(messages ${generated}/etalon/api/v1/store.pb)
file(MAKE_DIRECTORY ${generated})
add_custom_command(
  OUTPUT ${messages}.cc ${messages}.h
  COMMAND protobuf::protoc --cpp_out=${generated} -I ${repository}/proto ${proto}
  DEPENDS ${proto} VERBATIM)

add_library(etalon_client STATIC ${client_sources} ${messages}.cc)
set_target_properties(etalon_client PROPERTIES EXPORT_NAME client POSITION_INDEPENDENT_CODE ON UNITY_BUILD ON
                                               UNITY_BUILD_BATCH_SIZE 0)
target_compile_features(etalon_client PUBLIC cxx_std_23)
set_target_properties(etalon_client PROPERTIES CXX_SCAN_FOR_MODULES OFF)
# Debian 12's Abseil includes <ciso646>, which is a #warning since C++20.
target_compile_options(etalon_client PRIVATE $<$<CXX_COMPILER_ID:GNU,Clang>:-Wno-cpp>)
target_include_directories(etalon_client PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
                                                $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_include_directories(etalon_client SYSTEM PUBLIC $<BUILD_INTERFACE:${generated}>)
target_link_libraries(etalon_client PUBLIC protobuf::libprotobuf gRPC::grpc++
                                    PRIVATE absl::base absl::synchronization OpenSSL::SSL Threads::Threads)

# A project that fetches the client must not install it by accident.
if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()

set(config_dir ${CMAKE_INSTALL_LIBDIR}/cmake/EtalonClient)
# A project that asks for an earlier version still compiles with this one.
write_basic_package_version_file(EtalonClientConfigVersion.cmake COMPATIBILITY SameMajorVersion)
install(TARGETS etalon_client EXPORT EtalonClientTargets)
install(EXPORT EtalonClientTargets NAMESPACE etalon:: DESTINATION ${config_dir})
install(FILES cmake/EtalonClientConfig.cmake ${PROJECT_BINARY_DIR}/EtalonClientConfigVersion.cmake
        DESTINATION ${config_dir})
install(DIRECTORY include/etalon TYPE INCLUDE)
install(FILES ${messages}.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/etalon/api/v1)
install(FILES ${repository}/LICENSE TYPE DOC)

set(CPACK_GENERATOR TGZ)
set(CPACK_PACKAGE_FILE_NAME etalon-client-${PROJECT_VERSION})
set(CPACK_PACKAGE_DIRECTORY ${PROJECT_BINARY_DIR})
include(CPack)

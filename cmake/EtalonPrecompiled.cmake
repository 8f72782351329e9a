# Reading the generated messages is most of what a source file costs, so they are precompiled for every target that uses them.
#
# The presets that use clang (asan, clang) go without: with ETALON_BATCH=1 every include that is missing is found there.
#
# ccache needs -fpch-preprocess; gRPC brings -pthread, and a precompiled header is of one set of flags.
# In a precompiled header GCC does not know any more which code is the system's, and warns of the insides of
# std::string (GCC bug 105329 and its like).
set(ETALON_PRECOMPILED_OPTIONS -fpch-preprocess -pthread -Wno-array-bounds -Wno-restrict -Wno-stringop-overflow)
set(ETALON_PRECOMPILED <algorithm> <chrono> <cstdint> <deque> <functional> <map> <memory> <optional> <set> <string>
    <string_view> <utility> <vector> <fmt/format.h> <etalon/v1/admin.pb.h> <etalon/v1/log.pb.h> <etalon/v1/peer.pb.h>
    <etalon/v1/router.pb.h>)
set(ETALON_PRECOMPILED_FOR_TESTS <filesystem> <fstream> <thread> <gmock/gmock.h> <gtest/gtest.h>)

# Without optimization, clang compiles tests much faster than GCC. It is selected through ccache, so that CMake still has one compiler.
find_program(ETALON_TEST_COMPILER clang++-22 DOC "Compiles the tests' own code in a GCC build; OFF leaves that to GCC")
if(ETALON_TEST_COMPILER AND ETALON_CCACHE AND ETALON_USE_CCACHE AND CMAKE_CXX_COMPILER_ID STREQUAL GNU AND NOT ETALON_SANITIZE
   AND NOT CMAKE_CROSSCOMPILING)
  set(ETALON_TEST_LAUNCHER ${CMAKE_COMMAND} -E env CCACHE_COMPILER=${ETALON_TEST_COMPILER} CCACHE_DEPEND=1
      ${CMAKE_CXX_COMPILER_LAUNCHER})
  # The options that only GCC knows are still passed.
  set(ETALON_TEST_OPTIONS ${ETALON_CLANG_STANDARD_LIBRARY} -Wno-unknown-warning-option -Qunused-arguments -fpch-instantiate-templates)
  # Unlike GCC, clang pays only for those parts of a precompiled header that a source uses.
  list(APPEND ETALON_PRECOMPILED_FOR_TESTS <nlohmann/json.hpp> $<$<BOOL:${ETALON_GRPC}>:<grpcpp/grpcpp.h$<ANGLE-R>>)
else()
  set(ETALON_TEST_LAUNCHER ${CMAKE_CXX_COMPILER_LAUNCHER})
endif()
# Half of the time of a build would go into optimising the tests' own code. With -fPIC, executables and libraries share one header.
list(APPEND ETALON_TEST_OPTIONS -O0 -fPIC)

# True in *out if messages come with one of these libraries.
function(etalon_uses_messages out)
  get_property(with GLOBAL PROPERTY ETALON_WITH_MESSAGES)
  set(${out} FALSE PARENT_SCOPE)
  foreach(dep ${ARGN})
    if(dep STREQUAL etalon_proto OR dep IN_LIST with)
      set(${out} TRUE PARENT_SCOPE)
    endif()
  endforeach()
endfunction()

# etalon_add_precompiled(name HEADERS header... OPTIONS option... LIBS library... LAUNCHER word...)
function(etalon_add_precompiled name)
  cmake_parse_arguments(A "" "" "HEADERS;OPTIONS;LIBS;LAUNCHER" ${ARGN})
  set(source ${PROJECT_BINARY_DIR}/${name}.cc)
  file(CONFIGURE OUTPUT ${source} CONTENT "\n" @ONLY)
  add_library(${name} STATIC ${source})
  target_precompile_headers(${name} PRIVATE ${ETALON_PRECOMPILED} ${A_HEADERS})
  target_compile_options(${name} PRIVATE ${ETALON_PRECOMPILED_OPTIONS} ${A_OPTIONS})
  target_link_libraries(${name} PRIVATE etalon_proto fmt::fmt ${A_LIBS})
  set_target_properties(${name} PROPERTIES CXX_COMPILER_LAUNCHER "${PROJECT_SOURCE_DIR}/cmake/precompile.py;${A_LAUNCHER}")
endfunction()

# etalon_precompile(target deps...) gives a library the headers that nearly all of its sources include, if it uses messages.
function(etalon_precompile target)
  etalon_uses_messages(uses ${ARGN})
  if(NOT uses OR NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    return()
  endif()
  if(NOT TARGET etalon_library_headers)
    etalon_add_precompiled(etalon_library_headers LAUNCHER ${CMAKE_CXX_COMPILER_LAUNCHER})
  endif()
  target_compile_options(${target} PRIVATE ${ETALON_PRECOMPILED_OPTIONS})
  target_precompile_headers(${target} REUSE_FROM etalon_library_headers)
endfunction()

# etalon_test_code(target deps...) compiles a target whose own speed does not matter: without optimization, and with the
# precompiled header of the tests if it uses messages.
function(etalon_test_code target)
  target_compile_options(${target} PRIVATE ${ETALON_WARNINGS} ${ETALON_TEST_OPTIONS})
  set_target_properties(${target} PROPERTIES CXX_COMPILER_LAUNCHER "${ETALON_TEST_LAUNCHER}")
  etalon_uses_messages(uses ${ARGN})
  if(NOT uses OR NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    return()
  endif()
  if(NOT TARGET etalon_test_headers)
    # clang records the paths and times of the headers, so it cannot use the file of another build.
    etalon_add_precompiled(etalon_test_headers HEADERS ${ETALON_PRECOMPILED_FOR_TESTS} OPTIONS ${ETALON_TEST_OPTIONS}
                           LIBS GTest::gtest GTest::gmock LAUNCHER env CCACHE_DISABLE=1 ${ETALON_TEST_LAUNCHER})
  endif()
  target_compile_options(${target} PRIVATE ${ETALON_PRECOMPILED_OPTIONS})
  target_precompile_headers(${target} REUSE_FROM etalon_test_headers)
  # GCC rejects the header unless the same macros are defined.
  target_link_libraries(${target} PRIVATE GTest::gtest)
endfunction()

# Compiler settings common to every target.
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # There are none, and the scan would preprocess every source once more.
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

# An #include leaves out src/, and tests/ in front of sim/.
set(ETALON_INCLUDE_ROOTS ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/tests)

include(EtalonStandardLibrary)

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "" FORCE)
endif()

set(launcher ${CMAKE_COMMAND} -E env)
# GCC itself is about 4 % faster with tcmalloc.
find_library(ETALON_COMPILER_MALLOC libtcmalloc_minimal.so)
if(ETALON_COMPILER_MALLOC AND CMAKE_CXX_COMPILER_ID STREQUAL GNU AND NOT CMAKE_CROSSCOMPILING)
  list(APPEND launcher LD_PRELOAD=${ETALON_COMPILER_MALLOC})
endif()
# A release is usually built once, and filling the cache adds 5 %.
string(COMPARE NOTEQUAL ${CMAKE_BUILD_TYPE} Release not_release)
option(ETALON_USE_CCACHE "Compile through ccache if it is installed" ${not_release})
find_program(ETALON_CCACHE ccache)
if(ETALON_CCACHE AND ETALON_USE_CCACHE)
  # Paths below the source tree are hashed relative to it, so that clones share their objects.
  list(APPEND launcher CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_SLOPPINESS=pch_defines,time_macros)
  if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    # A source is read once, not twice, when it is new. gcc's precompiled headers do not go with it.
    list(APPEND launcher CCACHE_DEPEND=1)
  else()
    list(APPEND launcher CCACHE_PCH_EXTSUM=1)  # see precompile.py
  endif()
  list(APPEND launcher ${ETALON_CCACHE})
endif()
set(CMAKE_CXX_COMPILER_LAUNCHER ${launcher})
set(CMAKE_C_COMPILER_LAUNCHER ${launcher})

find_program(ETALON_LLD NAMES ld.lld ld.lld-14)
if(ETALON_LLD)
  add_link_options(-fuse-ld=lld)
endif()

# Only Debian's GCC passes these by default. Without the first, images contain libraries that no program uses.
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  add_link_options(LINKER:--as-needed,--build-id)
endif()

# Debug information costs most of the build's time and space; line tables are enough for a stack.
set(level 1)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND NOT ETALON_SANITIZE)
  if(NOT CMAKE_BUILD_TYPE STREQUAL Debug)
    set(level 0)  # Nothing in these builds prints line numbers, and debuggers and profilers still show function names.
  endif()
  # GCC first collects garbage at 1 GiB instead of 256 MiB, which fits the 2 GiB per job of scripts/jobs.sh.
  add_compile_options(--param=ggc-min-heapsize=524288)
endif()
set(ETALON_DEBUG_LEVEL ${level} CACHE STRING "Debug information: 0 for none, 1 for line tables, 2 for variables too")
add_compile_options(-g${ETALON_DEBUG_LEVEL} -fno-omit-frame-pointer)
# Debian 12's Abseil includes <ciso646>, which is a #warning since C++20.
add_compile_options(-Wno-cpp)
if(ETALON_SANITIZE)
  add_compile_options(-fsanitize=${ETALON_SANITIZE} -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${ETALON_SANITIZE})
endif()
if(ETALON_FUZZ)
  # Counters alone: with every comparison traced too, the tests of the same objects take twice as long.
  add_compile_options(-fsanitize-coverage=inline-8bit-counters,pc-table)
endif()

# Messages are many small objects: with the C library's malloc a call costs about half as much again.
find_library(ETALON_MALLOC tcmalloc_minimal REQUIRED)

# CMake searches its own prefix too. That of conda-forge has other versions of libraries that Debian's gRPC uses.
cmake_path(SET cmake_prefix NORMALIZE ${CMAKE_ROOT}/../..)
if(EXISTS ${cmake_prefix}/conda-meta)
  list(APPEND CMAKE_IGNORE_PREFIX_PATH ${cmake_prefix})
endif()

find_package(Threads REQUIRED)
find_package(GTest REQUIRED)
find_package(fmt REQUIRED)
find_package(Protobuf REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(ZLIB REQUIRED)
include(GoogleTest)

# Warnings of our own code. Third-party and generated headers come in as SYSTEM.
set(ETALON_WARNINGS -Wall -Wextra -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual -Wconversion
    -Wno-sign-conversion -Wimplicit-fallthrough)
if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
  list(APPEND ETALON_WARNINGS -Wthread-safety)
elseif(CMAKE_BUILD_TYPE STREQUAL Release)
  # At -O3, GCC reports these falsely inside std::string and fmt (GCC bug 105329 and its like).
  list(APPEND ETALON_WARNINGS -Wno-array-bounds -Wno-restrict -Wno-stringop-overflow)
endif()
if(ETALON_WERROR)
  list(APPEND ETALON_WARNINGS -Werror)
endif()

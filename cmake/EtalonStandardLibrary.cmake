# Selects the C++ standard library: that of GCC 16 or newer, also when clang compiles.
#
# ETALON_CLANG_STANDARD_LIBRARY  the option that gives it to clang
# ETALON_GCC_RUNTIME             the shared libraries of a GCC that is not the distribution's, which programs must bring along
set(gcc g++)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  set(gcc ${CMAKE_CXX_COMPILER})
endif()

function(etalon_ask_gcc option out)
  execute_process(COMMAND ${gcc} ${option} OUTPUT_VARIABLE answer OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  cmake_path(NORMAL_PATH answer)
  set(${out} ${answer} PARENT_SCOPE)
endfunction()

etalon_ask_gcc(-dumpversion gcc_version)
if(gcc_version VERSION_LESS 16)
  message(FATAL_ERROR "${gcc} is version ${gcc_version}; 16 or newer is needed. scripts/deps.sh installs one.")
endif()

etalon_ask_gcc(-print-libgcc-file-name libgcc)
cmake_path(GET libgcc PARENT_PATH gcc_directory)
set(ETALON_CLANG_STANDARD_LIBRARY --gcc-install-dir=${gcc_directory})
if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
  add_compile_options(${ETALON_CLANG_STANDARD_LIBRARY})
  add_link_options(${ETALON_CLANG_STANDARD_LIBRARY})
endif()

set(ETALON_GCC_RUNTIME "")
foreach(name libstdc++.so.6 libgcc_s.so.1)
  etalon_ask_gcc(-print-file-name=${name} library)
  if(NOT library MATCHES "^(/usr)?/lib")
    list(APPEND ETALON_GCC_RUNTIME ${library})
    cmake_path(GET library PARENT_PATH CMAKE_BUILD_RPATH)
  endif()
endforeach()

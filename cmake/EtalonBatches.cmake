# Two thirds of what a source file costs are headers and templates that its neighbours need as well. So several are
# compiled as one: etalon_batches(out target source...) gives the sources that a target has in place of its own. What
# is in ETALON_ALONE is left as it is.
#
# CMake's own UNITY_BUILD writes absolute paths, by which ccache would find nothing that another clone has compiled.
set(ETALON_BATCH 8 CACHE STRING "How many source files are compiled as one; 1 suits who changes one of them again and again")

# Those with deliberate faults are linked in place of a library's own, one by one: see tests/sim/mutants.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(ETALON_MUTANTS ${PROJECT_SOURCE_DIR}/tests/sim/mutants/mutants.py)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/sim/mutants/mutants.toml)
execute_process(COMMAND ${Python3_EXECUTABLE} ${ETALON_MUTANTS} files
                OUTPUT_VARIABLE ETALON_MUTATED COMMAND_ERROR_IS_FATAL ANY)

function(etalon_batches out target)
  file(RELATIVE_PATH here ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
  set(alone "")
  set(together "")
  foreach(source ${ARGN})
    if(ETALON_BATCH LESS 2 OR source IN_LIST ETALON_ALONE OR
       (NOT ETALON_SANITIZE AND ${here}/${source} IN_LIST ETALON_MUTATED))
      list(APPEND alone ${source})
    else()
      list(APPEND together ${source})
    endif()
  endforeach()
  list(LENGTH together count)
  math(EXPR batches "(${count} + ${ETALON_BATCH} - 1) / ${ETALON_BATCH}")
  set(number 0)
  while(number LESS batches)
    # Evenly: the last one is not to be small while the others are large.
    math(EXPR first "${number} * ${count} / ${batches}")
    math(EXPR size "(${number} + 1) * ${count} / ${batches} - ${first}")
    list(SUBLIST together ${first} ${size} members)
    list(TRANSFORM members REPLACE "(.+)" "#include \"${here}/\\1\"\n")
    list(JOIN members "" content)
    set(file ${CMAKE_CURRENT_BINARY_DIR}/batches/${target}_${number}.cc)
    file(CONFIGURE OUTPUT ${file} CONTENT "${content}" @ONLY)
    list(APPEND alone ${file})
    math(EXPR number "${number} + 1")
  endwhile()
  set(${out} ${alone} PARENT_SCOPE)
endfunction()

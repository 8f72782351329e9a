# etalon_raft_glue: the `raft` crate behind a plain C border (raft_glue/), built by cargo.
#
# ETALON_CARGO_TARGET where cargo works; shared by all build trees of one checkout, as the flags of the C++ side do not
#                     matter to it. Cargo locks it by itself.
set(ETALON_CARGO_TARGET ${PROJECT_SOURCE_DIR}/build/cargo-glue CACHE PATH "CARGO_TARGET_DIR of raft_glue")
set(glue ${CMAKE_CURRENT_SOURCE_DIR}/raft_glue)
set(glue_library ${ETALON_CARGO_TARGET}/release/libraft_glue.a)
set(cargo_environment CARGO_TARGET_DIR=${ETALON_CARGO_TARGET})
# The build must also work in a shell that has not set RUSTC.
if(DEFINED ENV{RUSTC})
  list(APPEND cargo_environment RUSTC=$ENV{RUSTC})
endif()
set(cargo ${CMAKE_COMMAND} -E env ${cargo_environment} ${ETALON_CARGO})

# Cargo leaves an unchanged library untouched; the touch tells ninja that it is up to date.
add_custom_command(
  OUTPUT ${glue_library}
  COMMAND ${cargo} build --release --locked --manifest-path ${glue}/Cargo.toml
  COMMAND ${CMAKE_COMMAND} -E touch ${glue_library}
  DEPENDS ${glue}/lib.rs ${glue}/abi.rs ${glue}/storage.rs ${glue}/Cargo.toml ${glue}/Cargo.lock
  COMMENT "cargo build raft_glue" VERBATIM USES_TERMINAL)
add_custom_target(etalon_raft_glue_build DEPENDS ${glue_library})
add_library(etalon_raft_glue STATIC IMPORTED GLOBAL)
set_target_properties(etalon_raft_glue PROPERTIES IMPORTED_LOCATION ${glue_library})
target_link_libraries(etalon_raft_glue INTERFACE gcc_s m Threads::Threads ${CMAKE_DL_LIBS})
add_dependencies(etalon_raft_glue etalon_raft_glue_build)

# What the crate does that the glue guards against. Cargo compiles the crates again for tests, so they are not optimized.
if(NOT ETALON_SANITIZE)
  add_test(NAME raft_glue.traps COMMAND ${cargo} test --release --config profile.release.opt-level=0 --locked --manifest-path ${glue}/Cargo.toml)
  set_tests_properties(raft_glue.traps PROPERTIES LABELS unit TIMEOUT 900)
endif()

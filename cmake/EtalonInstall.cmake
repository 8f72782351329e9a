# What `cmake --install` installs, and the Debian package that `cpack` makes of it. Both need only the target `programs`.
include(GNUInstallDirs)

# The operator's local platform finds the storage and the router in its own directory.
set(installed_programs etalon-storage etalon-router etalon-sidecar etalon-operator etalonctl)
install(TARGETS ${installed_programs})

# The distribution's own C++ library is too old for the programs. The build tree has the same layout as the installed one,
# because a search path that CMake must rewrite ends in an empty entry, which stands for the working directory.
foreach(library ${ETALON_GCC_RUNTIME})
  cmake_path(GET library FILENAME name)
  file(REAL_PATH ${library} file)
  install(FILES ${file} DESTINATION lib/etalon RENAME ${name})
  file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/lib/etalon)
  file(CREATE_LINK ${file} ${PROJECT_BINARY_DIR}/lib/etalon/${name} SYMBOLIC)
  set_target_properties(${installed_programs} PROPERTIES INSTALL_RPATH $ORIGIN/../lib/etalon BUILD_WITH_INSTALL_RPATH ON)
endforeach()

# kubectl finds plugins by their file name. The link is relative, so the installed tree can be moved.
file(CREATE_LINK etalonctl ${PROJECT_BINARY_DIR}/kubectl-etalon SYMBOLIC)
install(FILES ${PROJECT_BINARY_DIR}/kubectl-etalon TYPE BIN)

install(FILES LICENSE TYPE DOC RENAME copyright)
# These stay out of the documentation directory, which minimal systems tell dpkg to skip.
install(FILES examples/orders.yaml DESTINATION ${CMAKE_INSTALL_DATADIR}/etalon/examples)
install(DIRECTORY proto/etalon DESTINATION ${CMAKE_INSTALL_DATADIR}/etalon/proto FILES_MATCHING PATTERN "*.proto")

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_DIRECTORY ${PROJECT_BINARY_DIR})
set(CPACK_PACKAGE_CONTACT "The Etalon authors")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "sharded, Raft-replicated key-value store")
set(CPACK_PACKAGE_DESCRIPTION "Contains the storage, router, sidecar, operator and etalonctl. The operator runs
a collection as local processes or on Kubernetes. No service is started.")
set(CPACK_STRIP_FILES ON)
# Directories must not keep the umask of the user who builds the package, which CMake applies even to explicit permissions.
set(CPACK_PRE_BUILD_SCRIPTS ${PROJECT_BINARY_DIR}/package_permissions.cmake)
file(CONFIGURE OUTPUT ${CPACK_PRE_BUILD_SCRIPTS} @ONLY CONTENT [[
execute_process(COMMAND chmod -R u=rwX,go=rX "${CPACK_TEMPORARY_DIRECTORY}" COMMAND_ERROR_IS_FATAL ANY)
]])
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_COMPRESSION_TYPE zstd)
set(CPACK_VERBATIM_VARIABLES ON)
include(CPack)

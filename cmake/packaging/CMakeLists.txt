# What `cmake --install`, `make install` and `make package` install, and where.
include(CMakePackageConfigHelpers)

get_property(package_targets GLOBAL PROPERTY quintet_package_targets)
get_property(programs GLOBAL PROPERTY quintet_programs)
list(FILTER programs EXCLUDE REGEX "^bench_|^quintet_|layout_check|trivial_sim|claims_sim|node_user|library_user|phase4_search")

# The libraries that the package's targets need. libraries.cmake declares each one after those that it uses.
get_property(names GLOBAL PROPERTY quintet_library_names)
list(REVERSE names)
library_targets(from_the_top ${names})
set(needed ${package_targets})
set(libraries "")
foreach(target ${package_targets} ${from_the_top})
  if(target IN_LIST needed)
    list(APPEND libraries ${target})
    get_target_property(used ${target} INTERFACE_LINK_LIBRARIES)
    list(APPEND needed ${used})
  endif()
endforeach()

# A compiler that is not the system's has a newer C++ runtime than the system. The programs take it with them.
foreach(name libstdc++.so.6 libgcc_s.so.1)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} ${library_of_gcc} -print-file-name=${name}
    OUTPUT_VARIABLE runtime OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  if(IS_ABSOLUTE "${runtime}")  # otherwise it is the system's
    file(REAL_PATH ${runtime} runtime)
    if(NOT runtime MATCHES "^(/usr)?/lib")
      install(FILES ${runtime} DESTINATION lib/quintet RENAME ${name})
      install(CODE "execute_process(COMMAND [=[${CMAKE_STRIP}]=] --strip-unneeded ${name} COMMAND_ERROR_IS_FATAL ANY
        WORKING_DIRECTORY \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/lib/quintet\")")
      install(FILES runtime_license.txt DESTINATION lib/quintet RENAME LICENSE)
      set_target_properties(${programs} etcd_gateway PROPERTIES
        INSTALL_RPATH $ORIGIN/../lib/quintet INSTALL_RPATH_USE_LINK_PATH ON BUILD_WITH_INSTALL_RPATH ON)
    endif()
  endif()
endforeach()

install(TARGETS ${programs})
# A component of its own, so that the package does not depend on gRPC.
install(PROGRAMS $<TARGET_FILE:etcd_gateway> TYPE BIN COMPONENT gateway EXCLUDE_FROM_ALL OPTIONAL)
install(PROGRAMS ../../deploy/certificates.sh TYPE BIN RENAME quintet-certificates)
set(headers include/quintet)
install(TARGETS ${libraries} quintet_dependencies EXPORT Quintet ARCHIVE DESTINATION lib
  FILE_SET HEADERS DESTINATION ${headers} FILE_SET internal DESTINATION ${headers} INCLUDES DESTINATION ${headers})

# For find_package(Quintet) and pkg-config.
install(EXPORT Quintet NAMESPACE Quintet:: DESTINATION lib/cmake/Quintet FILE QuintetConfig.cmake)
# A project that asks for an earlier release gets this one.
write_basic_package_version_file(QuintetConfigVersion.cmake COMPATIBILITY SameMajorVersion)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/QuintetConfigVersion.cmake DESTINATION lib/cmake/Quintet)
set(link "")
foreach(library ${libraries})
  get_target_property(type ${library} TYPE)
  if(type STREQUAL STATIC_LIBRARY)  # others are headers only
    get_target_property(name ${library} OUTPUT_NAME)
    list(APPEND link -l${name})
  endif()
endforeach()
list(TRANSFORM dependency_folders PREPEND -L)
list(TRANSFORM dependency_names PREPEND -l)
list(TRANSFORM dependency_includes PREPEND -I)
string(JOIN " " link ${link} ${dependency_folders} ${dependency_names})
string(JOIN " " includes ${dependency_includes})
configure_file(quintet.pc.in quintet.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/quintet.pc DESTINATION lib/pkgconfig)

# Man pages from --help, and the completion of all flags.
foreach(program ${programs})
  set(page ${CMAKE_CURRENT_BINARY_DIR}/${program}.1)
  add_custom_command(OUTPUT ${page} DEPENDS ${program} man.sh
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/man.sh $<TARGET_FILE:${program}> > ${program}.1 VERBATIM)
  list(APPEND pages ${page})
endforeach()
add_custom_target(man ALL DEPENDS ${pages})
install(FILES ${pages} DESTINATION share/man/man1)
list(JOIN programs " " completed)
configure_file(quintet.completion quintet.completion @ONLY)
foreach(program ${programs})
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/quintet.completion DESTINATION share/bash-completion/completions RENAME ${program})
endforeach()

# The manual, laid out as in the sources, so that the links between its pages work. It comes after the
# headers, because manual_links.cmake looks for them.
set(manual share/doc/quintet)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/docs DESTINATION ${manual})
install(FILES ../../deploy/alerts.yml ../../deploy/haproxy.cfg ../../deploy/nutcracker.yml DESTINATION ${manual}/deploy)
install(FILES ../../examples/maelstrom_node/node.py DESTINATION ${manual}/examples/maelstrom_node OPTIONAL)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/tests/transcripts DESTINATION ${manual}/tests FILES_MATCHING PATTERN *.txt)
foreach(page README.md CONTRIBUTING.md LICENSE phase1_sockets/README.md phase2_rpc/README.md phase3_2pc/README.md
    phase4_paxos/README.md phase5_raft/README.md tests/phase5_raft/RULES.md tests/scenarios/README.md logs/README.md
    tools/lessons/README.md)
  cmake_path(GET page PARENT_PATH folder)
  # OPTIONAL: a container is built without logs/.
  install(FILES ${PROJECT_SOURCE_DIR}/${page} DESTINATION ${manual}/${folder} OPTIONAL)
endforeach()
install(CODE "set(sources [=[${PROJECT_SOURCE_DIR}]=])" CODE "set(headers ${headers})" CODE "set(manual ${manual})"
  CODE [[include("${sources}/cmake/packaging/manual_links.cmake")]])

# The units name the programs where they are installed.
find_files(units GLOB ../../deploy/*.service ../../deploy/*.timer)
install(CODE "set(units ${units})" CODE "set(here [=[${CMAKE_CURRENT_SOURCE_DIR}]=])" CODE [[
  foreach(unit ${units})
    cmake_path(GET unit FILENAME name)
    file(READ ${here}/${unit} text)
    string(REPLACE /usr/local/bin ${CMAKE_INSTALL_PREFIX}/bin text "${text}")
    file(WRITE $ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}/lib/systemd/system/${name} "${text}")
  endforeach()]])

# Files for other tools. The manual's copies are not enough: many machines leave out share/doc.
install(FILES ../../deploy/alerts.yml ../../deploy/haproxy.cfg ../../deploy/nutcracker.yml ../../deploy/logrotate.conf DESTINATION share/quintet)
# logrotate reads only /etc, which an installation outside /usr leaves alone.
install(CODE [[
  if(CMAKE_INSTALL_PREFIX STREQUAL /usr)
    file(INSTALL ${here}/../../deploy/logrotate.conf DESTINATION /etc/logrotate.d RENAME quintet)
  endif()]])

# `make package`: a Debian package of all that, with a user for the units.
add_custom_target(packaged)
add_dependencies(packaged ${programs} ${libraries} man)
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_CONTACT "Quintet <quintet@localhost>")
set(CPACK_PACKAGE_DIRECTORY ${PROJECT_BINARY_DIR})
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_SET_DESTDIR ON)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_DEPENDS "openssl, passwd")  # for quintet-certificates and useradd
# The libraries are needed to compile against the package.
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS "logrotate, libevent-dev, libspdlog-dev, libfmt-dev, libxxhash-dev, libssl-dev, \
liblua5.1-0-dev, lua-cjson-dev, lua-bitop-dev, libboost1.81-dev | libboost-dev, libboost-json1.81-dev | libboost-json-dev")
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA conffiles postinst prerm postrm)
list(TRANSFORM CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
include(CPack)

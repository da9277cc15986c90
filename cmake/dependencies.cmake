# Finds the libraries that Quintet uses, and names all that are missing in one message. The folders
# link quintet_dependencies; the linker leaves out what a program does not use.

set(missing "")
if(PROJECT_IS_TOP_LEVEL AND EXISTS "$ENV{CONDA_PREFIX}/include/boost/version.hpp" AND EXISTS "$ENV{CONDA_PREFIX}/bin/c++")
  set(CMAKE_PREFIX_PATH $ENV{CONDA_PREFIX} CACHE STRING "the environment of environment.yml")
endif()
find_package(PkgConfig QUIET)

# need_package(NAME VERSION DEBIAN_PACKAGES [ARGUMENT...]): by find_package.
macro(need_package name version debian)
  find_package(${name} ${version} QUIET ${ARGN})
  if(NOT ${name}_FOUND)
    string(APPEND missing "\n  ${name} ${version} or later (Debian: ${debian})")
  endif()
endmacro()

# need_library(NAME DEBIAN_PACKAGE HEADER FILE MODULES MODULE...): the target quintet::NAME, for a
# library that often comes without files for CMake. pkg-config says where it is, if it can. Each
# module is also a name that the library may have.
function(need_library name debian)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" HEADER MODULES)
  if(PKG_CONFIG_FOUND)
    pkg_search_module(quintet_${name} QUIET ${arg_MODULES})
  endif()
  list(TRANSFORM arg_MODULES REPLACE ^lib "")
  find_path(${name}_INCLUDE_DIR ${arg_HEADER} HINTS ${quintet_${name}_INCLUDE_DIRS} PATH_SUFFIXES ${arg_MODULES})
  find_library(${name}_LIBRARY NAMES ${arg_MODULES} NAMES_PER_DIR HINTS ${quintet_${name}_LIBRARY_DIRS})
  if(NOT ${name}_INCLUDE_DIR OR NOT ${name}_LIBRARY)
    set(missing "${missing}\n  lib${name} (Debian: ${debian})" PARENT_SCOPE)
    return()
  endif()
  add_library(quintet::${name} UNKNOWN IMPORTED)
  set_target_properties(quintet::${name} PROPERTIES
    IMPORTED_LOCATION ${${name}_LIBRARY} INTERFACE_INCLUDE_DIRECTORIES ${${name}_INCLUDE_DIR})
endfunction()

set(boost_parts json)
if(PROJECT_IS_TOP_LEVEL)
  list(APPEND boost_parts unit_test_framework)
endif()
need_package(Boost 1.81 "libboost1.81-dev libboost-json1.81-dev libboost-test1.81-dev" CONFIG COMPONENTS ${boost_parts})
need_package(fmt 9 libfmt-dev)
need_package(spdlog 1.10 libspdlog-dev)
need_package(CLI11 2.1 libcli11-dev)
need_package(OpenSSL 3.0 libssl-dev)
foreach(part core extra pthreads)
  need_library(event_${part} libevent-dev HEADER event2/event.h MODULES libevent_${part})
endforeach()
need_library(xxhash libxxhash-dev HEADER xxhash.h MODULES libxxhash)
need_library(lua5.1 liblua5.1-0-dev HEADER lua.hpp MODULES lua5.1 lua-5.1 lua51 lua)
if(lua5.1_INCLUDE_DIR)
  file(STRINGS ${lua5.1_INCLUDE_DIR}/lua.h is_right_lua REGEX "LUA_VERSION_NUM[ \t]+501")
  if(NOT is_right_lua)
    string(APPEND missing "\n  Lua 5.1, as in Redis; ${lua5.1_INCLUDE_DIR} has another one (Debian: liblua5.1-0-dev)")
    unset(lua5.1_INCLUDE_DIR CACHE)
    unset(lua5.1_LIBRARY CACHE)
  endif()
endif()

# Few systems have these as libraries to link, so a server can do without them.
find_library(lua_cjson_LIBRARY NAMES lua5.1-cjson)
find_library(lua_bitop_LIBRARY NAMES lua5.1-bitop)
set(lua_libraries "")
if(lua_cjson_LIBRARY AND lua_bitop_LIBRARY)
  foreach(name lua_cjson lua_bitop)
    add_library(quintet::${name} UNKNOWN IMPORTED)
    set_target_properties(quintet::${name} PROPERTIES IMPORTED_LOCATION ${${name}_LIBRARY})
    list(APPEND lua_libraries quintet::${name})
  endforeach()
else()
  message(STATUS "Scripts will have no `cjson` and no `bit` (Debian: lua-cjson-dev lua-bitop-dev)")
endif()

if(missing)
  message(FATAL_ERROR "Quintet needs these libraries, which were not found:${missing}\n"
    "On Debian, `make setup` installs them. If they are in another place, name it with -DCMAKE_PREFIX_PATH=FOLDER. "
    "Without root, `conda env create -f environment.yml` gets them: see docs/BUILDING.md.")
endif()

set(dependencies spdlog::spdlog fmt::fmt quintet::event_pthreads quintet::event_core quintet::event_extra
  quintet::xxhash OpenSSL::SSL OpenSSL::Crypto Boost::json ${lua_libraries} quintet::lua5.1)

# fmt, spdlog and Boost change their binary interfaces. So an installed Quintet doesn't search again:
# its package and quintet.pc name the libraries that it was compiled with.
set(dependency_names "")
set(dependency_folders "")
set(dependency_includes "")
foreach(dependency ${dependencies})
  get_target_property(file ${dependency} LOCATION)
  get_target_property(includes ${dependency} INTERFACE_INCLUDE_DIRECTORIES)
  string(REGEX MATCH "^(.*)/lib([^/]*)\\.(a|so[.0-9]*)$" file "${file}")
  list(APPEND dependency_folders ${CMAKE_MATCH_1})
  list(APPEND dependency_names ${CMAKE_MATCH_2})
  if(includes)
    list(APPEND dependency_includes ${includes})
  endif()
endforeach()
list(REMOVE_DUPLICATES dependency_folders)
list(REMOVE_DUPLICATES dependency_includes)
list(REMOVE_ITEM dependency_folders ${CMAKE_CXX_IMPLICIT_LINK_DIRECTORIES})
list(REMOVE_ITEM dependency_includes ${CMAKE_CXX_IMPLICIT_INCLUDE_DIRECTORIES})

add_library(quintet_dependencies INTERFACE)
set_target_properties(quintet_dependencies PROPERTIES EXPORT_NAME dependencies)
target_compile_definitions(quintet_dependencies INTERFACE SPDLOG_COMPILED_LIB SPDLOG_FMT_EXTERNAL)
# A GCC that was built for an old glibc, such as conda-forge's, times a condition variable by the time of day. If the
# clock is set back by an hour, a timer sleeps an hour longer. This definition makes it use the steady clock.
target_compile_definitions(quintet_dependencies INTERFACE _GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1)
target_link_libraries(quintet_dependencies INTERFACE
  "$<BUILD_INTERFACE:${dependencies};CLI11::CLI11>" "$<INSTALL_INTERFACE:${dependency_names}>")
target_link_directories(quintet_dependencies INTERFACE "$<INSTALL_INTERFACE:${dependency_folders}>")
target_include_directories(quintet_dependencies INTERFACE "$<INSTALL_INTERFACE:${dependency_includes}>")

# The functions with which libraries.cmake and package_targets.cmake declare their targets.

# find_files(VARIABLE GLOB|GLOB_RECURSE PATTERN...): the files below the current folder, as relative
# paths. The folder's own name is no pattern, even if it has brackets.
function(find_files variable how)
  string(REGEX REPLACE "([[*?])" "[\\1]" here "${CMAKE_CURRENT_SOURCE_DIR}")
  list(TRANSFORM ARGN PREPEND ${here}/ OUTPUT_VARIABLE patterns)
  file(${how} found CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${patterns})
  set(${variable} ${found} PARENT_SCOPE)
endfunction()

# The headers that most sources include, compiled once for all folders. A source still
# includes what it uses, because clang's tools read it without this.
set(standard_headers <algorithm> <array> <atomic> <bit> <charconv> <chrono> <condition_variable> <cstdint>
  <cstdio> <cstring> <deque> <expected> <filesystem> <fstream> <functional> <future> <iterator> <map> <memory>
  <mutex> <optional> <ranges> <set> <span> <sstream> <string> <string_view> <system_error> <thread> <unordered_map>
  <utility> <vector>)
file(CONFIGURE OUTPUT precompiled.cc CONTENT "")

# add_precompiled_header(TARGET OPTION...): for the sources that are compiled with these options.
function(add_precompiled_header header)
  add_library(${header} OBJECT EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/precompiled.cc)
  target_precompile_headers(${header} PRIVATE ${standard_headers} <fmt/format.h>)
  target_compile_options(${header} PRIVATE ${ARGN})
  target_link_libraries(${header} PRIVATE quintet_dependencies)
  set_target_properties(${header} PROPERTIES UNITY_BUILD OFF)
endfunction()
add_precompiled_header(quintet_precompiled)
add_precompiled_header(quintet_precompiled_cold ${cold_options})

function(use_precompiled_header target header)
  if(NOT CMAKE_DISABLE_PRECOMPILE_HEADERS)  # clang's tools turn them off, and CMake would warn at each target
    target_precompile_headers(${target} REUSE_FROM ${header})
  endif()
endfunction()

# library_targets(VARIABLE NAME...): the targets of these libraries.
function(library_targets variable)
  list(TRANSFORM ARGN PREPEND quintet_lib_ OUTPUT_VARIABLE targets)
  set(${variable} ${targets} PARENT_SCOPE)
endfunction()

# quintet_library(NAME HAS FOLDER... [USES NAME...] [FAST] [OPTIONAL]): quintet_add_libraries() makes its target.
# HAS names a single source only if it stands in another library's folder for its readers' sake.
# FAST: it is on the path of a request. OPTIONAL: it is built only for a target that needs it.
function(quintet_library name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "FAST;OPTIONAL" "" "HAS;USES")
  set_property(GLOBAL APPEND PROPERTY quintet_library_names ${name})
  set_property(GLOBAL APPEND PROPERTY quintet_paths ${arg_HAS})
  set_property(GLOBAL PROPERTY quintet_arguments_of_${name} ${ARGN})
  foreach(path ${arg_HAS})
    if(NOT path MATCHES "(/|\\.cc)$" OR NOT EXISTS ${PROJECT_SOURCE_DIR}/${path})
      message(FATAL_ERROR "The library ${name} lists ${path}, which is not an existing folder or .cc file. "
                          "A folder must end with a slash.")
    endif()
    set_property(GLOBAL PROPERTY quintet_owner_of_${path} ${name})
  endforeach()
endfunction()

# add_declared_library(NAME SOURCE...)
function(add_declared_library name)
  get_property(arguments GLOBAL PROPERTY quintet_arguments_of_${name})
  cmake_parse_arguments(arg "FAST;OPTIONAL" "" "HAS;USES" ${arguments})
  library_targets(library ${name})
  library_targets(used ${arg_USES})
  if(ARGN)
    add_library(${library} STATIC ${ARGN})
    use_precompiled_header(${library} quintet_precompiled)
    set_target_properties(${library} PROPERTIES OUTPUT_NAME quintet_${name})
    compile_cold_sources_apart(${library})
    set(scope PUBLIC)
  else()
    add_library(${library} INTERFACE)
    set(scope INTERFACE)
  endif()
  set_target_properties(${library} PROPERTIES EXPORT_NAME internal_${name})
  target_include_directories(${library} ${scope} $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
  target_compile_features(${library} ${scope} cxx_std_23)
  target_link_libraries(${library} ${scope} ${used} quintet_dependencies)
  if(arg_FAST)
    # It makes the path of a request through parser, store and session 6 % shorter, and nothing else
    # faster.
    target_compile_options(${library} PRIVATE $<$<CONFIG:Release>:-O3>)
  endif()
  if(arg_OPTIONAL OR NOT PROJECT_IS_TOP_LEVEL)  # a project that contains Quintet builds only what it links
    set_target_properties(${library} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endfunction()

# Gives each source to its library, and makes the libraries' targets.
function(quintet_add_libraries)
  find_files(unowned GLOB_RECURSE common/*.cc phase?_*/*.cc server/*.cc quintet/*.cc tools/*.cc tests/checks/*.cc
    tests/claims/*.cc)
  list(FILTER unowned EXCLUDE REGEX "_(main|test)\\.cc$|^server/allocator/")  # see allocator.cmake
  get_property(paths GLOBAL PROPERTY quintet_paths)
  list(SORT paths ORDER DESCENDING)  # so a folder comes before those around it
  foreach(path ${paths})
    get_property(name GLOBAL PROPERTY quintet_owner_of_${path})
    set(matching ${unowned})
    list(FILTER matching INCLUDE REGEX ^${path})
    list(FILTER unowned EXCLUDE REGEX ^${path})
    list(APPEND sources_of_${name} ${matching})
  endforeach()
  if(unowned)
    message(FATAL_ERROR "These sources belong to no library. Add them to cmake/libraries.cmake: ${unowned}")
  endif()
  get_property(names GLOBAL PROPERTY quintet_library_names)
  foreach(name ${names})
    list(SORT sources_of_${name})
    add_declared_library(${name} ${sources_of_${name}})
  endforeach()
endfunction()

# quintet_program(NAME MAIN USES LIBRARY... [OPTIONAL]): OPTIONAL leaves it out of `make`.
function(quintet_program program main)
  if(NOT PROJECT_IS_TOP_LEVEL)
    return()
  endif()
  cmake_parse_arguments(PARSE_ARGV 2 arg OPTIONAL "" USES)
  library_targets(used ${arg_USES})
  add_executable(${program} ${main})
  target_link_libraries(${program} PRIVATE ${used})
  set_target_properties(${program} PROPERTIES UNITY_BUILD OFF EXCLUDE_FROM_ALL ${arg_OPTIONAL})
  cold_sources(cold ${main})
  if(cold)
    target_compile_options(${program} PRIVATE ${cold_options})
    use_precompiled_header(${program} quintet_precompiled_cold)
  else()
    use_precompiled_header(${program} quintet_precompiled)
  endif()
  if(NOT arg_OPTIONAL)
    set_property(GLOBAL APPEND PROPERTY quintet_programs ${program})
  endif()
endfunction()

# quintet_package_target(NAME USES LIBRARY... HEADERS FILE...): Quintet::NAME, also called quintet_NAME.
function(quintet_package_target name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "USES;HEADERS")
  library_targets(libraries ${arg_USES})
  # With a file of its own, it can be named in `cmake --build --target`.
  add_library(quintet_${name} INTERFACE EXCLUDE_FROM_ALL ${CMAKE_CURRENT_LIST_FILE})
  add_library(Quintet::${name} ALIAS quintet_${name})
  add_dependencies(quintet_${name} ${libraries})
  target_link_libraries(quintet_${name} INTERFACE ${libraries})
  target_sources(quintet_${name} INTERFACE FILE_SET HEADERS FILES ${arg_HEADERS})
  # The target all_verify_interface_header_sets compiles each public header alone.
  set_target_properties(quintet_${name} PROPERTIES EXPORT_NAME ${name}
    VERIFY_INTERFACE_HEADER_SETS ${PROJECT_IS_TOP_LEVEL} INTERFACE_HEADER_SETS_TO_VERIFY HEADERS)
  set_property(GLOBAL APPEND PROPERTY quintet_package_targets quintet_${name})
endfunction()

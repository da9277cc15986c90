# The build types of CMakePresets.json; warnings; the linker; ccache.
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
set(CMAKE_ARCHIVE_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/lib)

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE release CACHE STRING "release, debug, asan or tsan" FORCE)
endif()
string(TOLOWER ${CMAKE_BUILD_TYPE} mode)
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -g1")
# For a debugger, for example with `quintet replay`: nothing is optimized away.
set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g")
# UBSan runs without the checks that AddressSanitizer also makes, or that are harmless on x86: they take half of the
# compile time. tests/fuzz/ turns most of them on for the decoders.
set(CMAKE_CXX_FLAGS_ASAN "-O1 -g1 -fsanitize=address,undefined -fno-sanitize=null,alignment,vptr,object-size \
-fno-sanitize-recover=all -fno-omit-frame-pointer")
set(CMAKE_CXX_FLAGS_TSAN "-O1 -g1 -fsanitize=thread")
if(mode MATCHES "^[at]san$" AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # According to GCC's documentation, sanitizers cause false -Wmaybe-uninitialized findings. -Wtsan is about Asio's fences.
  add_compile_options(-Wno-maybe-uninitialized -Wno-tsan)
endif()

if(CMAKE_CXX_COMPILER_ID STREQUAL Clang)
  # The standard library of `g++`. By itself, clang looks only in /usr, where an older one may be.
  execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc COMMAND_ERROR_IS_FATAL ANY)
  cmake_path(GET libgcc PARENT_PATH gcc_folder)
  set(library_of_gcc --gcc-install-dir=${gcc_folder})
  add_compile_options(${library_of_gcc})
  add_link_options(${library_of_gcc})
endif()

# -Wno-missing-field-initializers: a designated initializer names the fields that it sets.
add_compile_options(-Wall -Wextra -Wpedantic -Wconversion -Wshadow -Wno-missing-field-initializers)
add_compile_options($<$<CXX_COMPILER_ID:Clang>:-Wthread-safety>)  # see common/core/mutex.h
# A newer compiler has new warnings, which must not stop a user's build. .ci/run sets the variable.
option(CMAKE_COMPILE_WARNING_AS_ERROR "a warning stops the build" $ENV{QUINTET_WERROR})
# check() names a path from the root. The second map is for ccache, which makes paths relative.
file(RELATIVE_PATH root_from_build ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR})
cmake_path(APPEND root_from_build "")  # ends with a slash
add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/= -fmacro-prefix-map=${root_from_build}=)

add_link_options(-pthread -Wl,--as-needed)
include(CheckLinkerFlag)
check_linker_flag(CXX -fuse-ld=lld LLD_WORKS)
if(LLD_WORKS)
  add_link_options(-fuse-ld=lld)
endif()

# A new build folder uses ccache if that is installed and can write its cache. It keeps this choice, because another
# command would make Ninja compile every object again.
if(NOT DEFINED QUINTET_CCACHE)
  file(CONFIGURE OUTPUT empty.cc CONTENT "")
  execute_process(COMMAND ccache ${CMAKE_CXX_COMPILER} -c empty.cc WORKING_DIRECTORY ${PROJECT_BINARY_DIR}
    RESULT_VARIABLE ccache_status OUTPUT_QUIET ERROR_QUIET)
  string(COMPARE EQUAL "${ccache_status}" 0 ccache_works)
  option(QUINTET_CCACHE "compile through ccache" ${ccache_works})
endif()
if(QUINTET_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  if(CMAKE_CXX_COMPILER_ID STREQUAL Clang)  # its precompiled header has the clone's path, so clones can't share it
    set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_CURRENT_LIST_DIR}/ccache.sh -)
    add_compile_options("SHELL:-Xclang -fno-pch-timestamp")
  else()
    set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_CURRENT_LIST_DIR}/ccache.sh ${PROJECT_SOURCE_DIR})
  endif()
endif()

# The build types release, debug, asan, tsan and fuzz; warnings; the linker; ccache.
set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
set(CMAKE_ARCHIVE_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/lib)

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE release CACHE STRING "release, debug, asan, tsan or fuzz" FORCE)
endif()
string(TOLOWER ${CMAKE_BUILD_TYPE} mode)
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -g1")
# For a debugger, for example with `quintet replay`: nothing is optimized away.
set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g")
# According to GCC's documentation, sanitizers cause false -Wmaybe-uninitialized findings. UBSan
# runs without the checks that AddressSanitizer also makes, or that are harmless on x86: they take
# half of the compile time.
set(CMAKE_CXX_FLAGS_ASAN "-O1 -g1 -Wno-maybe-uninitialized -fsanitize=address,undefined \
-fno-sanitize=null,alignment,vptr,object-size -fno-sanitize-recover=all -fno-omit-frame-pointer")
set(CMAKE_CXX_FLAGS_TSAN "-O1 -g1 -Wno-maybe-uninitialized -fsanitize=thread -Wno-tsan")
set(CMAKE_CXX_FLAGS_FUZZ "-O1 -g -fno-omit-frame-pointer -fno-sanitize-recover=all \
-fsanitize=fuzzer-no-link,address,undefined")
if(mode STREQUAL fuzz)  # clang's precompiled header has the clone's path, so ccache would miss in every other clone
  set(CMAKE_DISABLE_PRECOMPILE_HEADERS ON)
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

# Uses ccache if it is installed and can write its cache. With these settings it takes precompiled
# headers, and clones in different folders share the cache.
if(NOT CMAKE_CXX_COMPILER_LAUNCHER)
  file(CONFIGURE OUTPUT empty.cc CONTENT "")
  execute_process(COMMAND ccache ${CMAKE_CXX_COMPILER} -c empty.cc WORKING_DIRECTORY ${PROJECT_BINARY_DIR}
    RESULT_VARIABLE ccache_status OUTPUT_QUIET ERROR_QUIET)
  if(ccache_status EQUAL 0)
    set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_ABSSTDERR=1
      CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime ccache)
  endif()
endif()

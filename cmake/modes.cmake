# How sources are compiled. A project that contains Quintet decides most of it itself.
set(oldest_GNU 16)
set(oldest_Clang 22)
if(CMAKE_CXX_COMPILER_VERSION VERSION_LESS "${oldest_${CMAKE_CXX_COMPILER_ID}}")
  message(FATAL_ERROR "Quintet needs GCC ${oldest_GNU} or clang ${oldest_Clang}, and ${CMAKE_CXX_COMPILER} is version "
    "${CMAKE_CXX_COMPILER_VERSION}. docs/BUILDING.md says how to get one. Then remove the build folder.")
endif()
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are none, and a scanned source can't be in a unity build

if(PROJECT_IS_TOP_LEVEL)
  include(cmake/own_modes.cmake)
endif()

# So that the libraries also link into a shared library. With the second flag the compiler still
# inlines as in a program. These are flags and not the property: programs and libraries share one
# precompiled header.
add_compile_options(-fPIC -fno-semantic-interposition)

# Sixteen files of a folder are compiled together, which takes less than half the time. So the
# private names of a folder's files must differ.
option(CMAKE_UNITY_BUILD "compile several files as one" ON)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 16)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_UNITY_BUILD)
  # In a unity build, a file's own types look as if they came from a header. The second flag is for
  # ccache. With the third one the compiler collects its garbage at half a GiB, which saves 7 to 14
  # % of the time.
  add_compile_options(-Wno-subobject-linkage -fpch-preprocess "SHELL:--param ggc-min-heapsize=524288")
endif()

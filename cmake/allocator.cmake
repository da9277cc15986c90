# The servers allocate with jemalloc. glibc's malloc() gives each thread an arena, and each arena keeps its own peak.
# The libraries and the other programs don't link it, so a program that embeds Quintet keeps its allocator.

if(mode MATCHES "^[at]san$" OR CMAKE_CXX_FLAGS MATCHES -fsanitize=)
  return()  # a sanitizer has its own allocator
endif()

need_library(jemalloc libjemalloc-dev HEADER jemalloc/jemalloc.h MODULES jemalloc)
set(jemalloc_version 0)
if(TARGET quintet::jemalloc)
  file(STRINGS ${jemalloc_INCLUDE_DIR}/jemalloc/jemalloc.h version_line REGEX "define[ \t]+JEMALLOC_VERSION[ \t]")
  string(REGEX MATCH "[0-9]+\\.[0-9]+" jemalloc_version "${version_line}")
endif()
if(NOT jemalloc_version VERSION_GREATER_EQUAL 5.3)
  message(WARNING "jemalloc 5.3 or later was not found (Debian: libjemalloc-dev; conda-forge: jemalloc). The servers "
    "will work, but they keep freed memory, and can take several times as much on many cores. "
    "On Debian, run `make setup`, and then `cmake ${PROJECT_BINARY_DIR}`.")
  return()
endif()

add_library(quintet_allocator OBJECT EXCLUDE_FROM_ALL server/allocator/allocator.cc server/allocator/allocator_clock.cc)
set_target_properties(quintet_allocator PROPERTIES UNITY_BUILD OFF)
target_link_libraries(quintet_allocator PUBLIC quintet::jemalloc ${CMAKE_DL_LIBS})
target_include_directories(quintet_allocator PRIVATE ${PROJECT_SOURCE_DIR})

foreach(server phase1_server phase2_server phase3_server phase4_server phase5_server etcd_gateway)
  target_link_libraries(${server} PRIVATE quintet_allocator)
endforeach()

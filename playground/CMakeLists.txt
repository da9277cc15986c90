# For the tests: the module as a native library. build.mk builds the page.
find_files(sources GLOB *.cc)
list(FILTER sources EXCLUDE REGEX _main\\.cc$)
add_library(quintet_playground STATIC EXCLUDE_FROM_ALL ${sources})
target_link_libraries(quintet_playground PUBLIC quintet_phase3_2pc quintet_phase4_paxos quintet_phase5_raft)
target_precompile_headers(quintet_playground REUSE_FROM quintet_precompiled)

# The optional program behind `quintet gateway`. `make gateway` installs gRPC and builds it.
find_files(sources GLOB *.cc)
add_executable(etcd_gateway EXCLUDE_FROM_ALL ${sources})
target_link_libraries(etcd_gateway PRIVATE quintet_gateway grpc++ grpc gpr absl_synchronization)
target_precompile_headers(etcd_gateway REUSE_FROM quintet_precompiled)

# A component of its own, so that the package does not depend on gRPC.
install(PROGRAMS $<TARGET_FILE:etcd_gateway> TYPE BIN COMPONENT gateway EXCLUDE_FROM_ALL OPTIONAL)

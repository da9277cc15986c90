# The systems that `make bench BENCH=rpc` compares the RPC layer with. `make peers` makes
# build/peers/X_peer, each with its own code generator, libraries and flags.
set(peers ${PROJECT_BINARY_DIR}/peers)
file(MAKE_DIRECTORY ${peers})
add_custom_target(peers)

# peer(NAME SCHEMA GENERATED_SOURCE... COMMAND GENERATOR... LIBRARIES LIBRARY...)
function(peer name schema)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "" "GENERATED;COMMAND;LIBRARIES")
  list(TRANSFORM arg_GENERATED PREPEND ${peers}/)
  add_custom_command(OUTPUT ${arg_GENERATED} DEPENDS ${schema}
    COMMAND ${arg_COMMAND} WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR} VERBATIM)
  add_executable(${name}_peer EXCLUDE_FROM_ALL ${name}_peer_main.cc ${arg_GENERATED})
  target_include_directories(${name}_peer PRIVATE ${PROJECT_SOURCE_DIR} ${peers})
  target_compile_options(${name}_peer PRIVATE -w)
  target_link_libraries(${name}_peer PRIVATE ${arg_LIBRARIES})
  set_target_properties(${name}_peer PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${peers} UNITY_BUILD OFF)
  add_dependencies(peers ${name}_peer)
endfunction()

peer(grpc kv.proto GENERATED kv.pb.cc kv.grpc.pb.cc LIBRARIES grpc++ grpc gpr absl_synchronization protobuf
  COMMAND sh -c "exec protoc --cpp_out=$0 --grpc_out=$0 --plugin=protoc-gen-grpc=$(command -v grpc_cpp_plugin) kv.proto" ${peers})
peer(thrift kv.thrift GENERATED Store.cpp kv_types.cpp LIBRARIES thriftnb thrift event
  COMMAND thrift --gen cpp -out ${peers} kv.thrift)
target_link_options(thrift_peer PRIVATE -Wl,--no-as-needed)  # Debian's libthriftnb uses libevent, but doesn't name it
peer(capnp kv.capnp GENERATED kv.capnp.c++ LIBRARIES capnp-rpc capnp kj-async kj
  COMMAND capnp compile -oc++:${peers} kv.capnp)
set_target_properties(capnp_peer PROPERTIES CXX_STANDARD 17)  # Debian 12's headers don't compile as C++23

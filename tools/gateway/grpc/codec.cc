#include "tools/gateway/grpc/codec.h"

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

namespace kv::etcd {
namespace {

using protozero::pbf_reader;
using protozero::pbf_writer;
using Tag = protozero::pbf_tag_type;

constexpr std::uint32_t bytes_at(Tag tag) {
  return protozero::tag_and_type(tag, protozero::pbf_wire_type::length_delimited);
}

// --- requests ------------------------------------------------------------------------------------

void write_txn(pbf_writer& out, const Txn& txn);

void write_compare(pbf_writer& out, const Compare& compare) {
  out.add_enum(1, static_cast<int>(compare.relation));
  out.add_enum(2, static_cast<int>(compare.target));
  out.add_bytes(3, compare.keys.key);
  if (compare.target == Compare::Target::value) {
    out.add_bytes(7, compare.value);
  } else if (compare.target == Compare::Target::lease) {
    out.add_uint64(8, compare.revision);
  } else {
    out.add_uint64(compare.target == Compare::Target::create_revision ? 5 : 6, compare.revision);
  }
  if (!compare.keys.end.empty()) {
    out.add_bytes(64, compare.keys.end);
  }
}

void write_op(pbf_writer& request_op, const Op& op) {
  pbf_writer out{request_op, static_cast<Tag>(op.kind)};
  if (op.kind == Op::Kind::txn) {
    return write_txn(out, op.txn);
  }
  out.add_bytes(1, op.keys.key);
  if (op.kind == Op::Kind::put) {
    out.add_bytes(2, op.value);
    out.add_uint64(3, op.lease);
  } else if (!op.keys.end.empty()) {
    out.add_bytes(2, op.keys.end);
  }
  if (op.kind == Op::Kind::range) {
    out.add_uint64(3, op.limit);
    out.add_uint64(4, op.revision);
    out.add_bool(8, op.wants == Op::Wants::keys);
    out.add_bool(9, op.wants == Op::Wants::count);
  }
}

void write_txn(pbf_writer& out, const Txn& txn) {
  for (const Compare& compare : txn.ifs) {
    pbf_writer part{out, 1};
    write_compare(part, compare);
  }
  for (const std::vector<Op>* const branch : {&txn.then, &txn.otherwise}) {
    for (const Op& op : *branch) {
      pbf_writer part{out, branch == &txn.then ? Tag{2} : Tag{3}};
      write_op(part, op);
    }
  }
}

// --- responses -----------------------------------------------------------------------------------

/// 0 if the message has no such field.
std::uint64_t number_in(pbf_reader message, Tag tag) {
  return message.next(tag, protozero::pbf_wire_type::varint) ? message.get_uint64() : 0;
}

pbf_reader header_of(pbf_reader response) {
  return response.next(1, protozero::pbf_wire_type::length_delimited) ? response.get_message()
                                                                      : pbf_reader{};
}

KeyValue read_key_value(pbf_reader in) {
  KeyValue found{.key = {}, .mod_revision = number_in(in, 3), .lease = number_in(in, 6)};
  while (in.next()) {
    if (in.tag_and_type() == bytes_at(1)) {
      found.key = in.get_bytes();
    } else if (in.tag_and_type() == bytes_at(5)) {
      found.value = in.get_bytes();
    } else {
      in.skip();
    }
  }
  return found;
}

OpResult read_range(pbf_reader in) {
  OpResult result{.count = number_in(in, 4), .has_more = number_in(in, 3) != 0};
  while (in.next(2, protozero::pbf_wire_type::length_delimited)) {
    result.found.push_back(read_key_value(in.get_message()));
  }
  return result;
}

/// No transaction of ours is deeper than `depth`.
OpResult read_txn(pbf_reader in, unsigned depth = 8) {
  OpResult result{.succeeded = number_in(in, 2) != 0};
  while (depth > 0 && in.next(3, protozero::pbf_wire_type::length_delimited)) {
    pbf_reader op = in.get_message();
    const std::uint32_t kind = op.next() ? op.tag_and_type() : 0;
    result.results.push_back(kind == bytes_at(1)   ? read_range(op.get_message())
                             : kind == bytes_at(4) ? read_txn(op.get_message(), depth - 1)
                                                   : OpResult{});
  }
  return result;
}

}  // namespace

Bytes encode_txn(const Txn& txn) {
  Bytes bytes;
  pbf_writer out{bytes};
  write_txn(out, txn);
  return bytes;
}

Bytes encode_grant(std::uint64_t lease, std::uint64_t seconds) {
  Bytes bytes;
  pbf_writer out{bytes};
  out.add_uint64(1, seconds);
  out.add_uint64(2, lease);
  return bytes;
}

std::optional<Response> decode_txn(ByteView bytes) try {
  const pbf_reader in{bytes.data(), bytes.size()};
  const Revision revision = number_in(header_of(in), 3);
  return revision == 0 ? std::nullopt
                       : std::optional{Response{.revision = revision, .result = read_txn(in)}};
} catch (const protozero::exception&) {
  return std::nullopt;
}

std::optional<MemberStatus> decode_status(ByteView bytes) try {
  pbf_reader in{bytes.data(), bytes.size()};
  MemberStatus status{.cluster = number_in(header_of(in), 1),
                      .member = number_in(header_of(in), 2),
                      .leader = number_in(in, 4),
                      .term = number_in(in, 6),
                      .is_learner = number_in(in, 10) != 0};
  while (in.next(8, protozero::pbf_wire_type::length_delimited)) {
    const std::string error = in.get_string();
    status.is_full = status.is_full || error.contains("NOSPACE");
    status.is_corrupt = status.is_corrupt || error.contains("CORRUPT");
  }
  return status;
} catch (const protozero::exception&) {
  return std::nullopt;
}

std::optional<MemberStatus> decode_header(ByteView bytes) try {
  const pbf_reader header = header_of({bytes.data(), bytes.size()});
  return MemberStatus{.cluster = number_in(header, 1),
                      .member = number_in(header, 2),
                      .term = number_in(header, 4)};
} catch (const protozero::exception&) {
  return std::nullopt;
}

}  // namespace kv::etcd

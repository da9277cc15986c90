#include "common/dialects/lua/lua_work.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace kv::dialects {
namespace {

// --- Lua's structures ----------------------------------------------------------------------------
// The first members of those in lobject.h and lstate.h, which Lua does not install. They are the
// same in all releases of 5.1, and there will be no other.

static_assert(LUA_VERSION_NUM == 501 && sizeof(lua_Number) == sizeof(std::uint64_t));

/// TString. Its bytes follow.
struct RawString {
  const RawString* next;  // in its chain of all strings
  std::uint8_t type, marks, reserved;
  unsigned hash;
  std::size_t bytes;
};

union RawContent {
  const void* object;
  lua_Number number;
};

/// TValue.
struct RawValue {
  RawContent content;
  int type;
};

/// Node.
struct RawNode {
  RawValue value;
  RawContent key;
  int key_type;
  const RawNode* next;
};

/// Table.
struct RawTable {
  const void* next;
  std::uint8_t type, marks, flags, log_of_nodes;
  const RawTable* metatable;
  const RawValue* array;
  const RawNode* nodes;
  const RawNode* last_free;
  const void* gray;
  int array_size;

  std::size_t node_count() const { return std::size_t{1} << log_of_nodes; }
  std::size_t array_count() const { return static_cast<std::size_t>(array_size); }
};

/// Proto.
struct RawCode {
  const void* next;
  std::uint8_t type, marks;
  const RawValue* constants;
  const std::uint32_t* steps;
};

/// LClosure.
struct RawFunction {
  const void* next;
  std::uint8_t type, marks, is_c, upvalues;
  const void* gray;
  const RawTable* environment;
  const RawCode* code;
};

/// CallInfo.
struct RawFrame {
  const RawValue* base;
  const RawValue* function;
};

/// global_State, which begins with the table of all strings.
struct RawStrings {
  const RawString* const* chains;
  std::uint32_t count;
  int chain_count;
};

/// lua_State.
struct RawState {
  const void* next;
  std::uint8_t type, marks, status;
  const RawValue* top;
  const RawValue* base;
  const RawStrings* strings;
  const RawFrame* frame;
  const std::uint32_t* next_step;
};

/// An instruction, as in lopcodes.h.
struct RawStep {
  enum Kind : std::uint8_t {
    get_global = 5,
    get_table = 6,
    set_global = 7,
    set_table = 9,
    self = 11,
    add = 12,
    power = 17,
    negate = 18,
    concat = 21,
    less = 24,
    less_or_equal = 25,
    give_back = 30,
    prepare_for = 32,
    vararg = 37,
  };
  /// From here on, b() and c() name constants instead of registers.
  static constexpr unsigned first_constant = 256;

  unsigned kind() const { return bits & 0x3f; }
  unsigned a() const { return bits >> 6 & 0xff; }
  unsigned b() const { return bits >> 23; }
  unsigned c() const { return bits >> 14 & 0x1ff; }
  unsigned constant() const { return bits >> 14; }

  std::uint32_t bits;
};

template <typename Raw>
const Raw& raw(const void* object) {
  return *static_cast<const Raw*>(object);
}

const RawValue& raw_at(lua_State* lua, int index) {
  static constexpr RawValue none{.content = {}, .type = LUA_TNIL};
  const auto& state = raw<RawState>(lua);
  if (index > state.top - state.base) {
    return none;
  }
  return index > 0 ? state.base[index - 1] : state.top[index];
}

/// Empty unless it is a string.
std::string_view raw_text(const RawValue& value) {
  if (value.type != LUA_TSTRING) {
    return {};
  }
  const auto& string = raw<RawString>(value.content.object);
  return {static_cast<const char*>(value.content.object) + sizeof string, string.bytes};
}

// --- strings -------------------------------------------------------------------------------------

/// To follow a pointer in a chain.
constexpr std::size_t work_of_a_link = 2;
/// The same in a table that is too large for the processor's cache.
constexpr std::size_t work_of_a_cold_link = 32;
constexpr std::size_t cached_nodes_max = 32 * 1024;

/// Lua hashes at most 32 bytes of a string, so long ones that differ little share a chain.
std::size_t work_of_its_chain(const RawState& state, const RawValue& value) {
  if (value.type != LUA_TSTRING) {
    return 0;
  }
  const auto& string = raw<RawString>(value.content.object);
  const auto mask = static_cast<unsigned>(state.strings->chain_count - 1);
  std::size_t work = 0;
  for (const RawString* other = state.strings->chains[string.hash & mask]; other != nullptr;
       other = other->next) {
    work += work_of_a_link + (other->bytes == string.bytes ? string.bytes / 128 : 0);
  }
  return work;
}

/// Lua calls strcoll() for each piece between two zero bytes, up to the first difference.
std::size_t work_of_order(const RawValue& left, const RawValue& right) {
  constexpr std::size_t work_of_a_part = 3;
  constexpr std::size_t block_bytes = 256;
  const std::string_view one = raw_text(left);
  const std::string_view other = raw_text(right);
  std::size_t work = 0;
  for (std::size_t at = 0; at + block_bytes <= std::min(one.size(), other.size());
       at += block_bytes) {
    const std::string_view block = one.substr(at, block_bytes);
    if (block != other.substr(at, block_bytes)) {
      break;
    }
    work += block_bytes / string_bytes_in_work;
    if (block.contains('\0')) {
      work += work_of_a_part * static_cast<std::size_t>(std::ranges::count(block, '\0'));
    }
  }
  return work;
}

std::size_t work_as_number(const RawValue& value) {
  return value.type == LUA_TSTRING ? work_of_a_conversion / 2 + raw_text(value).size() / 4 : 0;
}

std::size_t work_as_text(const RawValue& value) {
  return value.type == LUA_TNUMBER ? work_of_a_conversion
                                   : 2 + raw_text(value).size() / string_bytes_in_work;
}

// --- tables --------------------------------------------------------------------------------------

/// Where a key is. The slots of the array come before the nodes.
struct KeySearch {
  static constexpr std::size_t absent = SIZE_MAX;

  std::size_t slot = absent;
  std::size_t work = 0;
  const RawNode* first = nullptr;  // of the key's chain
};

/// As mainposition() in ltable.c.
std::size_t first_node_of(const RawTable& table, const RawValue& key) {
  const std::size_t mask = table.node_count() - 1;
  if (key.type == LUA_TSTRING) {
    return raw<RawString>(key.content.object).hash & mask;
  }
  if (key.type == LUA_TNUMBER) {
    const auto halves = std::bit_cast<std::array<std::uint32_t, 2>>(key.content.number);
    return key.content.number == 0 ? 0 : (halves[0] + halves[1]) % (mask | 1);
  }
  if (key.type == LUA_TBOOLEAN) {
    return std::bit_cast<std::array<std::uint32_t, 2>>(key.content)[0] & mask;
  }
  return static_cast<std::uint32_t>(std::bit_cast<std::uintptr_t>(key.content.object)) % (mask | 1);
}

bool has_key(const RawNode& node, const RawValue& key) {
  const std::size_t bytes = key.type == LUA_TBOOLEAN  ? sizeof(int)
                            : key.type == LUA_TNUMBER ? sizeof(lua_Number)
                                                      : sizeof(void*);
  return node.key_type == key.type && std::memcmp(&node.key, &key.content, bytes) == 0;
}

KeySearch search_key(const RawTable& table, const RawValue& key) {
  if (key.type == LUA_TNIL) {
    return {};
  }
  if (key.type == LUA_TNUMBER && key.content.number >= 1 &&
      key.content.number <= table.array_size) {
    const auto index = static_cast<std::size_t>(key.content.number);
    if (static_cast<lua_Number>(index) == key.content.number) {
      return {.slot = index - 1};
    }
  }
  KeySearch search{.first = table.nodes + first_node_of(table, key)};
  for (const RawNode* node = search.first; node != nullptr; node = node->next) {
    search.work += table.node_count() > cached_nodes_max ? work_of_a_cold_link : work_of_a_link;
    if (has_key(*node, key)) {
      search.slot = table.array_count() + static_cast<std::size_t>(node - table.nodes);
      break;
    }
  }
  return search;
}

/// The value of the metatable's field `event`; null if there is none.
const RawValue* handler_of(const RawTable& table, std::string_view event) {
  if (table.metatable == nullptr) {
    return nullptr;
  }
  auto hash = static_cast<unsigned>(event.size());  // as in luaS_newlstr()
  for (auto byte = event.rbegin(); byte != event.rend(); ++byte) {
    hash ^= (hash << 5) + (hash >> 2) + static_cast<unsigned char>(*byte);
  }
  const RawNode* node = table.metatable->nodes + (hash & (table.metatable->node_count() - 1));
  while (node != nullptr && raw_text({node->key, node->key_type}) != event) {
    node = node->next;
  }
  return node != nullptr ? &node->value : nullptr;
}

/// For a key that a table lacks, Lua goes on to the table that the metatable's `event` names.
std::size_t work_of_getting(const RawValue& value, const RawValue& key, std::string_view event) {
  constexpr int tables_max = 100;  // MAXTAGLOOP
  std::size_t work = 0;
  const RawValue* next = &value;
  for (int i = 0; i < tables_max && next != nullptr && next->type == LUA_TTABLE; ++i) {
    const auto& table = raw<RawTable>(next->content.object);
    const KeySearch search = search_key(table, key);
    work += search.work;
    next = search.slot == KeySearch::absent ? handler_of(table, event) : nullptr;
  }
  return work;
}

/// As getfreepos() in ltable.c.
bool has_free_node(const RawTable& table) {
  for (const RawNode* node = table.last_free; node > table.nodes; --node) {
    if (node[-1].key_type == LUA_TNIL) {
      return true;
    }
  }
  return false;
}

/// A new key that finds no free node makes Lua count all elements, and move all nodes.
std::size_t work_of_setting(const RawValue& value, const RawValue& key) {
  constexpr std::size_t work_of_a_move = 8;
  if (value.type != LUA_TTABLE) {
    return 0;
  }
  const auto& table = raw<RawTable>(value.content.object);
  const KeySearch search = search_key(table, key);
  const bool has_no_nodes = table.log_of_nodes == 0 && table.nodes->key_type == LUA_TNIL;
  const bool grows = search.slot == KeySearch::absent && search.first != nullptr &&
                     (search.first->value.type != LUA_TNIL || has_no_nodes) &&
                     !has_free_node(table);
  return work_of_getting(value, key, "__newindex") +
         (grows ? table.array_count() / 4 + work_of_a_move * table.node_count() : 0);
}

// --- steps ---------------------------------------------------------------------------------------

std::size_t work_of_operands(const RawState& state, const RawFunction& function, RawStep step) {
  const RawCode& code = *function.code;
  const RawValue globals{.content = {.object = function.environment}, .type = LUA_TTABLE};
  const auto operand = [&](unsigned index) -> const RawValue& {
    return index < RawStep::first_constant ? state.base[index]
                                           : code.constants[index - RawStep::first_constant];
  };
  const auto sum = [&](unsigned first, unsigned last, std::size_t (*work_of)(const RawValue&)) {
    std::size_t work = 0;
    for (unsigned index = first; index <= last; ++index) {
      work += work_of(state.base[index]);
    }
    return work;
  };
  switch (step.kind()) {
    case RawStep::get_global:
      return work_of_getting(globals, code.constants[step.constant()], "__index");
    case RawStep::set_global:
      return work_of_setting(globals, code.constants[step.constant()]);
    case RawStep::get_table:
    case RawStep::self:
      return work_of_getting(operand(step.b()), operand(step.c()), "__index");
    case RawStep::set_table:
      return work_of_setting(operand(step.a()), operand(step.b()));
    case RawStep::negate:
      return work_as_number(operand(step.b()));
    case RawStep::concat:
      return sum(step.b(), step.c(), work_as_text);
    case RawStep::less:
    case RawStep::less_or_equal:
      return work_of_order(operand(step.b()), operand(step.c()));
    case RawStep::prepare_for:
      return sum(step.a(), step.a() + 2, work_as_number);
    case RawStep::give_back:
      return static_cast<std::size_t>(state.top - state.base) / 2;
    case RawStep::vararg:
      return static_cast<std::size_t>(state.base - state.frame->function) / 2;
    default:
      return step.kind() >= RawStep::add && step.kind() <= RawStep::power
                 ? work_as_number(operand(step.b())) + work_as_number(operand(step.c()))
                 : 0;
  }
}

}  // namespace

bool has_known_layout(lua_State* lua) {
  constexpr int elements = 3;
  constexpr std::string_view text = "layout";
  lua_createtable(lua, elements, 0);
  lua_pushlstring(lua, text.data(), text.size());
  const auto& state = raw<RawState>(lua);
  const bool is_known = state.type == LUA_TTHREAD && state.top - state.base == lua_gettop(lua) &&
                        state.frame->base == state.base && raw_text(raw_at(lua, -1)) == text &&
                        raw_at(lua, -2).content.object == lua_topointer(lua, -2) &&
                        raw<RawTable>(lua_topointer(lua, -2)).array_size == elements;
  lua_pop(lua, 2);
  return is_known;
}

/// The hook runs before the step. A string that a step makes shows only at the next one.
std::size_t work_of_this_step(lua_State* lua) {
  const auto& state = raw<RawState>(lua);
  const auto& function = raw<RawFunction>(state.frame->function->content.object);
  const std::uint32_t* const step = state.next_step - 1;
  std::size_t work = work_of_operands(state, function, {*step});
  if (step > function.code->steps) {
    const RawStep before{step[-1]};
    if (before.kind() == RawStep::concat && state.base + before.a() < state.top) {
      work += work_of_its_chain(state, state.base[before.a()]);
    }
  }
  return work;
}

std::size_t work_of_making(lua_State* lua, int index) {
  const RawValue& value = raw_at(lua, index);
  return raw_text(value).size() / string_bytes_in_work +
         work_of_its_chain(raw<RawState>(lua), value);
}

std::size_t work_of_comparing(lua_State* lua, int left, int right) {
  return work_of_order(raw_at(lua, left), raw_at(lua, right));
}

std::size_t work_of_finding(lua_State* lua, int table, int key) {
  const RawValue& value = raw_at(lua, table);
  return value.type == LUA_TTABLE
             ? search_key(raw<RawTable>(value.content.object), raw_at(lua, key)).work
             : 0;
}

std::size_t work_of_next(lua_State* lua, int table, int key) {
  if (raw_at(lua, table).type != LUA_TTABLE) {
    return 0;
  }
  const auto& slots = raw<RawTable>(raw_at(lua, table).content.object);
  const RawValue& sought = raw_at(lua, key);
  const KeySearch search = search_key(slots, sought);
  if (search.slot == KeySearch::absent && sought.type != LUA_TNIL) {
    return search.work;  // the collector has marked the key as dead
  }
  const std::size_t first = search.slot == KeySearch::absent ? 0 : search.slot + 1;
  const std::size_t elements = slots.array_count();
  std::size_t slot = first;
  while (slot < elements + slots.node_count() &&
         (slot < elements ? slots.array[slot] : slots.nodes[slot - elements].value).type ==
             LUA_TNIL) {
    ++slot;
  }
  return search.work + (slot - first) / 2;
}

std::size_t work_of_walking(lua_State* lua, int table) {
  if (raw_at(lua, table).type != LUA_TTABLE) {
    return 0;
  }
  const auto& slots = raw<RawTable>(raw_at(lua, table).content.object);
  return slots.array_count() + 2 * slots.node_count();
}

}  // namespace kv::dialects

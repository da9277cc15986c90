#include "tests/checks/class_sizes.h"

#include <algorithm>
#include <cctype>
#include <initializer_list>
#include <utility>

namespace kv::tools {
namespace {

// The columns are the private methods and the fields. When a class shrinks, lower its counts, or
// delete its line. `layout_check --class NAME` prints them. Never add a line or raise a count.
constexpr LargeClass listed_classes[] = {
    {"common/replica/loop/disk_keeper.h", "DiskKeeper", 15, 35},
    {"common/replica/threads/replica_host.h", "ReplicaHost::Options", 0, 31},
    {"common/sim/machine/node.h", "Node", 65, 33},
    {"common/sim/simulator.h", "Simulator", 46, 20},
    {"common/storage/journal.h", "Journal", 28, 42},
    {"common/store/commands/workspace.h", "Workspace", 17, 36},
    {"server/front_door.h", "FrontDoorOptions", 0, 33},
    {"phase3_2pc/options.h", "TwoPhaseOptions", 0, 40},
    {"phase3_2pc/replica/two_phase_replica.h", "TwoPhaseReplica", 53, 40},
    {"phase4_paxos/options.h", "PaxosOptions", 0, 35},
    {"phase4_paxos/replica/paxos_replica.h", "PaxosReplica", 34, 37},
    {"phase5_raft/replica/raft_store.h", "RaftStore", 49, 48},
    {"server/replica/peers/peer_link.h", "PeerLink", 20, 41},
    {"tools/judge/stage.h", "Stage", 0, 32},
    {"tools/logs/compare/compare_group.h", "Group", 25, 33},
    {"tools/logs/compare/compare_row.h", "Row", 0, 40},
};

struct Token {
  std::string_view text;  // a word, a number, "::", "->", or one other character
  std::size_t line = 0;

  bool operator==(std::string_view other) const { return text == other; }
};

bool is_in_name(char byte) {
  return std::isalnum(static_cast<unsigned char>(byte)) != 0 || byte == '_';
}

bool is_name(std::string_view text) {
  return !text.empty() && is_in_name(text.front());
}

/// Annotations such as QUINTET_GUARDED_BY(mutex_) have parentheses, but declare no method.
bool takes_arguments_as_specifier(std::string_view word) {
  const bool is_macro = word.size() > 1 && std::ranges::none_of(word, [](char byte) {
                          return std::islower(static_cast<unsigned char>(byte)) != 0;
                        });
  return (is_name(word) && is_macro) || word == "alignas" || word == "decltype";
}

/// Skips the preprocessor's lines.
std::vector<Token> tokens_of(std::string_view code) {
  std::vector<Token> tokens;
  std::size_t line = 1;
  bool in_directive = false;
  for (std::size_t at = 0, length = 1; at < code.size(); at += std::exchange(length, 1)) {
    if (code[at] == '\n') {
      ++line;
      in_directive = in_directive && code[at - 1] == '\\';
    }
    in_directive = in_directive || code[at] == '#';
    if (in_directive || std::isspace(static_cast<unsigned char>(code[at])) != 0) {
      continue;
    }
    while (is_in_name(code[at]) && at + length < code.size() && is_in_name(code[at + length])) {
      ++length;
    }
    if (code.substr(at, 2) == "::" || code.substr(at, 2) == "->") {
      length = 2;
    }
    tokens.push_back({code.substr(at, length), line});
  }
  return tokens;
}

class ClassReader {
 public:
  explicit ClassReader(std::string_view code) : tokens_(tokens_of(code)) {}

  std::vector<ClassSize> read_all() {
    while (next_ < tokens_.size()) {
      if (!read_class({})) {
        ++next_;
      }
    }
    return std::move(classes_);
  }

 private:
  /// Returns an empty text after the last token.
  std::string_view peek(std::size_t ahead = 0) const {
    return next_ + ahead < tokens_.size() ? tokens_[next_ + ahead].text : std::string_view{};
  }
  bool at_one_of(std::initializer_list<std::string_view> texts) const {
    return std::ranges::contains(texts, peek());
  }

  /// Skips one token, or all tokens up to the bracket that closes it.
  void skip() {
    int depth = 0;
    do {
      depth += at_one_of({"(", "[", "{"}) ? 1 : at_one_of({")", "]", "}"}) ? -1 : 0;
      ++next_;
    } while (depth > 0 && next_ < tokens_.size());
  }

  void skip_template_arguments() {
    int depth = 0;
    do {
      depth += peek() == "<" ? 1 : peek() == ">" ? -1 : 0;
      skip();
    } while (depth > 0 && !at_one_of({";", "}", ""}));
  }

  void skip_to(std::initializer_list<std::string_view> ends) {
    while (!at_one_of(ends) && !at_one_of({"}", ""})) {
      skip();
    }
  }

  /// Reads the name after `class`, and skips attributes, `final` and the base classes.
  std::string read_class_head() {
    std::string name;
    while (true) {
      if (takes_arguments_as_specifier(peek()) && peek(1) == "(") {
        ++next_;
        skip();
      } else if (at_one_of({"[", "final"})) {
        skip();
      } else if (peek() == "<") {
        skip_template_arguments();
      } else if (peek() == "::" || (is_name(peek()) && (name.empty() || name.ends_with(':')))) {
        name += tokens_[next_++].text;
      } else if (is_name(peek()) && takes_arguments_as_specifier(name)) {
        name.clear();  // It was an annotation without arguments.
      } else {
        break;
      }
    }
    if (peek() == ":") {
      skip_to({"{", ";"});
    }
    return name;
  }

  /// Reads a class up to its closing brace. Returns false, and reads nothing, if no definition of a
  /// class begins here.
  bool read_class(const std::string& outer) {
    const std::size_t begin = next_;
    if (!at_one_of({"class", "struct", "union"}) || (begin > 0 && tokens_[begin - 1] == "enum")) {
      return false;
    }
    bool is_private = tokens_[next_++] == "class";
    ClassSize size{.name = outer + read_class_head(), .line = tokens_[begin].line};
    if (peek() != "{") {
      next_ = begin;
      return false;
    }
    for (++next_; !at_one_of({"}", ""});) {
      if (at_one_of({"public", "protected", "private"}) && peek(1) == ":") {
        is_private = peek() == "private";
        next_ += 2;
      } else if (peek() == ";") {
        ++next_;
      } else {
        read_member(size, is_private);
      }
    }
    ++next_;
    classes_.push_back(std::move(size));
    return true;
  }

  void read_member(ClassSize& size, bool is_private) {
    while (peek() == "template") {
      ++next_;
      skip_template_arguments();
    }
    if (peek() == "enum") {
      skip_to({"{", ";"});
      skip();
      return;  // If a field of this type follows, it is read as the next member.
    }
    if (read_class(size.name + "::")) {
      return;
    }
    const bool names_a_class = at_one_of({"class", "struct", "union"}) && peek(2) == ";";
    if (names_a_class || at_one_of({"using", "typedef", "static_assert"})) {
      return skip_to({";"});
    }
    const Declaration declaration = read_declaration();
    if (declaration.is_friend) {
      return;
    }
    size.methods += declaration.is_function ? 1 : 0;
    size.private_methods += declaration.is_function && is_private ? 1 : 0;
    size.fields += declaration.is_function || declaration.is_static ? 0 : declaration.names;
  }

  struct Declaration {
    bool is_function = false;
    bool is_static = false;
    bool is_friend = false;
    std::size_t names = 1;  // 2 in `int x, y;`
  };

  Declaration read_declaration() {
    Declaration declaration;
    while (!at_one_of({";", "}", ""})) {
      declaration.is_static = declaration.is_static || peek() == "static";
      declaration.is_friend = declaration.is_friend || peek() == "friend";
      declaration.names += peek() == "," ? 1 : 0;
      const bool is_pointer = peek(1) == "*" || peek(1) == "&";  // as in `void (*callback)();`
      if (peek() == "operator" || (peek() == "(" && !is_pointer)) {
        declaration.is_function = true;
        skip_rest_of_function();
        return declaration;
      }
      if (peek() == "<") {
        skip_template_arguments();
      } else if (takes_arguments_as_specifier(peek()) && peek(1) == "(") {
        ++next_;
        skip();
      } else if (at_one_of({"=", "("})) {
        skip_initializer();
      } else {
        skip();
      }
    }
    return declaration;
  }

  /// Stops at the end of the declaration, or at the comma before its next name. A comma after `<`
  /// may separate template arguments instead, so it does not count.
  void skip_initializer() {
    skip_to({";", ",", "<"});
    if (peek() == "<") {
      skip_to({";"});
    }
  }

  /// A constructor's initializers may have braces too. A comma or the body follows each of them.
  void skip_rest_of_function() {
    do {
      skip_to({";", "{"});
      if (peek() != "{") {
        return;
      }
      skip();
    } while (at_one_of({",", "{"}));
  }

  const std::vector<Token> tokens_;
  std::size_t next_ = 0;
  std::vector<ClassSize> classes_;
};

}  // namespace

std::vector<ClassSize> class_sizes(std::string_view code) {
  return ClassReader{code}.read_all();
}

std::span<const LargeClass> large_classes() {
  return listed_classes;
}

ClassLimits limits_of(std::string_view path, std::string_view name) {
  for (const LargeClass& listed : listed_classes) {
    if (listed.path == path && listed.name == name) {
      return {.private_methods = std::max(private_methods_max, listed.private_methods),
              .fields = std::max(fields_max, listed.fields)};
    }
  }
  return {};
}

}  // namespace kv::tools

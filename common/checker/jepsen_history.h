// Reads the histories of Jepsen, Maelstrom and Porcupine. There an operation is two events: a
// process invokes it, and the next event of that process completes it. See docs/CHECKER.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "common/checker/edn.h"
#include "common/checker/operation.h"
#include "common/checker/register_values.h"
#include "common/core/result.h"

namespace kv::checker {

/// For one file. An event without `:time` and `:index` has the number of its line as its time.
class JepsenReader {
 public:
  enum class Form : std::uint8_t {
    maps,     // history.edn: {:process 0, :type :ok, :f :write, :value 3}
    columns,  // history.txt: 0 :ok :write 3
    log,      // the same after the name of the logger; other lines don't count
  };
  /// Gets each operation with the line of its completion, or of its invocation if there is none.
  using Take = std::function<void(Operation, std::uint64_t line)>;

  static constexpr std::size_t map_bytes_max = std::size_t{16} * 1024 * 1024;
  /// The key of operations that name none.
  static constexpr std::string_view only_key = "register";

  /// The form of a file that begins with this line. Nothing if it is none of these.
  static std::optional<Form> form_of(std::string_view line);

  JepsenReader(Form form, Take take) : form_(form), take_(std::move(take)) {}
  Form form() const { return form_; }

  /// After a failure, the event is left out.
  Result<> read(std::string_view line, std::uint64_t number);
  /// Passes on the operations without a completion, as unknown. Fails if the last map is cut.
  Result<> finish();
  /// Then the file is not cut: a bracket is missing.
  bool open_map_has_several_events() const;
  /// After finish(): see RegisterValues. These keys must not be judged.
  std::multimap<std::uint64_t, std::string> keys_of_other_models() const {
    return values_.keys_of_other_models();
  }

 private:
  struct Event;
  struct Invoked {
    Operation operation;
    std::uint64_t line = 0;
  };

  Result<> read_maps(std::string_view line);
  Result<> read_map(std::string_view text);
  Result<> read_columns(std::string_view text, const char* usual_error);
  Result<> take_event(const Event& event);
  Result<Operation> question_of(const Event& event);
  Result<> complete(Operation& operation, const Event& event);

  Form form_;
  Take take_;
  std::uint64_t line_ = 0;
  std::string map_;  // the lines so far of one that has not ended
  EdnBrackets brackets_;
  std::map<std::uint64_t, Invoked> open_;  // by process
  std::set<std::uint64_t> left_out_;       // processes whose invocation was not understood
  RegisterValues values_;
  // The first event decides these. In a mixed file, they could only be guessed.
  std::optional<bool> names_keys_;
  std::optional<std::string_view> clock_;
};

}  // namespace kv::checker

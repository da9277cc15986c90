#include "tools/logs/compare/compare_group.h"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <system_error>
#include <utility>

#include <boost/json/parse.hpp>

#include "common/kv/names.h"
#include "common/wire/log_events.h"

namespace kv::logs {
namespace {

/// The time between the timestamps of an operation's request and answer may exceed the client's own
/// measurement (the field `us`) by at most this much.
constexpr Micros clock_slack = 10'000;
constexpr const char* is_cut_off =
    " is cut off before its end: its writer crashed or is still writing, or the copy is incomplete";

/// Whether lines with this event go into counts or sums. If a log was copied, the duplicates of
/// such lines must be skipped, or they would count twice.
bool counts_once(Event event) {
  return event == Event::request || event == Event::answer || event == Event::retry ||
         event == Event::totals;
}

/// Returns the number of the node to which a client of `quintet judge` sent this history line's
/// operation, or 0 if the line names no node. The judge's name "n0" means node 1.
std::uint32_t judged_node_in(std::string_view text) {
  const std::string_view name = json_text_in(text, R"("node")");
  const auto number = name.starts_with('n') ? number_of(name.substr(1)) : std::nullopt;
  return number ? static_cast<std::uint32_t>(*number + 1) : 0;
}

/// Returns the wall-clock time at which the history's clock is 0, if the line has it.
std::optional<std::int64_t> wall_in(std::string_view text) {
  const std::string_view wall = json_behind(text, "\"wall_ns\"");
  std::int64_t ns = 0;
  const auto [end, failure] = std::from_chars(wall.data(), wall.data() + wall.size(), ns);
  return failure == std::errc{} ? std::optional{ns} : std::nullopt;
}

/// Like wall_in(), but searches a whole history. The time is in the first line, unless the lines
/// were sorted. Returns nothing for a pipe, which can be read only once.
std::optional<std::int64_t> wall_time_of(const std::string& path) {
  std::error_code unknown;
  if (!std::filesystem::is_regular_file(path, unknown)) {
    return std::nullopt;
  }
  std::string first;
  std::getline(std::ifstream{path}, first);
  std::optional<std::int64_t> wall = wall_in(first);
  if (!wall && has_history_name(path)) {
    FileTally unused;
    const auto take = [&wall](std::string_view text) { wall = wall ? wall : wall_in(text); };
    // A read error is ignored here, because Group::read() reads the file again and reports it.
    static_cast<void>(read_lines(path, take, unused));
  }
  return wall;
}

/// Whether `text` is the beginning of a JSON value, and lacks only its end.
bool is_unfinished_json(std::string_view text) {
  boost::system::error_code error;
  static_cast<void>(boost::json::parse({text.data(), text.size()}, error));
  return error == boost::json::error::incomplete;
}

/// Returns the operation of a history's line that is cut off, if the line still has its answer.
std::optional<checker::Operation> answer_in_cut_line(std::string_view text) {
  const std::string whole{text};
  for (const std::string& closed :
       {whole + "}", whole + "\"}", whole.substr(0, whole.rfind(',')) + "}"}) {
    if (checker::Operation operation;
        checker::read_operation(closed, operation) && !checker::is_unknown(operation)) {
      return operation;
    }
  }
  return std::nullopt;
}

/// Returns the worse judgement. The order is "no", "cannot tell", "yes".
Judgement worse_of(Judgement one, Judgement other) {
  constexpr Verdict worst_first[] = {Verdict::no, Verdict::cannot_tell, Verdict::yes};
  const auto rank = [&](const Judgement& of) { return std::ranges::find(worst_first, of.verdict); };
  return rank(other) < rank(one) ? std::move(other) : std::move(one);
}

}  // namespace

Result<> Group::read(const std::string& path) {
  clients_.begin_source();
  clock_steps_.begin_file();
  file_ = {.path = path, .lines_before = tally_.lines};
  file_.is_default_log = is_default_client_log(path);
  file_.is_borrowed = share_.borrowed.contains(path);
  histories_.begin_file(path, tally_.lines);
  logged_.begin_file(path, tally_.lines);
  wall_ns_ = wall_time_of(path).value_or(wall_ns_);
  const std::uint64_t overlong = tally_.overlong;
  Result<> read = read_lines(path, [this](std::string_view text) { line(text); }, tally_);
  if (tally_.overlong > overlong) {
    missed_.emplace_back(path + " has a line that is too long: the limit is " +
                             std::to_string(line_bytes_max >> 20) + " MiB. The line was skipped",
                         file_.is_history || !file_.is_log);
  }
  if (file_.jepsen) {
    end_jepsen();
  }
  if (tally_.unfinished && file_.is_log && !file_.is_servers && !file_.has_event) {
    logged_.doubt({.why = file_and_line() + is_cut_off});
  }
  return read;
}

void Group::finish(const checker::CheckLimits& limits) {
  end_reading();
  for (const auto& [why, of_a_history] : missed_) {
    // An unreadable file may hold the operation that proves a violation. An unreadable history
    // always counts as such a risk. An unreadable log counts only if clients' logs are being
    // checked; otherwise it is taken to be a server's log.
    histories_.doubt({.why = why, .hides = of_a_history});
    logged_.doubt({.why = why, .hides = !of_a_history && logged_.held() > 0});
  }
  allow_for_foreign_writes();
  Judgement of_histories = histories_.judge(limits);
  of_histories.clock_offset = wall_ns_ / 1000;
  judgement_ = worse_of(std::move(of_histories), logged_.judge(limits, clock_steps_.all()));
  notes_ = histories_.doubts();
  std::ranges::copy_if(logged_.doubts(), std::back_inserter(notes_),
                       [this](const auto& why) { return !std::ranges::contains(notes_, why); });
  if (const std::vector<Interval> times = clock_steps_.times_of_servers(); !times.empty()) {
    notes_.push_back("by the servers' logs, " + set_back_text(times.front()) +
                     ", so rates, outages and the order of steps may be wrong");
  }
  if (repeated_ > 0) {
    notes_.push_back(std::to_string(repeated_) +
                     " lines appear twice, as in copies of a file; each is counted once");
  }
}

void Group::end_reading() {
  file_.is_borrowed = false;
  clients_.switch_off(share_.switched_off);
  servers_.switch_off(share_.switched_off);
  std::ranges::for_each(share_.unwatched, [this](const Step& step) { keep(step); });
  log_.finish();
  end_doubts();
  // Add the requests that have no answer in any file, as operations with an unknown outcome.
  for (auto& [op, open] : client_log_.take_open()) {
    add_logged({.verb = open.operation.verb, .call = micros_of(open.operation.call)}, open, op);
  }
  if (const auto op = client_log_.lone_end()) {
    logged_.doubt(
        {.why = "a client logged an answer with op=" + *op +
                ", but no file has its request. If the log was rotated, add its older files",
         .hides = true});
  }
  if (const auto run = client_log_.run_with_gap()) {
    logged_.doubt(
        {.why = "some operations of " + *run +
                " are in no file. Add that client's other log files, such as rotated ones",
         .hides = true});
  }
  // If a server logged a request but no answer, the server died, and the outcome is unknown. This
  // conclusion holds only if the servers left no lines out of their logs.
  const std::vector<Interval> spans = servers_.spans();
  const bool are_whole = !spans.empty() && log_.gaps(Level::info).empty();
  for (std::uint64_t i = servers_.asked(); i < server_requests_ && are_whole; ++i) {
    servers_.add({.call = spans.back().end});
  }
}

/// In two-phase commit, a participant waits for each transaction's outcome. This function sets an
/// end for each such wait whose end is not in the logs. A restarted node does not log how its
/// earlier waits ended. So such a wait is taken to end at the node's next crash.
void Group::end_doubts() {
  for (const auto& [name, number] : std::exchange(open_doubts_, {})) {
    KeyInDoubt& open = doubts_[number];
    for (const Trouble& fault : log_.timeline().faults(open.when)) {
      if (fault.fault.crashes(open.node) && fault.when.begin >= open.when.begin) {
        open.when.end = std::min(open.when.end, fault.when.begin);
      }
    }
  }
}

Interval Group::load_span() const {
  const std::vector<Interval> spans = operations().spans();
  return spans.empty() ? Interval{} : Interval{spans.front().begin, spans.back().end};
}

std::string Group::file_and_line() const {
  return file_.path + ": line " + std::to_string(tally_.lines - file_.lines_before);
}

void Group::line(std::string_view text) {
  file_.has_event = false;
  if (const std::size_t zeros = text.find('\0'); zeros != text.npos) {
    // A power cut leaves blocks of zeros. A single one is half a character of UTF-16.
    if (!file_.is_history && !file_.first_odd && std::ranges::count(text.substr(0, 2), '\0') == 1) {
      file_.first_odd = file_and_line() + ": is not UTF-8: save the file as UTF-8";
    }
    const std::string why = file_and_line() +
                            " has zero bytes (NUL characters), as after a power cut, so some lines "
                            "are lost. For a complete log, repeat the run";
    // Lines lost at the very end of the file are later than all lines that were read, so they
    // cannot hide a violation among those lines.
    const bool hides = !tally_.unfinished || text.find_first_not_of('\0', zeros) != text.npos;
    if (!hides) {
      line(text.substr(0, zeros));
    }
    const bool is_history = histories_.held() > 0 || (!file_.is_log && text.ends_with('}'));
    histories_.doubt({.why = why, .hides = hides && is_history});
    return logged_.doubt({.why = why, .hides = hides && logged_.held() > 0});
  }
  const std::size_t begin = text.find_first_not_of(" \t");
  if (begin == text.npos) {
    return;
  }
  if (file_.jepsen || begins_jepsen(text)) {
    return jepsen_line(text);
  }
  if (text[begin] == '{') {
    return history_line(text);
  }
  text = from_time(text);
  if (const auto at = time_.read(text)) {
    file_.is_log = true;
    if (text.find('\x1b') != text.npos) {
      return logged_.doubt(
          {.why = file_and_line() + " has colour codes of a terminal: save the log without them",
           .hides = true});
    }
    if (const std::size_t next = next_line_in(text); next > 0) {
      const std::string_view first = text.substr(0, next);
      logged_.doubt({.why = file_and_line() +
                            " holds two log lines, and the first is cut off, as when a program "
                            "crashes and then appends to the same log. Only the second was read",
                     // A client logs `us` after the result, so such a line has lost an answer.
                     .hides = find_field(first, "client") && find_field(first, "us")});
      return line(text.substr(next));
    }
    return log_line(*at, text);
  }
  odd_line(text);
}

/// Handles a line that has neither the format of a log nor that of a history. Such a line does not
/// affect a log's verdict, unless it looks like a client's request or answer.
void Group::odd_line(std::string_view text) {
  ++not_understood_;
  if (text.contains("client=") && (text.contains(wire::event_field(Event::request)) ||
                                   text.contains(wire::event_field(Event::answer)))) {
    logged_.doubt({.why = file_and_line() + " has no valid timestamp. A log line must begin with a "
                                            "time such as 2026-11-20T12:00:00.123456Z",
                   .hides = true});
    file_.is_log = true;
  } else if (!file_.is_log && !file_.first_odd) {
    checker::Operation none;
    const Result<> read = checker::read_operation(text, none);
    file_.first_odd = file_and_line() + ": " + (read ? "" : read.error().message);
  }
}

// --- logs ----------------------------------------------------------------------------------------

void Group::log_line(Micros at, std::string_view text) {
  const LineHead head = head_of(fields_of(text));
  if (head.event.empty()) {
    ++not_understood_;
  } else if (head.name.empty()) {
    file_.is_servers = true;
    run_line(at, text, head);
  } else {
    file_.has_event = !head.rest.empty();
    if (!seen_.again(text)) {
      clock_steps_.add(at, text, head, tally_.lines);
      client_line(at, head.name, head.id, head.rest);
    } else if (!file_.is_borrowed && !file_.is_default_log) {
      // The line is a duplicate, so count it for a note to the user. A duplicate in a client's
      // default log file gets no note, because client.log normally holds a copy of those lines.
      ++repeated_;
    }
  }
}

/// Handles a log line that names no client. Such a line comes from a server, from the cluster, or
/// from a simulated client. Lines of simulated clients are ignored.
void Group::run_line(Micros at, std::string_view text, const LineHead& head) {
  if (file_.is_borrowed || head.author == Author::client ||
      (share_.phase != 0 && head.phase != share_.phase)) {
    return;
  }
  const bool changes_model = log_.skim(head);
  if ((changes_model || counts_once(head.id)) && seen_.again(text)) {
    ++repeated_;
    return;
  }
  clock_steps_.add(at, text, head, tally_.lines);
  if (changes_model) {
    keep(step_of(at, fields_of(text)));
  }
  if (head.author == Author::server) {
    server_line(at, head.node, head.id, head.rest);
  } else if (head.id == Event::cannot_tell) {
    // `quintet judge` has found a problem that prevents a verdict. The history file does not show
    // that problem, so take the reason from this log line.
    histories_.doubt({.why = text_in(head.rest, "why"), .hides = true});
  } else if (head.id == Event::cluster_stopped && find_field(head.rest, "messages_sent")) {
    // `quintet judge` logs one message count for all nodes together, so the count goes to node 0.
    totals_.line(at, 0, head.rest);
  }
}

// --- clients' lines ------------------------------------------------------------------------------

void Group::client_line(Micros at, std::string_view client, Event event, std::string_view fields) {
  if (const std::string op = text_in(fields, "op"); store_of(op) == RunShare::elsewhere) {
    return event == Event::request ? client_log_.pass_over(client, op) : void();
  }
  if (event == Event::request && fields.contains(" lives_ms=")) {
    std::string key = key_in_store(text_in(fields, "key"), store_of(text_in(fields, "op")));
    lifetimes_.request(at, 0,
                       {.key = std::move(key), .concerns_logs = false, .concerns_histories = false},
                       fields);
  }
  const Micros set_back = client_log_.set_back();
  const ClientLog::Heard heard =
      client_log_.line(at, tally_.lines, client, event, fields, clients_.source());
  if (client_log_.set_back() > set_back) {
    clients_.begin_source();
    if (!clock_steps_.confirm(at)) {  // as in a sorted log: the step may concern any operation
      logged_.doubt(
          {.why = file_and_line() + ": " + JudgedHistory::order_is_unknown, .hides = true});
    }
  }
  switch (heard) {
    case ClientLog::Heard::nothing:
      return event == Event::request ? check_truncated_value(text_in(fields, "key"), fields)
                                     : void();
    case ClientLog::Heard::not_understood:
      ++not_understood_;
      return logged_.doubt(
          {.why = tally_.unfinished
                      ? file_and_line() + is_cut_off
                      : file_and_line() + " lacks a required field, such as op, verb, key, value "
                                          "or result. Use an unedited copy of the log",
           .hides = !tally_.unfinished});
    case ClientLog::Heard::too_many_alone:
      return logged_.doubt({.why = "more than " + std::to_string(ClientLog::alone_max) +
                                   " lines in the clients' logs are requests without an answer, or "
                                   "answers without a request. The checker cannot hold more. Use "
                                   "complete logs, with their lines in time order",
                            .hides = true});
    case ClientLog::Heard::an_end:
      break;
  }
  ClientOperation& ended = client_log_.ended();
  const checker::Operation& operation = ended.operation;
  check_truncated_value(operation.key, fields);
  // If the wall clock jumped during the operation, the request's timestamp is misleading. The
  // duration that the client measured is still right, so use it to limit the request's time.
  const Micros earliest = ended.latency_us > 0 ? at - ended.latency_us - clock_slack : INT64_MIN;
  ended.source = clients_.source();
  add_logged({.verb = operation.verb,
              .status = operation.result,
              .call = std::min(at, std::max(earliest, micros_of(operation.call))),
              .end = at,
              .latency_ns = static_cast<std::uint64_t>(ended.latency_us) * 1000,
              .reached_a_server = event == Event::answer},
             ended, client_log_.ended_op());
}

/// If the file's last line has no line end, the value at its end may be truncated. A truncated
/// value would look like a wrong answer, so this function warns the checker about it.
void Group::check_truncated_value(const std::string& key, std::string_view fields) {
  const auto value = tally_.unfinished ? find_field(fields, "value") : std::nullopt;
  if (!value || !fields.ends_with(*value) || (value->size() > 1 && value->ends_with('"'))) {
    return;
  }
  logged_.may_be_cut(unquoted(std::string{*value} + (value->starts_with('"') ? "\"" : "")),
                     {.why = file_and_line() + is_cut_off,
                      .key = key_in_store(key, store_of(text_in(fields, "op")))});
}

void Group::add_logged(const Finished& finished, ClientOperation& logged, std::string_view op) {
  add_clients(finished, logged.source, logged.operation, op, logged.known);
  if (!checker::is_about_one_key(logged.operation.verb)) {
    return logged_.pass_over(logged.operation, logged.line);
  }
  logged.operation.key = key_in_store(std::move(logged.operation.key), store_of(op));
  if (!logged.known) {
    logged_.doubt(
        {.why = file_.path +
                " records long values by their length alone, so these values cannot be checked. "
                "Check a history file instead, such as one from `quintet bench --history`",
         .key = logged.operation.key,
         .hides = true});
  }
  logged_.add(logged.operation, logged.line, logged.client, logged.request_line);
}

// --- servers' lines ------------------------------------------------------------------------------

void Group::server_line(Micros at, std::uint32_t node, Event event, std::string_view fields) {
  if (event == Event::request || event == Event::answer) {
    operation_line(at, node, event, fields);
  } else if (event == Event::totals) {
    totals_.line(at, node, fields);
  } else if (event == Event::started) {
    totals_.started(at, node);
  } else if (event == Event::retry) {
    ++retries_;
  } else if (is_campaign(event, fields)) {
    ++elections_;
  } else if (event == Event::slow_disk || event == Event::slow_queue) {
    wait_line(at, node, event == Event::slow_disk ? Wait::Kind::disk : Wait::Kind::queue, fields);
  } else if (event == Event::begin) {
    wait_line(at, node, Wait::Kind::turn, fields);
  } else if (event == Event::vote || event == Event::chosen || event == Event::commit) {
    wait_line(at, node, Wait::Kind::votes, fields);
  }
  if (event == Event::in_doubt || event == Event::commit || event == Event::abort) {
    doubt_line(at, node, event, fields);
  }
}

void Group::wait_line(Micros at, std::uint32_t node, Wait::Kind kind, std::string_view fields) {
  const auto us = static_cast<Micros>(number_in(fields, "us"));
  if (us > 0 && waits_.size() < waits_max) {
    waits_.push_back({.when = {at - us, at},
                      .kind = kind,
                      .node = node,
                      .last = static_cast<std::uint32_t>(number_in(fields, "from")),
                      .op = text_in(fields, "op")});
  }
}

/// Two-phase commit: records how long a participant waited for a transaction's outcome. The
/// participant logs `in_doubt` repeatedly while it waits, and then logs the outcome once. After a
/// short wait, the log has only the line with the outcome.
void Group::doubt_line(Micros at, std::uint32_t node, Event event, std::string_view fields) {
  const auto us =
      static_cast<Micros>(number_in(fields, event == Event::in_doubt ? "age_us" : "in_doubt_us"));
  if (us == 0) {
    return;
  }
  const bool has_ended = event != Event::in_doubt;
  const std::pair name{node, text_in(fields, "txn")};
  if (open_doubts_.contains(name)) {
    if (has_ended) {
      doubts_[open_doubts_.extract(name).mapped()].when.end = at;
    }
  } else if (doubts_.size() < doubts_max) {
    if (!has_ended) {
      open_doubts_[name] = doubts_.size();
    }
    doubts_.push_back({.when = {at - us, has_ended ? at : INT64_MAX},
                       .key = text_in(fields, "key"),
                       .op = text_in(fields, "op"),
                       .node = node,
                       .coordinator = node_at(OtherEnd::coordinator, fields)});
  }
}

/// Counts only the clients' operations on the store. A line without `transport` or `verb` is about
/// a replica's internal request, or about a request that does not use the store.
void Group::operation_line(Micros at, std::uint32_t node, Event event, std::string_view fields) {
  const std::string_view op = find_field(fields, "op").value_or("");
  const std::optional<std::string_view> verb_name = find_field(fields, "verb");
  if (!verb_name || !find_field(fields, "transport") || is_address_probe(op, fields)) {
    return;
  }
  if (event == Event::request) {
    server_requests_ += outcomes_.add_request(at, node, fields) ? 1 : 0;
    return;
  }
  const std::optional<Status> status = named<Status>(find_field(fields, "result").value_or(""));
  const std::optional<Verb> verb = named<Verb>(*verb_name);
  if (!verb || !status) {
    return;
  }
  const std::uint64_t us = number_in(fields, "us");
  const Micros call = at - static_cast<Micros>(us);
  const Finished finished{
      .verb = *verb, .status = *status, .call = call, .end = at, .latency_ns = us * 1000};
  if (outcomes_.add_answer(op, finished)) {
    servers_.add(finished);
  }
}

std::uint64_t Group::hidden_aborts() const {
  const std::uint64_t answered = servers_.of(Status::aborted);
  return retries_ + answered - std::min(answered, operations().of(Status::aborted));
}

// --- histories -----------------------------------------------------------------------------------

void Group::history_line(std::string_view text) {
  if (const Result<> read = checker::read_operation(text, operation_); !read) {
    ++not_understood_;
    if (!tally_.unfinished || !is_unfinished_json(text)) {
      return histories_.doubt(
          {.why = file_and_line() + ": " + read.error().message, .hides = true});
    }
    // If the line's answer looks wrong, the doubt turns the verdict into "cannot tell".
    std::optional<checker::Operation> answer = answer_in_cut_line(text);
    if (answer) {
      hold_history(*answer);
    }
    return histories_.doubt({.why = file_and_line() + " is cut off before its end" +
                                    (answer ? "" : ", and was left out") +
                                    ": check again when the file is complete"});
  }
  const std::string_view id = json_text_in(text, R"("id")");
  wall_ns_ = wall_in(text).value_or(wall_ns_);
  has_history_ = file_.is_history = true;
  if (seen_.again(text)) {
    ++repeated_;
    if (id.empty()) {  // without an ID, the line may be another operation that looks the same
      histories_.doubt({.why = file_.path + ": lines appear twice and have no ID, so they may be "
                                            "copies or separate operations. Remove the copies, or "
                                            "give each operation an \"id\""});
    }
    return;
  }
  const std::chrono::nanoseconds wall{wall_ns_};
  Finished finished{.verb = operation_.verb,
                    .status = operation_.result,
                    .call = micros_of(operation_.call + wall),
                    .node = judged_node_in(text)};
  if (operation_.returned != checker::never_returned) {
    finished.end = micros_of(operation_.returned + wall);
    finished.latency_ns =
        static_cast<std::uint64_t>((operation_.returned - operation_.call).count());
  }
  add_clients(finished, clients_.source(), operation_, id);
  hold_history(operation_);
}

void Group::add_clients(const Finished& finished, std::size_t source,
                        const checker::Operation& operation, std::string_view id, bool has_value) {
  clients_.add(finished, source);
  outcomes_.add_clients(id, finished, operation, has_value);
  slow_.add(finished, id, operation);
}

}  // namespace kv::logs

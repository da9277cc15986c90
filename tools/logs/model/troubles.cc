#include "tools/logs/model/troubles.h"

#include <algorithm>
#include <map>

#include "tools/logs/model/members.h"

namespace kv::logs {

MemberTimes::MemberTimes(const std::vector<Mark>& marks, std::uint32_t nodes)
    : lists_{{INT64_MIN, nodes_up_to(nodes)}} {
  for (const Mark& mark : marks) {
    if (mark.kind == Mark::Kind::members) {
      lists_[mark.at] = mark.members;
    }
  }
}

std::vector<Trouble> troubles_of(const std::vector<Mark>& marks, Micros end) {
  std::vector<Trouble> troubles;
  std::map<std::uint32_t, Micros> killed;  // since when, by node
  std::vector<std::size_t> open;           // their indexes, the oldest first
  NodeSet members;                         // empty: not known
  const auto has_left = [&members](const auto& each) {
    return each.node != 0 && !members.empty() && !members.contains(each.node);
  };
  const auto begin = [&](const Mark& mark, const std::string& what, const Fault& fault) {
    open.push_back(troubles.size());
    troubles.push_back({{mark.at, end}, mark.node, what, fault});
  };
  // Ends at most `most` of them, the oldest first. Returns how many.
  const auto close = [&](Micros at, std::size_t most, const auto& is_meant) {
    std::size_t ended = 0;
    std::erase_if(open, [&](std::size_t place) {
      const bool ends = ended < most && is_meant(troubles[place]);
      troubles[place].when.end = ends ? std::min(at, end) : troubles[place].when.end;
      ended += ends ? 1 : 0;
      return ends;
    });
    return ended;
  };
  for (const Mark& mark : marks) {
    using enum Fault::Kind;
    const Fault fault = mark.fault ? *mark.fault : fault_from_text(mark.node, mark.what);
    const auto paused = [&](const Trouble& each) {
      return each.node == mark.node && each.fault.kind == pause;
    };
    const bool of_process = fault.kind == crash;  // `down` and `up` already report these
    if (mark.kind == Mark::Kind::fault_begins && of_process) {
      killed[mark.node] = mark.at;
    } else if (mark.kind == Mark::Kind::members) {
      members = mark.members;
      close(mark.at, SIZE_MAX, has_left);
    } else if (mark.kind == Mark::Kind::down && !has_left(mark)) {
      close(mark.at, SIZE_MAX, paused);  // a process that has ended is no longer paused
      begin(mark, "down", {crash, mark.node});
      if (const auto signal = killed.extract(mark.node)) {
        troubles.back().when.begin = signal.mapped();  // a busy machine hears of its end much later
      }
    } else if (mark.kind == Mark::Kind::up) {
      close(mark.at, SIZE_MAX, [&](const Trouble& each) {
        return each.node == mark.node && each.fault.kind == crash;
      });
    } else if (mark.kind == Mark::Kind::fault_begins && !of_process) {
      begin(mark, mark.what, fault);
    } else if (mark.kind == Mark::Kind::fault_ends && !of_process) {
      const auto same = [&](const Trouble& each) {
        return each.node == mark.node && each.what == mark.what;
      };
      // `pause leader` can end as `pause 3`, if a command resumed that node or all nodes.
      if (close(mark.at, 1, same) == 0 && fault.kind == pause) {
        close(mark.at, SIZE_MAX, paused);
      }
    } else if (mark.kind == Mark::Kind::healed) {
      close(mark.at, SIZE_MAX, [&mark](const Trouble& each) {
        return mark.what == cluster_stopped_text || !each.fault.stops_node();
      });
    }
  }
  return troubles;
}

std::vector<Trouble> dead_roles_of(const std::vector<Mark>& marks, Micros end) {
  std::vector<Trouble> dead;
  std::vector<std::size_t> open;  // their indexes
  for (const Mark& mark : marks) {
    if (mark.kind == Mark::Kind::role_died) {
      open.push_back(dead.size());
      dead.push_back(
          {{mark.at, end},
           mark.node,
           mark.what,
           {.kind = Fault::Kind::kill, .node = mark.node, .role = role_named(mark.what)}});
    } else if (mark.kind == Mark::Kind::role_born || mark.kind == Mark::Kind::up) {
      std::erase_if(open, [&](std::size_t place) {
        Trouble& role = dead[place];
        const bool is_back =
            role.node == mark.node && (mark.kind == Mark::Kind::up || role.what == mark.what);
        role.when.end = is_back ? mark.at : role.when.end;
        return is_back;
      });
    }
  }
  return dead;
}

}  // namespace kv::logs

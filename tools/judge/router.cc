#include "tools/judge/router.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/host/clock.h"

namespace kv::judge {

Router::Router(sockets::EventLoop& loop, Random random, std::function<void(const Letter&)> arrive)
    : random_(random),
      network_(calm, random_.fork()),
      arrive_(std::move(arrive)),
      alarm_(loop, [this] { deliver(); }) {}

void Router::send(Letter letter) {
  const Instant now = host::run_now();
  const sim::Fate fate = letter.link.from == letter.link.to
                             ? sim::Fate{}
                             : network_.fate(now, letter.link, letter.line.size());
  if (fate.repeated) {
    post(now + *fate.repeated, letter);
  }
  if (!fate.lost) {
    post(now + fate.delay, std::move(letter));
  }
}

void Router::post(Instant due, Letter letter) {
  if (under_way_bytes_ > under_way_bytes_max) {
    return;
  }
  under_way_bytes_ += letter.line.size();
  if (const auto place = under_way_.emplace(due, std::move(letter)); place == under_way_.begin()) {
    alarm_.disarm();
    alarm_.arm(std::max(due - host::run_now(), Duration{1}));
  }
}

void Router::deliver() {
  const Instant now = host::run_now();
  while (!under_way_.empty() && under_way_.begin()->first <= now) {
    const Letter letter = std::move(under_way_.extract(under_way_.begin()).mapped());
    under_way_bytes_ -= letter.line.size();
    if (letter.link.from != letter.link.to) {
      latest_.push_front(letter.link);
      latest_.resize(std::min(latest_.size(), latest_max));
    }
    arrive_(letter);
  }
  if (!under_way_.empty()) {
    alarm_.arm(under_way_.begin()->first - now);
  }
}

void Router::heal(sim::Link link, cluster::Cut) {
  if (!network_.open(link)) {
    network_.heal(link);
  }
}

NodeId Router::busiest() const {
  std::map<NodeId, std::pair<std::size_t, std::size_t>> reach{{NodeId{1}, {}}};  // nodes, messages
  std::set<sim::Link> used;
  for (const sim::Link& link : latest_) {
    reach[link.from].first += used.insert(link).second ? 1 : 0;
    ++reach[link.from].second;
  }
  return std::ranges::max_element(reach, {}, [](const auto& each) { return each.second; })->first;
}

}  // namespace kv::judge

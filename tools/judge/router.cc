#include "tools/judge/router.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "common/os/clock.h"

namespace kv::judge {

Router::Router(host::EventLoop& loop, Random random, std::function<void(const Letter&)> arrive)
    : random_(random),
      network_(calm, random_.fork()),
      arrive_(std::move(arrive)),
      alarm_(loop, [this] { deliver(); }) {}

void Router::send(Letter letter) {
  if (holding_.contains(letter.link)) {
    std::vector<Letter>& held = held_[letter.link];
    if (held.size() < held_per_link_max && under_way_bytes_ <= under_way_bytes_max) {
      under_way_bytes_ += letter.line.size();
      held.push_back(std::move(letter));
    }
    return;
  }
  const Instant now = host::run_now();
  const sim::Fate fate = letter.link.from == letter.link.to
                             ? sim::Fate{}
                             : network_.fate(now, letter.link, letter.line.size());
  if (fate.repeated) {
    post(now + *fate.repeated, letter);
  }
  if (fate.lost) {
    return;
  }
  if (letter.link.from != letter.link.to) {
    latest_.push_front(letter.link);
    latest_.resize(std::min(latest_.size(), latest_max));
  }
  post(now + fate.delay, std::move(letter));
}

void Router::record_served(NodeId node) {
  served_.push_front(node);
  served_.resize(std::min(served_.size(), latest_max));
}

void Router::post(Instant due, Letter letter) {
  if (under_way_bytes_ > under_way_bytes_max) {
    return;
  }
  under_way_bytes_ += letter.line.size();
  if (const auto entry = under_way_.emplace(due, std::move(letter)); entry == under_way_.begin()) {
    alarm_.disarm();
    alarm_.arm(std::max(due - host::run_now(), Duration{1}));
  }
}

void Router::deliver() {
  const Instant now = host::run_now();
  while (!under_way_.empty() && under_way_.begin()->first <= now) {
    const Letter letter = std::move(under_way_.extract(under_way_.begin()).mapped());
    under_way_bytes_ -= letter.line.size();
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

void Router::deliver_held(const std::vector<sim::Link>& links) {
  std::vector<Letter> letters;
  for (const sim::Link& link : links) {
    std::ranges::move(held_[link], std::back_inserter(letters));
    held_.erase(link);
  }
  std::ranges::sort(letters, {}, &Letter::number);
  for (const Letter& letter : letters) {
    under_way_bytes_ -= letter.line.size();
    arrive_(letter);
  }
}

void Router::deliver_oldest(sim::Link link) {
  std::vector<Letter>& letters = held_[link];
  if (letters.empty()) {
    return;
  }
  const Letter letter = std::move(letters.front());
  letters.erase(letters.begin());
  under_way_bytes_ -= letter.line.size();
  arrive_(letter);
}

void Router::drop_held(sim::Link link) {
  for (const Letter& letter : held_[link]) {
    under_way_bytes_ -= letter.line.size();
  }
  held_.erase(link);
}

void Router::drop_held() {
  while (!held_.empty()) {
    drop_held(held_.begin()->first);
  }
}

void Router::recall(NodeId from) {
  std::erase_if(under_way_, [this, from](const auto& each) {
    const Letter& letter = each.second;
    const bool is_lost = letter.link.from == from && letter.link.to != from;
    under_way_bytes_ -= is_lost ? letter.line.size() : 0;
    return is_lost;
  });
}

/// A leader has several busy links. A follower that forwards requests sends many messages too, but
/// only on one link. So a node's score is the traffic of its second busiest link.
std::vector<NodeId> Router::leader_first(std::vector<NodeId> nodes) const {
  std::map<NodeId, std::pair<std::ptrdiff_t, std::ptrdiff_t>> scores;
  for (const NodeId node : nodes) {
    std::vector<std::ptrdiff_t> counts{0};
    for (const NodeId peer : nodes) {
      counts.push_back(std::ranges::count(latest_, sim::Link{node, peer}) +
                       std::ranges::count(latest_, sim::Link{peer, node}));
    }
    std::ranges::sort(counts, std::greater{});
    scores[node] = {counts[1], std::ranges::count(served_, node)};
  }
  std::ranges::stable_sort(nodes, std::greater{}, [&scores](NodeId node) { return scores[node]; });
  return nodes;
}

NodeId Router::busiest(const std::vector<NodeId>& apart) const {
  std::set<NodeId> seen{served_.begin(), served_.end()};
  for (const sim::Link& link : latest_) {
    seen.insert({link.from, link.to});
  }
  for (const NodeId node : apart) {
    seen.erase(node);
  }
  return seen.empty() ? NodeId{1} : leader_first({seen.begin(), seen.end()}).front();
}

}  // namespace kv::judge

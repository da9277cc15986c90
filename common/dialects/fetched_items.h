// What a front door has fetched for the requests that it runs itself, from a service without a
// store in this process, such as the gateway.
//
// A run that asks for something unknown gets a made-up answer, and does not count. The missing
// things are fetched, and it runs again. Each thing that the last run has read becomes a guard of
// its commit. If a guard fails, the reply brings all of them up to date, from one moment.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "common/core/bytes.h"
#include "common/dialects/items/door_items.h"
#include "common/kv/service.h"

namespace kv::dialects {

class FetchedItems final : public DoorItems {
 public:
  /// If `service` is local, most things are fetched during the run.
  explicit FetchedItems(Service& service) : service_(service) {}

  Found find(ByteView key) override;
  void list(const Scan& scan, commands::Budget& budget, Listing& listing) override;
  bool has_expired(std::uint64_t) const override { return false; }  // the store has erased them
  Totals totals() override;
  void foresee(ByteView key) override;
  bool misses() const override { return misses_; }

  Basis begin_run() override;
  Program wanted() const override;
  std::vector<Question> guards() const override;
  bool is_of_one_moment() const override;
  void learn(const std::vector<Question>& asked, const ProgramReply& reply,
             const std::shared_ptr<StoreView>& view) override;
  std::size_t bytes() const override { return bytes_; }

 private:
  struct Known {
    Question::Kind kind = Question::Kind::key;
    Bytes answer;              // empty: it is not fetched yet
    std::uint64_t moment = 0;  // of its last answer
    bool is_used = false;      // in this run
  };
  using Table = std::map<Bytes, Known, std::less<>>;

  ByteView answer_to(Question::Kind kind, ByteView text);
  Table& table_of(Question::Kind kind) {
    return kind == Question::Kind::key || kind == Question::Kind::short_key ? keys_ : lists_;
  }
  void each_guard(const std::function<void(const Bytes&, const Known&)>& visit) const;

  Service& service_;
  Table keys_;
  Table lists_;  // the empty text stands for the totals
  StoreTime time_ = Stamp::time_unknown;
  std::uint64_t moment_ = 0;
  std::size_t bytes_ = 0;
  bool misses_ = false;
};

}  // namespace kv::dialects

// The items that the jobs of a front door read (common/dialects/runner.h), and how it gets them.
//
//   begin_run(); the jobs run; end_run();
//   misses()?  send wanted(), learn() the reply, and run again
//   writes?    send them under guards(); if one fails, learn() the reply, and run again
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "common/kv/items/items.h"
#include "common/kv/program.h"

namespace kv::dialects {

class DoorItems : public Items {
 public:
  /// Returns the basis of the next run. The texts of earlier questions are no longer valid.
  virtual Basis begin_run() = 0;
  virtual void end_run() {}

  /// What to ask the store before the next run.
  virtual Program wanted() const = 0;
  /// They hold while all that the run has read is unchanged.
  virtual std::vector<Question> guards() const = 0;
  /// See Program::run_ms.
  virtual std::uint64_t run_ms() const { return 0; }
  virtual std::uint64_t run_ahead_ms() const { return 0; }
  /// Whether all that the run has read was true at one moment.
  virtual bool is_of_one_moment() const = 0;
  /// Takes the answers to wanted() or guards().
  virtual void learn(const std::vector<Question>& asked, const ProgramReply& reply,
                     const std::shared_ptr<StoreView>& view) = 0;

  /// The size of the values that it has.
  virtual std::size_t bytes() const = 0;
  /// The least size of guards() in a program. It follows the run.
  const std::size_t& guard_bytes() const { return guard_bytes_; }

 protected:
  void set_guard_bytes(std::size_t bytes) { guard_bytes_ = bytes; }

 private:
  std::size_t guard_bytes_ = 0;
};

}  // namespace kv::dialects

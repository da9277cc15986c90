// A Store as a LocalService, without the clock, the IDs and the limits of a server.
#pragma once

#include "common/kv/local_service.h"
#include "common/store/store.h"

namespace kv {

class NearStore final : public LocalService {
 public:
  explicit NearStore(Store& store) : store_(store) {}

  ReplyView execute(const Command& command) override { return store_.apply(command); }
  std::size_t execute_plain(std::span<const PlainRequest> requests,
                            PlainAnswers& answers) override {
    return store_.try_plain(requests, answers);
  }
  bool healthy() const override { return true; }

 private:
  Store& store_;
};

}  // namespace kv

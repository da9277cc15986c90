// Plays transcripts: commands for a small cluster, and line by line what it does. A transcript is a
// test that reads like a report.
//
// A file (tests/transcripts/PROTOCOL/NAME.txt) has a `#` comment that says what it shows, and then
// blocks: commands, a line `----`, and what the cluster did, in this order. Any difference is a
// failure. After an intended change, run the tests with QUINTET_WRITE_TRANSCRIPTS=1, which writes
// the new results, and read the diff.
//
//   nodes N [key=value …]       starts a cluster of N; the settings depend on the protocol
//   get|delete NODE KEY [as ID] · put NODE KEY VALUE [as ID] · cas NODE KEY OLD NEW [as ID]
//                               a client's request to that node; ID is client.sequence
//   tick D                      time passes; messages take 1 ms, disks no time
//   cut A B · heal A B · heal   a link loses everything, both ways; all links work again
//   hold A to B · release A to B   messages wait, in order; and then arrive
//   repeat A to B TEXT          the last message from A to B with this text arrives again
//   crash N · start N           the process ends; and restarts with what its disk has
//   kill ROLE of N · revive ROLE of N
//
// Lines start with the time in seconds: `0.002 node=2 …` is a log line, an answer (event=answer) or
// a message that arrives (`0.003 1>2 …`), if the protocol describes messages.
//
// A protocol's test provides a Cast: see tests/phase3_2pc/transcripts_test.cc. A test that needs
// other commands provides a TranscriptCluster: see tests/phase5_raft/transcript_test.cc.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/kv/replica.h"

namespace kv::test {

/// What the player needs to know about a protocol.
struct Cast {
  using Settings = std::map<std::string, std::string>;  // of the `nodes` line

  std::function<std::unique_ptr<Replica>(NodeId self, const std::vector<NodeId>& nodes,
                                         const Settings& settings)>
      make;
  /// A message as one line. Empty: it is not shown.
  std::function<std::string(ByteView message)> describe;
};

/// Carries out the commands of one transcript.
class TranscriptCluster {
 public:
  virtual ~TranscriptCluster() = default;
  /// False if the line is no command that can be carried out.
  virtual bool obey(const std::string& line) = 0;
  /// The lines that say what has happened since the last call.
  virtual std::string take_results() = 0;
  /// Whether this line after `----` is a result. An empty line always ends the results.
  virtual bool is_result(const std::string& line) const = 0;
};

/// Plays every *.txt of the folder, each on a new cluster. A difference is a BOOST_ERROR.
void play_transcripts(const std::string& folder,
                      const std::function<std::unique_ptr<TranscriptCluster>()>& make_cluster);
/// The same, with the commands that are listed above.
void play_transcripts(const std::string& folder, const Cast& cast);

}  // namespace kv::test

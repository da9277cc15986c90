// tools/playground/stories.sh has copied this text from phase*/lessons/*.lesson. Edit those, and run `make playground`.
const stories = [
readStory("election", `
nodes 3
seed 3
at 0s when event=leader +150ms crash leader
story 1 Raft: three nodes elect a leader
protocol raft
end 1500ms
from event=raft_start +12ms
part event=pre_candidate -0.5ms
  The circles are three computers, called nodes. Nobody leads yet. The ring in each node is its
  election timer. Each timer has another length, chosen by chance.
part event=leader +1ms
  The first timer runs out. That node asks whether the others would vote for it, and then for their
  votes. With one vote besides its own it has a majority: two of three.
part event=crash -0.5ms
  It leads now, in term 1. A term is a number that grows with each election. The leader sends
  heartbeats, the small dots. Each heartbeat starts a follower’s timer again, so no timer runs out.
part event=pre_candidate -0.5ms
  Now the leader dies. The heartbeats stop, and the timers run down.
part
  Again a timer runs out, and that node asks for votes.
result
  The two nodes that are left have a new leader, in term 2.
task
  kill the new leader too. Can the last node win an election alone?
`),
readStory("dead-node", `
nodes 5
seed 1
at 800ms ask 2 put colour blue
at 800ms when event=answered +200ms crash 3
at 800ms when event=crash +100ms ask 2 put colour red
story 2 An ordinary write, then a dead node
protocol all
end 3000ms
from event=request -10ms
part event=answered +80ms
  Here five nodes keep a copy of the same data, with three protocols side by side. The client will
  write colour = blue at node 2. Watch how it gets to all five.
part event=crash +50ms
  All three protocols answered “done”. But they waited for different things: two-phase commit for a
  promise from every node, Paxos and Raft for a majority, which is three of five. Next, node 3 dies.
part maybe event=answered result=ok +70ms
  Node 3 is dead. The client writes again: colour = red. Which protocols will answer?
part
  Paxos and Raft are done: four nodes are left, and a majority is three. Two-phase commit still
  waits. It needs a promise from every node, and a dead node cannot promise.
result maybe event=answered result=unknown +1ms
  After a second, two-phase commit gave up, and the living nodes changed nothing. Every write will
  fail until node 3 is back. That is why two-phase commit blocks, and Paxos and Raft do not.
task
  click more nodes to kill them, and write after each. How many can Paxos and Raft lose? What
  happens when you start one again?
`),
readStory("coordinator-dies", `
nodes 5
seed 2
at 800ms ask 2 put colour blue
story 3 Two-phase commit: the coordinator dies
protocol 2pc
at 800ms when event=request +10.5ms until event=crash slow 4 1 delay=20ms
at 800ms when event=request +10.5ms until event=crash slow 4 2 delay=20ms
at 800ms when event=request +10.5ms until event=crash slow 4 3 delay=20ms
at 800ms when event=request +10.5ms until event=crash slow 4 5 delay=20ms
at 800ms when event=request +25ms until event=request verb=get +300ms crash 4
at 800ms when event=in_doubt +40ms ask 1 get colour
end 1800ms
from event=request -10ms
part event=crash -0.5ms
  For each key, one node coordinates the writes. For this key it is node 4. It asks all others for a
  promise. A node that promises locks the key, and must then do what node 4 decides.
part event=crash +25ms
  All have promised, and their answers are on the way to node 4. At this moment node 4 dies.
part node=4 event=start -1ms
  The others are in doubt: did node 4 decide before it died? They ask each other, but none of them
  knows. So no node may unlock the key. Now the client asks node 1 for the colour, and has to wait
  too.
part
  Four healthy nodes wait for a dead one. Now node 4 starts again. It finds no decision on its disk,
  so nothing was decided. When another node has recognised its disk, it tells them all.
result
  The doubt is over. The read was answered first: nothing there. Then the write was tried again, and
  succeeded.
task
  write something, and kill the blue node before it decides. The button › takes you from message to
  message.
`),
readStory("paxos-returns", `
nodes 5
seed 2
at 0s when node=4 event=start +40ms until node=4 event=leader cut 1 2
at 0s when node=4 event=start +40ms until node=4 event=leader cut 1 3
at 0s when node=4 event=start +40ms until node=4 event=leader cut 1 5
at 0s when node=4 event=start +40ms until node=4 event=leader cut 2 3
at 0s when node=4 event=start +40ms until node=4 event=leader cut 2 5
at 0s when node=4 event=start +40ms until node=4 event=leader cut 3 5
at 0s when event=leader +300ms ask 2 put colour blue
at 0s when event=answered +100ms until event=answered +150ms crash 1
at 0s when event=crash +50ms ask 2 put colour red
at 0s when event=crash then event=start +200ms ask 1 get colour
story 4 Paxos: a node dies and returns
protocol paxos
end 3000ms
from event=request -10ms
part event=crash -0.5ms
  In Paxos, each node has three roles: a proposer, an acceptor and a learner. The proposer that
  leads asks all acceptors to accept a value. Once a majority has accepted it, the value is chosen,
  and nothing can change that any more. Each acceptor writes to its disk before it answers.
part event=request -0.5ms
  Blue is chosen. The last full square under each node is that slot, which its learner has applied.
  Now node 1 dies.
part event=start -0.5ms
  The client writes colour = red. Node 1 hears nothing of it.
part event=request -0.5ms
  Red is chosen without node 1. Now node 1 returns. Its disk still has blue. Its learner notices
  that it missed something, and asks for it.
part
  Node 1 has caught up. The client asks it for the colour. Node 1 first asks the leading proposer
  which slot is the newest, and answers once its learner has that slot.
result
  The client never saw the old colour.
task
  kill a node and erase its disk. When it returns its acceptor will not vote, because it may have
  forgotten a promise.
`),
readStory("duel", `
nodes 5
seed 17
flags --leader none
at 400ms ask 3 get colour
at 700ms kill proposer of 3
at 700ms kill acceptor of 1
at 700ms kill acceptor of 5
at 700ms disk 2 slow factor=10
at 700ms disk 3 slow factor=10
at 700ms disk 4 slow factor=10
at 800ms ask 1 put colour blue
at 800ms when node=1 event=prepare +25ms ask 5 put colour red
story 5 Paxos: two proposers duel
protocol paxos
end 2000ms
from event=request verb=put -5ms
part node=1 event=leader -0.5ms
  Usually one proposer leads in Paxos. Here none does, and each proposes for the clients of its own
  node. Only acceptors 2, 3 and 4 run. The client asks node 1 for blue and node 5 for red, at almost
  the same time. Each proposer must first win a ballot, a numbered round: the acceptors promise to
  refuse all lower numbers.
part node=5 event=follow -0.5ms
  Proposer 1 gets its promises, and asks the acceptors to accept blue. But they have promised the
  higher ballot 3.5.1 to proposer 5 meanwhile, so they refuse. Proposer 1 starts an even higher
  ballot …
part event=leader ballot=9.5.1 -0.5ms
  … and so red is refused too. This could go on for ever: each takes the other’s majority away, and
  nothing is chosen.
part
  But each loser waits a little before its next ballot, and longer each time. At last a majority
  accepts red before the other’s ballot arrives. Proposer 1 then finds red in its promises, and puts
  blue behind it.
result
  Both writes are done, in the same order at every learner. A leader avoids such duels. That is why
  Paxos usually has one, and Raft always.
task
  write at nodes 1, 2 and 5 as fast as you can.
`),
readStory("leader-cut-off", `
nodes 5
seed 2
at 0s when node=5 event=start +40ms until node=5 event=leader cut 1 2
at 0s when node=5 event=start +40ms until node=5 event=leader cut 1 3
at 0s when node=5 event=start +40ms until node=5 event=leader cut 1 4
at 0s when node=5 event=start +40ms until node=5 event=leader cut 2 3
at 0s when node=5 event=start +40ms until node=5 event=leader cut 2 4
at 0s when node=5 event=start +40ms until node=5 event=leader cut 3 4
story 6 Raft: the leader is cut off
protocol raft
at 0s when event=leader +200ms until event=answered result=ok +100ms partition 1,5|2,3,4
at 0s when fault=partition +20ms ask 5 put colour red
at 0s when fault=partition then event=leader +80ms ask 3 put colour green
end 2000ms
from fault=partition -50ms
part event=request -1ms
  Node 5 leads. Every write goes through its log. Its heartbeats, the small dots, tell the others
  that it lives. Now the network breaks: nodes 1 and 5 are on one side, nodes 2, 3 and 4 on the
  other.
part event=request +40ms
  The client does not know that. It writes colour = red at node 5. The leader adds it to its log
  (the empty square), and sends it to all. Only node 1 gets it.
part event=leader +40ms
  Two of five are no majority, so the client gets no answer. Node 5 notices the silence, and stops
  leading. On the other side, the heartbeats are missing …
part event=fault_ends -1ms
  … and three nodes have elected a new leader. Its term is higher. Now the client writes colour =
  green at node 3.
part
  Green is final, because three of five nodes have it. Red never was. There is only one majority, so
  the two sides can never decide differently. Now the network heals.
result
  Nodes 1 and 5 follow the leader with the higher term. Their entry “red” is replaced, and the
  client is told so: aborted.
task
  cut lines until no side has three nodes.
`),
readStory("figure-8", `
nodes 5
seed 2
at 0s when node=1 event=start +40ms until node=1 event=leader cut 2 3
at 0s when node=1 event=start +40ms until node=1 event=leader cut 2 4
at 0s when node=1 event=start +40ms until node=1 event=leader cut 2 5
at 0s when node=1 event=start +40ms until node=1 event=leader cut 3 4
at 0s when node=1 event=start +40ms until node=1 event=leader cut 3 5
at 0s when node=1 event=start +40ms until node=1 event=leader cut 4 5
at 0s when event=leader +200ms until node=5 event=crash +10ms partition 1,2|3,4,5
at 0s when fault=partition +5ms ask 1 put colour blue
at 0s when node=1 event=request +35ms until node=5 event=crash +10ms crash 1
at 0s when node=1 event=crash until node=5 event=leader cut 3 4
at 0s when node=5 event=leader until node=5 event=crash partition alone of 5
at 0s when node=5 event=crash +10ms until node=1 event=leader cut 2 3
at 0s when node=5 event=crash +10ms until node=1 event=leader cut 2 4
story 7 Raft’s figure 8: when is an entry safe?
protocol raft
at 0s when node=5 event=leader +10ms ask 5 put colour red
at 0s when node=5 event=request +25ms until node=1 event=leader +150ms crash 5
end 3000ms
from fault=partition +1ms
part node=1 event=crash -0.5ms
  This is the famous figure 8 of the Raft paper. Node 1 leads in term 1, and reaches only node 2.
  The client writes colour = blue: the entry gets into two logs of five.
part node=5 event=leader +1ms
  Now node 1 dies. Nodes 3, 4 and 5 know nothing of blue.
part node=5 event=crash +5ms
  They have elected node 5 for term 2. The client writes colour = red there. But node 5 is cut off,
  so red is in its log alone. Then node 5 dies too.
part node=1 event=leader +0.5ms
  Node 1 comes back, and reaches all nodes but node 5. Which one will lead? Only a node whose log is
  at least as new as the logs of a majority.
part sent from=1 name=append_entries text="colour = blue, new leader" +1ms
  Node 1 leads, in term 3. It sends the old entry, blue, to the others. Is blue safe once it is in
  three logs of five? No! Node 5 has an entry of term 2, which is newer than blue. It could return,
  win an election, and replace blue by red.
part node=5 event=start -0.5ms
  So Raft never counts the copies of an old entry. The new leader adds an entry of its own term,
  “new leader”, and counts the copies of that one. When a majority has it, node 5 cannot win any
  more, and blue is safe too.
part
  Both entries are final. Now node 5 returns, with red in its log.
result
  Red was never final, so it is replaced.
task
  go back with the slider to just before node 1 wins term 3. Kill it, and start node 5. Which colour
  survives?
`),
readStory("no-disk", `
seed 2
story 8 Paxos without a disk: a majority is not enough
protocol paxos
nodes 5
flags --leader none --acceptor ask-majority
at 799ms cut 1 3
at 799ms cut 3 5
at 799ms until event=answered cut 3 4
at 800ms ask 3 put colour red
at 800ms when node=3 event=prepare +24ms until event=answered cut 2 to 3
at 800ms when node=3 event=prepare +25ms for 1ms kill acceptor of 2
at 800ms when event=role_born +29ms cut 1 to 4
at 800ms when event=role_born +30ms ask 1 put colour blue
at 800ms when event=answered cut 1 to 2
end 1200ms
from event=request -0.5ms
part event=role_died -0.5ms
  Disks are slow. Could an acceptor keep its promises in memory, and after a crash ask a majority
  what it has forgotten? It sounds right, but this run breaks it. Proposer 3 wants red, and asks all
  acceptors for a promise. Only acceptor 2 gets the request, and promises.
part event=request -0.5ms
  Acceptor 2 forgets its promises in a crash, and asks the others. Acceptors 1, 4 and 5 have heard
  nothing of proposer 3, and say so. So acceptor 2 believes that it has promised nothing.
part event=answered +1ms
  Proposer 1 wants blue. Acceptors 2 and 5 promise, and accept it. With acceptor 1 they are a
  majority: blue is chosen, and the client is told “done”.
part
  But proposer 3 still has the promise that acceptor 2 has forgotten. It asks the others again, and
  this time acceptor 4 hears it and promises. Acceptors 2, 3 and 4 are a majority too, so proposer 3
  asks them to accept red.
result
  Broken: blue was chosen, and now red is chosen in its place. A promise must survive a crash. It
  can be on a disk; or “crash vectors” tell the others that an acceptor has forgotten something.
task
  choose “no disk, crash vectors” under Setup.
`),
];

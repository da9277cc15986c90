// What each sentence of each story claims, as an assertion about its run. story_test.mjs fails if a sentence is
// missing here. An assertion gets the part of the story that the sentence belongs to: see story_part.mjs.
import assert from "node:assert/strict";

const { equal, deepEqual, ok } = assert;
const all = [1, 2, 3, 4, 5];
const blue = "colour = blue";
const red = "colour = red";

/** A question, a request to the visitor, or a remark that is not about this run. */
const noClaim = () => {};

const eachProtocol = (part, names, claim) => names.forEach((name) => claim(part.of(name)));
const chosenValues = (part, t) => [blue, red].filter((text) => part.isChosen(text, t));
const majorityProtocols = ["paxos", "raft"];

/** One timer runs out in this part, and its node asks for votes. */
function timerRunsOut(part) {
  const { node, t } = part.first("event=pre_candidate");
  ok(part.recording.timeLeft(node, t - 1) < 0.001);
  ok(part.sent({ from: node, name: "request_vote" }).some(({ fields }) => !fields.pre));
  equal(part.logged("event=pre_candidate").length, 1);
}

const election = {
  "The circles are three computers, called nodes.": (p) => deepEqual(p.up(p.from), [1, 2, 3]),
  "Nobody leads yet.": (p) => equal(p.leader(p.until), undefined),
  "The ring in each node is its election timer.": (p) => ok([1, 2, 3].every((node) => p.recording.timeLeft(node, p.from) > 0.8)),
  "Each timer has another length, chosen by chance.": (p) => equal(new Set([1, 2, 3].map((node) => p.recording.timeLeft(node, p.until))).size, 3),
  "The first timer runs out.": timerRunsOut,
  "That node asks whether the others would vote for it, and then for their votes.": (p) =>
    deepEqual(p.sent({ from: p.leader(p.until), quiet: false }).slice(0, 4).map(({ name, fields }) => [name, fields.pre]),
      [true, true, false, false].map((pre) => ["request_vote", pre])),
  "With one vote besides its own it has a majority: two of three.": (p) => p.first("event=leader votes=2 of=3"),
  "It leads now, in term 1.": (p) => equal(p.state(p.leader(p.from), p.from).epoch, "term 1"),
  "A term is a number that grows with each election.": (p) => deepEqual(p.recording.logged("event=leader").map(({ term }) => term), ["1", "2"]),
  "The leader sends heartbeats, the small dots.": (p) => ok(p.sent({ from: p.leader(p.from), name: "heartbeat", quiet: true }).length > 4),
  "Each heartbeat starts a follower’s timer again, so no timer runs out."(p) {
    ok(p.sent({ name: "heartbeat" }).every(({ to, arrives }) => arrives > p.until || p.recording.timeLeft(to, arrives + 200) > 0.99));
    deepEqual(p.logged("event=pre_candidate"), []);
  },
  "Now the leader dies.": (p) => equal(p.first("event=crash").node, p.leader(p.from)),
  "The heartbeats stop, and the timers run down."(p) {
    deepEqual(p.sent({ name: "heartbeat" }).filter(({ t }) => t > p.first("event=crash").t), []);
    ok(p.up(p.until).every((node) => p.recording.timeLeft(node, p.until) < 0.5));
  },
  "Again a timer runs out, and that node asks for votes.": timerRunsOut,
  "The two nodes that are left have a new leader, in term 2."(p) {
    deepEqual(p.up(p.from).map((node) => p.state(node, p.from).epoch), ["term 2", "term 2"]);
    ok(p.leader(p.from));
  },
  "kill the new leader too.": noClaim,
  "Can the last node win an election alone?": noClaim,
};

const deadNode = {
  "Here five nodes keep a copy of the same data, with three protocols side by side.": (p) => deepEqual([p.session.names.length, p.up(p.from)], [3, all]),
  "The client will write colour = blue at node 2.": (p) => eachProtocol(p, p.session.names, (each) => each.asks("ask 2 put colour blue")),
  "Watch how it gets to all five.": (p) => eachProtocol(p, p.session.names, (each) => deepEqual(each.storing("blue", p.until), all)),
  "All three protocols answered “done”.": (p) => eachProtocol(p, p.session.names, (each) => equal(each.result(0, p.from), "ok")),
  "But they waited for different things: two-phase commit for a promise from every node, Paxos and Raft for a majority, which is three of five."(p) {
    // The node that decides sends no message to itself, so it counts as one more.
    const twoPhase = p.of("2pc").recording;
    equal(twoPhase.sent({ name: "vote", text: "yes" }).filter(({ arrives }) => arrives <= twoPhase.sent({ name: "decide" })[0].t).length + 1, 5);
    for (const [name, decision, answer] of [["paxos", "event=chosen", "accepted"], ["raft", "event=commit", "appended"]]) {
      const { recording } = p.of(name);
      const asked = p.of(name).asked(0).at;
      const { t } = recording.logged(decision).find((line) => line.t > asked);
      equal(recording.sent({ name: answer, quiet: false }).filter((message) => message.t > asked && message.arrives <= t).length + 1, 3, name);
    }
  },
  "Next, node 3 dies.": (p) => eachProtocol(p, p.session.names, (each) => each.first("node=3 event=crash")),
  "Node 3 is dead.": (p) => eachProtocol(p, p.session.names, (each) => deepEqual(each.up(p.from), [1, 2, 4, 5])),
  "The client writes again: colour = red.": (p) => eachProtocol(p, p.session.names, (each) => each.asks("ask 2 put colour red")),
  "Which protocols will answer?": noClaim,
  "Paxos and Raft are done: four nodes are left, and a majority is three.": (p) =>
    eachProtocol(p, majorityProtocols, (each) => deepEqual([each.result(1, p.from), each.up(p.from).length], ["ok", 4])),
  "Two-phase commit still waits.": (p) => equal(p.of("2pc").result(1, p.from), undefined),
  "It needs a promise from every node, and a dead node cannot promise."(p) {
    const since = (fields) => p.of("2pc").recording.sent(fields).filter(({ t }) => t > p.of("2pc").asked(1).at);
    deepEqual([since({ name: "vote", from: 3 }), since({ name: "decide", text: "commit" })], [[], []]);
  },
  "After a second, two-phase commit gave up, and the living nodes changed nothing."(p) {
    const twoPhase = p.of("2pc");
    deepEqual([twoPhase.result(1, p.from), Math.round(twoPhase.answer(1).us / 1e6), twoPhase.storing("blue", p.from)], ["unknown", 1, [1, 2, 4, 5]]);
  },
  "Every write will fail until node 3 is back."(p) {
    const after = p.afterActing((session) => {
      session.act("ask 1 put size big");
      session.goTo(session.shown + 1_900_000);
      session.stop("crash 3");
      session.goTo(session.shown + 300_000);
      session.act("ask 1 put size small");
    });
    deepEqual([2, 3].map((number) => after.of("2pc").result(number, after.until)), ["unavailable", "ok"]);
  },
  "That is why two-phase commit blocks, and Paxos and Raft do not.": noClaim,
  "click more nodes to kill them, and write after each.": noClaim,
  "How many can Paxos and Raft lose?": noClaim,
  "What happens when you start one again?": noClaim,
};

const participants = [1, 2, 3, 5];
const promised = (p, t) => all.filter((node) => p.state(node, t).locks?.some((lock) => lock.key === "colour" && lock.promised));

const coordinatorDies = {
  "For each key, one node coordinates the writes.": (p) => equal(all.filter((node) => p.state(node, p.until).role === "coordinator").length, 1),
  "For this key it is node 4.": (p) => equal(p.state(4, p.until).role, "coordinator"),
  "It asks all others for a promise.": (p) => deepEqual(p.receivers({ from: 4, name: "prepare" }), participants),
  "A node that promises locks the key, and must then do what node 4 decides.": (p) => deepEqual(promised(p, p.until), p.senders({ name: "vote", text: "yes" })),
  "All have promised, and their answers are on the way to node 4.": (p) =>
    deepEqual(p.recording.underWay(p.from).filter(({ name, text, to }) => name === "vote" && text === "yes" && to === 4).map(({ from }) => from).sort(), participants),
  "At this moment node 4 dies.": (p) => ok(p.recording.sent({ name: "vote" }).every(({ arrives }) => arrives > p.first("node=4 event=crash").t)),
  "The others are in doubt: did node 4 decide before it died?": (p) => participants.forEach((node) => p.first(`node=${node} event=in_doubt`)),
  "They ask each other, but none of them knows.": (p) => deepEqual([p.senders({ name: "inquire", to: 1 }), p.sent({ name: "decide" })], [[2, 3, 5], []]),
  "So no node may unlock the key.": (p) => deepEqual(promised(p, p.until), participants),
  "Now the client asks node 1 for the colour, and has to wait too."(p) {
    p.asks("ask 1 get colour");
    deepEqual([p.result(0, p.until), p.result(1, p.until)], [undefined, undefined]);
  },
  "Four healthy nodes wait for a dead one.": (p) => deepEqual([p.up(p.from), promised(p, p.from)], [participants, participants]),
  "Now node 4 starts again.": (p) => p.first("node=4 event=start"),
  "It finds no decision on its disk, so nothing was decided.": (p) => participants.forEach((node) => p.first(`node=${node} event=abort txn=4.1.1`)),
  "When another node has recognised its disk, it tells them all."(p) {
    const started = p.first("node=4 event=start").t;
    for (const node of participants) {
      const aborted = p.first(`node=${node} event=abort`).t;
      ok(participants.some((from) => p.sent({ from, to: 4 }).some(({ arrives }) => started < arrives && arrives < aborted)));
      ok(p.sent({ from: 4, to: node }).some(({ arrives }) => Math.abs(aborted - arrives) < 200));
    }
  },
  "The doubt is over.": (p) => deepEqual(promised(p, p.from), []),
  "The read was answered first: nothing there.": (p) => deepEqual([p.result(1, p.from), p.answer(1).t < p.answer(0).t], ["not_found", true]),
  "Then the write was tried again, and succeeded."(p) {
    ok(p.recording.sent({ name: "prepare" }).at(-1).t > p.answer(1).t);
    deepEqual([p.result(0, p.from), p.storing("blue", p.from)], ["ok", all]);
  },
  "write something, and kill the blue node before it decides.": noClaim,
  "The button › takes you from message to message.": noClaim,
};

const paxosReturns = {
  "In Paxos, each node has three roles: a proposer, an acceptor and a learner.": (p) =>
    all.forEach((node) => deepEqual(p.state(node, p.from).running, ["proposer", "acceptor", "learner"])),
  "The proposer that leads asks all acceptors to accept a value.": (p) => equal(p.receivers({ from: p.leader(p.from), name: "accept", text: blue }).length, 4),
  "Once a majority has accepted it, the value is chosen, and nothing can change that any more."(p) {
    equal(p.sent({ name: "accepted" }).filter(({ arrives }) => arrives <= p.first("event=chosen").t).length + 1, 3);
    deepEqual(p.final(blue, p.session.end), all);
  },
  "Each acceptor writes to its disk before it answers.": (p) =>
    p.sent({ name: "accepted" }).forEach(({ from, t }) => ok(p.recording.disk(from, t).synced > p.recording.disk(from, p.from).synced)),
  "Blue is chosen.": (p) => deepEqual([chosenValues(p, p.from), p.result(0, p.from)], [[blue], "ok"]),
  "The last full square under each node is that slot, which its learner has applied.": (p) => all.forEach((node) => equal(p.state(node, p.from).log.findLast(({ chosen }) => chosen).text, blue)),
  "Now node 1 dies.": (p) => p.first("node=1 event=crash"),
  "The client writes colour = red.": (p) => p.asks("ask 2 put colour red"),
  "Node 1 hears nothing of it.": (p) => ok(!p.up(p.from).includes(1) && p.logged("node=1").length === 0),
  "Red is chosen without node 1.": (p) => deepEqual([p.isChosen(red, p.from), p.final(red, p.from)], [true, [2, 3, 4, 5]]),
  "Now node 1 returns.": (p) => p.first("node=1 event=start"),
  "Its disk still has blue."(p) {
    const { t } = p.first("node=1 event=start");
    deepEqual([p.holding(blue, t).includes(1), p.holding(red, t).includes(1)], [true, false]);
  },
  "Its learner notices that it missed something, and asks for it.": (p) => ok(p.sent({ from: 1, name: "learn" }).length > 0),
  "Node 1 has caught up.": (p) => deepEqual(p.storing("red", p.from), all),
  "The client asks it for the colour.": (p) => p.asks("ask 1 get colour"),
  "Node 1 first asks the leading proposer which slot is the newest, and answers once its learner has that slot."(p) {
    deepEqual(p.receivers({ from: 1, name: "read_query" }), [p.leader(p.from)]);
    ok(p.sent({ to: 1, name: "read_grant" })[0].arrives < p.answer(2).t);
  },
  "The client never saw the old colour.": (p) => deepEqual(p.recording.logged("event=answered verb=get").map(({ value }) => value), ["red"]),
  "kill a node and erase its disk.": noClaim,
  "When it returns its acceptor will not vote, because it may have forgotten a promise."(p) {
    const after = p.afterActing((session) => {
      session.act("crash 3 disk=wiped");
      session.stop("crash 3 disk=wiped");
    });
    equal(after.state(3, after.until).silent, true);
  },
};

const ballotOf = ({ ballot }) => ballot.split(".").reduce((number, digits) => number * 100 + Number(digits), 0);

const duel = {
  "Usually one proposer leads in Paxos.": noClaim,
  "Here none does, and each proposes for the clients of its own node.": (p) =>
    deepEqual([p.leader(p.from), p.senders({ name: "prepare" }), p.sent({ name: "forward" })], [undefined, [1, 5], []]),
  "Only acceptors 2, 3 and 4 run.": (p) => deepEqual(p.nodes((node) => p.state(node, p.from).running.includes("acceptor")), [2, 3, 4]),
  "The client asks node 1 for blue and node 5 for red, at almost the same time.": (p) =>
    ok(p.asks("ask 5 put colour red").at - p.asks("ask 1 put colour blue").at < 30_000),
  "Each proposer must first win a ballot, a numbered round: the acceptors promise to refuse all lower numbers.": (p) =>
    deepEqual([p.senders({ name: "promise" }), p.sent({ name: "accept" })], [[2, 3, 4], []]),
  "Proposer 1 gets its promises, and asks the acceptors to accept blue."(p) {
    p.first("node=1 event=leader promises=3");
    deepEqual(p.senders({ name: "accept", text: blue }), [1]);
  },
  "But they have promised the higher ballot 3.5.1 to proposer 5 meanwhile, so they refuse.": (p) =>
    deepEqual([p.senders({ name: "refused", to: 1, text: "promised 3.5.1" }), p.holding(blue, p.until)], [[2, 3, 4], []]),
  "Proposer 1 starts an even higher ballot …": (p) => ok(ballotOf(p.first("node=1 event=prepare")) > ballotOf({ ballot: "3.5.1" })),
  "… and so red is refused too."(p) {
    p.first("node=5 event=follow ballot=3.5.1 why=refused");
    deepEqual([p.senders({ name: "accept", text: red }), p.holding(red, p.until)], [[5], []]);
  },
  "This could go on for ever: each takes the other’s majority away, and nothing is chosen.": (p) =>
    deepEqual([p.logged("event=follow why=refused").map(({ node }) => node), chosenValues(p, p.until)], [[5, 1, 5, 1, 5, 1], []]),
  "But each loser waits a little before its next ballot, and longer each time."(p) {
    for (const node of [1, 5]) {
      const losses = p.recording.logged(`node=${node} event=follow`).filter(({ t }) => t < p.first("event=chosen").t);
      const waits = losses.map((loss) => p.recording.logged(`node=${node} event=prepare`).find(({ t }) => t >= loss.t).t - loss.t);
      ok(waits.length >= 3 && waits.every((wait, i) => wait > (waits[i - 1] ?? 0)), String(waits));
    }
  },
  "At last a majority accepts red before the other’s ballot arrives.": (p) =>
    deepEqual([chosenValues(p, p.from), chosenValues(p, p.first("node=1 event=leader").t)], [[], [red]]),
  "Proposer 1 then finds red in its promises, and puts blue behind it."(p) {
    p.first("node=1 event=leader adopted=1");
    equal(p.entry(1, blue, p.until).place, p.entry(1, red, p.until).place + 1);
  },
  "Both writes are done, in the same order at every learner."(p) {
    deepEqual([p.result(1, p.from), p.result(2, p.from)], ["ok", "ok"]);
    deepEqual([p.final(blue, p.from), p.final(red, p.from)], [all, all]);
    equal(new Set(all.map((node) => JSON.stringify(p.state(node, p.from).log.filter(({ chosen }) => chosen)))).size, 1);
  },
  "A leader avoids such duels.": noClaim,
  "That is why Paxos usually has one, and Raft always.": noClaim,
  "write at nodes 1, 2 and 5 as fast as you can.": noClaim,
};

const leaderCutOff = {
  "Node 5 leads.": (p) => equal(p.leader(p.from), 5),
  "Every write goes through its log.": noClaim,
  "Its heartbeats, the small dots, tell the others that it lives.": (p) => deepEqual(p.receivers({ from: 5, name: "heartbeat" }), [1, 2, 3, 4]),
  "Now the network breaks: nodes 1 and 5 are on one side, nodes 2, 3 and 4 on the other.": (p) =>
    deepEqual([p.reached(5, p.from), p.reached(5, p.until), p.reached(2, p.until)], [[1, 2, 3, 4], [1], [3, 4]]),
  "The client does not know that.": noClaim,
  "It writes colour = red at node 5.": (p) => p.asks("ask 5 put colour red"),
  "The leader adds it to its log (the empty square), and sends it to all.": (p) =>
    deepEqual([p.receivers({ from: 5, text: red }), p.final(red, p.until)], [[1, 2, 3, 4], []]),
  "Only node 1 gets it.": (p) => deepEqual(p.holding(red, p.until), [1, 5]),
  "Two of five are no majority, so the client gets no answer.": (p) => equal(p.result(0, p.until), undefined),
  "Node 5 notices the silence, and stops leading.": (p) => deepEqual([p.from, p.until].map((t) => p.state(5, t).role === "leader"), [true, false]),
  "On the other side, the heartbeats are missing …": (p) => ok(p.logged("event=pre_candidate").some(({ node }) => [2, 3, 4].includes(node))),
  "… and three nodes have elected a new leader.": (p) => ok([2, 3, 4].includes(p.leader(p.from))),
  "Its term is higher.": (p) => ok(p.term(p.leader(p.from), p.from) > p.term(5, p.from)),
  "Now the client writes colour = green at node 3.": (p) => p.asks("ask 3 put colour green"),
  "Green is final, because three of five nodes have it.": (p) => deepEqual([p.final("colour = green", p.from), p.result(1, p.from)], [[2, 3, 4], "ok"]),
  "Red never was.": (p) => ok(!p.wasEverFinal(red)),
  "There is only one majority, so the two sides can never decide differently.": (p) => equal(p.recording.broken, undefined),
  "Now the network heals.": (p) => deepEqual([p.reached(5, p.from), p.reached(5, p.until)], [[1], [1, 2, 3, 4]]),
  "Nodes 1 and 5 follow the leader with the higher term.": (p) =>
    [1, 5].forEach((node) => deepEqual([p.state(node, p.from).role, p.term(node, p.from)], ["follower", p.term(p.leader(p.from), p.from)])),
  "Their entry “red” is replaced, and the client is told so: aborted.": (p) => deepEqual([p.holding(red, p.from), p.result(0, p.from)], [[], "aborted"]),
  "cut lines until no side has three nodes.": noClaim,
};

/** The visitor goes back to `t`, and lets node 5 return instead of node 1. */
function node5Returns(p, t) {
  return p.afterActing((session) => {
    session.goTo(t);
    session.act("crash 1");
    session.stop("crash 5");
  });
}

const entryOfTerm3 = (p, node, t) => p.state(node, t).log.find(({ text, term }) => text === "new leader" && term === 3);

const figure8 = {
  "This is the famous figure 8 of the Raft paper.": (p) =>
    deepEqual(p.recording.logged("event=leader").map(({ node, term }) => `${node} in ${term}`), ["1 in 1", "5 in 2", "1 in 3"]),
  "Node 1 leads in term 1, and reaches only node 2.": (p) => deepEqual([p.leader(p.from), p.term(1, p.from), p.reached(1, p.from)], [1, 1, [2]]),
  "The client writes colour = blue: the entry gets into two logs of five."(p) {
    p.asks("ask 1 put colour blue");
    deepEqual(p.holding(blue, p.until), [1, 2]);
  },
  "Now node 1 dies.": (p) => p.first("node=1 event=crash"),
  "Nodes 3, 4 and 5 know nothing of blue.": (p) => deepEqual(p.holding(blue, p.until), [2]),
  "They have elected node 5 for term 2.": (p) => deepEqual([p.leader(p.from), [3, 4, 5].map((node) => p.term(node, p.from))], [5, [2, 2, 2]]),
  "The client writes colour = red there.": (p) => p.asks("ask 5 put colour red"),
  "But node 5 is cut off, so red is in its log alone.": (p) => deepEqual([p.reached(5, p.from), p.holding(red, p.first("event=crash").t - 1)], [[], [5]]),
  "Then node 5 dies too.": (p) => deepEqual([p.first("event=crash").node, p.up(p.until)], [5, [2, 3, 4]]),
  "Node 1 comes back, and reaches all nodes but node 5."(p) {
    const { t } = p.first("node=1 event=start");
    deepEqual(p.reached(1, t + 1).filter((node) => p.up(t).includes(node)), [2, 3, 4]);
  },
  "Which one will lead?": noClaim,
  "Only a node whose log is at least as new as the logs of a majority."(p) {
    const length = (node) => p.state(node, p.first("event=candidate").t).log.length;
    ok([1, 2, 3, 4].filter((node) => length(node) <= length(p.leader(p.until))).length >= 3);
  },
  "Node 1 leads, in term 3.": (p) => deepEqual([p.leader(p.from), p.term(1, p.from)], [1, 3]),
  "It sends the old entry, blue, to the others.": (p) => ok(p.sent({ from: 1, name: "append_entries" }).some(({ text }) => text.includes(blue))),
  "Is blue safe once it is in three logs of five?": noClaim,
  "No!"(p) {
    const times = p.recording.states.flat().map(({ t }) => t);
    deepEqual(p.final(blue, Math.min(...times.filter((t) => p.holding(blue, t).length >= 3))), []);
  },
  "Node 5 has an entry of term 2, which is newer than blue."(p) {
    const { t } = p.recording.logged("node=5 event=crash")[0];
    deepEqual([p.entry(5, red, t - 1).term, p.entry(1, blue, p.from).term], [2, 1]);
  },
  "It could return, win an election, and replace blue by red."(p) {
    const after = node5Returns(p, p.recording.logged("event=leader term=3")[0].t - 1000);
    deepEqual([after.final(red, after.until), after.holding(blue, after.until)], [[2, 3, 4, 5], []]);
  },
  "So Raft never counts the copies of an old entry.": (p) => ok(p.recording.states[0].every(({ t }) => !p.entry(1, blue, t)?.chosen || entryOfTerm3(p, 1, t).chosen)),
  "The new leader adds an entry of its own term, “new leader”, and counts the copies of that one.": (p) =>
    equal(Number(p.first("node=1 event=commit").index), entryOfTerm3(p, 1, p.until).place),
  "When a majority has it, node 5 cannot win any more, and blue is safe too."(p) {
    const after = node5Returns(p, p.first("node=1 event=commit").t);
    deepEqual([after.logged("node=5 event=leader"), after.final(blue, after.until)], [[], [2, 3, 4, 5]]);
  },
  "Both entries are final.": (p) => deepEqual([p.final(blue, p.from), entryOfTerm3(p, 1, p.from).chosen], [[1, 2, 3, 4], true]),
  "Now node 5 returns, with red in its log.": (p) => ok(p.recording.states[4].some(({ t }) => t > p.from && p.entry(5, red, t))),
  "Red was never final, so it is replaced.": (p) => deepEqual([p.wasEverFinal(red), p.holding(red, p.from), p.final(blue, p.from)], [false, [], all]),
  "go back with the slider to just before node 1 wins term 3.": noClaim,
  "Kill it, and start node 5.": noClaim,
  "Which colour survives?": noClaim,
};

const noDisk = {
  "Disks are slow.": noClaim,
  "Could an acceptor keep its promises in memory, and after a crash ask a majority what it has forgotten?": noClaim,
  "It sounds right, but this run breaks it.": (p) => ok(p.recording.broken),
  "Proposer 3 wants red, and asks all acceptors for a promise."(p) {
    p.asks("ask 3 put colour red");
    deepEqual(p.receivers({ from: 3, name: "prepare" }), [1, 2, 4, 5]);
  },
  "Only acceptor 2 gets the request, and promises.": (p) =>
    deepEqual([p.sent({ name: "prepare" }).filter(({ arrives }) => arrives).map(({ to }) => to), p.senders({ name: "promise" })], [[2], [2]]),
  "Acceptor 2 forgets its promises in a crash, and asks the others."(p) {
    p.first("node=2 event=role_died role=acceptor");
    deepEqual(p.receivers({ from: 2, name: "recover_ask" }), [1, 3, 4, 5]);
  },
  "Acceptors 1, 4 and 5 have heard nothing of proposer 3, and say so.": (p) => deepEqual(p.senders({ name: "recover_tell", text: "promised 0.0.0" }), [1, 4, 5]),
  "So acceptor 2 believes that it has promised nothing.": (p) => deepEqual([p.state(2, p.from).epoch, p.state(2, p.until).epoch], ["ballot 1.3.1", "ballot 0.0.0"]),
  "Proposer 1 wants blue.": (p) => p.asks("ask 1 put colour blue"),
  "Acceptors 2 and 5 promise, and accept it.": (p) => deepEqual([p.senders({ name: "promise" }), p.senders({ name: "accepted" })], [[2, 5], [2, 5]]),
  "With acceptor 1 they are a majority: blue is chosen, and the client is told “done”.": (p) =>
    deepEqual([p.holding(blue, p.until), p.entry(1, blue, p.until).chosen, chosenValues(p, p.until), p.result(1, p.until)], [[1, 2, 5], true, [blue], "ok"]),
  "But proposer 3 still has the promise that acceptor 2 has forgotten."(p) {
    p.first("node=3 event=leader promises=3");
    deepEqual(p.sent({ from: 2, name: "promise" }), []);
  },
  "It asks the others again, and this time acceptor 4 hears it and promises.": (p) =>
    deepEqual([p.receivers({ from: 3, name: "prepare", text: "ballot 1.3.1" }), p.senders({ to: 3, name: "promise" })], [[1, 4, 5], [4]]),
  "Acceptors 2, 3 and 4 are a majority too, so proposer 3 asks them to accept red.": (p) => deepEqual(p.holding(red, p.until), [2, 3, 4]),
  "Broken: blue was chosen, and now red is chosen in its place."(p) {
    ok(p.recording.broken.t <= p.from);
    deepEqual(chosenValues(p, p.from), [blue, red]);
    deepEqual([p.entry(1, blue, p.from), p.entry(3, red, p.from)].map(({ place, chosen }) => [place, chosen]), [[1, true], [1, true]]);
  },
  "A promise must survive a crash.": noClaim,
  "It can be on a disk; or “crash vectors” tell the others that an acceptor has forgotten something."(p) {
    for (const paxos of ["--leader none", "--leader none --acceptor diskless"]) {
      equal(p.withSetup({ paxos }).runs.paxos.recording.broken, undefined, paxos);
    }
  },
  "choose “no disk, crash vectors” under Setup.": noClaim,
};

/** By the name of the story, then by sentence. */
export const claims = {
  election,
  "dead-node": deadNode,
  "coordinator-dies": coordinatorDies,
  "paxos-returns": paxosReturns,
  duel,
  "leader-cut-off": leaderCutOff,
  "figure-8": figure8,
  "no-disk": noDisk,
};

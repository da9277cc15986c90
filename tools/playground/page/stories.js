// Guided stories. Each is one run, always the same, which stops where there is something to read.
//
//   name    in a link: #story=NAME
//   run     the actions, as in a scenario but without `at`. They wait for events, so they fit a protocol that changes
//   from    the cue at which the story begins
//   parts   [until, text]: the visitor reads the text, and the run goes on up to the cue `until`. The last part has
//           milliseconds there: the run ends then, and the story when nothing more happens
//   endsAt  optional: the cue at which the story ends instead
//   end     the result
//   task    what to try now
//
// Delays after an event follow from the setup: a message takes 5 to 10 ms, and a disk 1 to 3 ms.
// tools/playground/tests/story_claims.mjs has an assertion for each sentence.

/** A cue: `ms` after the next line of the log with these fields. */
function logged(fields, ms = 0) {
  return (recording, after) => recording.logged(fields).find(({ t }) => t > after)?.t + ms * 1000;
}

/** A cue: `ms` after the next message with these fields leaves. */
function sent(fields, ms = 0) {
  return (recording, after) => recording.sent(fields).find(({ t }) => t > after)?.t + ms * 1000;
}

/** Side by side: the story does not wait for a protocol in which this cue never comes. */
function ifAny(cue) {
  return (recording, after) => cue(recording, after) || after;
}

/** Lets one of five nodes win the first election: until then, the others reach only that node. */
function firstLeader(node) {
  const others = [1, 2, 3, 4, 5].filter((other) => other !== node);
  const links = others.flatMap((one) => others.filter((other) => other > one).map((other) => `${one} ${other}`));
  return links.map((link) => `0s when node=${node} event=start +40ms until node=${node} event=leader cut ${link}`);
}

const stories = [
  {
    name: "election",
    title: "Raft: three nodes elect a leader",
    setup: { show: "raft", nodes: 3, seed: 3 },
    run: ["0s when event=leader +150ms crash leader"],
    from: logged("event=raft_start", 12),
    parts: [
      [logged("event=pre_candidate", -0.5), "The circles are three computers, called nodes. Nobody leads yet. The ring in each node is its election timer. Each timer has another length, chosen by chance."],
      [logged("event=leader", 1), "The first timer runs out. That node asks whether the others would vote for it, and then for their votes. With one vote besides its own it has a majority: two of three."],
      [logged("event=crash", -0.5), "It leads now, in term 1. A term is a number that grows with each election. The leader sends heartbeats, the small dots. Each heartbeat starts a follower’s timer again, so no timer runs out."],
      [logged("event=pre_candidate", -0.5), "Now the leader dies. The heartbeats stop, and the timers run down."],
      [1500, "Again a timer runs out, and that node asks for votes."],
    ],
    end: "The two nodes that are left have a new leader, in term 2.",
    task: "kill the new leader too. Can the last node win an election alone?",
  },
  {
    name: "dead-node",
    title: "An ordinary write, then a dead node",
    setup: { show: "all", nodes: 5, seed: 1 },
    run: [
      "800ms ask 2 put colour blue",
      "800ms when event=answered +200ms crash 3",
      "800ms when event=crash +100ms ask 2 put colour red",
    ],
    from: logged("event=request", -10),
    parts: [
      [logged("event=answered", 80), "Here five nodes keep a copy of the same data, with three protocols side by side. The client will write colour = blue at node 2. Watch how it gets to all five."],
      [logged("event=crash", 50), "All three protocols answered “done”. But they waited for different things: two-phase commit for a promise from every node, Paxos and Raft for a majority, which is three of five. Next, node 3 dies."],
      [ifAny(logged("event=answered result=ok", 70)), "Node 3 is dead. The client writes again: colour = red. Which protocols will answer?"],
      [3000, "Paxos and Raft are done: four nodes are left, and a majority is three. Two-phase commit still waits. It needs a promise from every node, and a dead node cannot promise."],
    ],
    endsAt: ifAny(logged("event=answered result=unknown", 1)),
    end: "After a second, two-phase commit gave up, and the living nodes changed nothing. Every write will fail until node 3 is back. That is why two-phase commit blocks, and Paxos and Raft do not.",
    task: "click more nodes to kill them, and write after each. How many can Paxos and Raft lose? What happens when you start one again?",
  },
  {
    name: "coordinator-dies",
    title: "Two-phase commit: the coordinator dies",
    setup: { show: "2pc", nodes: 5, seed: 2 },
    run: [
      "800ms ask 2 put colour blue",
      // Node 4 has asked by then. The promises travel slowly, so that all are on their way at once.
      ...[1, 2, 3, 5].map((node) => `800ms when event=request +10.5ms until event=crash slow 4 ${node} delay=20ms`),
      "800ms when event=request +25ms until event=request verb=get +300ms crash 4",
      "800ms when event=in_doubt +40ms ask 1 get colour",
    ],
    from: logged("event=request", -10),
    parts: [
      [logged("event=crash", -0.5), "For each key, one node coordinates the writes. For this key it is node 4. It asks all others for a promise. A node that promises locks the key, and must then do what node 4 decides."],
      [logged("event=crash", 25), "All have promised, and their answers are on the way to node 4. At this moment node 4 dies."],
      [logged("node=4 event=start", -1), "The others are in doubt: did node 4 decide before it died? They ask each other, but none of them knows. So no node may unlock the key. Now the client asks node 1 for the colour, and has to wait too."],
      [1800, "Four healthy nodes wait for a dead one. Now node 4 starts again. It finds no decision on its disk, so nothing was decided. When another node has recognised its disk, it tells them all."],
    ],
    end: "The doubt is over. The read was answered first: nothing there. Then the write was tried again, and succeeded.",
    task: "write something, and kill the blue node before it decides. The button › takes you from message to message.",
  },
  {
    name: "paxos-returns",
    title: "Paxos: a node dies and returns",
    setup: { show: "paxos", nodes: 5, seed: 2 },
    run: [
      ...firstLeader(4),
      "0s when event=leader +300ms ask 2 put colour blue",
      "0s when event=answered +100ms until event=answered +150ms crash 1",
      "0s when event=crash +50ms ask 2 put colour red",
      "0s when event=crash then event=start +200ms ask 1 get colour",
    ],
    from: logged("event=request", -10),
    parts: [
      [logged("event=crash", -0.5), "In Paxos, each node has three roles: a proposer, an acceptor and a learner. The proposer that leads asks all acceptors to accept a value. Once a majority has accepted it, the value is chosen, and nothing can change that any more. Each acceptor writes to its disk before it answers."],
      [logged("event=request", -0.5), "Blue is chosen. The last full square under each node is that slot, which its learner has applied. Now node 1 dies."],
      [logged("event=start", -0.5), "The client writes colour = red. Node 1 hears nothing of it."],
      [logged("event=request", -0.5), "Red is chosen without node 1. Now node 1 returns. Its disk still has blue. Its learner notices that it missed something, and asks for it."],
      [3000, "Node 1 has caught up. The client asks it for the colour. Node 1 first asks the leading proposer which slot is the newest, and answers once its learner has that slot."],
    ],
    end: "The client never saw the old colour.",
    task: "kill a node and erase its disk. When it returns its acceptor will not vote, because it may have forgotten a promise.",
  },
  {
    name: "duel",
    title: "Paxos: two proposers duel",
    setup: { show: "paxos", nodes: 5, seed: 2, paxos: "--leader none" },
    run: ["800ms ask 1 put colour blue", "800ms when node=1 event=prepare +1ms ask 3 put colour red"],
    from: logged("event=request", -5),
    parts: [
      [logged("node=1 event=follow", -0.5), "Usually one proposer leads in Paxos. Here none does, and each proposes for the clients of its own node. The client asks node 1 for blue and node 3 for red, at almost the same time. Each proposer must first win a ballot, a numbered round: the acceptors promise to refuse all lower numbers."],
      [logged("node=3 event=follow", -0.5), "Proposer 3 has the higher ballot, 1.3.1, so an acceptor that has promised it refuses proposer 1. But proposer 1 does not give up. It starts an even higher ballot …"],
      [logged("node=1 event=follow", 1), "… and now proposer 3 is refused. This could go on for ever, as each takes the other’s majority away. Nothing is lost, though: the winner must first finish what acceptors have already accepted."],
      [2000, "Chance ends the duel. Each loser waits a little before its next ballot, and longer each time. At last a majority accepts one proposer’s values before the other’s ballot arrives."],
    ],
    end: "Both writes are done, in the same order at every learner. A leader avoids such duels. That is why Paxos usually has one, and Raft always.",
    task: "write at three nodes as fast as you can.",
  },
  {
    name: "leader-cut-off",
    title: "Raft: the leader is cut off",
    setup: { show: "raft", nodes: 5, seed: 2 },
    run: [
      ...firstLeader(5),
      "0s when event=leader +200ms until event=answered result=ok +100ms partition 1,5|2,3,4",
      "0s when fault=partition +20ms ask 5 put colour red",
      "0s when fault=partition then event=leader +80ms ask 3 put colour green",
    ],
    from: logged("fault=partition", -50),
    parts: [
      [logged("event=request", -1), "Node 5 leads. Every write goes through its log. Its heartbeats, the small dots, tell the others that it lives. Now the network breaks: nodes 1 and 5 are on one side, nodes 2, 3 and 4 on the other."],
      [logged("event=request", 40), "The client does not know that. It writes colour = red at node 5. The leader adds it to its log (the empty square), and sends it to all. Only node 1 gets it."],
      [logged("event=leader", 40), "Two of five are no majority, so the client gets no answer. Node 5 notices the silence, and stops leading. On the other side, the heartbeats are missing …"],
      [logged("event=fault_ends", -1), "… and three nodes have elected a new leader. Its term is higher. Now the client writes colour = green at node 3."],
      [2000, "Green is final, because three of five nodes have it. Red never was. There is only one majority, so the two sides can never decide differently. Now the network heals."],
    ],
    end: "Nodes 1 and 5 follow the leader with the higher term. Their entry “red” is replaced, and the client is told so: aborted.",
    task: "cut lines until no side has three nodes.",
  },
  {
    name: "figure-8",
    title: "Raft’s figure 8: when is an entry safe?",
    setup: { show: "raft", nodes: 5, seed: 2 },
    run: [
      ...firstLeader(1),
      "0s when event=leader +200ms until node=5 event=crash +10ms partition 1,2|3,4,5",
      "0s when fault=partition +5ms ask 1 put colour blue",
      "0s when node=1 event=request +35ms until node=5 event=crash +10ms crash 1",
      "0s when node=1 event=crash until node=5 event=leader cut 3 4", // so only node 5 can win term 2
      "0s when node=5 event=leader until node=5 event=crash partition alone of 5",
      "0s when node=5 event=leader +10ms ask 5 put colour red",
      "0s when node=5 event=request +25ms until node=1 event=leader +150ms crash 5",
      // Only node 1 can win term 3.
      ...[3, 4].map((node) => `0s when node=5 event=crash +10ms until node=1 event=leader cut 2 ${node}`),
    ],
    from: logged("fault=partition", 1),
    parts: [
      [logged("node=1 event=crash", -0.5), "This is the famous figure 8 of the Raft paper. Node 1 leads in term 1, and reaches only node 2. The client writes colour = blue: the entry gets into two logs of five."],
      [logged("node=5 event=leader", 1), "Now node 1 dies. Nodes 3, 4 and 5 know nothing of blue."],
      [logged("node=5 event=crash", 5), "They have elected node 5 for term 2. The client writes colour = red there. But node 5 is cut off, so red is in its log alone. Then node 5 dies too."],
      [logged("node=1 event=leader", 0.5), "Node 1 comes back, and reaches all nodes but node 5. Which one will lead? Only a node whose log is at least as new as the logs of a majority."],
      [sent({ from: 1, name: "AppendEntries", text: "colour = blue, new leader" }, 1), "Node 1 leads, in term 3. It sends the old entry, blue, to the others. Is blue safe once it is in three logs of five? No! Node 5 has an entry of term 2, which is newer than blue. It could return, win an election, and replace blue by red."],
      [logged("node=5 event=start", -0.5), "So Raft never counts the copies of an old entry. The new leader adds an entry of its own term, “new leader”, and counts the copies of that one. When a majority has it, node 5 cannot win any more, and blue is safe too."],
      [3000, "Both entries are final. Now node 5 returns, with red in its log."],
    ],
    end: "Red was never final, so it is replaced.",
    task: "go back with the slider to just before node 1 wins term 3. Kill it, and start node 5. Which colour survives?",
  },
  {
    name: "no-disk",
    title: "Paxos without a disk: a majority is not enough",
    setup: { show: "paxos", nodes: 5, seed: 2, paxos: "--leader none --acceptor ask-majority" },
    run: [
      "799ms cut 1 3",
      "799ms cut 3 5",
      "799ms until event=answered cut 3 4",
      "800ms ask 3 put colour red",
      "800ms when node=3 event=prepare +24ms until event=answered cut 2 to 3", // after the promise of acceptor 2
      "800ms when node=3 event=prepare +25ms for 1ms kill acceptor of 2",
      "800ms when event=role_born +29ms cut 1 to 4",
      "800ms when event=role_born +30ms ask 1 put colour blue",
      "800ms when event=answered cut 1 to 2",
    ],
    from: logged("event=request", -0.5),
    parts: [
      [logged("event=role_died", -0.5), "Disks are slow. Could an acceptor keep its promises in memory, and after a crash ask a majority what it has forgotten? It sounds right, but this run breaks it. Proposer 3 wants red, and asks all acceptors for a promise. Only acceptor 2 gets the request, and promises."],
      [logged("event=request", -0.5), "Acceptor 2 forgets its promises in a crash, and asks the others. Acceptors 1, 4 and 5 have heard nothing of proposer 3, and say so. So acceptor 2 believes that it has promised nothing."],
      [logged("event=answered", 1), "Proposer 1 wants blue. Acceptors 2 and 5 promise, and accept it. With acceptor 1 they are a majority: blue is chosen, and the client is told “done”."],
      [1200, "But proposer 3 still has the promise that acceptor 2 has forgotten. It asks the others again, and this time acceptor 4 hears it and promises. Acceptors 2, 3 and 4 are a majority too, so proposer 3 asks them to accept red."],
    ],
    end: "Broken: blue was chosen, and now red is chosen in its place. A promise must survive a crash. It can be on a disk; or “crash vectors” tell the others that an acceptor has forgotten something.",
    task: "choose “no disk, crash vectors” under Setup.",
  },
];

/** What a Session needs to play the whole story. */
function runOf(story) {
  return { setup: { ...setupAtFirst, ...story.setup }, actions: story.run.map((line) => readAction(`at ${line}`)), end: story.parts.at(-1)[0] * 1000 };
}

/** When the story begins and each part ends. `session` has played it. Side by side, the slowest protocol counts. */
function stopsOf(story, session) {
  const recordings = session.names.map((name) => session.runs[name].recording);
  const timeOf = (cue, after) => {
    const t = Math.max(...recordings.map((recording) => cue(recording, after)));
    return Number.isNaN(t) ? session.end : Math.max(t, after + 1);
  };
  const stops = [timeOf(story.from, 0)];
  for (const [cue] of story.parts.slice(0, -1)) {
    stops.push(timeOf(cue, stops.at(-1)));
  }
  stops.push(timeOf(story.endsAt ?? ((recording) => Math.min(recording.quietFrom, session.end)), stops.at(-1)));
  return { from: stops[0], stops: stops.slice(1) };
}

/** Fills the box above the protocols. Without `button` there is none. */
function fillTale({ title, place = "", text, task, button, act }) {
  const box = byId("tale");
  box.hidden = false;
  box.querySelector("h2").replaceChildren(title, element("small", {}, place));
  box.querySelector("p").replaceChildren(text, ...(task ? [" ", element("b", {}, "Now try to break it:"), ` ${task}`] : []));
  const main = box.querySelector("button.main");
  main.hidden = !button;
  main.textContent = button ?? "";
  main.onclick = act;
}

/** For a new visitor, in the place of a story. */
class Invitation {
  constructor(page) {
    this.page = page;
    fillTale({
      title: "New here?",
      text: "Three protocols keep the same data on several computers. Kill a computer, or cut a line: which protocol still works, and why? The first story shows how three computers elect a leader.",
      button: "Start",
      act: () => page.tell(stories[0]),
    });
  }

  watch() {}

  leave() {
    this.page.tell(undefined);
  }
}

/** The story that is told. */
class Tale {
  constructor(page, story) {
    this.page = page;
    this.story = story;
    const { from, stops } = stopsOf(story, page.session);
    this.from = from;
    this.stops = stops;
    page.session.goTo(from);
    this.part = 0;
    this.isLeft = false; // the visitor has changed the run
    this.tell();
  }

  /** Up to where the run may play by itself, in microseconds. */
  get stop() {
    return this.isLeft ? Infinity : this.stops[this.part] ?? Infinity;
  }

  /** The part of a link after #. Undefined once the visitor has changed the run. */
  get link() {
    const { shown } = this.page.session;
    return this.isLeft ? undefined : `story=${this.story.name}${shown > this.from ? `&look=${timeText(shown)}` : ""}`;
  }

  tell() {
    const { title, parts, end, task } = this.story;
    this.page.playing = false;
    if (this.part < parts.length) {
      const place = `${this.part + 1} of ${parts.length + 1}`;
      fillTale({ title, place, text: parts[this.part][1], button: "Continue", act: () => this.play() });
    } else {
      const next = stories[stories.indexOf(this.story) + 1];
      fillTale({ title, text: end, task, button: next && "Next story", act: () => this.page.tell(next) });
    }
  }

  /** Plays this part. If it plays already, skips to its end. */
  play() {
    if (this.page.playing) {
      this.page.session.goTo(this.stop);
      return this.watch(this.page.session.shown);
    }
    this.page.playing = true;
    byId("stages").scrollIntoView({ block: "nearest", behavior: "smooth" }); // a phone may show the text alone
  }

  /** Shows the text for the time `t`. */
  watch(t) {
    const part = this.stops.filter((stop) => stop <= t).length;
    if (part !== this.part && !this.isLeft) {
      this.part = part;
      this.tell();
    }
    const main = byId("tale").querySelector("button.main");
    const skips = this.page.playing && this.stop < Infinity;
    if (skips && !main.firstElementChild) {
      main.append(element("small", {}, "skips ahead"));
    } else if (!skips) {
      main.firstElementChild?.remove();
    }
  }

  /** After the last part, the task stays. */
  leave() {
    if (this.part < this.story.parts.length && !this.isLeft) {
      const text = "You have changed the run, so the story stops here. See what happens, or begin again.";
      fillTale({ title: this.story.title, text, button: "Begin again", act: () => this.page.tell(this.story) });
    }
    this.isLeft = true;
  }
}

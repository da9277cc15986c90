// The three protocols: their titles, their programs, and what their messages mean in plain words.
// A message has the name that its phase's catalogue/labels.h gives it.

const paxosVariants = {
  "": "usual",
  "--leader none": "without a leader",
  "--leader none --acceptor ask-majority": "no disk, no leader: unsafe",
  "--leader none --acceptor diskless": "no disk, crash vectors",
  "--acceptor diskless": "no disk, crash vectors, a leader",
};

function isLeaderless(setup) {
  return setup.paxos.includes("--leader none");
}

function isDiskless(setup) {
  return setup.paxos.includes("--acceptor");
}

// `roles` has the label of each state of a node. `parts` has the roles that can die alone, each with what its death costs.
// `sentence` describes a step rather than one message: so it stays the same while several nodes take that step.
// `leaderIn` has the messages whose sentence calls the sender or the receiver the leader.
const protocols = {
  "2pc": {
    title: "Two-phase commit",
    idea: "all must say yes",
    program: () => "phase3_sim",
    roles: { coordinator: "decides", participant: "" },
    parts: { coordinator: "It decides nothing more.", participant: "It votes on nothing more." },
    leaderIn: {},
    sentence({ from, to, name, text }) {
      return {
        prepare: `${from} asks all nodes: do you promise “${text}”?`,
        vote: text === "yes" ? `Nodes promise, and lock the key until they hear the decision.` : `${from} says ${text}.`,
        decide: text === "commit" ? `All have promised. ${from} decides: commit.` : `${from} decides: abort. Nothing changes anywhere.`,
        ack: `Nodes obey, unlock the key, and tell ${to}.`,
        inquire: `The nodes hear no decision, and ask each other: what was decided?`,
        forward: `${from} passes “${text}” to ${to}, which decides about this key.`,
        forward_reply: `${from} tells ${to} the result: ${text}.`,
      }[name];
    },
  },
  paxos: {
    title: "Paxos",
    idea: "a majority must accept",
    program: (setup) => ["phase4_sim", setup.paxos].filter(Boolean).join(" "),
    roles: { leader: "leads", deposed: "old leader", preparing: "prepares", waiting: "does not lead" },
    parts: { proposer: "It proposes nothing more.", acceptor: "It promises and accepts nothing more.", learner: "It applies no more chosen values." },
    leaderIn: { forward: "to" },
    sentence({ sender, receiver, name, text, fields }) {
      return {
        prepare: `Proposer ${sender} wants to lead. It asks all acceptors to promise ${text}.`,
        promise: `Acceptors promise proposer ${receiver} to refuse all ballots below ${fields?.ballot}.`,
        accept: `Proposer ${sender} asks all acceptors to accept “${text}” in slot ${fields?.slot}.`,
        accepted: `Acceptors record it, and tell proposer ${receiver}. With a majority it is chosen.`,
        refused: `Acceptor ${sender} refuses proposer ${receiver}: it has ${text}.`,
        forward: `Node ${sender} passes “${text}” to proposer ${receiver}, which leads.`,
        read_query: `Node ${sender} wants to read. It asks proposer ${receiver} for the newest slot.`,
        read_grant: `Proposer ${sender} has asked a majority. It tells node ${receiver} to read ${text}.`,
        learn: `Learner ${sender} missed chosen values, and asks for them.`,
        learned: `Learner ${sender} sends learner ${receiver} what it missed.`,
        snapshot_ask: `Learner ${sender} asks learner ${receiver} for its whole store.`,
        snapshot_chunk: `Learner ${sender} sends learner ${receiver} its whole store.`,
        recover_ask: `Acceptor ${sender} has forgotten its promises. It asks the others what they remember.`,
        recover_tell: `The other acceptors tell acceptor ${receiver} what they remember.`,
      }[name];
    },
  },
  raft: {
    title: "Raft",
    idea: "one leads, a majority follows",
    program: () => "phase5_sim",
    roles: { leader: "leader", deposed: "old leader", candidate: "candidate", pre_candidate: "candidate", follower: "" },
    parts: {},
    leaderIn: { append_entries: "from", forward: "to", read_grant: "from" },
    sentence({ from, to, name, text, fields }) {
      if (fields?.pre) {
        return {
          request_vote: `${from} hears no leader. It asks: would you vote for me?`,
          vote: text === "yes" ? `Others would vote for ${to}.` : `${from} would not vote for ${to}.`,
        }[name];
      }
      return {
        request_vote: `${from} asks all for their votes, to lead in ${text}.`,
        vote: text === "yes" ? `${from} votes for ${to}.` : `${from} does not vote for ${to}.`,
        append_entries: `${from}, the leader, sends “${text}” to all logs.`,
        appended: text.startsWith("has")
          ? `Followers write it to their disks, and tell ${to}. A majority is enough.`
          : `${from} lacks an earlier entry. The leader will send it.`,
        forward: `${from} passes “${text}” to the leader, ${to}.`,
        forward_reply: `${from} answers ${to}. Once the write is committed, ${to} applies it and tells the client.`,
        read_query: `${from} wants to read. It asks the leader for the newest entry.`,
        read_grant: `${from} still leads: a majority says so. It tells ${to} to read ${text}.`,
        install_snapshot: `${from} sends ${to} its whole store.`,
        timeout_now: `${from} hands leadership to ${to}.`,
      }[name];
    },
  },
};

/** The roles that `kill ROLE of NODE` ends. Without a disk, the acceptor cannot outlive its learner. */
function rolesEndedBy(role, protocol, setup) {
  if (role === "all") {
    return Object.keys(protocols[protocol].parts);
  }
  return role === "learner" && isDiskless(setup) ? ["acceptor", role] : [role];
}

/** What the last message means. `from` and `to` become “Node 3”; `sender` and `receiver` are their numbers. */
function sentenceOf(protocol, message) {
  const named = { ...message, sender: message.from, receiver: message.to, from: `Node ${message.from}`, to: `node ${message.to}` };
  return protocols[protocol].sentence(named) ?? "";
}

const oldNews = 150_000; // microseconds
const stepMax = 15_000; // microseconds: a message arrives, and its receiver writes to a fast disk

/**
 * The sentence above a picture: the last step, until nothing has happened for a while. If a fault blocks an operation,
 * the caption says that it waits, and a step counts only while it happens.
 */
function captionOf(session, protocol, t) {
  const { recording } = session.runs[protocol];
  const last = recording.lastTalk(t);
  const operations = operationsAt(session, recording, t);
  const waiting = operations.filter(({ answer }) => !answer);
  const blocked = waiting.findLast((operation) => whyBlocked(session, protocol, operation, t));
  const waits = blocked ? `The ${readOperation(blocked.what).verb === "get" ? "read" : "write"} waits. ` : "";
  const newsLasts = blocked ? stepMax : waiting.length > 0 ? Infinity : oldNews;
  if (last && t - last.t < newsLasts && isStillTrue(session, protocol, last, t)) {
    // The step is about something else if a later operation has begun, or a crash has lost the blocked one.
    const isRelated = blocked && blocked === operations.at(-1) && !recording.wasDown(blocked.node, blocked.at, t);
    return (isRelated ? waits : "") + sentenceOf(protocol, last);
  }
  if (!blocked && differAcrossCuts(recording, t)) {
    return "The nodes differ, and lines are still cut. Click a cross to heal its line.";
  }
  return waits + restingCaptionOf(session, protocol, t, waiting.length > 0);
}

/** Whether some lines are cut, and the running nodes have different stores. */
function differAcrossCuts(recording, t) {
  const stores = recording.statesAt(t).flatMap(({ store }) => (store ? [JSON.stringify(store)] : []));
  return new Set(stores).size > 1 && recording.cuts.some((cut) => lasts(cut, t));
}

/** What the nodes do between steps. */
function restingCaptionOf(session, protocol, t, clientWaits) {
  if (protocol === "2pc") {
    const isInDoubt = session.runs[protocol].recording.statesAt(t).some(({ locks = [] }) => locks.some(({ promised }) => promised));
    return isInDoubt ? "Nodes with a lock wait for the decision." : clientWaits ? "The client has no answer yet." : "The nodes wait for the client.";
  }
  const leader = session.leaderAt(protocol, t);
  if (!leader) {
    return protocol === "paxos" ? "No proposer leads." : "Nobody leads.";
  }
  const does = session.faultOn(protocol, leader, "pause", t) ? "led, but it is paused" : "leads, and sends heartbeats";
  return `${protocol === "paxos" ? "Proposer" : "Node"} ${leader} ${does}.`;
}

/** Whether the nodes in a message's sentence still run, and the one that it calls the leader still leads. */
function isStillTrue(session, protocol, message, t) {
  const { recording } = session.runs[protocol];
  const runs = (node) => recording.state(node, t)?.up && !recording.hasDiedSince(node, message.t, t) && !session.faultOn(protocol, node, "pause", t);
  const namesReceiver = sentenceOf(protocol, message) !== sentenceOf(protocol, { ...message, to: 0 });
  const leader = message[protocols[protocol].leaderIn[message.name]];
  return runs(message.from) && (!namesReceiver || runs(message.to)) && (!leader || leader === session.leaderAt(protocol, t));
}

/** A node's `role`, or "deposed" if it wrongly believes that it leads. `leader` is the real one. */
function shownRole({ node, role }, leader) {
  return role === "leader" && node !== leader ? "deposed" : role;
}

/** What stands beside a message on its way. */
function labelOf({ name, text, fields }) {
  if (name === "vote" && fields?.pre) {
    return text === "yes" ? "✓" : "✗";
  }
  const short = {
    appended: text?.startsWith("has") ? "✓" : "✗",
    accepted: "✓",
    ack: "✓",
    vote: text === "yes" ? "✓ yes" : `✗ ${text}`,
    promise: "✓ promise",
    refused: "✗",
    append_entries: text,
    accept: text,
    prepare: /^ballot [\d.]+$/.test(text) ? "prepare" : `${text}?`,
    request_vote: "vote?",
    decide: text,
    forward: text,
    inquire: "decided?",
  }[name];
  return short ?? name;
}

/** For its colour: a request, a yes, a no, or a heartbeat. */
function kindOf({ name, text, quiet }) {
  if (quiet) {
    return "quiet";
  }
  const hasKeys = ["prepare", "accept", "append_entries", "forward"].includes(name); // and a key may be "note"
  if (name === "refused" || name === "inquire" || (!hasKeys && /^(no|abort|lacks)/.test(text ?? ""))) {
    return "no";
  }
  const answers = ["appended", "accepted", "ack", "vote", "promise", "forward_reply", "read_grant"];
  return answers.includes(name) ? "yes" : "ask";
}

// The three protocols: their titles, their programs, and what their messages mean in plain words.

const paxosVariants = {
  "": "usual",
  "--leader none": "without a leader",
  "--acceptor diskless": "no disk, crash vectors",
  "--leader none --acceptor ask-majority": "no disk, no leader: unsafe",
};

// `sentence` describes a step rather than one message: so it stays the same while several nodes take that step.
const protocols = {
  "2pc": {
    title: "Two-phase commit",
    idea: "all must say yes",
    program: () => "phase3_sim",
    roles: { coordinator: "decides", participant: "" },
    idle: () => "The nodes wait for the client.",
    sentence({ from, to, name, text }) {
      return {
        Prepare: `${from} asks all nodes: do you promise “${text}”?`,
        Vote: text === "yes" ? `Each node promises, and locks the key until it hears the decision.` : `${from} says ${text}.`,
        Decision: text === "commit" ? `All have promised. ${from} decides: commit.` : `${from} decides: abort. Nothing changes anywhere.`,
        Ack: `Each node obeys, unlocks the key, and tells ${to}.`,
        Inquire: `The nodes hear no decision, and ask each other: what was decided?`,
        Forward: `${from} passes “${text}” to ${to}, which decides about this key.`,
        ForwardReply: `${from} tells ${to} the result: ${text}.`,
      }[name];
    },
  },
  paxos: {
    title: "Paxos",
    idea: "a majority must accept",
    program: (setup) => ["phase4_sim", setup.paxos].filter(Boolean).join(" "),
    roles: { leader: "leader", proposer: "proposing", follower: "" },
    idle: (leader) => (leader ? `Node ${leader} leads, and sends heartbeats.` : "The nodes wait for the client."),
    sentence({ from, to, name, text }) {
      return {
        Prepare: `${from} wants to lead. It asks all for a promise: ${text}.`,
        Promise: `Nodes promise ${to} to refuse all lower ballots.`,
        Accept: `${from} asks all to accept “${text}”.`,
        Accepted: `Each node writes it to its disk, and tells ${to}. A majority is enough.`,
        Refused: `${from} refuses ${to}: it has ${text}.`,
        Forward: `${from} passes “${text}” to the leader, ${to}.`,
        ReadAsk: `${from} wants to read. It asks ${to} for the newest slot.`,
        ReadAt: `${from} has asked a majority. It tells ${to} to read ${text}.`,
        Learn: `${from} missed something, and asks for it.`,
        Learned: `${from} sends ${to} what it missed.`,
        ImageAsk: `${from} asks ${to} for its whole store.`,
        ImagePiece: `${from} sends ${to} its whole store.`,
        RecoverAsk: `${from} has forgotten its promises. It asks the others what they remember.`,
        RecoverTell: `The others tell ${to} what they remember.`,
      }[name];
    },
  },
  raft: {
    title: "Raft",
    idea: "one leads, a majority follows",
    program: () => "phase5_sim",
    roles: { leader: "leader", candidate: "candidate", pre_candidate: "candidate", follower: "" },
    idle: (leader) => (leader ? `Node ${leader} leads, and sends heartbeats.` : "Nobody leads."),
    sentence({ from, to, name, text }) {
      return {
        PreVote: `${from} hears no leader. It asks: would you vote for me?`,
        "PreVote answer": text === "yes" ? `Others would vote for ${to}.` : `${from} would not vote for ${to}.`,
        RequestVote: `${from} asks all for their votes, to lead in ${text}.`,
        Vote: text === "yes" ? `${from} votes for ${to}.` : `${from} does not vote for ${to}.`,
        AppendEntries: `${from}, the leader, sends “${text}” to all logs.`,
        Appended: text.startsWith("has")
          ? `Each node writes it to its disk, and tells ${to}. A majority is enough.`
          : `${from} lacks an earlier entry. The leader will send it.`,
        Forward: `${from} passes “${text}” to the leader, ${to}.`,
        Forwarded: `${from} tells ${to} the result: ${text}.`,
        ReadQuery: `${from} wants to read. It asks the leader for the newest entry.`,
        ReadGrant: `${from} still leads: a majority says so. It tells ${to} to read ${text}.`,
        InstallSnapshot: `${from} sends ${to} its whole store.`,
        TimeoutNow: `${from} hands leadership to ${to}.`,
      }[name];
    },
  },
};

/** What the last message means; node numbers become “Node 3”. */
function sentenceOf(protocol, message) {
  const named = { ...message, from: `Node ${message.from}`, to: `node ${message.to}` };
  return protocols[protocol].sentence(named) ?? "";
}

/** What stands beside a message on its way. */
function labelOf({ name, text }) {
  const short = {
    Appended: text?.startsWith("has") ? "✓" : "✗",
    Accepted: "✓",
    Ack: "✓",
    Vote: text === "yes" ? "✓ yes" : `✗ ${text}`,
    "PreVote answer": text === "yes" ? "✓" : "✗",
    Promise: "✓ promise",
    Refused: "✗",
    AppendEntries: text,
    Accept: text,
    Prepare: /^ballot [\d.]+$/.test(text) ? "prepare" : `${text}?`,
    RequestVote: "vote?",
    PreVote: "vote?",
    Decision: text,
    Forward: text,
    Inquire: "decided?",
  }[name];
  return short ?? name;
}

/** For its colour: a request, a yes, a no, or a heartbeat. */
function kindOf({ name, text, quiet }) {
  if (quiet) {
    return "quiet";
  }
  const hasKeys = ["Prepare", "Accept", "AppendEntries", "Forward"].includes(name); // and a key may be "note"
  if (name === "Refused" || name === "Inquire" || (!hasKeys && /^(no|abort|lacks)/.test(text ?? ""))) {
    return "no";
  }
  const answers = ["Appended", "Accepted", "Ack", "Vote", "PreVote answer", "Promise", "Forwarded", "ForwardReply", "ReadAt", "ReadGrant"];
  return answers.includes(name) ? "yes" : "ask";
}

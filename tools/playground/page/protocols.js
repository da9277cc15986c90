// The three protocols: their titles, their programs, and what their messages mean in plain words.

const paxosVariants = {
  "": "usual",
  "--leader none": "without a leader",
  "--acceptor diskless": "no disk, crash vectors",
  "--leader none --acceptor ask-majority": "no disk, no leader: unsafe",
};

// `roles` has the label of each state of a node. `parts` has the roles that can die alone, each with what its death costs.
// `sentence` describes a step rather than one message: so it stays the same while several nodes take that step.
const protocols = {
  "2pc": {
    title: "Two-phase commit",
    idea: "all must say yes",
    program: () => "phase3_sim",
    roles: { coordinator: "decides", participant: "" },
    parts: { coordinator: "It decides nothing more.", participant: "It votes on nothing more." },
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
    roles: { leader: "leads", preparing: "prepares", waiting: "does not lead" },
    parts: { proposer: "It proposes nothing more.", acceptor: "It promises and accepts nothing more.", learner: "It applies no more chosen values." },
    idle: (leader) => (leader ? `Proposer ${leader} leads, and sends heartbeats.` : "No proposer leads."),
    sentence({ sender, receiver, name, text, fields }) {
      return {
        Prepare: `Proposer ${sender} wants to lead. It asks all acceptors to promise ${text}.`,
        Promise: `Acceptors promise proposer ${receiver} to refuse all ballots below ${fields?.ballot}.`,
        Accept: `Proposer ${sender} asks all acceptors to accept “${text}” in slot ${fields?.slot}.`,
        Accepted: `Each acceptor records it, and tells proposer ${receiver}. With a majority it is chosen.`,
        Refused: `Acceptor ${sender} refuses proposer ${receiver}: it has ${text}.`,
        Forward: `Node ${sender} passes “${text}” to proposer ${receiver}, which leads.`,
        ReadQuery: `Node ${sender} wants to read. It asks proposer ${receiver} for the newest slot.`,
        ReadGrant: `Proposer ${sender} has asked a majority. It tells node ${receiver} to read ${text}.`,
        Learn: `Learner ${sender} missed chosen values, and asks for them.`,
        Learned: `Learner ${sender} sends learner ${receiver} what it missed.`,
        SnapshotAsk: `Learner ${sender} asks learner ${receiver} for its whole store.`,
        SnapshotChunk: `Learner ${sender} sends learner ${receiver} its whole store.`,
        RecoverAsk: `Acceptor ${sender} has forgotten its promises. It asks the others what they remember.`,
        RecoverTell: `The other acceptors tell acceptor ${receiver} what they remember.`,
      }[name];
    },
  },
  raft: {
    title: "Raft",
    idea: "one leads, a majority follows",
    program: () => "phase5_sim",
    roles: { leader: "leader", candidate: "candidate", pre_candidate: "candidate", follower: "" },
    parts: {},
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

/** The roles that `kill ROLE of NODE` ends. Without a disk, the acceptor cannot outlive its learner. */
function rolesEndedBy(role, protocol, setup) {
  if (role === "all") {
    return Object.keys(protocols[protocol].parts);
  }
  return role === "learner" && setup.paxos.includes("--acceptor") ? ["acceptor", role] : [role];
}

/** What the last message means. `from` and `to` become “Node 3”; `sender` and `receiver` are their numbers. */
function sentenceOf(protocol, message) {
  const named = { ...message, sender: message.from, receiver: message.to, from: `Node ${message.from}`, to: `node ${message.to}` };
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
  const answers = ["Appended", "Accepted", "Ack", "Vote", "PreVote answer", "Promise", "Forwarded", "ForwardReply", "ReadGrant"];
  return answers.includes(name) ? "yes" : "ask";
}

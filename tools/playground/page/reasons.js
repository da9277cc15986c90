// Why an operation waits, or was refused: the sentence under it.

const usualAnswer = 60_000; // microseconds

/** Empty if no fault explains it. An operation that has failed keeps its reason. */
function whyBlocked(session, protocol, operation, t) {
  const { at, answer } = operation;
  if (!answer) {
    return t - at < usualAnswer ? "" : obstacleAt(session, protocol, operation, t);
  }
  // An operation can time out just after its fault has ended.
  const ends = session.runs[protocol].recording.faults.map(({ until }) => until - 1).filter((end) => end >= at && end < answer.t);
  const times = [answer.t, ...(answer.result === "aborted" ? [] : ends.sort((one, other) => other - one))];
  return times.reduce((reason, then) => reason || obstacleAt(session, protocol, operation, then), "");
}

/** Empty if the protocol could make progress at `t`. */
function obstacleAt(session, protocol, { node: asked, what, at }, t) {
  const then = { session, protocol, states: session.runs[protocol].recording.statesAt(t), t };
  const nodes = then.states.map((_, i) => i + 1);
  const works = (node) => then.states[node - 1].up && !isDead(then, "raft", node) && !session.faultOn(protocol, node, "pause", then.t);
  const able = nodes.filter((node) => works(node) && !then.states[node - 1].silent);
  if (!able.includes(asked)) {
    return `Node ${asked} ${then.states[asked - 1].silent ? "may not vote" : "does not answer"}.`;
  }
  if (session.runs[protocol].recording.wasDown(asked, at, t)) {
    return `Node ${asked} was down, and has lost this request.`;
  }
  if (protocol === "paxos" && isLeaderless(session.setup)) {
    return missingPaxosRole(then, nodes, neighboursOf(then, able, asked), asked);
  }
  if (protocol !== "2pc") {
    const reached = reachedFrom(then, able, asked);
    const missing = protocol === "paxos" ? missingPaxosRole(then, nodes, reached, asked) : missingMajority(asked, reached, nodes, "nodes");
    return missing || missingLeader(then, asked);
  }
  if (isDead(then, "participant", asked)) {
    return `Participant ${asked} is down, and has the node’s store.`;
  }
  const { verb, key } = readOperation(what);
  const promise = able.flatMap((node) => then.states[node - 1].locks ?? []).find((lock) => lock.promised && lock.key === key);
  const home = nodes.find((node) => node === then.states[asked - 1].homes?.[key]);
  if (verb === "get") {
    return missingLease(then, nodes, able, asked) || (promise ? missingPromise(then, nodes, able, promise, home) : "");
  }
  return missingCoordinator(then, asked, home) || missingPromise(then, nodes, able, promise, home);
}

function isDead({ session, protocol, t }, role, node) {
  return session.deadRoles(protocol, node, t).includes(role);
}

/** A write goes from the coordinator of the asked node to that of its key, at the node `home`. */
function missingCoordinator(then, asked, home) {
  if (isDead(then, "coordinator", asked)) {
    return `Coordinator ${asked} is down, so node ${asked} takes no writes.`;
  }
  if (home && then.session.isCut(then.protocol, asked, home, then.t)) {
    return `Node ${asked} cannot reach node ${home}, which decides about this key.`;
  }
  return home && isDead(then, "coordinator", home) ? `Coordinator ${home} is down, and decides about this key.` : "";
}

function missingLease(then, nodes, able, asked) {
  const reached = neighboursOf(then, able, asked);
  const needed = Math.ceil(nodes.length / 2);
  return reached.length < needed ? `Node ${asked} reaches ${reached.length} of ${nodes.length} nodes. A lease for reading needs ${needed}.` : "";
}

/** `promise` is a lock on the key, if a node has promised a write. */
function missingPromise(then, nodes, able, promise, home) {
  const coordinator = promise ? Number.parseInt(promise.transaction, 10) : home; // the ID begins with that node
  if (promise && !able.includes(coordinator)) {
    return `Only node ${coordinator} knows the decision, and it does not answer.`;
  }
  if (coordinator && isDead(then, "coordinator", coordinator)) {
    return `Coordinator ${coordinator} is down, and decides about this key.`;
  }
  const missing = nodes.filter((node) => !able.includes(node));
  if (missing.length > 0) {
    return `All must promise, and node ${missing.join(", ")} cannot.`;
  }
  const cutOff = nodes.filter((node) => coordinator && then.session.isCut(then.protocol, node, coordinator, then.t));
  if (cutOff.length > 0) {
    return `All must promise, and node ${cutOff.join(", ")} cannot reach node ${coordinator}.`;
  }
  const dead = nodes.filter((node) => isDead(then, "participant", node));
  return dead.length > 0 ? `All must promise, and participant ${dead.join(", ")} cannot.` : "";
}

/** An answer needs the learner of the asked node, a majority of the acceptors, and a proposer. */
function missingPaxosRole(then, nodes, reached, asked) {
  const running = (role) => reached.filter((node) => !isDead(then, role, node));
  if (isDead(then, "learner", asked)) {
    return `Learner ${asked} is down, so node ${asked} cannot answer.`;
  }
  if (isLeaderless(then.session.setup) && isDead(then, "proposer", asked)) {
    return `Proposer ${asked} is down, and no other takes its clients.`;
  }
  return missingMajority(asked, running("acceptor"), nodes, "acceptors") || (running("proposer").length > 0 ? "" : `Node ${asked} reaches no proposer.`);
}

/** A leader keeps its place while a majority hears it, and no node passes requests on for another. */
function missingLeader({ session, protocol, t }, asked) {
  const leader = session.leaderAt(protocol, t);
  const name = protocol === "paxos" ? "proposer" : "node";
  if (!leader) {
    return `No ${name} leads yet.`;
  }
  if (session.faultOn(protocol, leader, "pause", t)) {
    return `The leader, ${name} ${leader}, is paused.`;
  }
  return session.isCut(protocol, asked, leader, t) ? `Node ${asked} cannot reach ${name} ${leader}, which leads.` : "";
}

/** The able nodes that `asked` reaches directly, with itself. */
function neighboursOf({ session, protocol, t }, able, asked) {
  return able.filter((other) => other === asked || !session.isCut(protocol, asked, other, t));
}

/** The able nodes that `asked` reaches, also through others. */
function reachedFrom({ session, protocol, t }, able, asked) {
  const reached = [asked];
  for (const node of reached) { // the list grows during the loop
    reached.push(...able.filter((other) => !reached.includes(other) && !session.isCut(protocol, node, other, t)));
  }
  return reached;
}

function missingMajority(asked, reached, nodes, voters) {
  const majority = Math.floor(nodes.length / 2) + 1;
  return reached.length < majority ? `Node ${asked} reaches ${reached.length} of ${nodes.length} ${voters}. ${majority} are needed.` : "";
}

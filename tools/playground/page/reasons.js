// Why an operation waits, or was refused: the sentence under it.

const usualAnswer = 60_000; // microseconds

/** Empty if the protocol could make progress at that time. */
function whyBlocked(session, protocol, { at, node: asked, what, answer }, t) {
  if (!answer && t - at < usualAnswer) {
    return "";
  }
  const then = { session, protocol, states: session.runs[protocol].recording.statesAt(answer?.t ?? t), t: answer?.t ?? t };
  const nodes = then.states.map((_, i) => i + 1);
  const works = (node) => then.states[node - 1].up && !isDead(then, "raft", node) && !session.faultOn(protocol, node, "pause", then.t);
  const able = nodes.filter((node) => works(node) && !then.states[node - 1].silent);
  if (!able.includes(asked)) {
    return `Node ${asked} ${then.states[asked - 1].silent ? "may not vote" : "does not answer"}.`;
  }
  if (protocol !== "2pc") {
    const reached = reachedFrom(then, able, asked);
    return protocol === "paxos" ? missingPaxosRole(then, nodes, reached, asked) : missingMajority(asked, reached, nodes, "nodes");
  }
  if (isDead(then, "participant", asked)) {
    return `Participant ${asked} is down, and has the node’s store.`;
  }
  const { verb, key } = readOperation(what);
  return (verb === "get" ? missingLease(then, nodes, able, asked) : missingCoordinator(then, nodes, asked, key)) || missingPromise(then, nodes, able);
}

function isDead({ session, protocol, t }, role, node) {
  return session.deadRoles(protocol, node, t).includes(role);
}

/** A write goes from the coordinator of the asked node to that of its key. */
function missingCoordinator(then, nodes, asked, key) {
  if (isDead(then, "coordinator", asked)) {
    return `Coordinator ${asked} is down, so node ${asked} takes no writes.`;
  }
  const home = nodes.find((node) => node === then.states[asked - 1].homes?.[key]);
  return home && isDead(then, "coordinator", home) ? `Coordinator ${home} is down, and decides about this key.` : "";
}

function missingLease({ session, protocol, t }, nodes, able, asked) {
  const reached = able.filter((other) => other === asked || !session.isCut(protocol, asked, other, t));
  const needed = Math.ceil(nodes.length / 2);
  return reached.length < needed ? `Node ${asked} reaches ${reached.length} of ${nodes.length} nodes. A lease for reading needs ${needed}.` : "";
}

function missingPromise(then, nodes, able) {
  const { session, protocol, states, t } = then;
  const promise = able.flatMap((node) => states[node - 1].locks ?? []).find(({ promised }) => promised);
  const coordinator = promise && Number.parseInt(promise.transaction, 10); // its ID begins with that node
  if (coordinator && !able.includes(coordinator)) {
    return `Only node ${coordinator} knows the decision, and it does not answer.`;
  }
  if (coordinator && isDead(then, "coordinator", coordinator)) {
    return `Coordinator ${coordinator} is down, and decides about this key.`;
  }
  const missing = nodes.filter((node) => !able.includes(node) || (coordinator && session.isCut(protocol, node, coordinator, t)));
  if (missing.length > 0) {
    return `All must promise, and node ${missing.join(", ")} cannot.`;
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
  if (then.session.setup.paxos.includes("--leader none") && isDead(then, "proposer", asked)) {
    return `Proposer ${asked} is down, and no other takes its clients.`;
  }
  return missingMajority(asked, running("acceptor"), nodes, "acceptors") || (running("proposer").length > 0 ? "" : `Node ${asked} reaches no proposer.`);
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

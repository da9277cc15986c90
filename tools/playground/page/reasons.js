// Why an operation waits, or was refused: the sentence under it.

const usualAnswer = 60_000; // microseconds

/** Empty if the protocol could make progress at that time. */
function whyBlocked(session, protocol, { at, node: asked, what, answer }, t) {
  if (!answer && t - at < usualAnswer) {
    return "";
  }
  const then = { session, protocol, states: session.runs[protocol].recording.statesAt(answer?.t ?? t), t: answer?.t ?? t };
  const nodes = then.states.map((_, i) => i + 1);
  const able = nodes.filter((node) => then.states[node - 1].up && !then.states[node - 1].silent && !session.faultOn(protocol, node, "pause", then.t));
  if (!able.includes(asked)) {
    return `Node ${asked} ${then.states[asked - 1].silent ? "may not vote" : "does not answer"}.`;
  }
  if (protocol !== "2pc") {
    return missingMajority(then, nodes, able, asked);
  }
  return (readOperation(what).verb === "get" && missingLease(then, nodes, able, asked)) || missingPromise(then, nodes, able);
}

function missingLease({ session, protocol, t }, nodes, able, asked) {
  const reached = able.filter((other) => other === asked || !session.isCut(protocol, asked, other, t));
  const needed = Math.ceil(nodes.length / 2);
  return reached.length < needed ? `Node ${asked} reaches ${reached.length} of ${nodes.length} nodes. A lease for reading needs ${needed}.` : "";
}

function missingPromise({ session, protocol, states, t }, nodes, able) {
  const promise = able.flatMap((node) => states[node - 1].locks ?? []).find(({ promised }) => promised);
  const coordinator = promise && Number.parseInt(promise.transaction, 10); // its ID begins with that node
  if (coordinator && !able.includes(coordinator)) {
    return `Only node ${coordinator} knows the decision, and it does not answer.`;
  }
  const missing = nodes.filter((node) => !able.includes(node) || (coordinator && session.isCut(protocol, node, coordinator, t)));
  return missing.length > 0 ? `All must promise, and node ${missing.join(", ")} cannot.` : "";
}

function missingMajority({ session, protocol, t }, nodes, able, asked) {
  const reached = [asked];
  for (const node of reached) { // the list grows during the loop
    reached.push(...able.filter((other) => !reached.includes(other) && !session.isCut(protocol, node, other, t)));
  }
  const majority = Math.floor(nodes.length / 2) + 1;
  return reached.length < majority ? `Node ${asked} reaches ${reached.length} of ${nodes.length} nodes. ${majority} are needed.` : "";
}

// Shows why a run is not linearizable. The proof is a few operations whose answers no order can
// explain. This script draws those operations as bars over time.

/**
 * One bar of the proof's picture: an operation or a fault.
 * @typedef {{ begin: number, end: number, label: string, look: string }} Span
 */

/** @param {Span} span */
function spanTimeText({ begin, end }) {
  const took = end - begin;
  const length = took < 1000 ? took.toPrecision(took < 100 ? 2 : 3) + " ms" :
      (took / 1000).toFixed(2) + " s";
  return (begin < 0 ? "from the start" : "at " + timeText(begin, 6)) +
      (end === Infinity ? ", no known end" : begin < 0 ? "" : ", for " + length);
}

/**
 * Draws the proof's bars. An operation takes microseconds and a crash takes seconds, so the axis is
 * not to scale: the start and end times are evenly spaced.
 * @param {ProofBars} proof
 */
function proofTimeline({ operations, faults }) {
  /** @type {Span[]} */
  const spans = [
    ...operations.map(({ call_ms, return_ms, label, wrong }) => ({
      begin: call_ms, end: return_ms ?? Infinity, label: wrong ? "✗ wrong: " + label : label,
      look: wrong ? "wrong" : return_ms === null ? "unknown" : "" })),
    ...faults.map(fault =>
      ({ begin: fault[0], end: fault[1], label: troubleText(fault), look: "fault" }))];
  // If one operation ends at the very time at which another begins, their bars overlap, because
  // neither operation came first.
  const times = [...new Set(spans.flatMap(({ begin, end }) => [begin, end]))];
  times.sort((one, other) => one - other);
  const stepPercent = 100 / times.length, timeline = make("div", undefined, "timeline");
  for (const span of spans.sort((one, other) => one.begin - other.begin)) {
    const line = make("div", undefined, span.look), words = make("div", span.label);
    const track = make("div"), bar = make("div", undefined, "bar");
    const first = times.indexOf(span.begin), last = times.indexOf(span.end);
    bar.style.marginLeft = (first + 0.25) * stepPercent + "%";
    bar.style.width = (last - first + 0.5) * stepPercent + "%";
    words.append(make("small", spanTimeText(span)));
    track.append(bar);
    line.append(words, track);
    timeline.append(line);
  }
  return timeline;
}

/**
 * @param {HTMLElement} box
 * @param {SpaceTime} messages the messages between the nodes of a judged program
 */
function addMessagesAroundProof(box, messages) {
  const words = make("p", "", "words chosen"), scroll = make("div", undefined, "scroll");
  const diagram = newSvg();
  scroll.append(diagram);
  const legend = "These are the messages around the proof. Each column is a node, and time runs " +
      "down. A dashed arrow is a lost message. A blue line carries an operation of the proof. " +
      "Click a line to read its message." +
      (subject ? "" : " In the charts and bars, node 1 is n0, node 2 is n1, and so on.");
  box.append(make("p", legend, "soft"), scroll, words);
  drawSpaceTime(diagram, { ...messages, zero: subject?.began_us }, text => {
    words.textContent = text.replace(/ to=(\d+)/, (_, node) => " to=" + messages.names?.[node]);
  });
}

function addProofs() {
  const section = byId("proofs", HTMLElement);
  runs.forEach(({ name, why, forgot, proof, proof_bars }, i) => {
    if (!proof_bars) return;
    const box = make("div", undefined, "proof"), lines = make("details");
    const reason = why.trimEnd().split("\n").pop();
    box.id = "proof" + i;
    lines.append(make("summary", "The proof, with its lines in the logs", "soft"),
                 make("pre", why));
    if (subject) {
      // On a judged program's page, the details already show the reason and the log lines.
      box.append(proofTimeline(proof_bars));
    } else {
      const excuse = forgot ? "It has no disk, so it is expected to forget. " : "";
      box.append(make("h3", "Why " + name + " is not linearizable"), proofTimeline(proof_bars),
                 make("p", excuse + reason), lines);
    }
    section.append(box);
    section.hidden = false;
    if (proof) addMessagesAroundProof(box, proof);
  });
}

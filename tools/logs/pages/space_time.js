// The space-time diagram of one operation. space_time_data() in space_time.cc writes its data.

/**
 * @typedef {object} Step
 * @property {number} at in microseconds
 * @property {number} node 0 is the client, or the whole cluster for a fault
 * @property {string} who
 * @property {string} event
 * @property {string} rest the other fields of the step's log line
 * @property {string} kind
 * @property {string} label
 * @property {boolean} fault
 * @property {boolean} election
 */

/**
 * @typedef {object} Arrow
 * @property {number} from the node that sends the message
 * @property {number} to the node that receives the message
 * @property {number | null} sent the index of the step that sent the message, if it is known
 * @property {number | null} arrived the index of the step at which it arrived, if it is known
 * @property {boolean} unseen no log line shows that the message arrived
 */

/**
 * @typedef {object} SpaceTime
 * @property {string} op
 * @property {string} words
 * @property {number} nodes
 * @property {Step[]} steps
 * @property {Arrow[]} arrows
 * @property {string[]} [names] the columns' headings; the default is the nodes' numbers
 * @property {number} [zero] the time that is shown as 0 s; the default is the first step's time
 */

/**
 * @param {SVGSVGElement} svg
 * @param {string} tag
 * @param {Record<string, string | number>} fields
 * @param {string} [content]
 */
function addToSvg(svg, tag, fields, content) {
  const element = /** @type {SVGElement} */ (document.createElementNS(svg.namespaceURI, tag));
  for (const name in fields) element.setAttribute(name, String(fields[name]));
  if (content !== undefined) element.textContent = content;
  svg.append(element);
  return element;
}

/**
 * @param {SVGSVGElement} svg
 * @param {number} x
 * @param {number} y
 * @param {number} toX
 * @param {number} toY
 * @param {string} look the arrow's CSS classes
 */
function addArrowToSvg(svg, x, y, toX, toY, look) {
  const angle = Math.atan2(toY - y, toX - x);
  /** @type {(length: number, turn: number) => string} */
  const back = (length, turn) =>
    (toX - 6 * Math.cos(angle) - length * Math.cos(angle + turn)) + " " +
    (toY - 6 * Math.sin(angle) - length * Math.sin(angle + turn));
  const shaft = "M" + x + " " + y + " L" + back(4, 0);
  const head = "M" + back(0, 0) + " L" + back(7, 0.4) + " L" + back(7, -0.4) + " Z";
  addToSvg(svg, "path", { class: "arrow " + look, d: shaft });
  addToSvg(svg, "path", { class: "tip " + look, d: head });
}

/**
 * Draws the diagram. Time runs down, with a line for each step, and extra space after a long wait.
 * @param {SVGSVGElement} svg
 * @param {SpaceTime} data must have at least one step
 * @param {(words: string) => void} tell is called with the log line of the chosen step
 */
function drawSpaceTime(svg, data, tell) {
  const { steps, zero } = data, first = steps[0].at;
  const left = zero === undefined ? 58 : 80, apart = 30, row = 19;
  const whole = Math.max(1, steps[steps.length - 1].at - first);
  /** @param {number} node */
  const xOf = node => left + 16 + node * apart;
  /** @param {number} us */
  const text = us => (us / 1000).toFixed(us < 10000 ? 2 : 0) + " ms";
  /** @param {number} at */
  const time = at => zero === undefined ? text(at - first) : ((at - zero) / 1e6).toFixed(6) + " s";
  const labels = xOf(data.nodes) + 14, add = addToSvg.bind(null, svg);
  svg.replaceChildren();
  const mark = add("rect", { class: "mark", width: 0, height: row });
  let y = 18, chosen = -1;
  const spots = steps.map((step, i) => {
    const waited = i ? step.at - steps[i - 1].at : 0, long = waited > 0.1 * whole;
    y += long ? 3 * row : row;
    if (long) add("text", { class: "wait", x: labels, y: y - 1.3 * row }, text(waited));
    return { step, x: xOf(step.node), y };
  });
  for (let node = 0; node <= data.nodes; ++node) {
    const name = data.names?.[node] ?? String(node || "client");
    add("text", { x: xOf(node), y: 12, "text-anchor": "middle" }, name);
    add("path", { class: "node", d: "M" + xOf(node) + " 18 V" + (y + 12) });
  }
  for (const { from, to, sent, arrived, unseen } of data.arrows) {
    // Either end may be missing, because the page may omit steps long after the answer.
    const begin = spots[sent ?? -1], end = spots[arrived ?? -1];
    if (arrived === null ? begin : end) {
      const look = ((end || begin).step.election ? "election" : "") + (unseen ? " unseen" : "");
      addArrowToSvg(svg, xOf(from), begin ? begin.y : end.y - row / 2,
                    xOf(to), end ? end.y : begin.y + row / 2, look);
    }
  }
  spots.forEach(({ step, x, y }, i) => {
    const look = "step " + step.kind + (step.election ? " election" : "");
    if (step.fault) {
      const [begin, end] = step.node ? [x - 9, x + 9] : [xOf(0), xOf(data.nodes)];
      add("path", { class: "fault", d: "M" + begin + " " + y + " H" + end });
    } else if (step.kind === "timer") {
      add("path", { class: look, d: "M" + x + " " + (y - 6) + " l6 6 l-6 6 l-6 -6 Z" });
    } else {
      add("rect", { class: look, x: x - 4.5, y: y - 4.5, width: 9, height: 9,
                    rx: step.kind === "sync" ? 0 : 5 });
    }
    add("text", { x: left, y: y + 4, "text-anchor": "end" }, time(step.at));
    const standsOut = step.fault || step.label.startsWith("WRONG answer ");
    // Whether the step's message carries an operation of the proof of non-linearizability.
    const carries = data.names && / with (\d|"c\d)/.test(step.label);
    add("text", { class: standsOut ? "fault" : carries ? "carrier" : "", x: labels, y: y + 4 },
        step.label);
    add("rect", { class: "line", y: y - row / 2, width: "100%", height: row }).onclick =
        () => choose(i);
  });
  /** @param {number} i */
  const choose = i => {
    chosen = Math.max(0, Math.min(steps.length - 1, i));
    const { step, y } = spots[chosen];
    mark.setAttribute("width", "100%");
    mark.setAttribute("y", String(y - row / 2));
    tell((zero === undefined ? "+" : "") + time(step.at) + ", " + step.who + ": " + step.event +
         " " + step.rest);
  };
  svg.onkeydown = event => {
    const way = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (way) { event.preventDefault(); choose(chosen + way); }
  };
  svg.setAttribute("class", "steps");
  svg.setAttribute("tabindex", "0");
  svg.setAttribute("role", "img");
  svg.setAttribute("aria-label", data.words + " The arrow keys read each step.");
  const longest = steps.reduce((most, step) => Math.max(most, step.label.length), 0);
  svg.setAttribute("width", String(labels + (data.names ? 8 * longest : 150)));
  svg.setAttribute("height", String(y + row));
}

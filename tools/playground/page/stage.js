// One protocol's nodes around their client, drawn as SVG. A node is drawn again only when it has changed;
// the shapes of messages are used again.

const centre = { x: 180, y: 150 };
const ring = { x: 138, y: 112 };
const nodeRadius = 34;
const timerRing = "M0 -31a31 31 0 0 1 0 62a31 31 0 0 1 0 -62"; // within the node, clockwise from the top
const underNode = 34; // its log and store
const noBallot = "0.0.0";
const entriesDrawnMax = 6;
const tagPlaces = [29, -31, 6]; // of a node's dead roles, below its centre: on the lower rim, the upper rim, in the middle

class Stage {
  /** `onNode(number, shape)` and `onLink(one, other)`: what was clicked. */
  constructor(svg, protocol, nodes, { onNode, onLink }) {
    this.protocol = protocol;
    this.places = Array.from({ length: nodes }, (_, i) => {
      const angle = (i / nodes) * 2 * Math.PI - Math.PI / 2;
      return { x: centre.x + ring.x * Math.cos(angle), y: centre.y + ring.y * Math.sin(angle) };
    });
    const bottom = Math.max(...this.places.map(({ y }) => y)) + nodeRadius + underNode;
    svg.setAttribute("viewBox", `0 0 ${2 * centre.x} ${Math.ceil(bottom)}`);
    this.linkLayer = draw(svg, "g");
    this.askLayer = draw(svg, "g");
    this.nodeLayer = draw(svg, "g");
    this.healLayer = draw(svg, "g");
    this.messageLayer = draw(svg, "g", { class: "messages" });
    this.links = this.drawLinks(onLink);
    const client = draw(this.askLayer, "g", { class: "client" });
    draw(client, "rect", { x: centre.x - 27, y: centre.y - 12, width: 54, height: 24, rx: 12 });
    draw(client, "text", { x: centre.x, y: centre.y + 4.5 }, "client");
    this.nodes = this.places.map((place, i) => this.drawNode(place, i + 1, onNode));
    this.shapes = new Map(); // of the messages on their way
    this.free = [];
    this.asks = new Map();
  }

  drawLinks(onLink) {
    const links = [];
    this.places.forEach((one, i) =>
      this.places.slice(i + 1).forEach((other, j) => {
        const ends = [i + 1, i + j + 2];
        const line = { x1: one.x, y1: one.y, x2: other.x, y2: other.y };
        const group = draw(this.linkLayer, "g", { class: "link", role: "button", tabindex: "0" });
        draw(group, "title", {}, `link between node ${ends[0]} and node ${ends[1]}: click to cut or heal it`);
        draw(group, "line", { ...line, class: "reach" });
        draw(group, "line", line);
        const part = 2 * (j + 1) === this.places.length ? 0.35 : 0.5; // the client covers the middle of the ring
        const cross = { x: one.x + (other.x - one.x) * part, y: one.y + (other.y - one.y) * part };
        draw(group, "path", { class: "cut", d: `M${cross.x - 6} ${cross.y - 6}l12 12m0-12l-12 12` });
        onPress(group, () => onLink(...ends));
        // Other links and a node's store may cover the cross, so its clicks go to a circle above them.
        const heal = draw(this.healLayer, "circle", { class: "heal", cx: cross.x, cy: cross.y, r: 10 });
        heal.addEventListener("click", () => onLink(...ends));
        links.push({ ends, group, heal });
      }),
    );
    return links;
  }

  drawNode(place, number, onNode) {
    const group = draw(this.nodeLayer, "g", {
      class: "node",
      transform: `translate(${place.x} ${place.y})`,
      role: "button",
      tabindex: "0",
    });
    draw(group, "circle", { r: nodeRadius });
    const timer = draw(group, "path", { class: "timer", pathLength: 1, d: timerRing });
    const name = draw(group, "text", { class: "number" }, String(number));
    const role = draw(group, "text", { class: "role" });
    const ballot = draw(group, "text", { class: "role", y: 17 });
    const tags = draw(group, "g", { class: "dead-roles" });
    const mark = draw(group, "path", { class: "mark", transform: "translate(24 -25)" });
    const log = draw(group, "g");
    const entries = Array.from({ length: entriesDrawnMax }, (_, i) => {
      const square = draw(log, "rect", { x: i * 11, y: nodeRadius + 4, width: 9, height: 9, rx: 2 });
      return { square, title: draw(square, "title") };
    });
    const store = draw(group, "text", { class: "store" });
    onPress(group, () => onNode(number, group));
    return { number, group, timer, name, role, ballot, tags, mark, log, entries, store };
  }

  show(session, t) {
    const { recording } = session.runs[this.protocol];
    const operations = operationsAt(session, recording, t);
    const key = operations.length > 0 ? readOperation(operations.at(-1).what).key : undefined;
    const leader = session.leaderAt(this.protocol, t);
    recording.statesAt(t).forEach((state, i) => {
      const node = this.nodes[i];
      const trouble = troubleOf(session, this.protocol, i + 1, state);
      const timeLeft = (recording.timeLeft(i + 1, t) ?? 0).toFixed(2);
      if (node.timeLeft !== timeLeft) {
        node.timeLeft = timeLeft;
        node.timer.setAttribute("stroke-dasharray", `${timeLeft} 1`);
      }
      const [role, log] = [shownRole(state, leader), session.logOf(this.protocol, i + 1, t)];
      const sign = `${trouble.mark} ${trouble.dead} ${role} ${log.length}`;
      if (node.state !== state || node.sign !== sign || node.key !== key) {
        Object.assign(node, { state, sign, key });
        this.showNode(node, { ...state, role, log }, trouble, key);
      }
    });
    for (const { ends, group, heal } of this.links) {
      const isCut = session.isCut(this.protocol, ...ends);
      group.classList.toggle("is-cut", isCut);
      heal.classList.toggle("is-absent", !isCut);
    }
    this.showMessages(recording.underWay(t), recording.cuts.filter((cut) => lasts(cut, t)), t);
    this.showAsks(operations);
  }

  /** Of the store, what stands under `key`; if nothing does, under the last one. A dead node has no store, and shows its open entry. */
  showNode(node, state, trouble, key) {
    const isDown = state.up === false;
    const [role = "", ballot = ""] = isDown ? ["down"] : state.silent ? ["no vote"] : labelsOf(this.protocol, state);
    node.group.setAttribute("class", `node ${isDown ? "is-down" : `is-${state.role}`} ${trouble.locked ? "is-locked" : ""}`);
    node.name.setAttribute("y", ballot ? -9 : role || trouble.dead.length === tagPlaces.length ? -3 : 6);
    node.role.setAttribute("y", ballot ? 4 : 13);
    node.role.textContent = role;
    node.ballot.textContent = ballot;
    this.showDeadRoles(node, trouble.dead);
    node.mark.setAttribute("d", trouble.mark);
    const entries = state.log.slice(-entriesDrawnMax);
    this.showLog(node, entries);
    const values = Object.entries(state.store ?? {});
    const value = values.find(([name]) => name === key) ?? values.at(-1);
    node.store.setAttribute("y", nodeRadius + (entries.length > 0 ? 27 : 16));
    const open = isDown && entries.at(-1)?.chosen === false ? `log: ${entries.at(-1).text}` : "";
    node.store.textContent = shortened(value?.join(" = ") ?? open);
  }

  /** A tag for each, and their names for a screen reader. */
  showDeadRoles({ number, group, tags }, dead) {
    group.setAttribute("aria-label", [`node ${number}`, ...dead.map((role) => `${role} down`)].join(", "));
    tags.replaceChildren();
    dead.forEach((role, i) => {
      const width = 22 + 6 * role.length;
      draw(tags, "rect", { x: -width / 2, y: tagPlaces[i] - 7, width, height: 14, rx: 7 });
      draw(tags, "text", { y: tagPlaces[i] + 3.5 }, `✗ ${role}`);
    });
  }

  /** The newest entries of a log: full once they are final. */
  showLog({ log, entries }, shown) {
    log.setAttribute("transform", `translate(${1 - shown.length * 5.5} 0)`);
    entries.forEach(({ square, title }, i) => {
      const entry = shown[i];
      square.setAttribute("class", entry ? (entry.chosen ? "is-chosen" : "") : "is-absent");
      title.textContent = entry ? `${entry.place}: ${entry.text}` : "";
    });
  }

  showMessages(messages, cuts, t) {
    const arrived = new Map(this.shapes);
    const labelled = new Set();
    for (const message of messages) {
      arrived.delete(message);
      const shape = this.shapes.get(message) ?? this.launch(message);
      const { x, y } = this.placeOf(message, t);
      if (cuts.some((cut) => cut.from === message.from && cut.to === message.to)) {
        shape.group.classList.add("is-lost"); // a cut also loses what is on its way
      }
      shape.group.setAttribute("transform", `translate(${x.toFixed(1)} ${y.toFixed(1)})`);
      if (!message.quiet) {
        // One label is enough for what a node sends to several others.
        const burst = `${message.from} ${message.t}`;
        const text = labelled.has(burst) ? "" : shortened(labelOf(message), 32);
        labelled.add(burst);
        if (shape.text !== text) {
          shape.label.textContent = shape.text = text;
        }
      }
    }
    for (const [message, shape] of arrived) {
      shape.group.setAttribute("class", "is-absent");
      this.shapes.delete(message);
      this.free.push(shape);
    }
  }

  /** Takes a shape that is free, or draws one. */
  launch(message) {
    let shape = this.free.pop();
    if (!shape) {
      const group = draw(this.messageLayer, "g");
      shape = { group, dot: draw(group, "circle"), label: draw(group, "text", { y: -9 }) };
    }
    const kind = kindOf(message);
    shape.group.setAttribute("class", `message is-${kind}${message.arrives === null ? " is-lost" : ""}`);
    shape.dot.setAttribute("r", kind === "quiet" ? 2.2 : 5.5);
    shape.label.textContent = shape.text = "";
    this.shapes.set(message, shape);
    return shape;
  }

  /** From the edge of one circle to that of the other. A lost message ends halfway. */
  placeOf(message, t) {
    const from = this.places[message.from - 1];
    const to = this.places[message.to - 1];
    const way = (t - message.t) / ((message.arrives ?? message.t + lostFlight * 2) - message.t);
    const edge = nodeRadius / Math.hypot(to.x - from.x, to.y - from.y);
    const part = edge + (1 - 2 * edge) * way;
    return { x: from.x + (to.x - from.x) * part, y: from.y + (to.y - from.y) * part };
  }

  /** A line from the client to each node that owes it an answer. */
  showAsks(operations) {
    const nodes = new Set(operations.filter(({ answer }) => !answer).map(({ node }) => node));
    for (const [node, line] of this.asks) {
      if (!nodes.has(node)) {
        line.remove();
        this.asks.delete(node);
      }
    }
    for (const node of nodes) {
      if (!this.asks.has(node)) {
        const to = this.places[node - 1];
        const line = draw(this.askLayer, "line", { class: "ask", x1: centre.x, y1: centre.y, x2: to.x, y2: to.y });
        this.askLayer.prepend(line);
        this.asks.set(node, line);
      }
    }
  }
}

/** Up to two lines under a node's number. In Paxos: the role that matters most now, and its ballot. */
function labelsOf(protocol, { role, epoch, ballot, running = [] }) {
  if (protocol !== "paxos") {
    return [protocols[protocol].roles[role] || epoch];
  }
  // A proposer that waits still matters at a node without an acceptor.
  if (role && (role !== "waiting" || !running.includes("acceptor"))) {
    return ["proposer", ballot === noBallot ? "" : ballot];
  }
  return epoch ? ["acceptor", epoch.replace("ballot ", "")] : running.slice(-1);
}

const signs = {
  paused: "M-5 -6h3.5v12h-3.5zM1.5 -6h3.5v12h-3.5z",
  locked: "M-6 -1h12v9h-12zM-4 -1v-3a4 4 0 0 1 8 0v3h-2v-3a2 2 0 0 0-4 0v3z",
  slow: "M-6 -7h12l-5 7 5 7h-12l5-7z",
};

/** What is wrong with a node: its dead roles, and its sign: a pause, a lock, an hourglass. */
function troubleOf(session, protocol, number, state) {
  const locked = (state.locks ?? []).some(({ promised }) => promised);
  const has = (kind) => session.faultOn(protocol, number, kind);
  const sign = has("pause") ? "paused" : locked ? "locked" : has("disk") ? "slow" : "";
  return { locked, dead: session.deadRoles(protocol, number), mark: state.up === false ? "" : signs[sign] ?? "" };
}

function slowDisk(number) {
  return `disk ${number} slow factor=40`;
}

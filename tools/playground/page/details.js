// Beside a protocol that is shown alone: the state of each node, and the last messages.

const linesOfTalk = 9;
const entriesShownMax = 4;
const columns = {
  "2pc": ["Node", "", "Locks", "Disk", "Store"],
  paxos: ["Node", "Proposer", "Acceptor", "Slots", "Disk", "Learner’s store"],
  raft: ["Node", "", "Log, with terms", "Disk", "Store"],
};

function deadCell(text) {
  return element("td", { class: "is-dead" }, text);
}

class Details {
  constructor(box, protocol) {
    this.protocol = protocol;
    this.nodes = element("tbody");
    this.talk = element("ol", { class: "talk" });
    this.shown = "";
    const head = columns[protocol].map((title) => element("th", {}, title));
    box.replaceChildren(
      element("table", { class: "nodes" }, element("thead", {}, element("tr", {}, ...head)), this.nodes),
      element("h3", {}, "Messages"),
      this.talk,
    );
  }

  show(session, t) {
    const { recording } = session.runs[this.protocol];
    const leader = session.leaderAt(this.protocol, t);
    const nodes = recording.statesAt(t).map((state, i) => ({
      state: { ...state, role: shownRole(state, leader), log: session.logOf(this.protocol, i + 1, t) },
      disk: recording.disk(i + 1, t),
      hasGivenUp: isLeaderless(session.setup) && state.role === "waiting" && state.ballot !== noBallot,
      isErased: recording.isErased(i + 1, t),
      dead: session.deadRoles(this.protocol, i + 1, t),
    }));
    const key = JSON.stringify(nodes);
    if (key !== this.shown) {
      this.shown = key;
      this.nodes.replaceChildren(...nodes.map((node, i) => this.row(i + 1, node)));
    }
    const talk = this.lastTalk(recording, t);
    if (talk[0]?.message !== this.last) {
      this.last = talk[0]?.message;
      this.talk.replaceChildren(...talk.map((line) => this.line(line)));
    }
  }

  row(number, { state, disk, hasGivenUp, isErased, dead }) {
    const records = `${disk?.synced ?? 0} records`;
    if (!state.up) {
      const down = element("td", { colspan: this.protocol === "paxos" ? 2 : 1 }, "down");
      const cells = [down, this.logCell(state), element("td", {}, isErased ? "lost" : records), element("td")];
      return element("tr", { class: "is-down" }, element("td", {}, number), ...cells);
    }
    const waiting = disk ? disk.written - disk.synced : 0;
    const store = Object.entries(state.store ?? {}).map(([name, value]) => shortened(`${name} = ${value}`));
    const values = store.flatMap((text, i) => (i + 1 < store.length ? [element("span", {}, `${text},`), " "] : [element("span", {}, text)]));
    return element(
      "tr",
      {},
      element("td", {}, number),
      ...(this.protocol === "paxos" ? this.paxosCells(state, dead, hasGivenUp) : [this.roleCell(state, dead)]),
      this.logCell(state),
      element("td", {}, waiting > 0 ? `writing ${waiting}` : records),
      dead.includes("learner") ? deadCell("down") : element("td", { class: "values" }, ...values),
    );
  }

  logCell({ log: entries, locks = [] }) {
    const log = element("td", { class: "log" });
    const [open, final] = this.protocol === "paxos" ? ["accepted", "chosen"] : ["can still be replaced", "final"];
    log.append(entries.length > entriesShownMax ? "… " : "");
    for (const { text, term, chosen } of entries.slice(-entriesShownMax)) {
      log.append(element("span", { class: chosen ? "is-chosen" : "", title: chosen ? final : open }, shortened(text), element("small", {}, term ? ` ${term}` : "")));
    }
    for (const { key, promised } of locks) {
      log.append(element("span", { class: "is-locked" }, `${shortened(key)}: ${promised ? "promised" : "locked"}`));
    }
    return log;
  }

  roleCell({ silent, role, epoch }, dead) {
    if (dead.length > 0) {
      return deadCell(`${dead.join(" and ")} down`);
    }
    return element("td", {}, silent ? "may not vote" : protocols[this.protocol].roles[role] || (role ?? ""), element("small", {}, ` ${epoch ?? ""}`));
  }

  /** The proposer with its own ballot, and the acceptor with the one that it has promised. */
  paxosCells({ silent, role, ballot, epoch }, dead, hasGivenUp) {
    const cell = (text, small = "") => element("td", {}, text, element("small", { class: "ballot" }, small));
    const hasBallot = hasGivenUp || (role && role !== "waiting");
    const proposer = cell(hasGivenUp ? "gave up" : protocols.paxos.roles[role] ?? "", hasBallot ? `ballot ${ballot}` : "");
    const acceptor = silent ? cell("may not vote") : cell(epoch ? "promised" : "recovers", epoch);
    return [dead.includes("proposer") ? deadCell("down") : proposer, dead.includes("acceptor") ? deadCell("down") : acceptor];
  }

  /** The newest first. A message to several nodes is one line. */
  lastTalk(recording, t) {
    const lines = [];
    for (let i = placeAt(recording.talk, t); i >= 0 && lines.length < linesOfTalk; i--) {
      const message = recording.talk[i];
      const same = lines.at(-1);
      if (same && ["t", "from", "name", "text"].every((field) => same.message[field] === message[field])) {
        same.to.unshift(message.to);
      } else {
        lines.push({ message, to: [message.to] });
      }
    }
    return lines;
  }

  line({ message, to }) {
    const { t, from, name, text, fields } = message;
    return element(
      "li",
      {},
      element(
        "details",
        {},
        element("summary", {}, element("small", {}, `${(t / 1000).toFixed(1)} ms `), `${from} → ${to.join(", ")}: `, element("b", {}, name), ` ${text ?? ""}`),
        element("pre", {}, JSON.stringify(fields ?? {}, null, 1)),
      ),
    );
  }
}

// Everything that happened in one run, so that the slider can go back without playing it again.

/** The index of the last item of `list` that is not after `t`, or -1. The list is sorted by `t`. */
function placeAt(list, t) {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (list[middle].t <= t) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low - 1;
}

/** A line of the log as an object, with its time `t` and its `node`. */
function fieldsOf({ t, node, text }) {
  const fields = [...text.matchAll(/(\w+)=("(?:[^"\\]|\\.)*"|[^ ]*)/g)];
  return { ...Object.fromEntries(fields.map(([, name, value]) => [name, value.startsWith('"') ? withoutQuotes(value) : value])), t, node };
}

/** Adds a fault or a cut to `spans`, or gives it its end. */
function beginOrEnd(spans, { t, begins, fault, node, from, to }) {
  if (begins) {
    spans.push({ fault, node, from, to, at: t, until: undefined });
  } else {
    spans.findLast((span) => span.fault === fault && span.from === from && span.to === to).until = t;
  }
}

const lostFlight = 6000; // microseconds for which a lost message is shown

const notStarted = {};

class Recording {
  constructor(nodes) {
    this.messages = [];
    this.talk = []; // messages without heartbeats and repetitions
    this.said = new Map(); // when each of them was last sent
    this.flightMax = lostFlight;
    this.states = Array.from({ length: nodes }, () => []);
    this.disks = Array.from({ length: nodes }, () => []);
    this.unsynced = Array.from({ length: nodes }, () => []); // { written, log }: each open write, and the log before it
    this.erased = Array.from({ length: nodes }, () => []); // { t }: a fault has taken the disk's contents
    this.timers = Array.from({ length: nodes }, () => []);
    this.kills = Array.from({ length: nodes }, () => []); // { t, roles }: the roles that were killed, and have not restarted
    this.lines = []; // of the log
    this.faults = []; // { fault, node, at, until }: `fault` is its number in the scenario
    this.cuts = []; // { fault, from, to, at, until }
    this.asks = []; // { t, asked, node }: `asked` is the operation's number in the scenario
    this.answers = new Map(); // by operation
    this.broken = undefined;
  }

  add(events) {
    for (const event of events) {
      if (event.e === "send") {
        this.messages.push(event);
        this.flightMax = Math.max(this.flightMax, (event.arrives ?? 0) - event.t);
        if (!event.quiet && this.isNews(event)) {
          this.talk.push(event);
        }
      } else if (event.e === "node") {
        this.addState(event);
      } else if (event.e === "disk") {
        this.addDisk(event);
      } else if (event.e === "timer") {
        this.timers[event.node - 1].push(event);
      } else if (event.e === "fault" || event.e === "cut") {
        beginOrEnd(event.e === "cut" ? this.cuts : this.faults, event);
      } else if (event.e === "ask") {
        this.asks.push(event);
      } else if (event.e === "line") {
        this.hear(event);
      } else if (event.e === "broken") {
        this.broken = event;
      }
    }
  }

  addState(event) {
    const { node, up } = event.state;
    if (!up) {
      event.keptLog = this.unsynced[node - 1][0]?.log ?? this.logOf(node, event.t);
      this.unsynced[node - 1] = [];
      this.kills[node - 1].push({ t: event.t, roles: [] }); // the next process starts all its roles
    }
    this.states[node - 1].push(event);
  }

  addDisk(event) {
    const { t, node, written, synced } = event;
    const open = this.unsynced[node - 1];
    open.push({ written, log: this.logOf(node, t - 1) });
    open.splice(0, open.findLastIndex((write) => write.written <= synced) + 1);
    this.disks[node - 1].push(event);
  }

  isNews({ t, from, to, name, text }) {
    const words = `${from} ${to} ${name} ${text}`;
    const before = this.said.get(words) ?? -Infinity;
    this.said.set(words, t);
    return t - before > 400_000;
  }

  hear(line) {
    this.lines.push(line);
    const fields = line.node === 0 || /^event=(role|disk)_/.test(line.text) ? fieldsOf(line) : {};
    if (fields.event === "answered") {
      this.answers.set(fields.op, { t: line.t, result: fields.result, value: fields.value, us: Number(fields.us) });
    } else if (fields.event === "role_died" || fields.event === "role_born") {
      const others = this.killedRoles(line.node, line.t).filter((role) => role !== fields.role);
      this.kills[line.node - 1].push({ t: line.t, roles: fields.event === "role_died" ? [...others, fields.role] : others });
    } else if (fields.event === "disk_wiped" || fields.event === "disk_older") {
      this.erased[line.node - 1].push(line);
    } else if (fields.event === "fault_skipped" && fields.on && !["cut", "partition", "slow"].includes(fields.fault)) {
      this.faults.pop(); // it has just begun, at a node without that role. A skipped fault of links never begins
    }
  }

  /** The roles of a node that a fault has killed, and that have not restarted by `t`. */
  killedRoles(number, t) {
    const list = this.kills[number - 1];
    return list[placeAt(list, t)]?.roles ?? [];
  }

  /** The lines of the log that have all these fields: "node=5 event=leader". */
  logged(fields) {
    const wanted = fields.split(" ").map((field) => field.split("="));
    return this.lines.map(fieldsOf).filter((line) => wanted.every(([name, value]) => String(line[name]) === value));
  }

  /** The messages that have all these fields: { from: 5, name: "vote" }. */
  sent(fields) {
    return this.messages.filter((message) => Object.entries(fields).every(([name, value]) => message[name] === value));
  }

  /** From when on nothing happens but heartbeats. */
  get quietFrom() {
    const answer = [...this.answers.values()].findLast(({ result }) => result !== "unknown");
    const last = [this.talk.at(-1), answer, ...this.states.map((list) => list.at(-1))];
    return this.broken?.t ?? Math.max(...last.map((event) => event?.arrives ?? event?.t ?? 0));
  }

  /** How much of a node's election timer is left, from 1 down to 0. Undefined if it has none. */
  timeLeft(number, t) {
    const list = this.timers[number - 1];
    const timer = list[placeAt(list, t)];
    return timer?.due > timer?.t ? Math.max(0, (timer.due - t) / (timer.due - timer.t)) : undefined;
  }

  /** The cuts between two nodes at `t`, in either direction. */
  cutsBetween(one, other, t) {
    return this.cuts.filter((cut) => ((cut.from === one && cut.to === other) || (cut.from === other && cut.to === one)) && lasts(cut, t));
  }

  /** Of node `number`; undefined before its first step. */
  state(number, t) {
    const list = this.states[number - 1];
    return list[placeAt(list, t)]?.state;
  }

  /** Whether a fault has taken the node's disk since the node last had a vote. A disk that no peer has heard of is no loss. */
  hasLostVote(number, t) {
    const voter = this.states[number - 1].findLast((event) => event.t <= t && event.state.silent === false);
    const knownSince = voter?.t ?? this.messages.find(({ from, arrives }) => from === number && arrives)?.arrives;
    return this.erased[number - 1].some((erased) => erased.t >= knownSince && erased.t <= t);
  }

  /** Whether the node's process was dead at some time from `from` to `t`. */
  wasDown(number, from, t) {
    const list = this.states[number - 1];
    return list.slice(Math.max(0, placeAt(list, from)), placeAt(list, t) + 1).some(({ state }) => !state.up);
  }

  /** Of all nodes; an empty object before a node's first step. */
  statesAt(t) {
    return this.states.map((_, i) => this.state(i + 1, t) ?? notStarted);
  }

  /** The newest entries of a node's log. A dead node has those that had reached its disk. */
  logOf(number, t) {
    const list = this.states[number - 1];
    const event = list[placeAt(list, t)];
    return this.isErased(number, t) ? [] : event?.keptLog ?? event?.state.log ?? [];
  }

  /** Whether the node is dead, and a fault has taken its disk's contents too. */
  isErased(number, t) {
    const [state, erased] = [this.states, this.erased].map((lists) => lists[number - 1][placeAt(lists[number - 1], t)]);
    return state?.state.up === false && erased?.t >= state.t;
  }

  /** Whether the node or one of its roles has died, or a role has restarted, between `from` and `t`. */
  hasDiedSince(number, from, t) {
    const list = this.kills[number - 1];
    return list[placeAt(list, t)]?.t >= from;
  }

  disk(number, t) {
    const list = this.disks[number - 1];
    return list[placeAt(list, t)];
  }

  /** Messages on their way at `t`, lost ones included. */
  underWay(t) {
    const found = [];
    for (let i = placeAt(this.messages, t); i >= 0 && this.messages[i].t >= t - this.flightMax; i--) {
      const message = this.messages[i];
      if (t < (message.arrives ?? message.t + lostFlight)) {
        found.unshift(message);
      }
    }
    return found;
  }

  lastTalk(t) {
    return this.talk[placeAt(this.talk, t)];
  }
}

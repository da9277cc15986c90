// The visitor's run: one setup and one list of actions, played by each protocol, and the shown time.
// The modules never run ahead of the shown time, so an action is always the next event. Acting in the
// past begins another branch.

class Session {
  constructor(module, setup, actions, look) {
    this.module = module;
    this.begin(setup, actions, look);
  }

  /** Another run, shown at `look`. The branches of the run before are gone. */
  begin(setup, actions, look) {
    this.branches = [{ title: "first run", actions, end: look }];
    this.branch = 0;
    this.replay(setup, look);
  }

  get actions() {
    return this.branches[this.branch].actions;
  }

  /** The protocols that are shown. */
  get names() {
    return this.setup.show === "all" ? Object.keys(protocols) : [this.setup.show];
  }

  /** The actions by time. One that waits for an event has the times of the first picture in which it happened, or is left out. */
  get timedActions() {
    const [faults, asks] = ["faults", "asks"].map((kind) => this.names.flatMap((name) => this.runs[name].recording[kind]));
    const numbers = { faults: 0, asks: 0 };
    const timed = this.actions.flatMap((action) => {
      const number = numbers[isOperation(action) ? "asks" : "faults"]++;
      if (!action.waits) {
        return [action];
      }
      const found = isOperation(action) ? asks.find(({ asked }) => asked === number) : faults.find(({ fault }) => fault === number);
      return found ? [{ at: found.at ?? found.t, until: found.until, what: action.what }] : [];
    });
    return timed.sort((one, other) => one.at - other.at);
  }

  /** Plays everything anew, up to `end`. */
  replay(setup, end) {
    this.setup = setup;
    this.runs = {};
    this.refused = undefined;
    for (const name of Object.keys(protocols)) {
      this.runs[name] = this.load(name, setup);
    }
    this.end = 0;
    this.shown = 0;
    this.goTo(end);
  }

  load(name, setup) {
    const program = protocols[name].program(setup);
    const recording = new Recording(setup.nodes);
    try {
      const module = new ModuleRun(this.module, program, scenarioText(setup, this.actions), setup.seed);
      return { program, recording, module };
    } catch (error) {
      this.refused = error.message; // the actions come from a link, which may be wrong
      this.branches[this.branch].actions = [];
      return { program, recording, module: new ModuleRun(this.module, program, scenarioText(setup, []), setup.seed) };
    }
  }

  /** The last moment that can be shown. */
  get last() {
    const isFull = Object.values(this.runs).some(({ recording }) => recording.messages.length >= messagesMax);
    return isFull ? this.end : endOfTime - 1;
  }

  /** As goTo(), but stops after some milliseconds of work: the next frame continues. */
  play(t) {
    const stop = performance.now() + workMax;
    do {
      this.goTo(Math.min(t, Math.max(this.end, this.shown) + 2000));
    } while (this.shown < Math.min(t, this.last) && performance.now() < stop);
  }

  /** Shows `t`, and plays on if that is ahead. */
  goTo(t) {
    this.shown = Math.max(0, Math.min(Math.floor(t), this.last));
    if (this.shown <= this.end) {
      return;
    }
    this.end = this.shown;
    this.branches[this.branch].end = this.end;
    for (const { module, recording } of Object.values(this.runs)) {
      if (!recording.broken) {
        recording.add(module.runUntil(this.end));
      }
    }
  }

  /** To the message before the shown time. */
  stepBack(names) {
    const times = names.map((name) => {
      const { talk } = this.runs[name].recording;
      return talk[placeAt(talk, this.shown - 1)]?.t ?? 0;
    });
    this.goTo(Math.max(...times));
  }

  /** To the next message. Plays on if none is known. */
  step(names) {
    const from = this.shown;
    const next = () =>
      Math.min(
        ...names.map((name) => {
          const { talk } = this.runs[name].recording;
          return talk[placeAt(talk, from) + 1]?.t ?? Infinity;
        }),
      );
    for (let ahead = from + 500; next() === Infinity && ahead < Math.min(from + 3_000_000, endOfTime); ahead += 500) {
      this.goTo(ahead);
    }
    this.goTo(next() === Infinity ? this.shown : next());
  }

  // Each action has a time of its own, so that their order is clear.

  /** `what` as in a scenario: "crash 3", "ask 2 put colour blue". */
  act(what) {
    if (this.actions.length >= actionsMax) {
      throw new Error(`a run may have at most ${actionsMax} actions`);
    }
    this.beginBranch(titleOf(what));
    const action = { at: this.end + 1, until: undefined, what };
    this.everywhere((module) => module.act(actionText(action)));
    this.actions.push(action);
    this.goTo(this.end + 1);
  }

  /** Ends the fault `what`, which lasts now. */
  stop(what) {
    this.beginBranch(`end: ${titleOf(what)}`);
    const faults = this.actions.filter((action) => !isOperation(action));
    const number = faults.findLastIndex((action) => action.what === what && lasts(action, this.end));
    this.everywhere((module) => module.endFault(number, this.end + 1));
    faults[number].until = this.end + 1;
    this.goTo(this.end + 1);
  }

  everywhere(act) {
    for (const { module, recording } of Object.values(this.runs)) {
      if (!recording.broken) {
        act(module);
      }
    }
  }

  /** Only if something is known to come after the shown time. */
  beginBranch(title) {
    const t = this.shown;
    if (t === this.end && !this.actions.some(({ at, until, waits }) => at > t || until > t || waits)) {
      return;
    }
    const actions = this.timedActions
      .filter(({ at }) => at <= t)
      .map((action) => ({ ...action, until: action.until <= t ? action.until : undefined }));
    this.branches.push({ title: `${Math.round(t / 1000)} ms: ${title}`, actions, end: t });
    this.branch = this.branches.length - 1;
    if (this.branches.length > branchesMax) {
      this.branches.shift();
      this.branch--;
    }
    this.replay(this.setup, t);
  }

  choose(branch) {
    this.branch = branch;
    this.replay(this.setup, this.branches[branch].end);
  }

  /** The invariant that this protocol has broken by the shown time. */
  brokenAt(name) {
    const { broken } = this.runs[name].recording;
    return broken && broken.t <= this.shown ? broken : undefined;
  }

  /** The node that leads at `t`, or 0. Another may believe that it leads, because it has not heard of a higher term or ballot. */
  leaderAt(name, t = this.shown) {
    const states = this.runs[name].recording.statesAt(t);
    const claims = states.map(({ role, ballot, epoch }) => (role !== "leader" ? undefined : ballot ? `ballot ${ballot}` : epoch));
    const above = (epochs, claim) => epochs.filter((epoch) => epoch && epochOrder.compare(epoch, claim) > 0).length;
    const epochs = states.map(({ epoch }) => epoch);
    return claims.findIndex((claim) => claim && above(claims, claim) === 0 && 2 * above(epochs, claim) <= states.length) + 1;
  }

  /** The log that the pictures show of a node. Without a disk, a dead node has none. */
  logOf(name, node, t = this.shown) {
    const { recording } = this.runs[name];
    return name === "paxos" && isDiskless(this.setup) && !recording.state(node, t)?.up ? [] : recording.logOf(node, t);
  }

  /** The faults that last in one protocol at `t`. Each has the node that it struck: `leader` may be another in each. */
  faultsAt(name, t = this.shown) {
    const faults = this.actions.filter((action) => !isOperation(action));
    return this.runs[name].recording.faults.filter((span) => lasts(span, t)).map((span) => ({ ...span, what: faults[span.fault].what }));
  }

  /** Whether the fault `what` lasts now. */
  has(what) {
    return this.names.some((name) => this.faultsAt(name).some((fault) => fault.what === what));
  }

  /** The `what` of a fault of this kind that lasts on that node. */
  faultOn(name, node, kind, t = this.shown) {
    return this.faultsAt(name, t).findLast((fault) => fault.node === node && fault.what.startsWith(`${kind} `))?.what;
  }

  /** The roles that are down at a node whose process runs. */
  deadRoles(name, node, t = this.shown) {
    const { recording } = this.runs[name];
    const ended = recording.killedRoles(node, t).flatMap((role) => rolesEndedBy(role, name, this.setup));
    return [...new Set(ended)].filter((role) => !recording.state(node, t).running?.includes(role));
  }

  /** The `what` of the fault that keeps this role of a node down now. */
  faultOnRole(name, node, role) {
    const killed = this.runs[name].recording.killedRoles(node, this.shown);
    return this.faultsAt(name).findLast((fault) => {
      const [kind, victim] = fault.what.split(" ");
      return kind === "kill" && fault.node === node && killed.includes(victim) && rolesEndedBy(victim, name, this.setup).includes(role);
    })?.what;
  }

  /** The `what` of a fault that cuts these nodes apart now. */
  faultBetween(name, one, other) {
    const cuts = this.runs[name].recording.cutsBetween(one, other, this.shown);
    return this.faultsAt(name).findLast(({ fault }) => cuts.some((cut) => cut.fault === fault))?.what;
  }

  /** Whether messages between these nodes are lost, in one direction at least. */
  isCut(name, one, other, t = this.shown) {
    return this.runs[name].recording.cutsBetween(one, other, t).length > 0;
  }
}

const epochOrder = new Intl.Collator("en", { numeric: true }); // of "term 10", and of "ballot 10.1.1"
const branchesMax = 20;
const messagesMax = 100_000; // of one protocol: about 100 MB in the browser
const workMax = 4; // milliseconds a frame

function isOperation(action) {
  return action.what.startsWith("ask ");
}

function lasts({ at, until }, t) {
  return at <= t && (until === undefined || until > t);
}

// The page: reacts to the visitor, and shows the run in each frame.

class Page {
  constructor(module) {
    const { setup, actions, look, story, leftOut } = readLink(location.hash.slice(1));
    this.session = new Session(module, setup, actions, look);
    this.pace = new Pace();
    this.playing = actions.length === 0;
    this.fillChoices();
    this.listen();
    this.build();
    this.tale = location.hash === "" ? new Invitation(this) : undefined;
    if (this.session.refused) {
      tell(`This link cannot be played: ${shortened(this.session.refused, 200)}`);
    } else if (leftOut.length > 0) {
      tell(`The run leaves out what is no action: “${shortened(leftOut[0], 80)}”. An action is like “at 800ms crash 3”.`);
    }
    if (story !== undefined) {
      this.openStory(story, look);
    }
    let before = performance.now();
    const frame = (now) => {
      this.pass(Math.min(Math.max(now - before, 0) / 1000, 0.1)); // the first frame may begin before `before`
      before = now;
      requestAnimationFrame(frame);
    };
    requestAnimationFrame(frame);
  }

  /** The protocols that are shown. */
  get names() {
    return this.session.names;
  }

  pass(seconds) {
    const { session } = this;
    if (this.playing) {
      const next = session.shown + this.pace.advance(seconds, this.isBusy());
      session.play(Math.min(next, this.tale?.stop ?? Infinity));
      if (session.shown >= session.last) {
        this.playing = false;
        tell(`This run is at its end. ${howToGoOn}`);
      }
      this.stopIfBroken();
    }
    this.tale?.watch(session.shown);
    this.show();
  }

  /** Whether there is something to read: a message on its way. */
  isBusy() {
    const t = this.session.shown;
    return this.names.some((name) => {
      const last = this.session.runs[name].recording.lastTalk(t);
      return last && t < (last.arrives ?? last.t + lostFlight) + 1500;
    });
  }

  /** The address keeps a run that broke an invariant. */
  stopIfBroken() {
    const broken = this.names.map((name) => this.session.brokenAt(name)).find(Boolean);
    if (broken && broken !== this.seenBroken) {
      this.playing = false;
      this.keepInAddress();
    }
    this.seenBroken = broken;
  }

  // --- the picture

  build() {
    const { setup } = this.session;
    const isSingle = this.names.length === 1;
    byId("below").replaceChildren();
    this.stages = this.names.map((name) => this.buildStage(name, setup.nodes, isSingle));
    byId("stages").classList.toggle("is-single", isSingle);
    byId("stages").replaceChildren(...this.stages.map(({ card }) => card));
    const chosen = Number(byId("at").value);
    byId("at").replaceChildren(...Array.from({ length: setup.nodes }, (_, i) => new Option(`node ${i + 1}`, i + 1, false, i + 1 === chosen)));
    for (const name of ["nodes", "traffic", "paxos"]) {
      byId(name).value = setup[name];
    }
    byId("paxos-choice").hidden = !this.names.includes("paxos");
    byId("legend-log").hidden = !this.names.includes("raft");
    byId("legend-slots").hidden = setup.show !== "paxos";
    byId("legend-timer").hidden = setup.show === "2pc";
    setText("timer-name", setup.show === "paxos" ? "proposer’s timer" : "election timer");
    byId("legend-ballot").hidden = !this.names.includes("paxos");
    byId("legend-lock").hidden = !this.names.includes("2pc");
    for (const button of byId("show").children) {
      button.setAttribute("aria-pressed", button.value === setup.show);
    }
  }

  buildStage(name, nodes, isSingle) {
    const { title, idea } = protocols[name];
    const news = element("p", { class: "news" });
    const card = element("article", { class: "stage", id: `stage-${name}` }, element("h2", {}, title, element("small", {}, idea)), news);
    const stage = new Stage(draw(card, "svg"), name, nodes, {
      onNode: (number, group) => this.openMenu(name, number, group),
      onLink: (one, other) => this.toggle(this.session.faultBetween(name, one, other) ?? `cut ${one} ${other}`),
    });
    const answers = element("ol", { class: "answers", "aria-label": "What the client asked" });
    card.append(answers);
    // In a narrow window the details stand below the controls, so that Put stays near its answer.
    const details = isSingle ? (narrowWindow.matches ? byId("below") : card).appendChild(element("div", { class: "details" })) : undefined;
    return { name, card, news, stage, answers: new Answers(answers), details: details && new Details(details, name) };
  }

  show() {
    const { session } = this;
    const t = session.shown;
    for (const { name, card, news, stage, answers, details } of this.stages) {
      stage.show(session, t);
      answers.show(session, name, t);
      details?.show(session, t);
      const broken = session.brokenAt(name);
      const text = broken ? `Broken rule: “${broken.invariant.replaceAll("_", " ")}”. Here, ${broken.detail}. The run ends here.` : captionOf(session, name, t);
      card.classList.toggle("is-broken", Boolean(broken));
      if (news.textContent !== text) {
        news.textContent = text;
      }
    }
    const broken = this.names.filter((name) => session.brokenAt(name)).map((name) => protocols[name].title);
    setText("rules", broken.length > 0 ? `✗ ${broken.join(", ")}: a rule is broken` : "✓ no rule is broken");
    this.showTime(t);
    if (byId("share").open) {
      this.showAsText();
    }
  }

  showTime(t) {
    const { session } = this;
    const slider = byId("slider");
    slider.max = this.knownUntil;
    slider.value = t;
    byId("clock").textContent = `${(t / 1000).toFixed(1)} ms`;
    byId("play").textContent = this.playing ? "❚❚" : "▶";
    byId("play").setAttribute("aria-label", this.playing ? "Pause" : "Play");
    const actions = session.timedActions.filter(({ at }) => at <= endOfTime);
    const marks = JSON.stringify([actions.map(({ at }) => at), slider.max]);
    if (this.marks !== marks) {
      this.marks = marks;
      byId("marks").replaceChildren(
        ...actions.map((action) =>
          element("i", { class: isOperation(action) ? "is-operation" : "", style: `left:${(100 * action.at) / slider.max}%` }),
        ),
      );
    }
    const branches = JSON.stringify([session.branches.map(({ title }) => title), session.branch]);
    if (this.branches !== branches) {
      this.branches = branches;
      byId("branch").hidden = session.branches.length < 2;
      byId("branch").replaceChildren(...session.branches.map(({ title }, i) => new Option(title, i)));
      byId("branch").value = session.branch;
    }
  }

  /** The slider's end: what was shown, and what is planned. */
  get knownUntil() {
    const { end, actions } = this.session;
    return Math.max(end, 1_000_000, ...actions.map(({ at, until }) => Math.min(until ?? at, endOfTime)));
  }

  // --- what the visitor does

  fillChoices() {
    byId("show").replaceChildren(
      ...["all", ...Object.keys(protocols)].map((name) => element("button", { value: name }, name === "all" ? "Side by side" : protocols[name].title)),
    );
    byId("paxos").replaceChildren(...Object.entries(paxosVariants).map(([flags, title]) => new Option(title, flags)));
    byId("pace").replaceChildren(...Object.entries(paces).map(([name, { title }]) => new Option(title, name)));
    byId("story").replaceChildren(new Option("choose one", ""), ...stories.map(({ title }, i) => new Option(`${i + 1}. ${title}`, i)));
    byId("legend-lock").querySelector("path").setAttribute("d", signs.locked);
  }

  listen() {
    const { session } = this;
    byId("show").addEventListener("click", ({ target }) => {
      if (target.value && target.value !== session.setup.show) {
        this.tale?.leavePicture();
        session.setup = { ...session.setup, show: target.value };
        this.build();
        this.updateAddress();
      }
    });
    narrowWindow.addEventListener("change", () => this.build());
    byId("paxos").addEventListener("change", ({ target }) => this.repeatWith(target.value));
    for (const name of ["nodes", "traffic"]) {
      byId(name).addEventListener("change", ({ target }) => this.beginAnew({ [name]: name === "nodes" ? Number(target.value) : target.value }));
    }
    byId("again").addEventListener("click", () => this.beginAnew({ seed: session.setup.seed + 1 }));
    byId("play").addEventListener("click", () => (this.playing = !this.playing));
    this.whenMoved("back", "click", () => session.stepBack(this.names));
    this.whenMoved("step", "click", () => session.step(this.names));
    this.whenMoved("slider", "input", ({ target }) => session.goTo(Number(target.value)));
    byId("pace").addEventListener("change", ({ target }) => (this.pace.name = target.value));
    byId("branch").addEventListener("change", ({ target }) => {
      session.choose(Number(target.value));
      this.updateAddress();
    });
    byId("story").addEventListener("change", ({ target }) => this.tell(stories[target.value]));
    byId("ask").addEventListener("submit", (event) => {
      event.preventDefault();
      this.ask(event.submitter.value);
    });
    byId("ask").addEventListener("input", () => tell(""));
    byId("tale").querySelector(".plain").addEventListener("click", () => this.tell(undefined));
    byId("share").addEventListener("toggle", () => (this.playing = false)); // so that its text stands still
    closeAsPopup(byId("setup"));
    byId("copy").addEventListener("click", () => this.copyLink());
    window.addEventListener("hashchange", () => location.reload());
  }

  /** Controls that move through time stop the run. */
  whenMoved(id, event, move) {
    byId(id).addEventListener(event, (what) => {
      this.playing = false;
      tell("");
      move(what);
    });
  }

  /** Another run, without what was done in this one. */
  beginAnew(change) {
    this.tell(undefined);
    this.begin({ ...this.session.setup, ...change }, [], calmFrom);
    this.playing = true;
    this.keepInAddress();
  }

  /** The same actions once more, with another variant of Paxos. */
  repeatWith(paxos) {
    const { setup, actions, timedActions } = this.session;
    if (actions.length === 0) {
      return this.beginAnew({ paxos });
    }
    this.tell(undefined);
    this.begin({ ...setup, paxos }, actions, Math.max(0, Math.min(timedActions[0]?.at ?? calmFrom, endOfTime) - leadIn));
    const cutsRemain = timedActions.some(({ what, until }) => /^(cut|partition) /.test(what) && until === undefined);
    const cuts = cutsRemain ? " Some lines stay cut, so the nodes can differ until you heal them." : "";
    const text = `The same faults and operations play again. Paxos is now: “${paxosVariants[paxos]}”.${cuts}`;
    fillTale({ title: "Once more", text, act: () => {} });
    scrollToTale();
    this.playing = true;
    this.keepInAddress();
  }

  begin(setup, actions, look) {
    this.session.begin(setup, actions, look);
    this.build();
    tell("");
  }

  ask(verb) {
    if (byId("key").value === "") {
      tell("Please type a key.");
      byId("key").setAttribute("aria-invalid", "true");
      return byId("key").focus();
    }
    this.act(operationText({ node: byId("at").value, verb, key: byId("key").value, value: byId("value").value }));
  }

  act(what) {
    this.attempt(() => this.session.act(what));
  }

  toggle(what) {
    this.attempt(() => (this.session.has(what) ? this.session.stop(what) : this.session.act(what)));
  }

  attempt(change) {
    const { session } = this;
    const ended = this.names.filter((name) => session.brokenAt(name)).map((name) => protocols[name].title);
    if (ended.length === this.names.length) {
      return tell(`A rule is broken, so this run has ended and takes no more actions. ${howToGoOn}`);
    }
    if (session.shown >= session.last) {
      return tell(`This run is at its end, and takes no more actions. ${howToGoOn}`);
    }
    this.tale?.leave();
    try {
      change();
      this.playing = true;
      this.keepInAddress();
      tell(ended.map((title) => `${title} ignores this action: its run has ended at the broken rule.`).join(" "));
    } catch (error) {
      tell(`That is not possible: ${error.message}`);
    }
  }

  openMenu(name, number, group) {
    const [crash, pause, disk] = ["crash", "pause", "disk"].map((kind) => this.session.faultOn(name, number, kind));
    const choices = crash
      ? [["Start it again", restartText(this.session, name, number), crash]]
      : [
          ["Kill it", "It loses its memory, and keeps its disk.", `crash ${number}`],
          ["Kill it and erase its disk", "It loses everything.", `crash ${number} disk=wiped`],
          pause
            ? ["Let it continue", "It does not know that time has passed.", pause]
            : ["Pause it", "It does nothing for a while, like an overloaded computer.", `pause ${number}`],
          disk
            ? ["Make its disk fast again", "A write takes 1 to 3 ms.", disk]
            : ["Make its disk slow", "A write takes 40 times as long.", slowDisk(number)],
        ];
    const roles = crash ? [] : Object.keys(protocols[name].parts);
    const menu = byId("menu");
    menu.replaceChildren(
      element("h2", { id: "menu-title" }, `Node ${number}`),
      ...choices.map(([title, why, what]) => menuButton(title, why, () => this.toggle(what))),
      ...(roles.length > 0 ? [element("h3", {}, `${protocols[name].title}: one role alone`)] : []),
      ...roles.map((role) => this.roleButton(name, number, role)),
    );
    menu.showModal();
    const near = group.getBoundingClientRect();
    const { width, height } = menu.getBoundingClientRect();
    menu.style.left = `${Math.max(8, Math.min(near.right + 6, innerWidth - width - 8))}px`;
    menu.style.top = `${Math.max(8, Math.min(near.top, innerHeight - height - 8))}px`;
    menu.onclick = ({ target }) => target === menu && menu.close();
  }

  /** Kills or restarts a role. It goes by the role, not by the fault: a node that restarts has all its roles again. */
  roleButton(name, number, role) {
    const { session } = this;
    const fault = session.faultOnRole(name, number, role);
    if (fault) {
      return menuButton(`Restart its ${role}`, "A new one takes over.", () => this.attempt(() => session.stop(fault)));
    }
    const takesAcceptor = rolesEndedBy(role, name, session.setup).length > 1;
    const why = takesAcceptor ? "Without a disk, the acceptor dies too." : protocols[name].parts[role];
    return menuButton(`Kill its ${role}`, why, () => this.act(`kill ${role} of ${number}`));
  }

  // --- stories and links

  /** Without a story: closes the one that is told. */
  tell(story) {
    byId("tale").hidden = true;
    byId("story").value = story ? stories.indexOf(story) : "";
    this.tale = undefined;
    if (story) {
      const { setup, actions, end } = runOf(story);
      this.begin(setup, actions, end);
      this.tale = new Tale(this, story);
      this.keepInAddress();
    } else {
      this.updateAddress();
    }
  }

  /** The story that a link names, at the moment `look`. */
  openStory(name, look) {
    const story = stories.find((each) => each.name === name);
    if (!story) {
      return tell(`There is no story “${shortened(name)}”. There are: ${stories.map((each) => each.name).join(", ")}.`);
    }
    this.tell(story);
    this.session.goTo(Math.max(look, this.session.shown));
    this.tale.watch(this.session.shown);
    scrollToTale();
    this.keepInAddress();
  }

  get link() {
    const { setup, actions, shown } = this.session;
    if (this.tale?.link) {
      return `${location.href.split("#")[0]}#${this.tale.link}`;
    }
    return `${location.href.split("#")[0]}#${linkText(setup, actions, shown)}`;
  }

  keepInAddress() {
    history.replaceState(null, "", this.link);
    setText("copied", "");
  }

  /** A new visitor's address stays empty until there is something to keep. */
  updateAddress() {
    if (location.hash !== "") {
      this.keepInAddress();
    }
  }

  showAsText() {
    const { setup, actions, end, runs } = this.session;
    setText("scenario", scenarioText(setup, actions, Math.max(1, end)));
    setText("commands", this.names.map((name) => `build/bin/${runs[name].program} --seed ${setup.seed} --scenario run.scn`).join("\n"));
  }

  async copyLink() {
    this.keepInAddress();
    try {
      await navigator.clipboard.writeText(this.link);
      byId("copied").textContent = "Copied.";
    } catch {
      byId("copied").textContent = "Copy it from the address bar.";
    }
  }
}

const howToGoOn = "Go back in time, or begin a new run under Setup.";
const leadIn = 10_000; // microseconds that are shown before the first repeated action
const narrowWindow = matchMedia("(max-width: 1000px)"); // as in page.css

/** What a dead node will do when it starts again. */
function restartText(session, protocol, node) {
  const { recording } = session.runs[protocol];
  if (recording.hasLostVote(node, session.shown)) {
    return "It has lost its disk, so it has no vote.";
  }
  if (recording.isErased(node, session.shown)) {
    return "It begins anew, with an empty disk.";
  }
  return protocol === "paxos" && isDiskless(session.setup) ? "It asks the others what it has forgotten." : "It reads its disk, and continues.";
}

/**
 * Closes a <details> on Escape, on a click or the focus elsewhere, and after a choice. A choice by keyboard leaves it open,
 * because each arrow key in a list is a choice.
 */
function closeAsPopup(popup) {
  let usesKeyboard = false;
  const close = () => {
    popup.open = false;
    popup.querySelector("summary").focus({ preventScroll: true });
  };
  for (const event of ["click", "focusin"]) {
    document.addEventListener(event, ({ target }) => (popup.open &&= popup.contains(target)));
  }
  document.addEventListener("pointerdown", () => (usesKeyboard = false));
  document.addEventListener("keydown", ({ key }) => {
    usesKeyboard = true;
    if (key === "Escape" && popup.open) {
      close();
    }
  });
  popup.addEventListener("change", () => usesKeyboard || close());
  popup.querySelector("button").addEventListener("click", close);
}

function menuButton(title, why, act) {
  const button = element("button", {}, title, element("small", {}, why));
  button.addEventListener("click", () => {
    byId("menu").close();
    act();
  });
  return button;
}

/** Leaves the same text alone, so that the visitor can select it. */
function setText(id, text) {
  if (byId(id).textContent !== text) {
    byId(id).textContent = text;
  }
}

/** Shows what went wrong, above the key's field. Empty: nothing. */
function tell(trouble) {
  byId("trouble").hidden = !trouble;
  byId("trouble-text").textContent = trouble;
  byId("key").removeAttribute("aria-invalid");
  if (trouble) {
    byId("trouble").scrollIntoView({ block: "nearest" });
  }
}

byId("trouble").querySelector("button").addEventListener("click", () => tell(""));

loadModule()
  .then((module) => (window.page = new Page(module)))
  .catch((error) => tell(`This browser cannot run the page: ${error.message}`));

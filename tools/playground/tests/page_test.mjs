// Uses the page as a visitor does, in a headless browser: `make playground_test`. With an argument, only
// the tests with this text in their names. The last line is `N passed, N failed`.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";

import { Browser } from "./browser.mjs";

const file = resolve("build/playground.html");
const page = (link = "") => `file://${file}#${link}`;
const calm = "look=750ms"; // five nodes, whose leaders are elected
const frame = "new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))";

/** The answers under a protocol's picture, the newest first. */
const answersOf = (protocol) => `[...document.querySelectorAll("#stage-${protocol} .answers li span:last-child")].map((answer) => answer.firstChild.textContent)`;
const storesOf = (protocol) => `[...document.querySelectorAll("#stage-${protocol} .store")].map((store) => store.textContent)`;
const protocols = ["2pc", "paxos", "raft"];

/** Plays on up to `milliseconds`, and draws. */
const goTo = (milliseconds) => `page.playing = false, page.session.goTo(${milliseconds * 1000}), page.show()`;

const nodeOf = (protocol, number) => `#stage-${protocol} .node:nth-child(${number})`;
const textsOf = (selector) => `[...document.querySelectorAll("${selector}")].map((found) => found.firstChild?.textContent ?? "")`;

/** Clicks a node, and then the button of its menu with this title. */
async function chooseInMenu(browser, protocol, number, title) {
  await browser.click(nodeOf(protocol, number));
  const titles = await browser.value(textsOf("#menu button"));
  assert.ok(titles.includes(title), `${title}: ${titles}`);
  await browser.click(`#menu button:nth-of-type(${titles.indexOf(title) + 1})`);
}

/** After 100 ms more: the tags of dead roles in all pictures, and what a screen reader says of this node. */
function deadRoles(browser, protocol, number) {
  return browser.value(`page.playing = false, page.session.goTo(page.session.shown + 100000), page.show(),
    [${textsOf(".dead-roles text")}, document.querySelector("${nodeOf(protocol, number)}").getAttribute("aria-label")]`);
}

/** Fails unless the commands under “Share” play the run that the page shows. */
async function assertSameInSimulators(browser) {
  const folder = mkdtempSync(join(tmpdir(), "playground-"));
  try {
    await browser.click("#share summary");
    await browser.until("document.getElementById('commands').textContent !== ''");
    writeFileSync(join(folder, "run.scn"), await browser.value("document.getElementById('scenario').textContent"));
    const prints = await browser.value("page.names.map((name) => page.session.runs[name].module.fingerprint())");
    const commands = (await browser.value("document.getElementById('commands').textContent")).split("\n");
    assert.equal(commands.length, 3);
    commands.forEach((command, i) => {
      const [program, ...flags] = command.split(" ");
      const { stdout } = spawnSync(resolve(program), flags, { cwd: folder, encoding: "utf8" });
      assert.match(stdout, new RegExp(`fingerprint=${prints[i]}`), command);
    });
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const linkTo = (setup, actions, look) => page(`${setup}&${actions.map((action) => `do=${encodeURIComponent(`at ${action}`)}`).join("&")}&look=${look}`);
const three = "nodes=3&seed=3"; // as for a new visitor
const textOf = (selector) => `document.querySelector("${selector}").innerText`;
const boxOf = (selector) => `document.querySelector("${selector}").getBoundingClientRect().toJSON()`;
const fingerprints = "page.names.map((name) => page.session.runs[name].module.fingerprint())";

/** For each node: the words in its circle, the cells of its row in the table, and the squares of its log. */
const drawnNodes = `(page.show(), [...document.querySelectorAll(".stage")].slice(-1).flatMap((stage) => [...stage.querySelectorAll(".node")]).map((node, i) => ({
  look: node.getAttribute("class"),
  words: [...node.querySelectorAll(".role")].map((text) => text.textContent).join(" ").trim(),
  cells: [...document.querySelectorAll(".nodes tbody tr")[i]?.cells ?? []].map((cell) => cell.textContent),
  log: [...node.querySelectorAll("rect:not(.is-absent) title")].map((title) => title.textContent.replace(/^\\d+: /, "")),
})))`;

/** Clicks Continue twice, without scrolling: the story goes to its next stop. */
async function continueStory(browser) {
  await browser.value("page.pace.advance = () => 0");
  for (const playing of [true, false]) {
    const { x, y, width, height } = await browser.value(`page.show(), ${boxOf("#tale .main")}`);
    await browser.clickAt(x + width / 2, y + height / 2);
    await browser.until(`page.playing === ${playing}`);
  }
  await browser.value("page.show()");
}

/** The roles that a story's text gives to nodes: [role, number]. */
function rolesNamedIn(text) {
  const numbered = [...text.matchAll(/(proposer|acceptor|learner)s? (\d(?:(?:, | and )\d)*)/gi)];
  const phrases = { leader: /node (\d) (?:leads|wins)|elected node (\d)/gi, down: /node (\d) (?:dies|is dead)/gi, coordinator: /For this key it is node (\d)/g };
  return [
    ...numbered.flatMap(([, role, numbers]) => numbers.match(/\d/g).map((number) => [role.toLowerCase(), Number(number)])),
    ...Object.entries(phrases).flatMap(([role, phrase]) => [...text.matchAll(phrase)].map(([, one, other]) => [role, Number(one ?? other)])),
  ];
}

function isDrawnAs(role, { look, words, cells }) {
  const inPaxos = { proposer: /^proposer [1-9]/.test(words), acceptor: /^promised/.test(cells[2]), learner: cells[5] !== "down" };
  return inPaxos[role] ?? look.includes(`is-${role}`);
}

/** The elements whose middle, upper edge or lower edge is covered or outside the window. */
const hiddenOf = (...selectors) => `${JSON.stringify(selectors)}.filter((selector) => {
  const found = document.querySelector(selector);
  const { left, right, top, bottom } = found.getBoundingClientRect();
  return ![top + 2, (top + bottom) / 2, bottom - 2].every((y) => found.contains(document.elementFromPoint((left + right) / 2, y)));
})`;

async function assertInView(browser, selectors, where) {
  assert.deepEqual(await browser.value(hiddenOf(...selectors)), [], `hidden: ${where}`);
}

const tests = {
  async "the page has less than 2 MB, and shows the nodes of all three protocols"(browser) {
    assert.ok(statSync(file).size < 2_000_000);
    assert.equal(await browser.value("document.querySelectorAll('.stage .node').length"), 15);
  },

  async "a write is answered by all three protocols, and each node has it"(browser) {
    await browser.click("button[value=put]");
    await browser.until("document.querySelectorAll('.answers .is-good').length === 3");
    await browser.value(goTo(1500));
    for (const protocol of protocols) {
      assert.deepEqual(await browser.value(storesOf(protocol)), Array(5).fill("colour = blue"), protocol);
    }
  },

  async "what is read and deleted is shown"(browser) {
    for (const [i, verb] of ["put", "get", "delete", "get"].entries()) {
      await browser.click(`button[value=${verb}]`);
      await browser.value(goTo(1500 + 500 * i));
    }
    for (const protocol of protocols) {
      assert.deepEqual(await browser.value(answersOf(protocol)), ["nothing there", "done", "“blue”", "done"], protocol);
    }
  },

  async "with a dead node two-phase commit says why it waits, and Paxos and Raft answer"(browser) {
    await browser.value(`page.act("crash 3"), page.act("ask 2 put colour blue"), ${goTo(1400)}`);
    assert.match((await browser.value(answersOf("2pc"))).join("; "), /^waits \d+ ms; All must promise, and node 3 cannot\.$/);
    assert.deepEqual(await browser.value(answersOf("paxos")), ["done"]);
    assert.deepEqual(await browser.value(answersOf("raft")), ["done"]);
  },

  async "a node can be killed, started, paused, and lose its disk or have a slow one"(browser) {
    const choose = async (place) => {
      await browser.click("#stage-raft .node[aria-label='node 3']");
      await browser.click(`#menu button:nth-of-type(${place})`);
      await browser.value(frame);
      return browser.value("page.session.actions.map(({ what, until }) => `${what}${until ? ' over' : ''}`).join('; ')");
    };
    const isUp = () => browser.value("page.session.runs.raft.recording.state(3, page.session.shown).up");
    assert.equal(await choose(1), "crash 3");
    assert.equal(await isUp(), false);
    assert.equal(await choose(1), "crash 3 over");
    assert.equal(await isUp(), true);
    assert.match(await choose(2), /; crash 3 disk=wiped$/);
    assert.match(await choose(1), /disk=wiped over$/);
    assert.match(await choose(3), /; pause 3$/);
    assert.match(await choose(3), /; pause 3 over$/);
    assert.match(await choose(4), /; disk 3 slow factor=40$/);
    assert.match(await choose(4), /factor=40 over$/);
    assert.equal(await browser.value("document.getElementById('trouble').hidden"), true);
  },

  async "the menu kills and restarts each role alone, and the link and the simulators play that run"(browser) {
    for (const [protocol, role] of [["paxos", "proposer"], ["paxos", "acceptor"], ["paxos", "learner"], ["2pc", "coordinator"], ["2pc", "participant"], ["paxos", "acceptor"]]) {
      await chooseInMenu(browser, protocol, 2, `Kill its ${role}`);
      assert.deepEqual(await deadRoles(browser, protocol, 2), [[`✗ ${role}`], `node 2, ${role} down`]);
      await chooseInMenu(browser, protocol, 2, `Restart its ${role}`);
      assert.deepEqual(await deadRoles(browser, protocol, 2), [[], "node 2"]);
    }
    assert.equal(await browser.value("document.getElementById('trouble').hidden"), true);
    const before = await browser.value(fingerprints);
    await browser.go(await browser.value("page.link"));
    assert.deepEqual(await browser.value(fingerprints), before);
    await assertSameInSimulators(browser);
  },

  async "for every action of the menu, the live run, its link and the simulators are the same run"(browser) {
    const titlesOf = async (protocol) => {
      await browser.click(nodeOf(protocol, 2));
      const titles = await browser.value(textsOf("#menu button"));
      await browser.press("Escape");
      return titles;
    };
    const actions = new Map();
    for (const protocol of protocols) {
      (await titlesOf(protocol)).forEach((title) => actions.set(title, protocol));
    }
    assert.ok(actions.size >= 9, String(actions.size));
    const past = "JSON.stringify(page.names.map((name) => page.session.runs[name].recording.messages.filter(({ t }) => t <= 750000)))";
    for (const [title, protocol] of actions) {
      await browser.go(page(calm));
      await browser.value("page.pace.advance = () => 0");
      const [before, usual] = [await browser.value(past), await titlesOf(protocol)];
      await chooseInMenu(browser, protocol, 2, title);
      await browser.value(`page.ask("put"), ${goTo(900)}, page.act("crash " + page.session.leaderAt("raft")), ${goTo(1800)}`);
      const reverse = (await titlesOf(protocol)).find((each) => !usual.includes(each));
      await chooseInMenu(browser, protocol, 2, reverse);
      await browser.value(`page.ask("get"), ${goTo(2500)}`);
      const live = await browser.value(fingerprints);
      await assertSameInSimulators(browser);
      await browser.go(await browser.value("page.link"));
      assert.deepEqual(await browser.value(fingerprints), live, title);
      await browser.value(`${goTo(750)}, page.ask("get"), page.playing = false`);
      assert.ok((await browser.value(past)) === before, `${title}: acting in the past has changed the time before`);
    }
  },

  async "the chosen node stays when the tab, the window or the setup changes"(browser) {
    await browser.choose("#at", "node 3");
    await browser.choose("#nodes", "4");
    await browser.click("#show [value=raft]");
    await browser.resize(390, 720);
    await browser.until("document.getElementById('below').childElementCount > 0");
    await browser.click("button[value=get]");
    assert.equal(await browser.value("page.session.actions.at(-1).what"), "ask 3 get colour");
    await browser.choose("#at", "node 4");
    await browser.choose("#nodes", "3");
    assert.equal(await browser.value("document.getElementById('at').value"), "1");
  },

  async "another tab stops a story, also at its last text, and the address has that tab"(browser) {
    for (const link of ["story=election", "story=election&look=1500ms"]) {
      await browser.go(page(link));
      const text = await browser.value(textOf("#tale p"));
      await browser.click("#show [value=raft]");
      assert.equal(await browser.value(textOf("#tale p")), text);
      await browser.click("#show [value=paxos]");
      assert.match(await browser.value(textOf("#tale p")), /the story stops here/);
      assert.match(await browser.value("location.hash"), /^#show=paxos&/);
      await browser.click("#tale .main");
      assert.deepEqual(await browser.value("[page.names, location.hash]"), [["raft"], "#story=election"]);
    }
  },

  async "the caption says that a write waits while it has no majority"(browser) {
    const cases = { paxos: [3, 4, 5].map((node) => `kill acceptor of ${node}`), raft: ["partition 1,2|3|4|5"], "2pc": ["crash 3"] };
    for (const [show, faults] of Object.entries(cases)) {
      await browser.go(linkTo(`show=${show}`, [...faults.map((fault) => `800ms ${fault}`), "810ms ask 2 put colour blue"], "810ms"));
      for (let milliseconds = 880; milliseconds < 1700; milliseconds += 70) {
        assert.match(await browser.value(`${goTo(milliseconds)}, ${textOf(".news")}`), /^The write waits\. (?!.*record)/, `${show} at ${milliseconds}`);
      }
    }
  },

  async "the menu says that a node without its disk has no vote, also at its next death"(browser) {
    for (const show of protocols) {
      await browser.go(page(`show=${show}&${calm}`));
      await browser.value("page.pace.advance = () => 0");
      for (const [title, promise, hasVote] of [["Kill it", /continues/, true], ["Kill it and erase its disk", /no vote/, false], ["Kill it", /no vote/, false]]) {
        await chooseInMenu(browser, show, 2, title);
        await browser.click(nodeOf(show, 2));
        assert.match(await browser.value(textOf("#menu small")), promise, show);
        await browser.click("#menu button");
        const nodes = await browser.value(`page.session.goTo(page.session.shown + 1000000), ${drawnNodes}`);
        assert.equal(nodes[1].words !== "no vote", hasVote, `${show}: ${title}`);
      }
    }
  },

  async "the keyboard moves through Setup, and Escape or leaving closes it"(browser) {
    const state = "[document.getElementById('setup').open, document.activeElement.id || document.activeElement.localName, page.session.setup.nodes]";
    await browser.value("document.querySelector('#setup summary').focus()");
    for (const [keys, expected] of [
      [["Enter", "Tab", "ArrowDown", "ArrowDown"], [true, "nodes", 7]],
      [["Escape"], [false, "summary", 7]],
      [["Enter", ...Array(4).fill("Tab"), "Enter"], [false, "summary", 7]],
    ]) {
      for (const key of keys) {
        await browser.press(key);
      }
      assert.deepEqual(await browser.value(state), expected, String(keys));
    }
    for (const key of ["Enter", ...Array(5).fill("Tab")]) {
      await browser.press(key);
    }
    assert.equal((await browser.value(state))[0], false);
  },

  async "on a phone an operation's line and the caption are whole"(browser) {
    const asks = ["810ms ask 2 put colour blue", `820ms ask 1 put temperature ${"very-warm".repeat(20)}`];
    const clipped = `[...document.querySelectorAll(".answers span, .answers li, .news")]
      .filter((found) => found.scrollWidth > found.clientWidth || found.scrollHeight > found.clientHeight + 1).map((found) => found.textContent)`;
    for (const width of [320, 390]) {
      await browser.resize(width, 720);
      await browser.go(linkTo("show=all", ["800ms crash 3", "801ms crash 4", "802ms crash 5", ...asks], "1500ms"));
      assert.deepEqual(await browser.value(`page.show(), ${clipped}`), [], String(width));
      assert.deepEqual((await browser.value(textsOf("#stage-raft .answers [title]"))).map((text) => text.slice(-9)), ["at node 1", "at node 2"]);
    }
  },

  async "a node that restarts has all its roles again, and the menu can kill them once more"(browser) {
    for (const title of ["Kill its acceptor", "Kill it", "Start it again"]) {
      await chooseInMenu(browser, "paxos", 2, title);
    }
    assert.deepEqual(await deadRoles(browser, "paxos", 2), [[], "node 2"]);
    await chooseInMenu(browser, "paxos", 2, "Kill its acceptor");
    assert.deepEqual(await deadRoles(browser, "paxos", 2), [["✗ acceptor"], "node 2, acceptor down"]);
    await chooseInMenu(browser, "paxos", 2, "Restart its acceptor");
    assert.deepEqual(await deadRoles(browser, "paxos", 2), [[], "node 2"]);
  },

  async "the keyboard kills a role, and the focus returns to the node that names it"(browser) {
    await browser.value(`document.querySelector("${nodeOf("paxos", 3)}").focus()`);
    for (const key of ["Enter", ...Array(5).fill("Tab"), "Enter"]) {
      await browser.press(key);
    }
    await browser.until("document.activeElement.getAttribute('aria-label') === 'node 3, acceptor down'");
  },

  async "the details show which roles are down, also those that a link has killed"(browser) {
    await browser.go(page("show=paxos&do=at+800ms+kill+all+of+1&do=at+800ms+kill+acceptor+of+2&look=900ms"));
    const dead = `page.show(), [...document.querySelectorAll(".nodes tbody tr")].map((row) => [...row.querySelectorAll(".is-dead")].map((cell) => document.querySelectorAll(".nodes th")[cell.cellIndex].textContent))`;
    assert.deepEqual(await browser.value(dead), [["Proposer", "Acceptor", "Learner’s store"], ["Acceptor"], [], [], []]);
    await chooseInMenu(browser, "paxos", 1, "Restart its learner");
    assert.deepEqual(await deadRoles(browser, "paxos", 1), [["✗ acceptor"], "node 1"]);
  },

  async "Paxos has its own words, and the ballots of its logs"(browser) {
    await browser.go(page("story=duel"));
    const { texts, logged } = await browser.value(`(() => {
      const { recording } = page.session.runs.paxos;
      const texts = [];
      for (const { t } of recording.talk) {
        page.session.goTo(t);
        page.show();
        texts.push([...document.querySelectorAll("#stage-paxos :is(text, .news, th, td, summary, pre)")].map((found) => found.textContent).join("\\n"));
      }
      return { texts, logged: recording.logged("event=prepare").map(({ ballot }) => ballot) };
    })()`);
    const shown = texts.join("\n").replace(/[\d.]+ ms/g, "");
    assert.deepEqual(new Set(shown.match(/\d+(\.\d+)+/g)), new Set([...logged, "0.0.0"]));
    assert.doesNotMatch(shown, /"round"/);
    const legend = await browser.value("document.getElementById('legend').innerText");
    assert.doesNotMatch(shown + legend, /follower|candidate|\bterm\b|commit|election|final/i);
    assert.match(legend, /ROUND\.NODE\.BOOT/);
    for (const words of [/^proposer$/m, /^acceptor$/m, /^Acceptor \d refuses proposer \d: it has promised \d+\.\d\.1\.$/m, /"promised": "3\.5\.1"/]) {
      assert.match(shown, words);
    }
  },

  async "a click cuts a line, for all protocols, and another heals it"(browser) {
    const cut = () => browser.value(`${frame}.then(() => document.querySelectorAll('.link.is-cut').length)`);
    await browser.click("#stage-2pc .link");
    assert.equal(await cut(), 3);
    await browser.click("#stage-raft .link");
    assert.equal(await cut(), 0);
  },

  async "time goes back, and acting there begins another branch"(browser) {
    const picture = "page.show(), document.querySelector('#stage-raft svg').textContent";
    await browser.value(`page.act('ask 1 put colour blue'), ${goTo(1500)}, page.act('crash 2'), ${goTo(1200)}`);
    const before = await browser.value(picture);
    await browser.value(`page.act('ask 3 put colour red'), ${goTo(1400)}`);
    assert.notEqual(await browser.value(picture), before);
    assert.equal(await browser.value("page.session.actions.map(({ what }) => what).join('; ')"), "ask 1 put colour blue; ask 3 put colour red");
    assert.deepEqual(await browser.value("[...document.getElementById('branch').options].map(({ text }) => text)"), ["first run", "1200 ms: put colour = red at node 3"]);
    await browser.value(`page.session.choose(0), ${goTo(1200)}`);
    assert.equal(await browser.value(picture), before);
  },

  async "one can step from message to message, both ways"(browser) {
    await browser.value(`page.act('ask 1 put colour blue'), ${goTo(900)}`);
    const times = [];
    for (const button of ["back", "back", "step", "step"]) {
      await browser.click(`#${button}`);
      times.push(await browser.value("page.session.shown"));
    }
    const [one, two, three, four] = times;
    assert.ok(two < one && one === three && one < four, String(times));
  },

  async "the address is the run: the same events at the same times"(browser) {
    await browser.value(`page.act('ask 1 put colour blue'), ${goTo(900)}, page.toggle('crash 2'), ${goTo(1100)}, page.toggle('crash 2'), ${goTo(1300)}, page.toggle('cut 1 2'), page.playing = false`);
    const run = "JSON.stringify([page.session.shown, Object.values(page.session.runs).map(({ module, recording }) => [module.fingerprint(), recording.messages.length])])";
    const before = await browser.value(run);
    await browser.go(await browser.value("location.href"));
    assert.equal(await browser.value(run), before);
  },

  async "the simulators play the same run: their fingerprints are the page's"(browser) {
    for (const setup of ["", "paxos=--leader+none&seed=7&nodes=4", "paxos=--acceptor+diskless&traffic=some"]) {
      await browser.go(page(`${setup}&do=at+800ms+ask+2+put+colour+blue&do=at+850ms+for+100ms+crash+1&do=at+1s+cut+1+3&look=1.4s`));
      await assertSameInSimulators(browser);
    }
  },

  async "a run that breaks a rule breaks it natively at the same time"(browser) {
    const folder = mkdtempSync(join(tmpdir(), "playground-"));
    try {
      await browser.value(`page.tell(stories.at(-1)), ${goTo(1200)}, page.showAsText()`);
      const { t, invariant } = await browser.value("page.session.brokenAt('paxos')");
      writeFileSync(join(folder, "run.scn"), await browser.value("document.getElementById('scenario').textContent"));
      const [program, ...flags] = (await browser.value("document.getElementById('commands').textContent")).split(" ");
      const { stdout, stderr } = spawnSync(resolve(program), flags, { cwd: folder, encoding: "utf8" });
      assert.match(stdout + stderr, new RegExp(`broken: ${invariant}\\s.* at ${(t / 1e6).toFixed(6)} s`, "s"));
    } finally {
      rmSync(folder, { recursive: true });
    }
  },

  async "text from an address stays text, and a run that cannot be played is reported"(browser) {
    const evil = encodeURIComponent("at 800ms ask 2 put <img/src=x> <b>blue</b>");
    await browser.go(page(`do=${evil}&do=nonsense&seed=-3&nodes=99&show=%3Cscript%3E&do=at+900ms+explode+2&look=1s`));
    assert.equal(await browser.value("document.querySelectorAll('.stage img, .stage b').length"), 0);
    assert.match(await browser.value("document.getElementById('trouble').textContent"), /^This link cannot be played/);
    assert.deepEqual(await browser.value("[page.session.setup.seed, page.session.setup.nodes, page.session.setup.show]"), [2, 5, "all"]);
  },

  async "every story is told to its end, and comes out as it says"(browser) {
    const ends = {
      "Raft: three nodes": { raft: [] },
      "An ordinary write": { "2pc": ["gave up", "All must promise, and node 3 cannot. It may have happened or not.", "done"], paxos: ["done", "done"], raft: ["done", "done"] },
      "Two-phase commit: the coordinator": { "2pc": ["nothing there", "done"] },
      "Paxos: a node dies": { paxos: ["“red”", "done", "done"] },
      "Paxos: two proposers": { paxos: ["done", "done", "nothing there"] },
      "Raft: the leader": { raft: ["done", "aborted", "Nothing has changed."] },
      "Raft’s figure 8": { raft: [5, 1].map((node) => `Node ${node} was down, and has lost this request.`) },
      "Paxos without": { paxos: ["done"] },
    };
    assert.equal(await browser.value("stories.length"), Object.keys(ends).length);
    for (const [i, [begin, answers]] of Object.entries(ends).entries()) {
      await browser.value(`page.tell(stories[${i}]), page.pace.advance = () => 20000`); // microseconds a frame
      const { title, parts } = await browser.value(`stories[${i}]`);
      assert.ok(title.startsWith(begin), title);
      for (const part of parts) {
        assert.ok((await browser.value("document.querySelector('#tale p').textContent")) === part[1], title);
        await browser.click("#tale .main");
        await browser.until("!page.playing");
      }
      assert.match(await browser.value("document.querySelector('#tale p').textContent"), / Now try to break it: /);
      for (const [protocol, expected] of Object.entries(answers)) {
        const shown = (await browser.value(answersOf(protocol))).filter((text) => !text.startsWith("waits"));
        assert.deepEqual(shown, expected, title);
      }
      assert.equal(await browser.value("document.querySelectorAll('.is-broken').length"), begin === "Paxos without" ? 1 : 0, title);
    }
  },

  async "a new visitor sees three nodes, whose timers run down until one leads"(browser) {
    await browser.go(page());
    assert.equal(await browser.value("document.querySelectorAll('#stage-raft .node').length"), 3);
    const timers = (milliseconds) =>
      browser.value(`${goTo(milliseconds)}, [...document.querySelectorAll("#stage-raft .timer")].map((ring) => parseFloat(ring.getAttribute("stroke-dasharray")))`);
    const [early, later, elected] = [await timers(100), await timers(200), await timers(700)];
    assert.ok(later.every((left, i) => left > 0 && left < early[i]), `${early}; ${later}`);
    assert.equal(elected.filter((left) => left === 0).length, 1);
    await browser.click("#tale .main");
    assert.equal(await browser.value("location.hash"), "#story=election");
  },

  async "a link names a story, and a second click on Continue skips to the next text"(browser) {
    const place = "document.querySelector('#tale h2').textContent";
    await browser.go(page("story=figure-8"));
    await browser.value("page.pace.advance = () => 0");
    assert.match(await browser.value(place), /figure 8.*1 of 8$/);
    await browser.click("#tale .main");
    await browser.until("document.querySelector('#tale .main').textContent === 'Continueskips ahead'");
    await browser.click("#tale .main");
    assert.match(await browser.value(place), /2 of 8$/);
    await browser.go(await browser.value("page.link"));
    assert.match(await browser.value(place), /figure 8.*2 of 8$/);
    await browser.go(page("story=figure-9"));
    assert.match(await browser.value("document.getElementById('trouble').textContent"), /^There is no story “figure-9”. There are: election, /);
  },

  async "a typed key and value come back from the address as they were, and stay text"(browser) {
    const [key, value] = ['größe #1 <b>', ' <img src=x> "100%" '];
    await browser.value(`document.getElementById("key").value = ${JSON.stringify(key)}, document.getElementById("value").value = ${JSON.stringify(value)}`);
    await browser.click("button[value=put]");
    await browser.value(goTo(1000));
    await browser.click("button[value=get]");
    await browser.go(`${await browser.value("location.href")}&show=raft`);
    await browser.value(goTo(1300));
    assert.deepEqual(await browser.value(answersOf("raft")), [`“${value}”`, "done"]);
    assert.equal(await browser.value("document.querySelectorAll('.stage img, .stage :is(td, span, text) b').length"), 0);
  },

  async "partitions and faults of a role are drawn, and a click ends them"(browser) {
    const count = (selector) => browser.value(`page.playing = false, page.show(), document.querySelectorAll("${selector}").length`);
    await browser.go(page("show=raft&do=at+800ms+partition+1|2,3,4,5&do=at+760ms+ask+leader+get+colour&do=at+810ms+crash+leader&look=820ms"));
    assert.deepEqual([await count(".link.is-cut"), await count(".node.is-down"), await count(".answers .is-good")], [4, 1, 1]);
    await browser.click(".link.is-cut");
    await browser.click(".node.is-down");
    await browser.click("#menu button");
    assert.deepEqual([await count(".link.is-cut"), await count(".node.is-down")], [0, 0]);
  },

  async "under load no rule breaks, and the shapes of messages are used again"(browser) {
    await browser.go(page("traffic=much&look=1s"));
    const play = Array.from({ length: 100 }, (_, i) => goTo(1000 + 17 * i)).join(", ");
    const shapes = "document.querySelectorAll('.messages g').length";
    await browser.value(play);
    const drawn = await browser.value(`${play}, ${shapes}`);
    assert.ok(drawn > 0);
    assert.equal(await browser.value(`${play}, ${shapes}`), drawn);
    assert.equal(await browser.value("document.querySelectorAll('.is-broken').length"), 0);
  },

  async "the duel shows each proposer's ballot at its stops"(browser) {
    await browser.go(page("story=duel"));
    const shown = [];
    for (let stop = 2; stop <= 4; stop++) {
      await continueStory(browser);
      const nodes = await browser.value(drawnNodes);
      shown.push([nodes[0], nodes[4]].map(({ words, cells }) => `${words}: ${cells[1].replace(/ballot.*/, "")}`));
    }
    assert.deepEqual(shown, [
      ["proposer 3.1.1: prepares", "proposer 3.5.1: prepares"],
      ["proposer 4.1.1: prepares", "proposer 3.5.1: old leader"],
      ["proposer 8.1.1: gave up", "proposer 9.5.1: prepares"],
    ]);
  },

  async "in every story the picture shows the roles that a sentence names, and the caption names no dead node"(browser) {
    let compared = 0;
    for (const [i, { name, parts }] of (await browser.value("stories")).entries()) {
      const times = await browser.value(`page.tell(stories[${i}]), [page.tale.from, ...page.tale.stops]`);
      for (const [part, [, text]] of parts.entries()) {
        const frames = await browser.value(`page.session.runs[page.names.at(-1)].recording.states.flat().map(({ t }) => t)
          .filter((t) => t > ${times[part]} && t < ${times[part + 1]}).concat(${times[part]}, ${times[part + 1]})
          .map((t) => (page.session.goTo(t), { nodes: ${drawnNodes}, caption: [...document.querySelectorAll(".news")].at(-1).textContent }))`);
        for (const [role, number] of rolesNamedIn(text)) {
          compared++;
          assert.ok(frames.some(({ nodes }) => isDrawnAs(role, nodes[number - 1])), `${name}, part ${part + 1}: ${role} ${number}`);
        }
        for (const { nodes, caption } of frames) {
          const named = [...caption.matchAll(/(?:node|proposer|acceptor|learner) (\d)/gi)].map(([, number]) => nodes[number - 1]);
          assert.ok(named.every(({ words }) => words !== "down"), `${name}, part ${part + 1}: ${caption}`);
        }
      }
    }
    assert.ok(compared > 30, String(compared));
  },

  async "a proposer that was cut off follows the leader again"(browser) {
    await browser.go(linkTo(`${three}&show=paxos`, ["800ms for 1s cut 1 3", "801ms for 1s cut 2 3", "810ms ask 3 put colour blue"], "4s"));
    const [leader, , healed] = await browser.value(drawnNodes);
    assert.deepEqual([healed.words, healed.cells[1]], [leader.words.replace("proposer", "acceptor"), "does not lead"]);
    assert.doesNotMatch(healed.look, /preparing/);
  },

  async "the caption and the picture name the real leader while the old one is paused"(browser) {
    for (const [show, name] of [["paxos", "Proposer"], ["raft", "Node"]]) {
      for (const seed of [2, 3, 4]) {
        await browser.go(linkTo(`nodes=3&seed=${seed}&show=${show}`, ["1200ms pause leader"], "1190ms"));
        const leaders = async (milliseconds) => (await browser.value(`${goTo(milliseconds)}, ${drawnNodes}`)).flatMap(({ look }, i) => (look.includes("is-leader") ? [i + 1] : []));
        const [old] = await leaders(1210);
        assert.equal(await browser.value(textOf(".news")), `${name} ${old} led, but it is paused.`);
        const [next, ...others] = await leaders(3000);
        assert.deepEqual([next === old, others], [false, []]);
        assert.equal(await browser.value(textOf(".news")), `${name} ${next} leads, and sends heartbeats.`);
      }
    }
  },

  async "the reason why an operation waits stays in view after it has failed"(browser) {
    const cases = [
      ["2pc", "crash 3", 1, "All must promise, and node 3 cannot."],
      ["2pc", "cut 1 2", 1, "Node 1 cannot reach node 2, which decides about this key."],
      ["2pc", "for 1750ms cut 1 2", 1, "Node 1 cannot reach node 2, which decides about this key."],
      ["2pc", "cut 1 2", 3, "All must promise, and node 1 cannot reach node 2."],
      ["paxos", "cut 1 2", 2, "Node 2 cannot reach proposer 1, which leads."],
      ["raft", "cut 1 3", 1, "Node 1 cannot reach node 3, which leads."],
    ];
    await browser.resize(1366, 657);
    for (const [protocol, fault, node, reason] of cases) {
      await browser.go(linkTo(three, [`800ms ${fault}`, `810ms ask ${node} put colour blue`], "1500ms"));
      assert.equal((await browser.value(`page.show(), ${answersOf(protocol)}`))[1], reason);
      assert.deepEqual(await browser.value(`${goTo(3500)}, ${answersOf(protocol)}`), ["gave up", `${reason} It may have happened or not.`]);
      await assertInView(browser, [`#stage-${protocol} .answers li:nth-child(2)`], fault);
    }
  },

  async "a link that is copied in the past has the later actions too"(browser) {
    await browser.value(`page.act("ask 1 put colour blue"), ${goTo(900)}, page.toggle("crash 2"), ${goTo(1000)}, page.act("ask 1 put colour red"), ${goTo(1200)}`);
    await browser.value(`page.toggle("crash 2"), ${goTo(1500)}`);
    const before = await browser.value(fingerprints);
    await browser.value(`document.getElementById("slider").value = 500000, document.getElementById("slider").dispatchEvent(new Event("input"))`);
    await browser.click("#share summary");
    await browser.click("#copy");
    await browser.go(await browser.value("location.href"));
    assert.deepEqual(await browser.value(`page.show(), [page.session.shown, document.getElementById("slider").max]`), [500_000, "1200001"]);
    assert.deepEqual(await browser.value(`${goTo(1500)}, ${fingerprints}`), before);
  },

  async "the address follows the chosen tab and branch"(browser) {
    await browser.value(`${goTo(900)}, page.act("crash 1"), ${goTo(800)}, page.act("crash 2"), page.playing = false, page.show()`);
    await browser.choose("#branch", "first run");
    assert.match(await browser.value("location.hash"), /crash\+1/);
    await browser.click("#show [value=raft]");
    assert.match(await browser.value("location.hash"), /show=raft/);
  },

  async "crash vectors survive the same faults that break the story without a disk"(browser) {
    await browser.go(page("story=no-disk&look=1200ms"));
    const faults = await browser.value("page.session.timedActions.map(({ what }) => what)");
    await browser.choose("#paxos", "no disk, crash vectors");
    assert.ok(await browser.value("page.playing && page.session.shown < page.session.timedActions[0].at"));
    assert.deepEqual(await browser.value(`${goTo(1200)}, page.session.timedActions.map(({ what }) => what)`), faults);
    assert.deepEqual(await browser.value(`[${answersOf("paxos")}, ${textOf("#rules")}]`), [["done", "done"], "✓ no rule is broken"]);
    assert.match(await browser.value(textOf("#tale p")), /Some lines stay cut/);
    assert.match(await browser.value(`${goTo(2000)}, ${textOf(".news")}`), /^The nodes differ, and lines are still cut/);
    await browser.choose("#paxos", "no disk, no leader: unsafe");
    assert.match(await browser.value(`${goTo(1200)}, ${textOf("#rules")}`), /a rule is broken$/);
  },

  async "an action that is ignored says why"(browser) {
    await browser.go(page("story=no-disk&look=1200ms"));
    const link = await browser.value("page.link");
    await browser.click("button[value=put]");
    assert.match(await browser.value(textOf("#trouble")), /^A rule is broken, so this run has ended/);
    assert.equal(await browser.value("page.link"), link);
    await browser.click("#show [value=all]");
    await browser.click("button[value=put]");
    assert.match(await browser.value(textOf("#trouble")), /^Paxos ignores this action/);
    await browser.value("Object.defineProperty(page.session, 'last', { value: page.session.shown }), page.playing = false");
    await browser.click("button[value=put]");
    assert.match(await browser.value(textOf("#trouble")), /^This run is at its end, and takes no more actions/);
  },

  async "in figure 8 the dead node's red entry stays visible until it is replaced"(browser) {
    await browser.go(page("story=figure-8"));
    const hasRed = [];
    for (let stop = 2; stop <= 8; stop++) {
      await continueStory(browser);
      const { log, cells } = (await browser.value(drawnNodes))[4];
      assert.equal(cells[2].includes("colour = red"), log.includes("colour = red"));
      assert.equal((await browser.value(storesOf("raft")))[4] === "log: colour = red", log.includes("colour = red"));
      hasRed.push(log.includes("colour = red"));
    }
    assert.deepEqual(hasRed, [false, false, true, true, true, true, false]);
  },

  async "a dead node's log has only what its disk has kept"(browser) {
    const writes = ["800ms ask 2 put colour blue", "900ms disk 2 slow factor=400", "910ms ask 1 put colour red"];
    const colours = async (look) => (await browser.value(`${goTo(look)}, ${drawnNodes}`))[1].log.join().match(/blue|red/g) ?? [];
    for (const show of ["paxos", "raft"]) {
      await browser.go(linkTo(`${three}&show=${show}`, [...writes, "1s crash 2"], "1s"));
      assert.deepEqual([(await colours(999)).at(-1), (await colours(1100)).at(-1)], ["red", "blue"], show);
      await browser.go(linkTo(`${three}&show=${show}`, [...writes, "1s crash 2 disk=wiped"], "1s"));
      assert.deepEqual(await colours(1100), [], show);
    }
    await browser.go(linkTo(`${three}&show=paxos&paxos=--acceptor+diskless`, [writes[0], "1s crash 2"], "1s"));
    assert.deepEqual(await colours(1100), []);
  },

  async "in small windows a story's text, picture and button share the screen at every stop"(browser) {
    for (const [width, height] of [[390, 720], [360, 560], [844, 390], [768, 900], [1366, 657]]) {
      await browser.resize(width, height);
      await browser.go(page("story=election"));
      for (const { name, title, number, parts } of await browser.value("stories")) {
        await browser.choose("#story", `${number}. ${title}`);
        for (let stop = 1; stop <= parts.length + 1; stop++) {
          const button = (await browser.value("document.querySelector('#tale .main').hidden")) ? [] : ["#tale .main"];
          await browser.value("page.show()");
          await assertInView(browser, ["#tale p", ...button, ".stage > svg"], `${name}, stop ${stop}, at ${width} × ${height}`);
          await (stop <= parts.length && continueStory(browser));
        }
      }
    }
  },

  async "on a phone Put shares the screen with the picture and its answer"(browser) {
    await browser.resize(390, 720);
    for (const link of ["story=duel", "story=figure-8", "story=dead-node", `show=2pc&${calm}`]) {
      await browser.go(page(link));
      await browser.click("button[value=put]");
      await browser.value(`${goTo(1500)}, document.getElementById("ask").scrollIntoView({ block: "end" })`);
      await assertInView(browser, [".stage > svg", ".answers li", "button[value=put]"], link);
    }
  },

  async "an error stands at the key's field, covers no control, and can be closed"(browser) {
    for (const [width, height] of [[1366, 657], [390, 720]]) {
      await browser.resize(width, height);
      await browser.go(page(calm));
      await browser.value(`document.getElementById("key").value = ""`);
      for (const close of [() => browser.click("#trouble button"), () => browser.send("Input.insertText", { text: "k" })]) {
        await browser.click("button[value=put]");
        await assertInView(browser, ["#trouble", "#key", "button[value=put]", "#play", "#slider", "#pace"], width);
        const [message, field] = await browser.value(`[${boxOf("#trouble")}, ${boxOf("#key")}]`);
        assert.ok(field.top - message.bottom < 12 && Math.abs(field.left - message.left) < 12, JSON.stringify([message, field]));
        await close();
        assert.equal(await browser.value("document.getElementById('trouble').hidden"), true);
      }
    }
  },

  async "the table of the nodes fits its card, with many and long keys"(browser) {
    const keys = ["colour", "temperature", "neighbourhood", "W".repeat(40)];
    const writes = keys.map((key, i) => `${800 + 100 * i}ms ask 1 put ${key} ${"deep-blue".repeat(i + 1)}`);
    for (const show of protocols) {
      await browser.go(linkTo(`show=${show}`, [...writes, "1300ms crash 3", "1300ms pause leader"], "2500ms"));
      for (const width of [1280, 1024, 768, 390]) {
        await browser.resize(width, 800);
        const [table, card] = await browser.value(`${frame}.then(() => [${boxOf(".nodes")}, document.querySelector(".nodes").closest(".stage, #below").getBoundingClientRect().toJSON()])`);
        assert.ok(table.width > 0 && table.right < card.right && card.right <= width, `${show} at ${width}: ${table.right}, ${card.right}`);
      }
    }
  },

  async "a click on a cut's cross heals that link, whatever is drawn over it"(browser) {
    for (const nodes of [3, 4, 5, 6, 7]) {
      const numbers = Array.from({ length: nodes }, (_, i) => i + 1);
      const cuts = numbers.flatMap((one) => numbers.slice(one).map((other) => `cut ${one} ${other}`));
      const asks = numbers.map((node) => `910ms ask ${node} put colour red`);
      await browser.go(linkTo(`show=raft&nodes=${nodes}`, ["800ms ask 1 put temperature very-warm-indeed", ...cuts.map((cut) => `900ms ${cut}`), ...asks], "1s"));
      await browser.value("page.pace.advance = () => 0, page.show()");
      assert.equal(await browser.value("document.querySelectorAll('line.ask').length"), nodes);
      for (const [i, cut] of cuts.entries()) {
        await browser.click(`.link:nth-child(${i + 1}) .cut`);
        assert.deepEqual(await browser.value(`page.show(), page.session.faultsAt("raft").map(({ what }) => what)`), cuts.slice(i + 1), `${nodes} nodes, ${cut}`);
      }
    }
  },

  async "the client's moving line takes no clicks"(browser) {
    await browser.go(linkTo(`${three}&show=2pc`, ["800ms cut 2 3", "810ms ask 1 put colour blue"], "1s"));
    const hits = `(page.show(), Array.from({ length: 50 }, (_, i) => {
      const { x, y, width, height } = ${boxOf("line.ask")};
      return document.elementFromPoint(x + width / 2, y + (height * i) / 50).matches("line.ask");
    }))`;
    assert.ok(!(await browser.value(hits)).includes(true));
  },

  async "on a phone nothing is wider than the screen"(browser) {
    await browser.send("Emulation.setDeviceMetricsOverride", { width: 375, height: 740, deviceScaleFactor: 2, mobile: true });
    for (const show of ["all", "paxos", "raft"]) {
      await browser.go(page(`show=${show}&do=at+800ms+ask+2+put+colour+blue&look=1s`));
      assert.equal(await browser.value("document.documentElement.scrollWidth"), 375, show);
    }
  },
};

let passed = 0;
let failed = 0;
for (const [name, test] of Object.entries(tests).filter(([title]) => title.includes(process.argv[2] ?? ""))) {
  const browser = await Browser.open(page(calm));
  try {
    await test(browser);
    assert.deepEqual(browser.errors, [], "the console has errors");
    passed++;
    console.log(`ok ${name}`);
  } catch (error) {
    failed++;
    console.log(`not ok ${name}\n${error.stack}`);
  } finally {
    await browser.close();
  }
}
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed > 0 ? 1 : 0;

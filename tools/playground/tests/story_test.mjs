// Plays the page's stories and links without a browser: `make playground_test`. With an argument, only the tests with
// this text in their names. The last line is `N passed, N failed`.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";

import { module, scripts } from "./page_scripts.mjs";
import { claims } from "./story_claims.mjs";
import { StoryPart } from "./story_part.mjs";

const { Session, stories, runOf, stopsOf, linkText, readLink, readAction, operationText, operationsAt, scenarioText, setupAtFirst, setupOfLinks, usualAnswer, whyBlocked } = scripts;

const sentencesOf = (text) => text.split(/(?<=[.?!])\s+/);

function play(story, change = {}) {
  const { setup, actions, end } = runOf(story);
  const session = new Session(module, { ...setup, ...change }, actions, end);
  assert.equal(session.refused, undefined);
  return session;
}

/** The sentences that are not true, each with the reason. */
function falseSentences(story, session) {
  const { from, stops } = stopsOf(story, session);
  const times = [from, ...stops, session.end];
  const texts = [...story.parts.map(([, text]) => text), `${story.end} ${story.task}`];
  assert.deepEqual(texts.flatMap(sentencesOf), Object.keys(claims[story.name]), "each sentence has its assertion");
  return texts.flatMap((text, i) =>
    sentencesOf(text).flatMap((sentence) => {
      try {
        claims[story.name][sentence](new StoryPart(session, times[i], times[i + 1]));
        return [];
      } catch (error) {
        return [`${sentence}: ${error.message}`];
      }
    }),
  );
}

/** Fails unless the simulators of the shown protocols play the session's run. */
function assertSameNatively(session) {
  const folder = mkdtempSync(join(tmpdir(), "playground-"));
  try {
    writeFileSync(join(folder, "run.scn"), scenarioText(session.setup, session.actions, session.end));
    for (const name of session.names) {
      const { program, recording, module: run } = session.runs[name];
      const [file, ...flags] = `${program} --seed ${session.setup.seed} --scenario run.scn`.split(" ");
      const { stdout, stderr, error } = spawnSync(resolve("build/bin", file), flags, { cwd: folder, encoding: "utf8" });
      assert.ifError(error);
      const expected = recording.broken ? `broken: ${recording.broken.invariant}` : `fingerprint=${run.fingerprint()}`;
      assert.ok((stdout + stderr).includes(expected), `${program}: ${stdout}${stderr}`);
    }
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** The run that a link to these actions opens. */
function throughLink(setup, actions, look) {
  const link = readLink(new URL(`file:///page#${linkText(setup, actions, look)}`).hash.slice(1));
  assert.deepEqual([link.setup, link.actions, link.look, link.leftOut], [setup, actions, look, []]);
  const session = new Session(module, link.setup, link.actions, link.look);
  assert.equal(session.refused, undefined);
  return session;
}

const five = { ...setupAtFirst, nodes: 5 };

const tests = {
  ...Object.fromEntries(
    stories.map((story) => [
      `each sentence of the story ${story.name} is true, and the simulator plays the same run`,
      () => {
        const session = play(story);
        assert.deepEqual(falseSentences(story, session), []);
        assertSameNatively(session);
      },
    ]),
  ),

  "the page explains each message under its name in the phase's catalogue"() {
    const read = (path) => readFileSync(new URL(path, import.meta.url), "utf8");
    const explanations = read("../page/protocols.js").match(/^ {4}sentence\(.*?^ {4}\},/gms);
    for (const [i, phase] of ["phase3_2pc", "phase4_paxos", "phase5_raft"].entries()) {
      const catalogue = read(`../../../${phase}/catalogue/labels.h`);
      for (const name of explanations[i].match(/(?<=^ +)\w+(?=: )/gm)) {
        assert.ok(catalogue.includes(`{"${name}",`), `${phase} has no message ${name}`);
      }
    }
  },

  // The other stories show races, such as that of the timers. There the seed is part of the story.
  "stories whose faults force the outcome are true with other delays too"() {
    for (const story of stories.filter(({ name }) => ["coordinator-dies", "leader-cut-off", "figure-8", "no-disk"].includes(name))) {
      for (let seed = 10; seed < 14; seed++) {
        assert.deepEqual(falseSentences(story, play(story, { seed })), [], `${story.name}, seed ${seed}`);
      }
    }
  },

  "acting within a story keeps its past, and a link holds the new run"() {
    const story = stories.find(({ name }) => name === "figure-8");
    const session = play(story);
    const t = stopsOf(story, session).stops[3];
    const past = () => session.runs.raft.recording.messages.filter((message) => message.t <= t);
    const before = past();
    session.goTo(t);
    session.act("pause 3");
    assert.deepEqual(past(), before);
    assert.equal(throughLink(session.setup, session.actions, session.end).runs.raft.module.fingerprint(), session.runs.raft.module.fingerprint());
  },

  "any key and value survives a link, the simulator, and the way back to the client"() {
    const texts = ["deep blue", " a  b ", '"blue"', 'a "b', "#1", "100%20", "a+b&c=d", "a\nend 1s", "\r\t\0\x7f", "größe", "色 🎨", "\u0085\u00a0\u2028\ufeff", "a\\n", "\\", "quoted", "ask", "<b>", "__proto__"];
    for (const [key, value] of [...texts.map((text) => [text, text]), ["empty", ""], ["k".repeat(250), "\x01".repeat(4096)]]) {
      const lines = [`at 800ms ${operationText({ node: 1, verb: "put", key, value })}`, `at 1s ${operationText({ node: 2, verb: "get", key })}`];
      const session = throughLink(setupAtFirst, lines.map(readAction), 1_200_000);
      for (const { recording } of Object.values(session.runs)) {
        assert.equal(operationsAt(session, recording, session.end)[1].answer.value, value);
        assert.deepEqual(Object.entries(recording.state(3, session.end).store), [[key, value]]);
      }
      assertSameNatively(session);
    }
  },

  "every fault of a scenario survives a link"() {
    const faults = [
      "crash leader", "crash 2 point=after_write disk=rot", "pause any", "clock 1 rate=150% jump=20ms", "cut 1 2", "cut leader to 2",
      "partition 1,2|3,4,5 healing=50ms", "partition bridge of 3", "slow 1 2 delay=30ms per_kib=1ms", "storm loss=5.5% delay=1ms..20ms",
      "disk 1 slow factor=3", "disk 2 hung", "disk 3 full", "kill acceptor of 2",
    ];
    const times = ["800ms", "800ms for 100ms", "800ms for 0s", "0s when event=start +800ms for 1ms", "800ms until event=crash then node=1 event=start +1ms", "1000s"];
    faults.forEach((fault, i) => assertSameNatively(throughLink(five, [readAction(`at ${times[i % times.length]} ${fault}`)], 1_200_000)));
  },

  "a link plays the faults that need the replicas' stores as the simulators do"() {
    for (const fault of ["burst 2 reads=5", "damage 2"]) {
      const actions = ["at 700ms ask 1 put ailing value", `at 900ms ${fault}`].map(readAction);
      assertSameNatively(throughLink(setupAtFirst, actions, 950_000));
    }
  },

  "in figure 8 each write that waits says why, at every stop"() {
    const story = stories.find(({ name }) => name === "figure-8");
    const session = play(story);
    const reasonsAt = (t) =>
      operationsAt(session, session.runs.raft.recording, t)
        .filter(({ answer, at }) => !answer && t - at >= usualAnswer)
        .map((operation) => whyBlocked(session, "raft", operation, t));
    const reasons = stopsOf(story, session).stops.map(reasonsAt);
    assert.ok(reasons.flat().every(Boolean), JSON.stringify(reasons));
    assert.equal(reasons.at(-1).at(-1), "Node 5 was down, and has lost this request.");
  },

  "an operation that waits for an election says so"() {
    for (const [show, name] of [["paxos", "proposer"], ["raft", "node"]]) {
      for (const [fault, reason] of [["crash", `^No ${name} leads yet`], ["pause", `^The leader, ${name} \\d, is paused`]]) {
        const session = throughLink({ ...setupOfLinks, show }, [`at 800ms ${fault} leader`, "at 801ms ask 2 put colour blue"].map(readAction), 865_000);
        const [operation] = operationsAt(session, session.runs[show].recording, session.end);
        assert.match(whyBlocked(session, show, operation, session.end), new RegExp(reason));
      }
    }
  },

  "an operation that waits for a dead role names it"() {
    const kills = (role, nodes) => nodes.map((node) => `kill ${role} of ${node}`);
    const cases = [
      ["2pc", "", kills("coordinator", [2]), "Coordinator 2 is down, so node 2 takes no writes."],
      ["2pc", "", kills("coordinator", [4]), "Coordinator 4 is down, and decides about this key."],
      ["2pc", "", kills("coordinator", [3]), "ok"],
      ["2pc", "", kills("participant", [2]), "Participant 2 is down, and has the node’s store."],
      ["2pc", "", kills("participant", [3]), "All must promise, and participant 3 cannot."],
      ["paxos", "", kills("learner", [2]), "Learner 2 is down, so node 2 cannot answer."],
      ["paxos", "", kills("learner", [1, 3, 4]), "ok"],
      ["paxos", "--acceptor diskless", kills("learner", [1, 3, 4]), "Node 2 reaches 2 of 5 acceptors. 3 are needed."],
      ["paxos", "", kills("acceptor", [1, 2]), "ok"],
      ["paxos", "", [...kills("acceptor", [1, 2]), "kill all of 3"], "Node 2 reaches 2 of 5 acceptors. 3 are needed."],
      ["paxos", "", kills("proposer", [2, 3, 4, 5]), "ok"],
      ["paxos", "", kills("proposer", [1, 2, 3, 4, 5]), "Node 2 reaches no proposer."],
      ["paxos", "--leader none", kills("proposer", [2]), "Proposer 2 is down, and no other takes its clients."],
      ["raft", "", kills("raft", [2]), "Node 2 does not answer."],
    ];
    for (const [show, paxos, faults, expected] of cases) {
      const lines = [...faults.map((fault) => `at 800ms ${fault}`), "at 810ms ask 2 put colour blue"];
      const session = throughLink({ ...setupOfLinks, show, paxos }, lines.map(readAction), 1_700_000);
      const [operation] = operationsAt(session, session.runs[show].recording, session.end);
      assert.equal(operation.answer?.result === "ok" ? "ok" : whyBlocked(session, show, operation, session.end), expected, String(faults));
    }
  },

  "side by side, acting later keeps the death and the restart of a role that only one protocol has"() {
    const session = throughLink(setupOfLinks, [readAction("at 0s when event=start +800ms for 50ms kill acceptor of 2")], 1_000_000);
    session.act("pause 3");
    const dead = (t) => session.names.map((name) => session.deadRoles(name, 2, t));
    assert.deepEqual([dead(830_000), dead(900_000)], [[[], ["acceptor"], []], [[], [], []]]);
    assert.equal(session.has("kill acceptor of 2"), false);
  },

  "a cut that selects no link leaves the other faults as they are"() {
    const session = throughLink(five, ["at 800ms for 100ms pause 2", "at 810ms cut 3 3"].map(readAction), 1_000_000);
    assert.deepEqual([850_000, 950_000].map((t) => session.faultOn("raft", 2, "pause", t)), ["pause 2", undefined]);
  },

  "a line means the same to the page as to the simulator"() {
    const what = (line) => readAction(line)?.what;
    assert.equal(what(" at\t1s  crash  2\r # a comment"), "crash 2");
    assert.equal(what('at 1s ask 1 put "a" "b#c"'), 'ask 1 put "a" "b');
    assert.equal(what('at 1s ask 1 quoted put "a  #" "\\"" # a comment'), 'ask 1 quoted put "a  #" "\\""');
    assert.deepEqual(["at 1s crash 2\nnodes 1", "at 1s", "at soon crash 2", "at 1s for ever crash 2", "end 1s"].map(what), Array(5).fill(undefined));
  },

  "the page begins with three nodes, and a link that names no number means five"() {
    assert.deepEqual([readLink("").setup.nodes, readLink("").look], [3, 0]);
    assert.deepEqual(readLink("do=at+800ms+for+100ms+crash+5&look=1s"), {
      setup: { show: "all", seed: 2, nodes: 5, traffic: "none", paxos: "" },
      actions: [{ at: 800_000, until: 900_000, what: "crash 5" }],
      look: 1_000_000,
      story: undefined,
      leftOut: [],
    });
  },
};

let passed = 0;
let failed = 0;
for (const [name, test] of Object.entries(tests).filter(([title]) => title.includes(process.argv[2] ?? ""))) {
  try {
    test();
    passed++;
    console.log(`ok ${name}`);
  } catch (error) {
    failed++;
    console.log(`not ok ${name}\n${error.stack}`);
  }
}
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed > 0 ? 1 : 0;

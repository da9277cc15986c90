// Runs as text. Links, scenario files and the module share the same lines (tests/scenarios/README.md).
// Times are whole microseconds.

const endOfTime = 120_000_000; // the longest run: two minutes of its own time
const actionsMax = 10_000; // as many as a scenario may have of each kind

function timeText(micros) {
  if (micros % 1000 === 0 && micros < 1_000_000) {
    return `${micros / 1000}ms`;
  }
  const digits = String(micros).padStart(7, "0");
  return `${digits.slice(0, -6)}.${digits.slice(-6)}`.replace(/\.?0+$/, "") + "s";
}

/** Undefined if it is no time. */
function readTime(text) {
  const parts = /^(\d+(?:\.\d{1,6})?)(us|ms|s)$/.exec(text);
  return parts ? Math.round(Number(parts[1]) * { us: 1, ms: 1000, s: 1_000_000 }[parts[2]]) : undefined;
}

/**
 * An action: `what` happens at `at`. A fault ends at `until`; without it, never. An action that waits for events has
 * the words that say so in `waits`: "when event=leader for 5ms". Only the run knows its times.
 */
function actionText({ at, until, waits, what }) {
  const lasts = until === undefined ? "" : ` for ${timeText(until - at)}`;
  return `at ${timeText(at)}${waits ? ` ${waits}` : lasts} ${what}`;
}

/** The words of a line before its comment, as the simulator splits them. */
function wordsOf(line) {
  const plain = /[ \t\r]*([^ \t\r#]+)/y;
  const quoted = /[ \t\r]*("(?:[^"\\]|\\.)*"|[^ \t\r#]+)/sy;
  const words = [];
  for (let at = 0, pattern = plain, ask; ; at = pattern.lastIndex) {
    pattern = words[ask + 2] === "quoted" ? quoted : plain;
    pattern.lastIndex = at;
    const word = pattern.exec(line)?.[1];
    if (word === undefined) {
      return words;
    }
    ask ??= word === "ask" ? words.length : undefined;
    words.push(word);
  }
}

/** Undefined if the line is no action. This reads only its times: the simulator judges the rest. */
function readAction(line) {
  const [first, time, ...words] = wordsOf(line);
  const at = readTime(time ?? "");
  const start = words.findIndex((word, i) => !/^(when|then|until|for)$|^\+|=/.test(word) && words[i - 1] !== "for");
  if (first !== "at" || at === undefined || start < 0 || line.includes("\n")) {
    return undefined;
  }
  const what = words.slice(start).join(" ");
  if (start === 0) {
    return { at, until: undefined, what };
  }
  if (start > 2 || words[0] !== "for") {
    return { at, until: undefined, waits: words.slice(0, start).join(" "), what };
  }
  const lasts = readTime(words[1]);
  return lasts === undefined ? undefined : { at, until: at + lasts, what };
}

const escapes = { '"': '"', "\\": "\\", n: "\n", r: "\r", t: "\t" };

/** A key or value in the quotes of scenarios and logs. */
function inQuotes(text) {
  const escape = (letter) =>
    Object.keys(escapes).find((name) => escapes[name] === letter) ?? `u${letter.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return `"${text.replace(/["\\]|[^ -~\u0080-\uffff]/g, (letter) => `\\${escape(letter)}`)}"`;
}

/** The reverse. \u00NN is a byte, so several of them may be one character. */
function withoutQuotes(word) {
  return word.slice(1, -1).replace(/(?:\\u00[\da-fA-F]{2})+|\\(.)/g, (run, name) => {
    const bytes = () => Uint8Array.from(run.split("\\u00").slice(1), (digits) => Number.parseInt(digits, 16));
    return name ? escapes[name] : new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes());
  });
}

/** The `what` of an operation with any key and value. Only a put has a value. */
function operationText({ node, verb, key, value }) {
  const texts = verb === "put" ? [key, value] : [key];
  const isPlain = texts.every((text) => /^[!"$-~\u0080-\uffff]+$/.test(text));
  return ["ask", node, ...(isPlain ? [verb, ...texts] : ["quoted", verb, ...texts.map(inQuotes)])].join(" ");
}

/** The reverse. */
function readOperation(what) {
  const [, node, ...words] = wordsOf(what);
  const [verb, key, value] = words[0] === "quoted" ? [words[1], ...words.slice(2).map(withoutQuotes)] : words;
  return { node, verb, key, value };
}

/** For people: "kill node 3". `shorten` is applied to a key and a value. */
function titleOf(what, shorten = (text) => text) {
  const [kind, node, second, third] = what.split(" ");
  const titles = {
    ask() {
      const { verb, key, value } = readOperation(what);
      return `${verb} ${shorten(key)}${verb === "put" ? ` = ${shorten(value) || "“”"}` : ""} at node ${node}`;
    },
    crash: () => `kill node ${node}${what.includes("disk=wiped") ? " and its disk" : ""}`,
    kill: () => `kill ${node === "all" ? "all roles" : `the ${node}`} of node ${third}`,
    pause: () => `pause node ${node}`,
    cut: () => `cut ${node} – ${third ?? second}`,
    disk: () => `${second} disk at node ${node}`,
  };
  return titles[kind]?.() ?? what;
}

const traffic = {
  none: "load clients=1 operations=0",
  some: "load clients=3 operations=100000 value_bytes=1 think=20ms..80ms",
  much: "load clients=12 operations=1000000 value_bytes=1 think=1ms..20ms",
};

/** The clients of the traffic. Those of the visitor's operations have the numbers after them. */
function trafficClients(setup) {
  return Number(/clients=(\d+)/.exec(traffic[setup.traffic])[1]);
}

function scenarioText(setup, actions, end = endOfTime) {
  return [
    "scenario made in the playground",
    `nodes ${setup.nodes}`,
    traffic[setup.traffic],
    "network delay=5ms..10ms",
    "disk sync=1ms..3ms",
    ...actions.map(actionText),
    `end ${timeText(end)}`,
    "expect linearizable",
    "",
  ].join("\n");
}

/** With the seed of links, all nodes are up by then, and leaders are elected. */
const calmFrom = 750_000;
/** For a new visitor. With this seed, the first election has one candidate. */
const setupAtFirst = { show: "all", seed: 3, nodes: 3, traffic: "none", paxos: "" };
/** What a link means where it says nothing. Links are kept, so this never changes. */
const setupOfLinks = { show: "all", seed: 2, nodes: 5, traffic: "none", paxos: "" };

/** The part of a link after #. */
function linkText(setup, actions, look) {
  const link = new URLSearchParams();
  for (const [name, value] of Object.entries(setup)) {
    if (value !== setupOfLinks[name]) {
      link.append(name, value);
    }
  }
  for (const action of actions) {
    link.append("do", actionText(action));
  }
  link.append("look", timeText(look));
  return link.toString();
}

/** Leaves out what is not valid: a link may come from anybody. `leftOut` has the lines that are no actions. */
function readLink(text) {
  if (text === "") {
    return { setup: setupAtFirst, actions: [], look: 0, leftOut: [] };
  }
  const link = new URLSearchParams(text);
  const oneOf = (name, values) => (values.includes(link.get(name)) ? link.get(name) : setupOfLinks[name]);
  const number = (name, least, most) => {
    const value = Number(link.get(name) ?? NaN);
    return Number.isInteger(value) && value >= least && value <= most ? value : setupOfLinks[name];
  };
  const setup = {
    show: oneOf("show", ["all", ...Object.keys(protocols)]),
    seed: number("seed", 0, 2 ** 32),
    nodes: number("nodes", 3, 7),
    traffic: oneOf("traffic", Object.keys(traffic)),
    paxos: oneOf("paxos", Object.keys(paxosVariants)),
  };
  const lines = link.getAll("do");
  const actions = lines.slice(0, actionsMax).map(readAction).filter(Boolean);
  actions.sort((one, other) => one.at - other.at);
  const leftOut = lines.filter((line, i) => i >= actionsMax || !readAction(line));
  const story = link.get("story") ?? undefined;
  const look = Math.min(readTime(link.get("look") ?? "") ?? (story ? 0 : calmFrom), endOfTime);
  return { setup, actions, look, story, leftOut };
}

/** The words after `from`, `part` or `result`, as a Cue of tale.js. */
function readCue(words) {
  const fields = [...words.matchAll(/(\w+)=(?:"([^"]*)"|(\S+))/g)].map(([, name, quoted, plain]) => [name, quoted ?? (/^\d+$/.test(plain) ? Number(plain) : plain)]);
  const ms = Number(/ ([+-][\d.]+)ms$/.exec(words)?.[1] ?? 0);
  return { fields: Object.fromEntries(fields), isMessage: /^(maybe )?sent /.test(words), isOptional: words.startsWith("maybe "), ms };
}

/** A Story of tale.js, from a lesson's file without the lesson itself. tools/lessons/README.md describes the text. */
function readStory(name, file) {
  const story = { name, setup: {}, run: [], parts: [] };
  let end;
  for (const [, word, rest, indented] of file.matchAll(/^(\w+) ?(.*)((?:\n .*)*)/gm)) {
    const text = indented.trim().replace(/\s*\n\s*/g, " ");
    const directives = {
      nodes: () => (story.setup.nodes = Number(rest)),
      seed: () => (story.setup.seed = Number(rest)),
      flags: () => (story.setup.paxos = rest),
      protocol: () => (story.setup.show = rest),
      at: () => story.run.push(rest),
      end: () => (end = readTime(rest) / 1000),
      story: () => Object.assign(story, { number: Number.parseInt(rest), title: rest.replace(/^\d+ /, "") }),
      from: () => (story.from = readCue(rest)),
      part: () => story.parts.push([rest ? readCue(rest) : end, text]),
      result: () => Object.assign(story, { end: text, endsAt: rest ? readCue(rest) : undefined }),
      task: () => (story.task = text),
    };
    if (!Object.hasOwn(directives, word)) {
      throw new Error(`${name}.lesson: '${word}' is no directive of a story`);
    }
    directives[word]();
  }
  return story;
}

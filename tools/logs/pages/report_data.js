// The types of the report's data, which report_json() in report.cc writes. Times count from a run's
// first request.

/**
 * @typedef {[atMs: number, reads: number, writes: number, refused: number, p50Ms: number,
 *            p99Ms: number, maxMs: number]} Bucket
 * @typedef {[beginMs: number, endMs: number]} Interval
 * @typedef {[beginMs: number, endMs: number, node: number, what: string]} Trouble
 * @typedef {[atMs: number, tookMs: number, status: string, words: string,
 *            command: string]} SlowOperation
 * @typedef {SpaceTime & { command: string, usual: boolean, folder: string }} CloseUp
 * @typedef {{ call_ms: number, return_ms: number | null, label: string, wrong: boolean }} ProofBar
 * @typedef {[nodes: string, name: string, remark: string]} UsualStep
 * @typedef {{ messages: number, forwarding: number, syncs: number, steps: UsualStep[],
 *             lines: string, fault: string, folder: string }} UsualOperation
 * @typedef {{ operations: ProofBar[], faults: Trouble[] }} ProofBars
 */

/**
 * The data that the charts show for a run.
 * @typedef {object} Timeline
 * @property {string} folder
 * @property {number} nodes
 * @property {number} length_ms
 * @property {number} width_ms the length of time that one bucket covers
 * @property {Bucket[]} series the buckets in time order; empty buckets are left out
 * @property {Trouble[]} troubles
 * @property {Interval[]} reads_asked
 * @property {Interval[]} writes_asked
 * @property {Interval[]} read_outages the times in which reads failed, in time order; empty by hand
 * @property {Interval[]} write_outages
 * @property {Interval[]} unseen the times in which only a sample of the operations was logged
 * @property {[atMs: number, node: number][]} leaders
 * @property {SlowOperation[]} slow
 */

/**
 * The contents of a run's card.
 * @typedef {object} Advice
 * @property {string} name
 * @property {number} verdict 0: linearizable, 1: not linearizable, 2: cannot tell, 3: not judged
 * @property {string} why the proof, if the run is not linearizable
 * @property {string} trust
 * @property {string} because
 * @property {string} figures
 * @property {string[]} notes
 * @property {boolean} forgot the server has no disk, and lost data when it was killed
 * @property {boolean} by_hand the operations were typed by hand or by a script, so the rates mean nothing
 * @property {boolean} by_script a script has played the run
 * @property {string} write_while_down in a run by hand, how writes ended while a server was down
 * @property {string} read_while_down
 * @property {string} earlier_write
 * @property {number} writes how many writes succeeded
 * @property {boolean} sample the logs have only some of the operations
 * @property {boolean} costs_are_bounds the costs are upper bounds: they include more than writes
 */

/**
 * @typedef {Record<Exclude<keyof typeof columns, "name">, number | null>} Figures
 * @typedef {Timeline & Advice & Figures & { near: CloseUp[], proof: SpaceTime | null,
 *             proof_bars: ProofBars | null, one_write: UsualOperation | null,
 *             shared_write: UsualOperation | null, one_read: UsualOperation | null }} Run
 * @typedef {Timeline & { words: string, dead: Trouble[] }} Lesson
 */

/** The fields that the table of manually driven runs shows, with their headings. */
const byHandColumns = {
  name: "phase", operations: "operations",
  write_while_down: "a write while a server was down",
  read_while_down: "a read while a server was down",
  earlier_write: "the earlier write, after its restart" };

/** The fields that the table of runs under load shows, with their headings. */
const columns = {
  name: "phase", operations: "operations", writes_per_second: "writes per s",
  write_p50_ms: "write p50 ms", write_p99_ms: "write p99 ms", reads_per_second: "reads per s",
  read_p50_ms: "read p50 ms", read_p99_ms: "read p99 ms", messages: "messages", bytes: "bytes",
  syncs: "syncs", other_messages_per_second: "other messages per s",
  retried: "retried", aborted: "aborted", unavailable: "unavailable",
  unknown: "unknown", stall_s: "longest stall s", no_writes_s: "no writes s",
  no_reads_s: "no reads s", elections: "elections" };

/**
 * The program that a page of `quintet judge` is about.
 * @typedef {object} Subject
 * @property {number} run the index of the program's run
 * @property {string} command
 * @property {string} details the text that the terminal shows after the verdict
 * @property {number} began_us the start of the run, on the clock of the diagram's steps
 * @property {number} load_began_ms the time from the start of the run to its first request
 */

/**
 * The lines of a script against the phases. A row of one cell stands for folded lines.
 * @typedef {{ folders: string[], rows: string[][], notes: string[] }} ScriptTable
 */

/**
 * @type {{ runs: Run[], lessons: Lesson[], scripts: ScriptTable[], notes: string[],
 *          subject: Subject | null }}
 */
const { runs: allRuns, lessons, scripts, notes, subject } =
    JSON.parse(byId("data", HTMLElement).textContent);
/** The runs that the charts show. */
const runs = subject ? [allRuns[subject.run]] : allRuns;
/**
 * This offset is added to all displayed times. The data count from the first request, but the page
 * of a judged program counts from the start of its run.
 */
const shownLaterMs = subject?.load_began_ms ?? 0;

/** @type {(ms: number, decimals: number) => string} */
const timeText = (ms, decimals) => ((ms + shownLaterMs) / 1000).toFixed(decimals) + " s";

/**
 * On a judged program's page, renames the nodes as the program knows them: node 1 becomes n0.
 * @param {string} text
 * @param {RegExp} nodes a pattern whose first group matches a node's number
 */
function withNodeNames(text, nodes = /\bnode (\d)\b/g) {
  return subject ? text.replace(nodes, (_, node) => "n" + (node - 1)) : text;
}

const longestRunMs = Math.max(1, ...runs.map(run => run.length_ms));

/**
 * Returns all buckets from the start of the load to its end, including the empty ones.
 * @param {Run} run
 */
function bucketsOf(run) {
  const width = run.width_ms, first = run.series.length ? run.series[0][0] : 0;
  const start = first - Math.max(0, Math.ceil(first / width)) * width;
  const filled = new Map(run.series.map(point => [Math.round((point[0] - start) / width), point]));
  /** @type {Bucket[]} */
  const buckets = [];
  for (let i = 0; start + i * width <= run.length_ms; ++i) {
    buckets.push(filled.get(i) || [start + i * width, 0, 0, 0, 0, 0, 0]);
  }
  return buckets;
}

/** @param {Trouble} trouble */
function troubleText([, , node, what]) {
  const state = what.startsWith("pause") ? "paused" :
      what.startsWith("partition halves of") ? "in a minority" : what;
  const nodes = /(?:node |(?<=[ ,|]))(\d)(?=$|[ ,|])/g; // other numbers have a unit, or follow a =
  return withNodeNames(node ? "node " + node + " " + state : what, nodes);
}

/** @param {Run} run */
function verdictText(run) {
  return run.forgot ? "forgot, as expected" :
      ["linearizable", "NOT linearizable", "cannot tell", "not judged"][run.verdict];
}

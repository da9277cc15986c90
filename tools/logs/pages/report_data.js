// The data of the report. report_json() in report.cc writes it. Times count from the start of a
// run's load.

/**
 * @typedef {[atMs: number, reads: number, writes: number, refused: number, p50Ms: number,
 *            p99Ms: number, maxMs: number]} Bucket
 * @typedef {[beginMs: number, endMs: number]} Interval
 * @typedef {[beginMs: number, endMs: number, node: number, what: string]} Trouble
 * @typedef {[atMs: number, tookMs: number, status: string, words: string,
 *            command: string]} SlowOperation
 * @typedef {SpaceTime & { command: string }} CloseUp
 */

/**
 * What the charts show of a run.
 * @typedef {object} Timeline
 * @property {number} nodes
 * @property {number} length_ms
 * @property {number} width_ms of a bucket
 * @property {Bucket[]} series without the empty buckets
 * @property {Trouble[]} troubles
 * @property {Interval[]} reads_asked
 * @property {Interval[]} writes_asked
 * @property {[atMs: number, node: number][]} leaders
 * @property {SlowOperation[]} slow
 */

/**
 * What the card of a run says.
 * @typedef {object} Advice
 * @property {string} name
 * @property {number} verdict linearizable, not linearizable, cannot tell, not judged: 0 to 3
 * @property {string} why the proof, if it is not linearizable
 * @property {string} trust
 * @property {string} because
 * @property {string} figures
 */

/**
 * @typedef {Record<Exclude<keyof typeof columns, "name">, number | null>} Figures
 * @typedef {Timeline & Advice & Figures & { near: CloseUp[], proof: SpaceTime | null }} Run
 * @typedef {Timeline & { folder: string, words: string, dead: Trouble[] }} Lesson
 */

/** The fields of a run that the table shows, with their headings. */
const columns = {
  name: "phase", operations: "operations", writes_per_second: "writes per s",
  write_p50_ms: "write p50 ms", write_p99_ms: "write p99 ms", reads_per_second: "reads per s",
  read_p50_ms: "read p50 ms", read_p99_ms: "read p99 ms", messages: "messages", bytes: "bytes",
  syncs: "syncs", retried: "retried", aborted: "aborted", unavailable: "unavailable",
  unknown: "unknown", stall_s: "longest stall s", no_writes_s: "no writes s",
  no_reads_s: "no reads s", elections: "elections" };

/** @type {{ runs: Run[], lessons: Lesson[], notes: string[] }} */
const { runs, lessons, notes } = JSON.parse(byId("data", HTMLElement).textContent);

const longestRunMs = Math.max(1, ...runs.map(run => run.length_ms));

/**
 * Whole buckets from the load's begin to its end, empty ones too.
 * @param {Run} run
 */
function bucketsOf(run) {
  const filled = new Map(run.series.map(point => [Math.round(point[0] / run.width_ms), point]));
  const least = Math.min(0, ...filled.keys());
  const first = run.series.length ? run.series[0][0] : 0;
  const shift = first - Math.round(first / run.width_ms) * run.width_ms;
  /** @type {Bucket[]} */
  const buckets = [];
  for (let i = least; i * run.width_ms < run.length_ms; ++i) {
    buckets.push(filled.get(i) || [i * run.width_ms + shift, 0, 0, 0, 0, 0, 0]);
  }
  return buckets;
}

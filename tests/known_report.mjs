// Makes a report from generated histories whose outages are known to the millisecond.
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/**
 * Returns a history in which a writer and a reader each send a request every 10 ms, and succeed after 2 ms.
 * `change(ms, op)` returns the fields that differ from that, or null to leave the request out.
 */
function history(lengthMs, change) {
  const lines = [];
  for (let ms = 0; ms < lengthMs; ms += 10) {
    for (const [op, key, good] of [["put", "a", "ok"], ["get", "b", "not_found"]]) {
      const changed = change(ms, op);
      if (changed !== null) {
        const { took = 2, ...fields } = changed ?? {};
        lines.push(JSON.stringify({ op, key, value: `${ms}`, result: good, call: (1000 + ms) * 1e6, return: (1000 + ms + took) * 1e6, ...fields }));
      }
    }
  }
  return `${lines.join("\n")}\n`;
}

const silent = (ms, from, to) => (ms === from ? { took: to - from } : ms > from && ms < to ? null : undefined);

/** Writes the histories and their report into `folder`. Returns the report's address. */
export function makeKnownReport(folder) {
  const histories = {
    // The read at 5 s misses the write that ended at 4.992 s.
    phase1_forgets: history(10000, (ms, op) => (ms === 5000 ? (op === "get" ? { key: "a" } : null) : undefined)),
    phase2_pauses: history(10000, (ms) => (ms >= 2000 && ms < 8000 ? null : undefined)),
    phase3_late_answer: history(10000, (ms, op) => (op === "put" && ms >= 4000 && ms < 6000 && ms !== 5000 ? { result: "unavailable" } : undefined)),
    phase4_outage: history(10000, (ms) => silent(ms, 5000, 5400)),
    phase5_short_outage: history(10000, (ms) => silent(ms, 5000, 5120)),
  };
  for (const [name, text] of Object.entries(histories)) {
    mkdirSync(join(folder, name), { recursive: true });
    writeFileSync(join(folder, name, "history.jsonl"), text);
  }
  execFileSync("build/bin/quintet", ["compare", folder, "--html", join(folder, "report.html")]);
  return `file://${folder}/report.html`;
}

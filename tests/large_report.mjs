// Makes a report with as many events as a run can show, for the page's test and its benchmark.
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const evil = "<img/src=x>";

/** Writes two runs with one slow operation among many, and for each a close-up run with every step logged. */
function makeLogs(folder) {
  const at = (ms) => new Date(Date.UTC(2026, 0, 1) + ms).toISOString().replace("Z", "000Z");
  for (const phase of [3, 5]) {
    const name = `phase${phase}_made`;
    const client = [];
    for (let i = 0; i < 200; i++) {
      const us = i === 100 ? 900000 : 1000 + i;
      const verb = i % 2 ? "get" : "put";
      client.push([i * 10, `client=c event=request op=c.${i} verb=${verb} key=${i === 100 ? evil : "k"} value=v`]);
      client.push([i * 10 + us / 1000, `client=c event=answer op=c.${i} result=ok us=${us}`]);
    }
    const lines = client.map(([ms, text]) => `${at(ms)} info phase=${phase} ${text}\n`).sort();
    mkdirSync(join(folder, name), { recursive: true });
    writeFileSync(join(folder, name, "client.log"), lines.join(""));
    const cluster = [];
    for (let i = 0; i < 10000; i++) {
      const event = ["replica_ended", "replica_ready"][i % 2];
      cluster.push(`${at(i / 5)} warn phase=${phase} process=cluster event=${event} on=${1 + (i >> 1) % 5}\n`);
      cluster.push(`${at(i / 5)} info phase=${phase} node=${1 + i % 5} event=leader term=${i}\n`);
    }
    writeFileSync(join(folder, name, "cluster.log"), cluster.join(""));
    if (phase === 5) {
      const lesson = join(folder, "close_up", `${name}_acceptors`);
      mkdirSync(lesson, { recursive: true });
      writeFileSync(join(lesson, "all.log"), `${lines.join("")}${at(500)} warn phase=4 node=2 event=role_died role=acceptor\n`);
    }
    const near = join(folder, "close_up", name);
    mkdirSync(near, { recursive: true });
    writeFileSync(join(near, "all.log"), [
      "client=c event=request op=n.1 verb=put key=k value=v",
      "node=1 event=request op=n.1 transport=tcp verb=put key=k",
      "node=2 role=participant event=prepare op=n.1 txn=1.1.1 from=1",
      "node=1 event=answer op=n.1 transport=tcp verb=put result=ok us=9",
      "client=c event=answer op=n.1 result=ok us=4000",
    ].map((text, i) => `${at(i)} info phase=${phase} ${text}\n`).join(""));
  }
}

/** Writes logs and their report into `folder`. Returns the report's address. */
export function makeLargeReport(folder) {
  makeLogs(folder);
  execFileSync("build/bin/quintet", ["compare", folder, "--html", join(folder, "report.html")]);
  return `file://${folder}/report.html`;
}

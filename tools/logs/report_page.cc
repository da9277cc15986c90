#include "tools/logs/report_page.h"

namespace kv::logs {

constexpr std::string_view report_page = R"page(<!doctype html>
<html lang="en"><head><meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Quintet: the phases compared</title>
<style>@STYLE@
h1 { font-size: 24px; margin: 0 0 4px; } h2 { font-size: 18px; margin: 36px 0 4px; }
p { margin: 4px 0 10px; }
.cards { display: grid; gap: 8px; margin: 16px 0; }
.card { border-left: 6px solid; background: var(--band); padding: 8px 14px; border-radius: 4px; }
.card { display: grid; grid-template-columns: 160px 1fr; column-gap: 16px; }
.card b { font-size: 16px; } .card .soft { font-size: 13px; }
.tag { border-radius: 10px; padding: 1px 9px; font-size: 13px; color: #fff; margin-right: 6px; }
.yes { background: #1a7f4b; } .no { background: #c0302b; } .open { background: #7a828c; }
canvas { width: 100%; display: block; touch-action: pan-y; }
.scroll { overflow-x: auto; }
.ways { display: grid; grid-template-columns: repeat(auto-fit, minmax(330px, 1fr)); gap: 20px; }
.zoom { position: sticky; top: 0; background: var(--paper); padding: 4px 0; z-index: 1; }
button { font: inherit; min-width: 36px; }
table { border-collapse: collapse; font-variant-numeric: tabular-nums; font-size: 13px; }
th, td { padding: 4px 7px; text-align: right; border-bottom: 1px solid var(--line); }
th:first-child, td:first-child { text-align: left; position: sticky; left: 0;
  background: var(--paper); }
.legend span { margin-right: 16px; display: inline-block; }
.legend svg { margin-right: 5px; vertical-align: middle; }
#tip { position: fixed; pointer-events: none; background: var(--ink); color: var(--paper);
  padding: 4px 8px; border-radius: 4px; font-size: 13px; display: none; white-space: pre; }
select { font: inherit; max-width: 100%; }
code { overflow-wrap: anywhere; }
@media (max-width: 600px) {
  .card { grid-template-columns: 1fr; row-gap: 4px; }
  select { font-size: 16px; } /* below that, phones zoom in */
}
.paper body { max-width: 700px; padding: 0; }
@media print {
  #tip, .zoom { display: none; }
  .card, canvas, tr { break-inside: avoid; }
  h2, h2 + p, .legend, label { break-after: avoid; }
  canvas { height: auto !important; }
  .scroll { overflow: visible; }
  table { font-size: 8px; } th, td { padding: 2px 3px; }
}
</style></head><body>
<h1>Which phase should I trust with what?</h1>
<p class="soft">All figures are from the logs; <code>make demo</code> gives every phase the same
clients, load and faults. Linearizable: one order of all operations explains every answer, so no
acknowledged write was lost, and no read was stale.</p>
<div class="cards" id="cards"></div>
<div class="soft" id="notes"></div>

<p class="zoom"><span class="soft">Time:</span>
<button data-zoom="-1,0" aria-label="earlier">◀</button>
<button data-zoom="1,0" aria-label="later">▶</button>
<button data-zoom="0,0.5" aria-label="zoom in">+</button>
<button data-zoom="0,2" aria-label="zoom out">−</button>
<button data-zoom="0,1e9">whole run</button>
<span class="soft">Or drag across a chart. All charts show the same time.</span></p>

<h2>When were writes and reads possible?</h2>
<p class="soft">Each row is one phase's load, and is blank while no client asked. Below it: when a
replica was down, or links were cut.</p>
<p class="legend" id="bar-legend"></p>
<canvas id="bars" role="img" aria-label="The table at the end has the sums."></canvas>

<h2>Writes per second</h2>
<p class="legend" id="phase-legend"></p>
<canvas id="rate" role="img" aria-label="The table at the end has the averages."></canvas>

<h2>Reads per second</h2>
<p class="soft">2PC reads from one replica's memory. Paxos and Raft first ask a majority.</p>
<canvas id="read-rate" role="img" aria-label="The table at the end has the averages."></canvas>

<h2>Latency</h2>
<p class="soft">The line is the median of all answers, on a logarithmic axis. Each dot is a slow
operation. Each cross is one that was refused or ended unknown. Click one to read why, or use the
arrow keys.</p>
<p><label>Phase: <select id="which"></select></label></p>
<p id="words" class="words" aria-live="polite"></p>
<canvas id="latency" tabindex="0" role="img" aria-label="Slow operations"></canvas>

<section id="lessons" hidden>
<h2>Paxos while its acceptors fail</h2>
<p class="soft">A bar is a dead acceptor. Writes need a majority of acceptors: a pale band is a time
without one.</p>
</section>

<section id="near">
<h2>The same write, three ways</h2>
<p class="soft">@LEGEND@</p>
<p><label>Show <select id="way"><option value="usual">a usual write</option>
<option value="crash">a write while a server crashes</option></select></label></p>
<div id="ways" class="ways"></div>

<h2>One operation in detail</h2>
<p><label>Operation: <select id="op"></select></label></p>
<p id="step" class="words" aria-live="polite"></p>
<div class="scroll"><svg id="space"></svg></div>
</section>

<h2>Cost and survival</h2>
<div class="scroll"><table id="ledger"></table></div>
<p class="soft">Messages, bytes and syncs are those of all replicas for each acknowledged write,
with idle traffic. Retried: aborts that a retry hid from the client. Longest stall: the longest time
without an answer while a client waited. No writes, no reads: the sum of those from 0.25 s.</p>
<div id="tip"></div>
<script type="application/json" id="data">@DATA@</script>
<script>
"use strict";
@SPACE_TIME@
const { runs, lessons, notes } = JSON.parse(document.getElementById("data").textContent);
// Their places in a row differ too, for readers who don't see all colours: top and height.
const shades = { both: ["#1a7f4b", 0, 22], reads: ["#e8b021", 0, 9], writes: ["#56b4e9", 13, 9],
                 none: ["#c0302b", 9, 4] };
const dashes = [[], [9, 4], [2, 3], [12, 3, 2, 3], [5, 5]];
const hueName = i => "--hue" + i % 7;
const byId = id => document.getElementById(id);
const style = name => getComputedStyle(document.documentElement).getPropertyValue(name).trim();
const hue = i => style(hueName(i));
const length = Math.max(1, ...runs.map(run => run.length_ms));
let view = [0, length]; // what all charts show, in ms
const right = 16;
let left = 150; // of the charts; on a phone names stand above their rows

// --- drawing -------------------------------------------------------------------------------------

function make(tag, text, name) {
  const element = document.createElement(tag);
  if (text !== undefined) element.textContent = text;
  if (name) element.className = name;
  return element;
}

const isNarrow = width => width < 600;

/// A canvas sized for the screen's pixels; its pen draws in CSS pixels.
function pen(id, height) {
  const canvas = byId(id), ratio = window.devicePixelRatio || 1;
  const width = canvas.clientWidth || 1100;
  left = isNarrow(width) ? 66 : 150;
  canvas.style.height = height + "px";
  canvas.width = width * ratio;
  canvas.height = height * ratio;
  const draw = canvas.getContext("2d");
  draw.scale(ratio, ratio);
  draw.font = "13px system-ui, sans-serif";
  draw.textBaseline = "middle";
  return { canvas, draw, width, height };
}

const clamp = (value, least, most) => Math.max(least, Math.min(most, value));
const inView = ms => ms >= view[0] && ms <= view[1];
const xOf = (ms, width) =>
  left + (width - left - right) * (clamp(ms, ...view) - view[0]) / (view[1] - view[0]);
const msOf = (x, width) => view[0] + (x - left) / (width - left - right) * (view[1] - view[0]);

function look(begin, end) {
  const wide = clamp(end - begin, Math.min(20, length), length);
  begin = clamp(begin, 0, length - wide);
  view = [begin, begin + wide];
  drawAll();
}

/// Dragging across a chart shows that time in all of them.
function makeZoomable(canvas) {
  let from;
  canvas.onpointerdown = event => { from = event.offsetX; };
  canvas.onpointerup = event => {
    const ends = [from, event.offsetX].sort((one, other) => one - other);
    if (ends[1] - ends[0] > 10) look(...ends.map(x => msOf(x, canvas.clientWidth)));
  };
}

function timeAxis({ draw, width }, top, bottom) {
  const steps = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10000, 20000, 60000, 300000,
                 3600000];
  const most = Math.min(14, (width - left - right) / 48);
  const span = view[1] - view[0];
  const step = steps.find(each => span / each <= most) || span / most;
  draw.fillStyle = style("--soft");
  draw.strokeStyle = style("--line");
  draw.textAlign = "center";
  for (let ms = Math.ceil(view[0] / step) * step; ms <= view[1]; ms += step) {
    const x = Math.round(xOf(ms, width)) + 0.5;
    draw.beginPath(); draw.moveTo(x, top); draw.lineTo(x, bottom); draw.stroke();
    draw.fillText((ms / 1000).toLocaleString("en") + " s", x, bottom + 12);
  }
}

function label(draw, text, x, y, align, color) {
  draw.fillStyle = color || style("--ink");
  draw.textAlign = align;
  draw.fillText(text, x, y);
}

/// The main cause stands out. The command tells the same, and each step, in a terminal.
function tellWhy(id, words, command) {
  const parts = words.match(/^(.*?)(It waited [^;(]*[^;(. ])(.*)$/s);
  byId(id).replaceChildren(...(parts ? [parts[1], make("b", parts[2]), parts[3]] : [words]));
  if (command) byId(id).append(make("br"), make("code", command));
}

/// Labels of a row from left to right: each within the chart, and none over the one before.
function rowOfLabels({ draw, width }, y) {
  let free = 0;
  return (text, x, color) => {
    if (x < free) return; // it costs much to measure thousands
    const wide = draw.measureText(text).width;
    const begin = Math.max(0, Math.min(x, width - wide));
    if (begin < free) return;
    label(draw, text, begin, y, "left", color);
    free = begin + wide + 8;
  };
}

/// The times of trouble of a run as pale bands behind a chart.
function bands({ draw, width }, run, top, bottom) {
  draw.fillStyle = "rgba(192, 48, 43, 0.10)";
  for (const [begin, end] of run.troubles) {
    const x = xOf(begin, width);
    draw.fillRect(x, top, xOf(end, width) - x, bottom - top);
  }
}

// --- what each chart shows -----------------------------------------------------------------------

function cards() {
  const words = ["linearizable", "NOT linearizable", "cannot tell", "not judged"];
  const kinds = ["yes", "no", "open", "open"];
  runs.forEach((run, i) => {
    const card = make("div", undefined, "card");
    card.style.borderColor = `var(${hueName(i)})`;
    const name = make("div"), text = make("div"), trust = make("div");
    name.append(make("b", run.name), make("br"),
                make("span", words[run.verdict], "tag " + kinds[run.verdict]));
    trust.append("Trust it with ", make("b", run.trust, "trust"), ". " + run.because);
    text.append(trust, make("div", run.figures, "soft"));
    card.append(name, text);
    byId("cards").append(card);
  });
  byId("notes").append(...notes.map(note => make("p", note)));
}

/// Whole buckets from the load's begin to its end, empty ones too.
function grid(run) {
  const filled = new Map(run.series.map(point => [Math.round(point[0] / run.width_ms), point]));
  const least = Math.min(0, ...filled.keys());
  const first = run.series.length ? run.series[0][0] : 0;
  const shift = first - Math.round(first / run.width_ms) * run.width_ms;
  const cells = [];
  for (let i = least; i * run.width_ms < run.length_ms; ++i) {
    cells.push(filled.get(i) || [i * run.width_ms + shift, 0, 0, 0, 0, 0, 0]);
  }
  return cells;
}

/// Nothing while no client asked. What nobody asked for is not missing.
function barState(run, cells, i) {
  const width = run.width_ms, at = cells[i][0];
  const asked = times => times.some(([from, to]) => from < at + width && to >= at);
  if (!asked(run.reads_asked) && !asked(run.writes_asked)) return;
  // A quarter of a second may pass between two answers of a slow but healthy service.
  const reach = Math.max(0, Math.floor(125 / width));
  let reads = 0, writes = 0;
  for (let j = i - reach; j <= i + reach; ++j) {
    if (cells[j]) { reads += cells[j][1]; writes += cells[j][2]; }
  }
  if (!reads && !writes) return "none";
  return !writes && asked(run.writes_asked) ? "reads" :
      !reads && asked(run.reads_asked) ? "writes" : "both";
}

function bars() {
  const name = isNarrow(byId("bars").clientWidth) ? 18 : 0, row = 52 + name;
  const paper = pen("bars", runs.length * row + 30), { draw, width } = paper;
  timeAxis(paper, 0, runs.length * row);
  runs.forEach((run, r) => {
    const top = r * row + 6 + name, cells = grid(run);
    if (name) label(draw, run.name, 0, top - 9, "left", hue(r));
    else label(draw, run.name, left - 10, top + 11, "right", hue(r));
    draw.font = "11px system-ui, sans-serif";
    const tell = rowOfLabels(paper, top + 37), soft = style("--soft");
    cells.forEach((cell, i) => {
      const x = xOf(Math.max(0, cell[0]), width);
      const wide = xOf(Math.min(run.length_ms, cell[0] + run.width_ms), width) - x;
      const [color, from, high] = shades[barState(run, cells, i)] || [];
      draw.fillStyle = color;
      if (color && wide > 0) draw.fillRect(x, top + from, wide + 0.6, high);
    });
    for (const [begin, end, node, what] of run.troubles) {
      if (end < view[0] || begin > view[1]) continue;
      const x = xOf(begin, width);
      const wide = Math.max(3, xOf(Math.min(run.length_ms, end), width) - x);
      draw.fillStyle = soft;
      draw.fillRect(x, top + 26, wide, 4);
      const state = what.startsWith("pause") ? "paused" :
          what.startsWith("partition halves of") ? "in a minority" : what;
      tell(node ? "node " + node + " " + state : what, x, soft);
    }
    draw.font = "13px system-ui, sans-serif";
  });
  paper.canvas.onmousemove = event => {
    const run = runs[Math.floor(event.offsetY / row)], ms = msOf(event.offsetX, width);
    const cell = run && grid(run).find(each => ms >= each[0] && ms < each[0] + run.width_ms);
    tip(event, cell && ms >= 0 && run.name + " at " + (ms / 1000).toFixed(2) + " s\n" + cell[1] +
        " reads, " + cell[2] + " writes, " + cell[3] + " refused in " + run.width_ms + " ms");
  };
  paper.canvas.onmouseleave = () => tip();
}

/// `column` of the series: 1 has the reads, 2 the writes.
function rate(id, column) {
  const paper = pen(id, 220), { draw, width } = paper, bottom = 190;
  const points = runs.map(run => {
    const cells = grid(run), span = Math.max(1, Math.round(250 / run.width_ms)), list = [];
    for (let i = 0; i + span <= cells.length; i += span) {
      const part = cells.slice(i, i + span);
      const sum = part.reduce((all, cell) => all + cell[column], 0);
      list.push([part[0][0] + span * run.width_ms / 2, sum * 1000 / (span * run.width_ms)]);
    }
    return list;
  });
  const values = points.flat().map(point => point[1]).filter(value => value > 0);
  const most = Math.max(10, ...values) * 1.15, least = 10;
  const y = value => bottom - (bottom - 8) * Math.log(Math.max(value, least) / least) /
      Math.log(most / least);
  timeAxis(paper, 8, bottom);
  for (let tick = least; tick <= most; tick *= 10) {
    label(draw, tick === least ? "≤ 10" : tick.toLocaleString("en"), left - 10, y(tick), "right",
          style("--soft"));
  }
  points.forEach((list, r) => {
    draw.strokeStyle = hue(r);
    draw.lineWidth = 2;
    draw.setLineDash(dashes[r % dashes.length]);
    draw.beginPath();
    list.forEach(([ms, value]) => inView(ms) && draw.lineTo(xOf(ms, width), y(value)));
    draw.stroke();
    draw.setLineDash([]);
    draw.lineWidth = 1;
  });
  paper.canvas.onmousemove = event => {
    const ms = msOf(event.offsetX, width);
    const lines = points.map((list, r) => {
      const near = list.find(([at]) => Math.abs(at - ms) <= 130);
      return near && runs[r].name + ": " + Math.round(near[1]).toLocaleString("en") + "/s";
    }).filter(Boolean);
    tip(event, lines.length && (ms / 1000).toFixed(1) + " s\n" + lines.join("\n"));
  };
  paper.canvas.onmouseleave = () => tip();
}

function latency() {
  const r = Number(byId("which").value), run = runs[r];
  const paper = pen("latency", 320), { draw, width } = paper, bottom = 285;
  const good = status => ["ok", "not_found", "conflict"].includes(status);
  const tops = [...run.slow.map(each => each[1]), ...run.series.map(each => each[6])];
  const most = Math.max(1, ...tops) * 1.4;
  const least = 0.01;
  const y = ms => bottom - (bottom - 22) * Math.log(Math.max(ms, least) / least) /
      Math.log(most / least);
  bands(paper, run, 22, bottom);
  timeAxis(paper, 22, bottom);
  for (let tick = least; tick <= most; tick *= 10) {
    label(draw, tick.toPrecision(1).replace(/e.*/, "") && Number(tick.toPrecision(1)) + " ms",
          left - 10, y(tick), "right", style("--soft"));
  }
  const tellLeader = rowOfLabels(paper, 8), soft = style("--soft");
  let drawn = -Infinity;
  for (const [ms, node] of run.leaders.filter(([ms]) => inView(ms))) {
    const x = xOf(ms, width);
    if (x - drawn < 2) continue;
    drawn = x;
    draw.strokeStyle = soft;
    draw.setLineDash([3, 3]);
    draw.beginPath(); draw.moveTo(x, 16); draw.lineTo(x, bottom); draw.stroke();
    draw.setLineDash([]);
    tellLeader("node " + node + " leads", x, soft);
  }
  draw.strokeStyle = hue(r);
  draw.lineWidth = 2;
  draw.beginPath();
  let drawing = false;
  for (const cell of grid(run).filter(cell => inView(cell[0]))) {
    const x = xOf(cell[0] + run.width_ms / 2, width);
    if (cell[4] > 0) drawing ? draw.lineTo(x, y(cell[4])) : draw.moveTo(x, y(cell[4]));
    drawing = cell[4] > 0;
  }
  draw.stroke();
  draw.lineWidth = 1;
  const spots = run.slow.filter(([ms]) => inView(ms)).map(([ms, took, status, words, command]) => {
    const spot = { x: xOf(ms, width), y: good(status) ? y(took) : 30, words, command,
                   bad: !good(status) };
    draw.fillStyle = draw.strokeStyle = spot.bad ? shades.none[0] : hue(r);
    draw.beginPath();
    if (spot.bad) {
      draw.moveTo(spot.x - 4, spot.y - 4); draw.lineTo(spot.x + 4, spot.y + 4);
      draw.moveTo(spot.x - 4, spot.y + 4); draw.lineTo(spot.x + 4, spot.y - 4);
      draw.stroke();
    } else {
      draw.arc(spot.x, spot.y, 4, 0, 7); draw.fill();
    }
    return spot;
  });
  const nearest = event => {
    let best, least = 14;
    for (const spot of spots) {
      const apart = Math.hypot(spot.x - event.offsetX, spot.y - event.offsetY);
      if (apart < least) { best = spot; least = apart; }
    }
    return best;
  };
  let at = -1;
  const choose = spot => {
    at = spots.indexOf(spot);
    tellWhy("words", spot.words, spot.command);
    draw.strokeStyle = style("--ink");
    draw.beginPath(); draw.arc(spot.x, spot.y, 7, 0, 7); draw.stroke();
  };
  paper.canvas.onclick = event => {
    const spot = nearest(event);
    if (spot) choose(spot);
  };
  paper.canvas.onkeydown = event => {
    const way = { ArrowRight: 1, ArrowLeft: -1 }[event.key];
    if (way && spots.length) choose(spots[clamp(at + way, 0, spots.length - 1)]);
  };
  const slowest = run.slow.reduce((most, each) => !most || each[1] > most[1] ? each : most, null);
  if (slowest) tellWhy("words", slowest[3], slowest[4]);
  paper.canvas.onmousemove = event => {
    const spot = nearest(event);
    paper.canvas.style.cursor = spot ? "pointer" : "default";
  };
}

/// Each has its own time, from the start to the end of its load.
function lesson(run, i) {
  const id = "lesson" + i, shared = view, bottom = 70 + 16 * run.nodes;
  if (!byId(id)) {
    const canvas = Object.assign(make("canvas"), { id, role: "img", ariaLabel: run.words });
    byId("lessons").append(make("p", run.folder + ": " + run.words), canvas);
    byId("lessons").hidden = false;
  }
  view = [0, Math.max(1, run.length_ms)];
  const paper = pen(id, bottom + 26), { draw, width } = paper, soft = style("--soft");
  const bar = (begin, end, top, high) =>
    draw.fillRect(xOf(begin, width), top, xOf(end, width) - xOf(begin, width), high);
  const edges = run.dead.flatMap(([begin, end]) => [[begin, 1], [end, -1]]);
  edges.sort((one, other) => one[0] - other[0]);
  let dead = 0;
  const troubles = edges.flatMap(([ms, change], j) =>
    2 * (dead += change) >= run.nodes && edges[j + 1] ? [[ms, edges[j + 1][0]]] : []);
  bands(paper, { troubles }, 0, bottom);
  timeAxis(paper, 0, bottom);
  label(draw, "writes", left - 10, 35, "right", soft);
  for (let node = 1; node <= run.nodes; ++node) {
    label(draw, "node " + node, left - 10, 60 + 16 * node, "right", soft);
  }
  run.dead.forEach(([begin, end, node]) => bar(begin, end, 55 + 16 * node, 10));
  const most = Math.max(1, ...run.series.map(cell => cell[2]));
  draw.fillStyle = shades.both[0];
  run.series.forEach(([ms, , writes]) => bar(ms, ms + run.width_ms, 60, -56 * writes / most));
  view = shared;
}

const near = runs.flatMap(run => run.near.map(data => ({ run, data })));

function space() {
  const chosen = near[Number(byId("op").value)];
  const tell = words => tellWhy("step", words, chosen.data.command);
  if (chosen) {
    drawSpaceTime(byId("space"), chosen.data, tell);
    tell(chosen.data.words);
  }
}

/// Without what other nodes did long after the answer.
function untilAnswered(data) {
  const first = data.steps[0].at, answers = data.steps.filter(step => step.event === "answer");
  const end = answers.length ? 2 * answers[answers.length - 1].at - first : Infinity;
  return { ...data, steps: data.steps.filter(step => step.at <= end) };
}

/// The fastest and the slowest write that are shown of each phase.
function ways() {
  const crash = byId("way").value === "crash";
  byId("ways").replaceChildren(...runs.flatMap(run => {
    const writes = run.near.filter(data => !data.words.startsWith("get"));
    if (!writes.length) return [];
    const data = writes[crash ? 0 : writes.length - 1];
    const box = make("div"), words = make("p", undefined, "soft");
    const diagram = byId("space").cloneNode();
    words.id = "way-" + run.name;
    diagram.removeAttribute("id");
    box.append(make("b", run.name), words, diagram);
    requestAnimationFrame(() => tellWhy(words.id, data.words));
    drawSpaceTime(diagram, untilAnswered(data), text => tellWhy(words.id, text));
    return [box];
  }));
}

function operations() {
  byId("near").hidden = near.length === 0;
  near.forEach(({ run, data }, i) =>
    byId("op").append(new Option(run.name + ": " + data.words.split(/[.] /)[0], i)));
  byId("op").onchange = space;
  byId("way").onchange = ways;
  space();
  ways();
}

function ledger() {
  const columns = {
    name: "phase", operations: "operations", writes_per_second: "writes per s",
    write_p50_ms: "write p50 ms", write_p99_ms: "write p99 ms", reads_per_second: "reads per s",
    read_p50_ms: "read p50 ms", read_p99_ms: "read p99 ms", messages: "messages", bytes: "bytes",
    syncs: "syncs", retried: "retried", aborted: "aborted", unavailable: "unavailable",
    unknown: "unknown", stall_s: "longest stall s", no_writes_s: "no writes s",
    no_reads_s: "no reads s", elections: "elections" };
  const head = make("tr");
  Object.values(columns).forEach(text => head.append(make("th", text)));
  byId("ledger").append(head);
  for (const run of runs) {
    const line = make("tr");
    Object.keys(columns).forEach(key => {
      const value = run[key], whole = Number.isInteger(value) || value >= 1000;
      line.append(make("td", value === null ? "–" : typeof value === "string" ? value :
        whole ? Math.round(value).toLocaleString("en") : value.toFixed(2)));
    });
    byId("ledger").append(line);
  }
}

function tip(event, text) {
  const box = byId("tip");
  box.style.display = text ? "block" : "none";
  if (text) {
    box.textContent = text;
    box.style.left = Math.min(event.clientX + 14, window.innerWidth - 260) + "px";
    box.style.top = event.clientY + 14 + "px";
  }
}

/// Each item: a colour, a text, and how its bar lies in its row or its line is dashed.
function legend(id, items) {
  for (const [color, text, top, high, dash] of items) {
    const item = make("span"), icon = byId("space").cloneNode();
    icon.removeAttribute("id");
    icon.innerHTML = `<path d="M0 ${top + high / 2} H26" stroke-width="${high}"/>`;
    icon.firstChild.style.stroke = color;
    icon.firstChild.style.strokeDasharray = dash || "none";
    icon.setAttribute("width", 26);
    icon.setAttribute("height", 22);
    item.append(icon, text);
    byId(id).append(item);
  }
}

function drawAll() {
  bars(); rate("rate", 2); rate("read-rate", 1); latency(); lessons.forEach(lesson);
}

cards();
legend("bar-legend", Object.entries({ both: "all that was asked", reads: "only reads",
                                      writes: "only writes", none: "nothing" })
  .map(([name, text]) => [shades[name][0], text, ...shades[name].slice(1)]));
legend("phase-legend", runs.map((run, i) =>
  [`var(${hueName(i)})`, run.name, 10, 2, dashes[i % dashes.length].join(" ")]));
["bars", "rate", "read-rate", "latency"].forEach(id => makeZoomable(byId(id)));
for (const button of document.querySelectorAll("[data-zoom]")) {
  const [move, factor] = button.dataset.zoom.split(",").map(Number);
  button.onclick = () => {
    const half = (view[1] - view[0]) / 2, middle = view[0] + half + move * half;
    look(middle - half * (factor || 1), middle + half * (factor || 1));
  };
}
runs.forEach((run, i) => byId("which").append(new Option(run.name, i)));
byId("which").value = String(runs.length - 1);
byId("which").onchange = latency;
operations();
ledger();
drawAll();
window.addEventListener("resize", drawAll);
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", drawAll);
/// Charts are pictures: for paper they are drawn anew, as wide as a page, in the colours for white.
function paper(printing) {
  document.documentElement.classList.toggle("paper", printing);
  drawAll();
}
window.addEventListener("beforeprint", () => paper(true));
window.addEventListener("afterprint", () => paper(false));
window.page = { runs, view: () => view };
</script></body></html>
)page";

}  // namespace kv::logs

// The charts of availability and throughput, and of Paxos while its acceptors fail.

/**
 * A key of `shades`, or nothing while no client asked. What nobody asked for is not missing.
 * @param {Run} run
 * @param {Bucket[]} buckets
 * @param {number} i
 */
function barState(run, buckets, i) {
  const width = run.width_ms, at = buckets[i][0];
  /** @param {Interval[]} times */
  const asked = times => times.some(([from, to]) => from < at + width && to >= at);
  if (!asked(run.reads_asked) && !asked(run.writes_asked)) return undefined;
  // A quarter of a second may pass between two answers of a slow but healthy service.
  const reach = Math.max(0, Math.floor(125 / width));
  let reads = 0, writes = 0;
  for (let j = i - reach; j <= i + reach; ++j) {
    if (buckets[j]) { reads += buckets[j][1]; writes += buckets[j][2]; }
  }
  if (!reads && !writes) return "none";
  return !writes && asked(run.writes_asked) ? "reads" :
      !reads && asked(run.reads_asked) ? "writes" : "both";
}

/** A row for each run: when writes and reads were possible, and its faults. */
function drawBars() {
  const name = isNarrow(byId("bars", HTMLElement).clientWidth) ? 18 : 0, row = 52 + name;
  const chart = newChart("bars", runs.length * row + 30), { draw, width } = chart;
  drawTimeAxis(chart, 0, runs.length * row);
  runs.forEach((run, r) => {
    const top = r * row + 6 + name, buckets = bucketsOf(run);
    if (name) drawLabel(draw, run.name, 0, top - 9, "left", hue(r));
    else drawLabel(draw, run.name, left - 10, top + 11, "right", hue(r));
    draw.font = "11px system-ui, sans-serif";
    const tell = rowOfLabels(chart, top + 37), soft = style("--soft");
    buckets.forEach(([at], i) => {
      const x = xOf(Math.max(0, at), width);
      const wide = xOf(Math.min(run.length_ms, at + run.width_ms), width) - x;
      const state = barState(run, buckets, i);
      if (state && wide > 0) {
        const [color, from, high] = shades[state];
        draw.fillStyle = color;
        draw.fillRect(x, top + from, wide + 0.6, high);
      }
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
  addTooltip(chart, event => {
    const run = runs[Math.floor(event.offsetY / row)], ms = msOf(event.offsetX, width);
    const bucket = run && bucketsOf(run).find(([at]) => ms >= at && ms < at + run.width_ms);
    if (!bucket || ms < 0) return "";
    const [, reads, writes, refused] = bucket;
    return run.name + " at " + (ms / 1000).toFixed(2) + " s\n" + reads + " reads, " + writes +
        " writes, " + refused + " refused in " + run.width_ms + " ms";
  });
}

/**
 * @param {string} id
 * @param {1 | 2} column of a bucket: 1 has the reads, 2 the writes
 */
function drawRate(id, column) {
  const chart = newChart(id, 220), { draw, width } = chart, bottom = 190;
  const points = runs.map(run => {
    const buckets = bucketsOf(run), span = Math.max(1, Math.round(250 / run.width_ms)), list = [];
    for (let i = 0; i + span <= buckets.length; i += span) {
      const part = buckets.slice(i, i + span);
      const sum = part.reduce((all, bucket) => all + bucket[column], 0);
      list.push([part[0][0] + span * run.width_ms / 2, sum * 1000 / (span * run.width_ms)]);
    }
    return list;
  });
  const values = points.flat().map(point => point[1]).filter(value => value > 0);
  const most = Math.max(10, ...values) * 1.15, least = 10;
  /** @param {number} value */
  const y = value => bottom - (bottom - 8) * Math.log(Math.max(value, least) / least) /
      Math.log(most / least);
  drawTimeAxis(chart, 8, bottom);
  for (let tick = least; tick <= most; tick *= 10) {
    drawLabel(draw, tick === least ? "≤ 10" : tick.toLocaleString("en"), left - 10, y(tick),
              "right", style("--soft"));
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
  addTooltip(chart, event => {
    const ms = msOf(event.offsetX, width);
    const lines = points.map((list, r) => {
      const near = list.find(([at]) => Math.abs(at - ms) <= 130);
      return near && runs[r].name + ": " + Math.round(near[1]).toLocaleString("en") + "/s";
    }).filter(Boolean);
    return lines.length ? (ms / 1000).toFixed(1) + " s\n" + lines.join("\n") : "";
  });
}

/**
 * The times in which no majority of acceptors was alive.
 * @param {Lesson} run
 * @returns {Interval[]}
 */
function timesWithoutMajority(run) {
  const edges = run.dead.flatMap(([begin, end]) => [[begin, 1], [end, -1]]);
  edges.sort((one, other) => one[0] - other[0]);
  let dead = 0;
  return edges.flatMap(([ms, change], j) =>
    2 * (dead += change) >= run.nodes && edges[j + 1] ? [[ms, edges[j + 1][0]]] : []);
}

/**
 * Each lesson has its own time, from the start to the end of its load.
 * @param {Lesson} run
 * @param {number} i
 */
function drawLesson(run, i) {
  const id = "lesson" + i, shared = view, bottom = 70 + 16 * run.nodes;
  if (!document.getElementById(id)) {
    const canvas = Object.assign(make("canvas"), { id, role: "img", ariaLabel: run.words });
    const section = byId("lessons", HTMLElement);
    section.append(make("p", run.folder + ": " + run.words), canvas);
    section.hidden = false;
  }
  view = [0, Math.max(1, run.length_ms)];
  const chart = newChart(id, bottom + 26), { draw, width } = chart, soft = style("--soft");
  /** @type {(begin: number, end: number, top: number, high: number) => void} */
  const bar = (begin, end, top, high) =>
    draw.fillRect(xOf(begin, width), top, xOf(end, width) - xOf(begin, width), high);
  drawBands(chart, timesWithoutMajority(run), 0, bottom);
  drawTimeAxis(chart, 0, bottom);
  drawLabel(draw, "writes", left - 10, 35, "right", soft);
  for (let node = 1; node <= run.nodes; ++node) {
    drawLabel(draw, "node " + node, left - 10, 60 + 16 * node, "right", soft);
  }
  run.dead.forEach(([begin, end, node]) => bar(begin, end, 55 + 16 * node, 10));
  const most = Math.max(1, ...run.series.map(bucket => bucket[2]));
  draw.fillStyle = shades.both[0];
  run.series.forEach(([ms, , writes]) => bar(ms, ms + run.width_ms, 60, -56 * writes / most));
  view = shared;
}

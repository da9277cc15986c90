// The charts of availability and throughput, and of Paxos while its acceptors fail.

/**
 * Returns what the cluster served in bucket `i`: "both", "reads", "writes" or "none". Returns
 * undefined if no client sent a request. If clients sent only reads or only writes, the other kind
 * does not count as unavailable.
 * @param {Timeline} run
 * @param {number[][]} buckets a bucket's first number is its start; it ends where the next starts
 * @param {number} i
 */
function barState(run, buckets, i) {
  const begin = buckets[i][0], end = buckets[i + 1]?.[0] ?? begin + run.width_ms;
  /**
   * Returns how many milliseconds of the bucket the intervals cover.
   * @type {(times: Interval[], extraMs: number) => number}
   */
  const covered = (times, extraMs) => {
    let first = 0, sum = 0;
    for (let behind = times.length; first < behind;) {
      const middle = (first + behind) >> 1;
      if (times[middle][1] + extraMs <= begin) first = middle + 1; else behind = middle;
    }
    for (let j = first; j < times.length && times[j][0] < end; ++j) {
      sum += Math.min(end, times[j][1] + extraMs) - Math.max(begin, times[j][0]);
    }
    return sum;
  };
  /** @type {(asked: Interval[], outages: Interval[]) => string} */
  const stateOf = (asked, outages) => {
    // Add 1 ms, because an interval includes its last millisecond.
    const askedMs = covered(asked, 1);
    return 2 * covered(outages, 0) > (askedMs || end - begin) ? "down" : askedMs ? "up" : "idle";
  };
  if (!covered(run.reads_asked, 1) && !covered(run.writes_asked, 1)) return undefined;
  const reads = stateOf(run.reads_asked, run.read_outages);
  const writes = stateOf(run.writes_asked, run.write_outages);
  if (reads !== "up" && writes !== "up") return "none";
  return writes === "down" ? "reads" : reads === "down" ? "writes" : "both";
}

/**
 * Divides the run into intervals, exact to the millisecond. Each interval has one state, which says
 * what the cluster served: "both", "reads", "writes" or "none".
 * @param {Timeline} run
 * @returns {[beginMs: number, endMs: number, state: string][]}
 */
function statesOf(run) {
  const asked = [...run.reads_asked, ...run.writes_asked].flatMap(([from, to]) => [from, to + 1]);
  const edges = [...new Set([...asked, ...run.read_outages.flat(), ...run.write_outages.flat()])];
  const slices = edges.sort((one, other) => one - other).map(ms => [ms]);
  /** @type {[number, number, string][]} */
  const states = [];
  for (let i = 0; i + 1 < slices.length; ++i) {
    const state = barState(run, slices, i), last = states[states.length - 1];
    if (last && last[1] === edges[i] && last[2] === state) last[1] = edges[i + 1];
    else if (state) states.push([edges[i], edges[i + 1], state]);
  }
  return states;
}

/**
 * Draws the row that shows when a run served reads and writes. Outages are drawn last, so that a
 * short outage stays visible, and a short success does not look longer than it was.
 * @param {Chart} chart
 * @param {Run} run
 * @param {number} top
 */
function drawStates({ draw, width }, run, top) {
  const states = statesOf(run).filter(([begin, end]) => end >= view[0] && begin <= view[1]);
  const [, , whole] = shades.both, paper = style("--paper");
  for (const shown of ["both", "writes", "reads", "none"]) {
    const [color, from, high] = shades[shown];
    for (const [begin, end] of states.filter(([, , state]) => state === shown)) {
      const x = Math.round(xOf(begin, width)), wide = Math.max(2, Math.round(xOf(end, width)) - x);
      if (shown !== "both") {
        for (const ground of [paper, color + "30"]) {
          draw.fillStyle = ground;
          draw.fillRect(x, top, wide, whole);
        }
      }
      draw.fillStyle = color;
      draw.fillRect(x, top + from, wide, high);
    }
  }
  draw.fillStyle = style("--soft");
  for (const outages of [run.read_outages, run.write_outages]) {
    outages.forEach(([begin], i) => {
      if (outages[i - 1]?.[1] !== begin || !inView(begin)) return;
      draw.fillRect(Math.round(xOf(begin, width)), top + 5, 1, whole - 10);
    });
  }
}

/**
 * Draws, below a run's row, its faults and the times for which the logs have only a sample.
 * @param {Chart} chart
 * @param {Run} run
 * @param {number} top the y coordinate of the row's upper edge
 */
function drawFaults(chart, run, top) {
  const { draw, width } = chart, tell = rowOfLabels(chart, top + 36), soft = style("--soft");
  const unseen = run.unseen.map(([begin, end]) =>
    /** @type {Trouble} */ ([begin, end, 0, "only a sample is logged"]));
  for (const trouble of [...run.troubles, ...unseen].sort((one, other) => one[0] - other[0])) {
    const [begin, end] = trouble, x = xOf(begin, width);
    if (end < view[0] || begin > view[1]) continue;
    draw.fillStyle = soft;
    draw.fillRect(x, top + 25, Math.max(3, xOf(Math.min(run.length_ms, end), width) - x), 3);
    tell(troubleText(trouble), x, soft);
  }
}

/**
 * Draws a row for each run under load: when writes and reads were possible, its verdict, and its
 * faults. The operations of a script or a run by hand are too few to show an outage.
 */
function drawBars() {
  const loads = runs.filter(run => !run.by_hand);
  const name = isNarrow(byId("bars", HTMLElement).clientWidth) ? 16 : 0, row = 52 + name / 2;
  const chart = newChart("bars", loads.length * row + 24, 12), { draw, width } = chart;
  drawTimeAxis(chart, 0, loads.length * row);
  loads.forEach((run, r) => {
    const top = r * row + (name || 6), color = hue(runs.indexOf(run));
    draw.font = "bold 13px system-ui, sans-serif";
    if (name) drawLabel(draw, run.name, left, top - 8, "left", color);
    else drawLabel(draw, run.name, left - 10, top + 6, "right", color);
    draw.font = "11px system-ui, sans-serif";
    drawLabel(draw, verdictText(run), name ? width - right : left - 10, top + (name ? -8 : 21),
              "right", style(run.verdict === 1 ? "--bad" : "--soft"));
    drawStates(chart, run, top);
    drawFaults(chart, run, top);
  });
  addTooltip(chart, event => {
    const run = loads[Math.floor(event.offsetY / row)], ms = msOf(event.offsetX, width);
    const bucket = run && bucketsOf(run).find(([at]) => ms >= at && ms < at + run.width_ms);
    if (!bucket || ms < 0) return "";
    const [, reads, writes, refused] = bucket;
    return run.name + " at " + timeText(ms, 2) + "\n" + reads + " reads, " + writes +
        " writes, " + refused + " refused in " + run.width_ms + " ms";
  });
}

/**
 * Returns the mean rate of each quarter of a second, as steps of a line. An outage is not averaged
 * with its neighbours, so it is drawn at its true length. The line has a gap where no client sent
 * requests, or where only a sample of the operations was logged.
 * @param {Run} run
 * @param {1 | 2} column which number of each bucket to use: 1 for reads, 2 for writes
 */
function ratesOf(run, column) {
  const alone = column === 1 ? { ...run, writes_asked: [], write_outages: [] } :
      { ...run, reads_asked: [], read_outages: [] };
  /** @type {{ begin: number, end: number, count: number, up: boolean, joined: boolean }[]} */
  const steps = [];
  let joined = false;
  bucketsOf(run).forEach((bucket, i, buckets) => {
    const begin = bucket[0], end = begin + run.width_ms, count = bucket[column];
    const state = barState(alone, buckets, i), up = state === "both";
    const known = state !== undefined && !run.unseen.some(([from, to]) => from < end && to > begin);
    const last = steps[steps.length - 1];
    if (known && joined && up && last.up && end - last.begin < 251) {
      last.end = end;
      last.count += count;
    } else if (known) {
      steps.push({ begin, end, count, up, joined });
    }
    joined = known;
  });
  return steps.map(step => ({ ...step, rate: step.count * 1000 / (step.end - step.begin) }));
}

/**
 * Draws the rates of all runs. The axis is logarithmic, and its lowest tick stands for 0.
 * @param {string} id
 * @param {1 | 2} column which number of each bucket to use: 1 for reads, 2 for writes
 */
function drawRate(id, column) {
  const chart = newChart(id, 220), { draw, width } = chart, bottom = 190;
  const points = runs.map(run => run.by_hand ? [] : ratesOf(run, column));
  const values = points.flat().map(step => step.rate).filter(value => value > 0);
  const most = values.reduce((one, other) => Math.max(one, other), 10) * 1.15;
  const lowest = values.reduce((one, other) => Math.min(one, other), 20);
  const least = 10 ** Math.floor(Math.log10(lowest / 2));
  /** @param {number} value */
  const y = value => bottom - (bottom - 8) * Math.log(Math.max(value, least) / least) /
      Math.log(most / least);
  drawTimeAxis(chart, 8, bottom);
  for (let tick = least; tick <= most; tick *= 10) {
    drawLabel(draw, tick === least ? "0" : tick.toLocaleString("en"), left - 10, y(tick), "right",
              style("--soft"));
  }
  points.forEach((list, r) => {
    draw.strokeStyle = hue(r);
    draw.lineWidth = 1.5;
    draw.setLineDash(dashes[r % dashes.length]);
    draw.beginPath();
    for (const { begin, end, rate, joined } of list) {
      if (end < view[0] || begin > view[1]) continue;
      const x = xOf(begin, width);
      draw[joined ? "lineTo" : "moveTo"](x, y(rate));
      draw.lineTo(Math.max(xOf(end, width), joined ? x : x + 2), y(rate));
    }
    draw.stroke();
    draw.setLineDash([]);
    draw.lineWidth = 1;
  });
  addTooltip(chart, event => {
    const ms = msOf(event.offsetX, width);
    const lines = points.map((list, r) => {
      const near = list.find(({ begin, end }) => begin <= ms && ms < end);
      return near && runs[r].name + ": " + Math.round(near.rate).toLocaleString("en") + "/s";
    }).filter(Boolean);
    return lines.length ? timeText(ms, 1) + "\n" + lines.join("\n") : "";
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
 * Draws a run with failing acceptors. Each such chart has its own time axis, from the start to the
 * end of its load.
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
  draw.fillStyle = shades.none[0];
  run.write_outages.forEach(([begin, end]) => bar(begin, end, 61, 4));
  view = shared;
}

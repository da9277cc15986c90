// The latency chart of one run: the median, changes of the leader, and slow operations.

/**
 * A slow operation's position in the chart.
 * @typedef {{ x: number, y: number, words: string, command: string }} Spot
 */

function drawLatency() {
  const r = Number(byId("which", HTMLSelectElement).value), run = runs[r];
  const chart = newChart("latency", 320), bottom = 285;
  const tops = [...run.slow.map(each => each[1]), ...run.series.map(each => each[6])];
  const most = Math.max(1, ...tops) * 1.4, least = 0.01;
  /** @param {number} ms */
  const y = ms => bottom - (bottom - 22) * Math.log(Math.max(ms, least) / least) /
      Math.log(most / least);
  drawBands(chart, run.troubles, 22, bottom);
  drawTimeAxis(chart, 22, bottom);
  for (let tick = least; tick <= most; tick *= 10) {
    drawLabel(chart.draw, Number(tick.toPrecision(1)) + " ms", left - 10, y(tick), "right",
              style("--soft"));
  }
  drawLeaders(chart, run, bottom);
  drawMedian(chart, run, y, hue(r));
  makeChoosable(chart, drawSlowOperations(chart, run, y, hue(r)));
  if (run.slow.length) {
    const [, , , words, command] = run.slow.reduce((one, other) => other[1] > one[1] ? other : one);
    tellWhy("words", words, command);
  }
}

/**
 * @param {Chart} chart
 * @param {Run} run
 * @param {number} bottom
 */
function drawLeaders(chart, run, bottom) {
  const { draw, width } = chart, tell = rowOfLabels(chart, 8), soft = style("--soft");
  let drawn = -Infinity;
  for (const [ms, node] of run.leaders.filter(([ms]) => inView(ms))) {
    const x = xOf(ms, width);
    if (x - drawn < 2) continue;
    drawn = x;
    draw.strokeStyle = soft;
    draw.setLineDash([3, 3]);
    draw.beginPath(); draw.moveTo(x, 16); draw.lineTo(x, bottom); draw.stroke();
    draw.setLineDash([]);
    tell("node " + node + " leads", x, soft);
  }
}

/**
 * Draws the median latency. The line has a gap where no answer came.
 * @param {Chart} chart
 * @param {Run} run
 * @param {(ms: number) => number} y
 * @param {string} color
 */
function drawMedian({ draw, width }, run, y, color) {
  draw.strokeStyle = color;
  draw.lineWidth = 2;
  draw.beginPath();
  let drawing = false;
  for (const [at, , , , median] of bucketsOf(run).filter(([at]) => inView(at))) {
    const x = xOf(at + run.width_ms / 2, width);
    if (median > 0) drawing ? draw.lineTo(x, y(median)) : draw.moveTo(x, y(median));
    drawing = median > 0;
  }
  draw.stroke();
  draw.lineWidth = 1;
}

/**
 * Draws a dot for each answered operation, and a cross for each operation that was refused or whose
 * outcome is unknown.
 * @param {Chart} chart
 * @param {Run} run
 * @param {(ms: number) => number} y
 * @param {string} color
 * @returns {Spot[]}
 */
function drawSlowOperations({ draw, width }, run, y, color) {
  return run.slow.filter(([ms]) => inView(ms)).map(([ms, took, status, words, command]) => {
    const good = ["ok", "not_found", "conflict"].includes(status);
    const spot = { x: xOf(ms, width), y: good ? y(took) : 30, words, command };
    draw.fillStyle = draw.strokeStyle = good ? color : shades.none[0];
    draw.beginPath();
    if (good) {
      draw.arc(spot.x, spot.y, 4, 0, 7); draw.fill();
    } else {
      draw.moveTo(spot.x - 4, spot.y - 4); draw.lineTo(spot.x + 4, spot.y + 4);
      draw.moveTo(spot.x - 4, spot.y + 4); draw.lineTo(spot.x + 4, spot.y - 4);
      draw.stroke();
    }
    return spot;
  });
}

/**
 * Lets the reader choose a slow operation by a click or an arrow key. The page then explains it.
 * @param {Chart} chart
 * @param {Spot[]} spots
 */
function makeChoosable({ canvas, draw }, spots) {
  /** @param {MouseEvent} event */
  const nearest = event => {
    let best, least = 14;
    for (const spot of spots) {
      const apart = Math.hypot(spot.x - event.offsetX, spot.y - event.offsetY);
      if (apart < least) { best = spot; least = apart; }
    }
    return best;
  };
  let at = -1;
  /** @param {Spot} spot */
  const choose = spot => {
    at = spots.indexOf(spot);
    tellWhy("words", spot.words, spot.command);
    draw.strokeStyle = style("--ink");
    draw.beginPath(); draw.arc(spot.x, spot.y, 7, 0, 7); draw.stroke();
  };
  canvas.onclick = event => {
    const spot = nearest(event);
    if (spot) choose(spot);
  };
  canvas.onkeydown = event => {
    const way = { ArrowRight: 1, ArrowLeft: -1 }[event.key];
    if (way && spots.length) choose(spots[clamp(at + way, 0, spots.length - 1)]);
  };
  canvas.onmousemove = event => { canvas.style.cursor = nearest(event) ? "pointer" : "default"; };
}

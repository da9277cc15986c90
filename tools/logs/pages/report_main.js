// Starts the report, and draws its charts again after a zoom or a change of the window.

function drawCharts() {
  drawBars();
  drawRate("rate", 2);
  drawRate("read-rate", 1);
  drawLatency();
  lessons.forEach(drawLesson);
}

/**
 * @param {number} beginMs
 * @param {number} endMs
 */
function zoomTo(beginMs, endMs) {
  const wide = clamp(endMs - beginMs, Math.min(20, longestRunMs), longestRunMs);
  const begin = clamp(beginMs, 0, longestRunMs - wide);
  view = [begin, begin + wide];
  drawCharts();
}

/**
 * Makes a drag across this chart zoom all charts to the selected time.
 * @param {HTMLCanvasElement} canvas
 */
function makeZoomable(canvas) {
  let from = NaN;
  canvas.onpointerdown = event => { from = event.offsetX; };
  canvas.onpointerup = event => {
    const begin = Math.min(from, event.offsetX), end = Math.max(from, event.offsetX);
    left = Number(canvas.dataset.left);
    if (end - begin > 10) zoomTo(msOf(begin, canvas.clientWidth), msOf(end, canvas.clientWidth));
  };
}

function addZoom() {
  for (const id of ["bars", "rate", "read-rate", "latency"]) {
    makeZoomable(byId(id, HTMLCanvasElement));
  }
  for (const button of document.querySelectorAll("button")) {
    if (!button.dataset.zoom) continue;
    const [move, factor] = button.dataset.zoom.split(",").map(Number);
    button.onclick = () => {
      const half = (view[1] - view[0]) / 2, middle = view[0] + half + move * half;
      zoomTo(middle - half * (factor || 1), middle + half * (factor || 1));
    };
  }
}

function addChoiceOfPhase() {
  const choice = byId("which", HTMLSelectElement);
  runs.forEach((run, i) => choice.append(new Option(run.name, String(i))));
  choice.value = String(runs.length - 1);
  choice.onchange = drawLatency;
}

/**
 * Redraws the charts for printing or for the screen. Canvases are bitmaps, so printing needs them
 * redrawn at the page's width, in the colours for white paper.
 * @param {boolean} printing
 */
function setPrinting(printing) {
  document.documentElement.classList.toggle("paper", printing);
  drawCharts();
}

if (subject) {
  byId("command", HTMLElement).textContent = subject.command;
  byId("details", HTMLElement).textContent = subject.details;
} else {
  addScripts();
  addTable("by-hand", allRuns.filter(isTyped), byHandColumns);
  addSources();
  addLines();
  addSteps();
  addOperations();
}
addCards();
addProofs();
addLegends();
addZoom();
addChoiceOfPhase();
addTable("ledger", allRuns.filter(run => !run.by_hand), columns);
drawCharts();
window.addEventListener("resize", drawCharts);
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", drawCharts);
window.addEventListener("beforeprint", () => setPrinting(true));
window.addEventListener("afterprint", () => setPrinting(false));
Object.assign(window, { page: { runs, view: () => view } }); // lets the tests inspect the page

// The parts that all charts share: colours, the time axis, labels and the tooltip.

/**
 * @typedef {object} Chart
 * @property {HTMLCanvasElement} canvas
 * @property {CanvasRenderingContext2D} draw the canvas's context; its coordinates are CSS pixels
 * @property {number} width
 */

/**
 * The look of the bar for each state of a run: serving both reads and writes, only one kind, or
 * none. The bars differ not only in colour but also in height and position, for colour-blind
 * readers.
 * @type {Record<string, [color: string, top: number, height: number]>}
 */
const shades = { both: ["#1a7f4b", 0, 22], reads: ["#e8b021", 0, 9], writes: ["#56b4e9", 13, 9],
                 none: ["#c0302b", 9, 4] };
const dashes = [[], [9, 4], [2, 3], [12, 3, 2, 3], [5, 5]];

/** @param {string} name the name of a CSS variable */
const style = name => getComputedStyle(document.documentElement).getPropertyValue(name).trim();
/** @param {number} i the index of a run */
const hueName = i => "--hue" + i % 7;
/** @param {number} i the index of a run */
const hue = i => style(hueName(i));

/** @type {Interval} */
let view = [0, longestRunMs]; // the time range that all charts show
const right = 16;
let left = 150; // the charts' left margin; on a phone, names stand above their rows instead

/** @param {number} width */
const isNarrow = width => width < 600;
/** @type {(value: number, least: number, most: number) => number} */
const clamp = (value, least, most) => Math.max(least, Math.min(most, value));
/** @param {number} ms */
const inView = ms => ms >= view[0] && ms <= view[1];
/** @type {(ms: number, width: number) => number} */
const xOf = (ms, width) =>
  left + (width - left - right) * (clamp(ms, ...view) - view[0]) / (view[1] - view[0]);
/** @type {(x: number, width: number) => number} */
const msOf = (x, width) => view[0] + (x - left) / (width - left - right) * (view[1] - view[0]);

/**
 * Clears a canvas, and sizes it for the screen's pixels.
 * @param {string} id
 * @param {number} height
 * @param {number} narrowLeft the margin for labels on a phone
 * @returns {Chart}
 */
function newChart(id, height, narrowLeft = 66) {
  const canvas = byId(id, HTMLCanvasElement), ratio = window.devicePixelRatio || 1;
  const width = canvas.clientWidth || 1100;
  left = isNarrow(width) ? narrowLeft : 150;
  canvas.dataset.left = String(left);
  canvas.style.height = height + "px";
  canvas.width = width * ratio;
  canvas.height = height * ratio;
  const draw = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));
  draw.scale(ratio, ratio);
  draw.font = "13px system-ui, sans-serif";
  draw.textBaseline = "middle";
  return { canvas, draw, width };
}

/**
 * @param {Chart} chart
 * @param {number} top
 * @param {number} bottom
 */
function drawTimeAxis({ draw, width }, top, bottom) {
  const steps = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10000, 20000, 60000, 300000,
                 3600000];
  const span = view[1] - view[0];
  const most = Math.min(14, (width - left - right) / (span > 1e6 ? 90 : 48));
  const step = steps.find(each => span / each <= most) || span / most;
  draw.fillStyle = style("--soft");
  draw.strokeStyle = style("--line");
  draw.textAlign = "center";
  const [begin, end] = view.map(ms => ms + shownLaterMs);
  for (let ms = Math.ceil(begin / step) * step; ms <= end; ms += step) {
    const x = Math.round(xOf(ms - shownLaterMs, width)) + 0.5;
    draw.beginPath(); draw.moveTo(x, top); draw.lineTo(x, bottom); draw.stroke();
    draw.fillText((ms / 1000).toLocaleString("en") + " s", x, bottom + 12);
  }
}

/**
 * @param {CanvasRenderingContext2D} draw
 * @param {string} text
 * @param {number} x
 * @param {number} y
 * @param {CanvasTextAlign} align
 * @param {string} color
 */
function drawLabel(draw, text, x, y, align, color) {
  draw.fillStyle = color;
  draw.textAlign = align;
  draw.fillText(text, x, y);
}

/**
 * Draws a row of labels from left to right. Each label stays within the chart, and a label that
 * would overlap the previous one is skipped.
 * @param {Chart} chart
 * @param {number} y
 * @returns {(text: string, x: number, color: string) => void} draws the next label
 */
function rowOfLabels({ draw, width }, y) {
  let free = 0;
  return (text, x, color) => {
    if (x < free) return; // skip early, because measuring thousands of labels is slow
    const wide = draw.measureText(text).width;
    const begin = Math.max(0, Math.min(x, width - wide));
    if (begin < free) return;
    drawLabel(draw, text, begin, y, "left", color);
    free = begin + wide + 8;
  };
}

/**
 * Draws the times of faults as pale bands behind a chart.
 * @param {Chart} chart
 * @param {(Interval | Trouble)[]} troubles
 * @param {number} top
 * @param {number} bottom
 */
function drawBands({ draw, width }, troubles, top, bottom) {
  draw.fillStyle = "rgba(192, 48, 43, 0.10)";
  for (const [begin, end] of troubles) {
    const x = xOf(begin, width);
    draw.fillRect(x, top, xOf(end, width) - x, bottom - top);
  }
}

/**
 * Shows a tooltip beside the mouse while it is over the chart.
 * @param {Chart} chart
 * @param {(event: MouseEvent) => string} textAt returns the tooltip's text; an empty text hides it
 */
function addTooltip({ canvas }, textAt) {
  const box = byId("tip", HTMLElement);
  canvas.onmousemove = event => {
    left = Number(canvas.dataset.left);
    const text = textAt(event);
    box.style.display = text ? "block" : "none";
    if (text) {
      box.textContent = text;
      box.style.left = Math.min(event.clientX + 14, window.innerWidth - 260) + "px";
      box.style.top = event.clientY + 14 + "px";
    }
  };
  canvas.onmouseleave = () => { box.style.display = "none"; };
}

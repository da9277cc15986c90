// The parts of the report that never change: a card for each run, the legends and the table.

/**
 * @param {number | null} value
 * @param {number} decimals the most decimal places that a value below 10 gets
 * @param {string} unit
 */
function numberText(value, decimals, unit = "") {
  if (value === null) return "–";
  const maximumFractionDigits = value < 10 ? decimals : value < 100 ? Math.min(1, decimals) : 0;
  return value.toLocaleString("en", { maximumFractionDigits }) + unit;
}

/** @param {Run} run */
function fiveNumbers(run) {
  const list = make("div", undefined, "numbers");
  /** @param {number | null} value */
  const cost = value =>
    (run.costs_are_bounds && value !== null ? "≤ " : "") + numberText(value, 1);
  for (const [number, meaning] of [
    [numberText(run.no_writes_s, 1, " s"), "without writes"],
    [numberText(run.writes_per_second, 1), "writes a second"],
    [numberText(run.write_p50_ms, 2, " ms"), "median write"],
    [cost(run.messages), "messages a write"],
    [cost(run.syncs), "syncs a write"]]) {
    const item = make("div");
    item.append(make("b", number), make("span", meaning));
    list.append(item);
  }
  return list;
}

function addCards() {
  const kinds = ["yes", "no", "open", "open"];
  runs.forEach((run, i) => {
    const card = make("div", undefined, "card"), name = make("div", undefined, "name");
    card.style.borderColor = `var(${hueName(i)})`;
    const tag = make("a", run.verdict === 1 ? "NOT linearizable" : verdictText(run),
                     "tag " + kinds[run.verdict]);
    if (run.proof_bars) tag.href = "#proof" + i;
    name.append(make("b", run.name), tag);
    const advice = make("details"), trust = make("summary");
    trust.append("Trust it with ", make("b", run.trust, "trust"), ".");
    advice.append(trust, make("p", run.because));
    if (!run.by_hand) advice.append(make("p", run.figures, "soft"));
    card.append(name, run.by_hand ? make("div", run.figures) : fiveNumbers(run), advice);
    byId("cards", HTMLElement).append(card);
  });
  const ofRuns = runs.flatMap(({ name, verdict, why, notes }) =>
    [...new Set(verdict === 2 && !subject ? [why, ...notes] : notes)].map(note => name + ": " + note));
  byId("notes", HTMLElement).append(...[...notes, ...ofRuns].map(note => make("p", note)));
}

/**
 * @param {string} id the ID of the legend's element
 * @param {string} text
 * @param {[color: string, top: number, height: number]} shade the colour, position and
 *     thickness of the sample line
 * @param {number[]} dash the line's dash pattern; empty for a solid line
 */
function addToLegend(id, text, [color, top, height], dash) {
  const item = make("span"), icon = newSvg();
  const d = `M0 ${top + height / 2} H26`;
  const line = addToSvg(icon, "path", { d, "stroke-width": height });
  line.style.stroke = color;
  line.style.strokeDasharray = dash.join(" ") || "none";
  icon.setAttribute("aria-hidden", "true");
  icon.setAttribute("width", "26");
  icon.setAttribute("height", "22");
  item.append(icon, text);
  byId(id, HTMLElement).append(item);
}

function addLegends() {
  const states = { both: "all that was asked", reads: "only reads", writes: "only writes",
                   none: "nothing" };
  for (const [state, text] of Object.entries(states)) {
    addToLegend("bar-legend", text, shades[state], []);
  }
  runs.forEach((run, i) => {
    if (run.by_hand) return;
    addToLegend("phase-legend", run.name, [`var(${hueName(i)})`, 10, 2], dashes[i % dashes.length]);
  });
}

/**
 * Returns a sentence that names the runs from which a section comes. It says so if they are not the
 * runs of the cards, because their times would seem to contradict the cards.
 * @param {{ folder: string }[]} shown
 */
function sourceText(shown) {
  const folders = [...new Set(shown.map(each => each.folder))];
  if (folders.length === 0) return "";
  const above = folders[0].replace(/[^/]+\/?$/, "");
  const names = folders.length > 1 && above && folders.every(each => each.startsWith(above)) ?
      folders.map(each => each.slice(above.length)).join(", ") + " in " + above : folders.join(", ");
  const areExtra = folders.some(folder => runs.every(run => run.folder !== folder));
  return `From the ${folders.length > 1 ? "runs" : "run"} ${names}` +
      (areExtra ? ". The cards show other runs, under load, and so have other times." : "");
}

/** @param {Run} run */
const isTyped = run => run.by_hand && !run.by_script;

/** Names the runs of each section, and hides the parts about loads if all runs were by hand. */
function addSources() {
  const kinds = { all: runs, byHand: runs.filter(isTyped),
                  loads: runs.filter(run => !run.by_hand) };
  for (const [kind, shown] of Object.entries(kinds)) {
    for (const line of document.querySelectorAll(`[data-runs=${kind}]`)) {
      line.textContent = sourceText(shown);
    }
  }
  for (const part of document.querySelectorAll(".of-loads")) {
    part.toggleAttribute("hidden", kinds.loads.length === 0);
  }
  byId("without-loads", HTMLElement).hidden = kinds.loads.length > 0;
}

/** Adds a table for each script, with a column for each phase that has played it. */
function addScripts() {
  const section = byId("scripts", HTMLElement);
  section.hidden = scripts.length === 0;
  for (const { folders, rows, notes } of scripts) {
    const table = make("table", undefined, "script"), scroll = make("div", undefined, "scroll");
    rows.forEach((row, i) => {
      const cells = row.map(text => Object.assign(make(i ? "td" : "th", text), { title: text }));
      if (row.length === 1) cells[0].colSpan = folders.length + 1;
      table.appendChild(make("tr")).append(...cells);
    });
    scroll.append(table);
    section.append(make("p", sourceText(folders.map(folder => ({ folder }))), "source"), scroll,
                   ...notes.map(note => make("p", note, "soft small note")));
  }
  if (scripts.length > 1) {
    section.append(make("p", "Runs of different scripts, or of one phase, get no common table."));
  }
}

/** @param {string | number | null} value */
function cellText(value) {
  if (value === null) return "–";
  if (typeof value === "string") return value;
  const whole = Number.isInteger(value) || value >= 1000;
  return whole ? Math.round(value).toLocaleString("en") : value.toFixed(2);
}

/**
 * Returns the sign, "≤ " or "≥ ", that precedes a number that is only a bound.
 * @param {Run} run
 * @param {keyof typeof columns | keyof typeof byHandColumns} key
 */
function markOf(run, key) {
  if (run[key] === null) return "";
  if (run.costs_are_bounds && ["messages", "bytes", "syncs"].includes(key)) return "≤ ";
  const counts = ["operations", "retried", "aborted", "unavailable", "unknown"];
  return run.sample && counts.includes(key) ? "≥ " : "";
}

/**
 * Fills a table with a column for each run. A table without runs is hidden, with its section.
 * @param {string} id
 * @param {Run[]} shown
 * @param {Partial<typeof columns & typeof byHandColumns>} headings
 */
function addTable(id, shown, headings) {
  const table = byId(id, HTMLElement);
  table.closest("section")?.toggleAttribute("hidden", shown.length === 0);
  for (const key of /** @type {(keyof typeof headings)[]} */ (Object.keys(headings))) {
    const line = make("tr"), tag = key === "name" ? "th" : "td";
    line.append(make(tag, subject && key === "name" ? "run" : headings[key]),
                ...shown.map(run => make(tag, markOf(run, key) + cellText(run[key]))));
    table.append(line);
  }
}

// The parts of the report that never change: a card for each run, the legends and the table.

function addCards() {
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
    byId("cards", HTMLElement).append(card);
  });
  byId("notes", HTMLElement).append(...notes.map(note => make("p", note)));
}

/**
 * @param {string} id of the legend
 * @param {string} text
 * @param {[color: string, top: number, height: number]} shade how its bar or line lies in a row
 * @param {number[]} dash empty for a solid line
 */
function addToLegend(id, text, [color, top, height], dash) {
  const item = make("span"), icon = newSvg();
  const d = `M0 ${top + height / 2} H26`;
  const line = addToSvg(icon, "path", { d, "stroke-width": height });
  line.style.stroke = color;
  line.style.strokeDasharray = dash.join(" ") || "none";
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
  runs.forEach((run, i) => addToLegend("phase-legend", run.name, [`var(${hueName(i)})`, 10, 2],
                                       dashes[i % dashes.length]));
}

/** @param {string | number | null} value */
function cellText(value) {
  if (value === null) return "–";
  if (typeof value === "string") return value;
  const whole = Number.isInteger(value) || value >= 1000;
  return whole ? Math.round(value).toLocaleString("en") : value.toFixed(2);
}

function addTable() {
  const table = byId("ledger", HTMLElement), head = make("tr");
  const keys = /** @type {(keyof typeof columns)[]} */ (Object.keys(columns));
  head.append(...keys.map(key => make("th", columns[key])));
  table.append(head);
  for (const run of runs) {
    const line = make("tr");
    line.append(...keys.map(key => make("td", cellText(run[key]))));
    table.append(line);
  }
}

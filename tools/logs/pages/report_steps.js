// Shows one write and one read of each phase.

/**
 * Adds a heading, and a column for each run that has this kind of operation.
 * @param {string} id the ID of the section
 * @param {string} title
 * @param {"shared_write" | "one_write" | "one_read"} kind
 * @param {(operation: UsualOperation) => HTMLElement[]} itemsOf
 */
function addColumns(id, title, kind, itemsOf) {
  const shown = runs.flatMap(run => run[kind] ? [{ name: run.name, ...run[kind] }] : []);
  if (shown.length === 0) return;
  const section = byId(id, HTMLElement), columns = make("div", undefined, "steps " + id);
  section.hidden = false;
  section.append(make("h2", title), make("p", sourceText(shown), "source"), columns);
  for (const operation of shown) {
    const { name, messages, forwarding, syncs, fault } = operation;
    const column = columns.appendChild(make("div"));
    column.append(make("h4", name), make("p", `${messages} messages` +
        (forwarding ? ` +${forwarding} for forwarding` : "") + `, ${syncs} syncs`));
    if (fault) column.append(make("p", `Not the usual cost: ${fault}.`, "soft"));
    column.appendChild(make("ol")).append(...itemsOf(operation));
  }
}

/** A line of server.txt needs the page's whole width, so these phases stand below each other. */
function addLines() {
  addColumns("lines", "One write in each phase's server.txt", "shared_write",
             ({ lines }) => lines.split("\n").filter(Boolean).map(line => make("li", line)));
}

/** @param {UsualOperation} operation */
function stepItems({ steps }) {
  return steps.map(([nodes, step, remark]) => {
    const item = make("li");
    item.append(make("b", step), make("span", nodes), make("small", remark));
    return item;
  });
}

function addSteps() {
  addColumns("steps", "The steps of one write", "one_write", stepItems);
  addColumns("steps", "The steps of one read", "one_read", stepItems);
  byId("steps", HTMLElement).append(make("p", "Messages are those between replicas, with late " +
      "answers, but without idle traffic.", "soft small"));
}

// Shows the steps of one write and one read of each phase, with the phases side by side.

/**
 * @param {string} name the name of the run
 * @param {UsualOperation} operation
 */
function stepsColumn(name, operation) {
  const list = make("ol");
  for (const [nodes, step, remark] of operation.steps) {
    list.appendChild(make("li")).append(make("b", step), make("span", nodes), make("small", remark));
  }
  const column = make("div");
  column.append(make("h4", name),
                make("p", `${operation.messages} messages, ${operation.syncs} syncs`));
  if (operation.fault) column.append(make("p", `Not the usual cost: ${operation.fault}.`, "soft"));
  column.append(list);
  return column;
}

function addSteps() {
  const section = byId("steps", HTMLElement);
  for (const kind of /** @type {const} */ (["one_write", "one_read"])) {
    const columns = runs.flatMap(run => run[kind] ? [stepsColumn(run.name, run[kind])] : []);
    if (columns.length === 0) continue;
    section.hidden = false;
    section.append(make("h2", kind === "one_write" ? "One write, side by side" : "One read"));
    section.appendChild(make("div", undefined, "steps")).append(...columns);
  }
  section.append(make("p", "Messages are those between replicas, with forwarding and late " +
                      "answers. Idle traffic is in the table at the end.", "soft small"));
}

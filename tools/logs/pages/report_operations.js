// Shows single operations: the reasons for their latency, and their space-time diagrams.

const closeUps = runs.flatMap(run => run.near.map(data => ({ run, data })));

/**
 * Shows the explanation of an operation, with its main cause in bold.
 * @param {string} id the ID of the element that shows the explanation
 * @param {string} words
 * @param {string} [command] a shell command that prints the same explanation, and each step
 */
function tellWhy(id, words, command) {
  if (subject) words = withNodeNames(words).replace(/ of client (?=\d)/, " of client c");
  const box = byId(id, HTMLElement), parts = words.match(/^(.*?)(It waited [^;(]*[^;(. ])(.*)$/s);
  box.replaceChildren(...(parts ? [parts[1], make("b", parts[2]), parts[3]] : [words]));
  if (command) box.append(make("br"), make("code", command));
}

/**
 * Returns an empty copy of the page's SVG element. Creating a new one would need the URL of SVG's
 * namespace, and the page contains no URLs.
 */
function newSvg() {
  const svg = /** @type {SVGSVGElement} */ (byId("space", SVGSVGElement).cloneNode());
  svg.getAttributeNames().forEach(name => svg.removeAttribute(name));
  return svg;
}

function drawChosenOperation() {
  const chosen = closeUps[Number(byId("op", HTMLSelectElement).value)];
  if (!chosen) return;
  tellWhy("why", chosen.data.words, chosen.data.command);
  byId("step", HTMLElement).replaceChildren();
  drawSpaceTime(byId("space", SVGSVGElement), chosen.data, words => tellWhy("step", words));
  byId("detail-source", HTMLElement).textContent = sourceText([chosen.data]);
}

/**
 * Leaves out the steps that came long after the answer: later than twice the operation's latency.
 * @param {SpaceTime} data
 * @returns {SpaceTime}
 */
function untilAnswered(data) {
  const first = data.steps[0].at, answers = data.steps.filter(step => step.event === "answer");
  const end = answers.length ? 2 * answers[answers.length - 1].at - first : Infinity;
  return { ...data, steps: data.steps.filter(step => step.at <= end) };
}

/** Draws one write of each phase, side by side. The reader chooses typical or slowest writes. */
function drawWrites() {
  const usual = byId("way", HTMLSelectElement).value === "usual";
  const writes = runs.flatMap(run => {
    const data = run.near.find(each => each.usual === usual && !each.words.startsWith("get"));
    return data ? [{ run, data }] : [];
  });
  byId("ways-source", HTMLElement).textContent =
      sourceText(writes.map(each => each.data)) || "No run has logged the steps of such a write.";
  byId("ways", HTMLElement).replaceChildren(...writes.map(({ run, data }) => {
    const box = make("div"), words = make("p", undefined, "soft"), diagram = newSvg();
    words.id = "way-" + run.name;
    const step = make("p", undefined, "words chosen");
    step.id = "step-" + run.name;
    step.setAttribute("aria-live", "polite");
    box.append(make("b", run.name), words, diagram, step);
    requestAnimationFrame(() => tellWhy(words.id, data.words));
    drawSpaceTime(diagram, untilAnswered(data), text => tellWhy(step.id, text));
    return box;
  }));
}

function addOperations() {
  const choice = byId("op", HTMLSelectElement);
  byId("near", HTMLElement).hidden = byId("detail", HTMLElement).hidden = closeUps.length === 0;
  closeUps.forEach(({ run, data }, i) =>
    choice.append(new Option(run.name + ": " + data.words.split(/[.] /)[0], String(i))));
  choice.onchange = drawChosenOperation;
  const way = byId("way", HTMLSelectElement);
  for (const option of [...way.options]) {
    if (!closeUps.some(({ data }) => data.usual === (option.value === "usual"))) option.remove();
  }
  way.onchange = drawWrites;
  drawChosenOperation();
  drawWrites();
}

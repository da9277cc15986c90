// What the visitor asked, and what each protocol answered.

/** The visitor's operations up to `t`, each with its answer if that had come by then. */
function operationsAt(session, recording, t) {
  const others = trafficClients(session.setup);
  const operations = session.actions.filter(isOperation);
  return recording.asks
    .filter((ask) => ask.t <= t)
    .map(({ t: at, asked, node }, i) => {
      const answer = recording.answers.get(`c${others + i}.1`);
      return { at, node, what: operations[asked].what, answer: answer && answer.t <= t ? answer : undefined };
    });
}

/** `reason()` says why the protocol is blocked. */
function answerText({ what, answer, at }, t, reason) {
  if (!answer) {
    return { kind: "waits", text: `waits ${Math.floor((t - at) / 1000)} ms`, why: reason() };
  }
  const after = `${Math.round(answer.us / 1000)} ms`;
  const isRead = readOperation(what).verb === "get";
  switch (answer.result) {
    case "ok":
      return { after, kind: "good", text: isRead ? `“${answer.value}”` : "done" };
    case "not_found":
      return { after, kind: "good", text: "nothing there" };
    case "unknown":
      return { after, kind: "bad", text: "gave up", why: `${reason()} ${isRead ? "" : "It may have happened or not."}`.trim() };
    case "aborted":
      return { after, kind: "bad", text: "aborted", why: reason() || "Nothing has changed." };
    default:
      return { after, kind: "bad", text: "refused", why: reason() || "It was not possible." };
  }
}

const answersShownMax = 20;

/** The list under each protocol's picture. */
class Answers {
  constructor(list) {
    this.list = list;
    this.shown = "";
  }

  show(session, protocol, t) {
    const operations = operationsAt(session, session.runs[protocol].recording, t).slice(-answersShownMax);
    const lines = operations.map((operation) => ({
      title: titleOf(operation.what),
      shortTitle: titleOf(operation.what, shortened),
      ...answerText(operation, t, () => whyBlocked(session, protocol, operation, t)),
    }));
    const key = JSON.stringify(lines);
    if (key === this.shown) {
      return;
    }
    this.shown = key;
    this.list.replaceChildren(
      ...lines.reverse().flatMap(({ title, shortTitle, kind, text, after, why }) => [
        element("li", {}, element("span", { title }, shortTitle), element("span", { class: `is-${kind}` }, text, after ? element("small", {}, ` ${after}`) : "")),
        ...(why ? [element("li", {}, element("span", { class: "is-bad" }, why))] : []),
      ]),
    );
  }
}

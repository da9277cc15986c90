// One part of a story in one protocol's run, with the questions that story_claims.mjs asks about it.
import assert from "node:assert/strict";

import { module, scripts } from "./page_scripts.mjs";

const settleMicros = 3_000_000;

const distinct = (items) => [...new Set(items)].sort();

export class StoryPart {
  /** The visitor reads the text at `from`, and then watches up to `until`. */
  constructor(session, from, until, name = session.names[0]) {
    Object.assign(this, { session, from, until, name, recording: session.runs[name].recording });
  }

  /** The same part in another protocol's picture. */
  of(name) {
    return new StoryPart(this.session, this.from, this.until, name);
  }

  /** The whole story once more. */
  withSetup(change) {
    return new scripts.Session(module, { ...this.session.setup, ...change }, this.session.actions, this.session.end);
  }

  /** What follows if the visitor does `act(session)` while the text is shown. */
  afterActing(act) {
    const session = this.withSetup({});
    session.goTo(this.from);
    act(session);
    const from = session.shown;
    session.goTo(from + settleMicros);
    return new StoryPart(session, from, session.shown);
  }

  // --- what happens in this part

  within(events) {
    return events.filter(({ t }) => t > this.from && t <= this.until);
  }

  logged(fields) {
    return this.within(this.recording.logged(fields));
  }

  /** Fails if there is no such line. */
  first(fields) {
    return this.logged(fields)[0] ?? assert.fail(`no line with ${fields}`);
  }

  sent(fields) {
    return this.within(this.recording.sent(fields));
  }

  senders(fields) {
    return distinct(this.sent(fields).map(({ from }) => from));
  }

  receivers(fields) {
    return distinct(this.sent(fields).map(({ to }) => to));
  }

  /** Fails unless the client asks this. */
  asks(what) {
    const operations = scripts.operationsAt(this.session, this.recording, this.until);
    return operations.find((operation) => operation.what === what && operation.at > this.from) ?? assert.fail(`no ${what}`);
  }

  // --- operations, by their number in the story

  asked(number) {
    return scripts.operationsAt(this.session, this.recording, Infinity)[number];
  }

  answer(number) {
    return this.asked(number).answer;
  }

  /** Undefined while the client waits. */
  result(number, t) {
    return this.answer(number)?.t <= t ? this.answer(number).result : undefined;
  }

  // --- the nodes at the time `t`

  state(node, t) {
    return this.recording.state(node, t);
  }

  nodes(has) {
    return Array.from({ length: this.session.setup.nodes }, (_, i) => i + 1).filter(has);
  }

  up(t) {
    return this.nodes((node) => this.state(node, t).up);
  }

  /** Undefined if none leads, or several believe that they do. */
  leader(t) {
    const leaders = this.nodes((node) => this.state(node, t).role === "leader");
    return leaders.length === 1 ? leaders[0] : undefined;
  }

  term(node, t) {
    return Number(this.state(node, t).epoch.replace("term ", ""));
  }

  /** The others to which its links are whole. */
  reached(node, t) {
    return this.nodes((other) => other !== node && !this.session.isCut(this.name, node, other, t));
  }

  entry(node, text, t) {
    return this.state(node, t)?.log?.find((entry) => entry.text === text);
  }

  /** The nodes that are up, and have this entry in their logs. */
  holding(text, t) {
    return this.nodes((node) => this.entry(node, text, t));
  }

  final(text, t) {
    return this.nodes((node) => this.entry(node, text, t)?.chosen);
  }

  /** Paxos: whether a majority has accepted this value in one ballot by then, even if no node knows that. */
  isChosen(text, t) {
    const proposals = this.recording.states.flatMap((states) => {
      const accepted = states.filter((event) => event.t <= t).flatMap(({ state }) => state.log ?? []);
      return distinct(accepted.filter((entry) => entry.ballot && entry.text.includes(text)).map(({ place, ballot }) => `${place} ${ballot}`));
    });
    return proposals.some((proposal) => 2 * proposals.filter((other) => other === proposal).length > this.session.setup.nodes);
  }

  wasEverFinal(text) {
    return this.recording.states.flat().some(({ t }) => this.final(text, t).length > 0);
  }

  storing(colour, t) {
    return this.nodes((node) => this.state(node, t).store?.colour === colour);
  }
}

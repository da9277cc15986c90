// Tells a story: one run, always the same, which stops where there is something to read. stories.js has the stories.
// tools/playground/tests/story_claims.mjs has an assertion for each sentence.

/**
 * `ms` after the next line of the log, or the next message that leaves, with these fields. Side by side, the story does
 * not wait for a protocol in which an optional cue never comes.
 * @typedef {{ fields: Record<string, string | number>, isMessage: boolean, isOptional: boolean, ms: number }} Cue
 */

/**
 * The visitor reads a part's text, and the run goes on up to its cue. The last part has milliseconds instead: the run
 * ends then, and the story at `endsAt`, or when nothing more happens.
 * @typedef {object} Story
 * @property {string} name in a link: #story=NAME
 * @property {string} title
 * @property {object} setup
 * @property {string[]} run the lines of its scenario that begin with `at`, without that word
 * @property {Cue} from
 * @property {[Cue | number, string][]} parts
 * @property {Cue} [endsAt]
 * @property {string} end the result
 * @property {string} task what to try now
 */

/**
 * NaN if it never comes.
 * @param {Cue} cue
 * @param {Recording} recording
 * @param {number} after
 */
function timeOfCue({ fields, isMessage, isOptional, ms }, recording, after) {
  const logged = () => recording.logged(Object.entries(fields).map((field) => field.join("=")).join(" "));
  /** @type {{ t: number }[]} */
  const events = isMessage ? recording.sent(fields) : logged();
  const t = (events.find((event) => event.t > after)?.t ?? NaN) + ms * 1000;
  return isOptional ? t || after : t;
}

/**
 * What a Session needs to play the whole story.
 * @param {Story} story
 */
function runOf(story) {
  const end = Number(story.parts.at(-1)?.[0]) * 1000;
  return { setup: { ...setupAtFirst, ...story.setup }, actions: story.run.map((line) => readAction(`at ${line}`)), end };
}

/**
 * When the story begins and each part ends. Side by side, the slowest protocol counts.
 * @param {Story} story
 * @param {any} session a Session that has played it
 */
function stopsOf(story, session) {
  /** @type {Recording[]} */
  const recordings = session.names.map((/** @type {string} */ name) => session.runs[name].recording);
  /** @type {number[]} */
  const stops = [];
  for (const until of [story.from, ...story.parts.map(([cue]) => cue)]) {
    const [cue, after] = [typeof until === "number" ? story.endsAt : until, stops.at(-1) ?? 0];
    const t = Math.max(...recordings.map((recording) => (cue ? timeOfCue(cue, recording, after) : Math.min(recording.quietFrom, session.end))));
    stops.push(Number.isNaN(t) ? session.end : Math.max(t, after + 1));
  }
  return { from: stops[0], stops: stops.slice(1) };
}

/** @param {string} selector */
function inTale(selector) {
  return /** @type {HTMLElement} */ (document.querySelector(`#tale ${selector}`));
}

/**
 * Fills the box above the protocols. Without `button` there is none.
 * @param {{ title: string, place?: string, text: string, task?: string, button?: string, act: () => void }} content
 */
function fillTale({ title, place = "", text, task, button, act }) {
  inTale("").hidden = false;
  inTale("h2").replaceChildren(title, element("small", {}, place));
  inTale("p").replaceChildren(text, ...(task ? [" ", element("b", {}, "Now try to break it:"), ` ${task}`] : []));
  const main = inTale("button.main");
  main.hidden = !button;
  main.textContent = button ?? "";
  main.onclick = act;
}

/** Scrolls the story's text to the top if a small window hides that text, the picture or the answers. */
function scrollToTale() {
  const boxOf = (/** @type {string} */ selector) => /** @type {Element} */ (document.querySelector(selector)).getBoundingClientRect();
  if (boxOf("#tale").top < 0 || boxOf(".answers").bottom > Math.min(innerHeight, boxOf("#dock").top)) {
    inTale("").scrollIntoView({ block: "start" });
  }
}

/** For a new visitor, in the place of a story. */
class Invitation {
  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    fillTale({
      title: "New here?",
      text: "Three protocols keep the same data on several computers. Kill a computer, or cut a line: which protocol still works, and why? The first story shows how three computers elect a leader.",
      button: "Start",
      act: () => page.tell(stories[0]),
    });
  }

  watch() {}

  leavePicture() {}

  leave() {
    this.page.tell(undefined);
  }
}

/** The story that is told. */
class Tale {
  /**
   * @param {Page} page
   * @param {Story} story
   */
  constructor(page, story) {
    this.page = page;
    this.story = story;
    const { from, stops } = stopsOf(story, page.session);
    this.from = from;
    this.stops = stops;
    page.session.goTo(from);
    this.part = 0;
    this.isLeft = false; // the visitor has changed the run
    this.tell();
    scrollToTale();
  }

  /** Up to where the run may play by itself, in microseconds. */
  get stop() {
    return this.isLeft ? Infinity : this.stops[this.part] ?? Infinity;
  }

  /** The part of a link after #. Undefined once the visitor has changed the run. */
  get link() {
    const shown = Number(this.page.session.shown);
    return this.isLeft ? undefined : `story=${this.story.name}${shown > this.from ? `&look=${timeText(shown)}` : ""}`;
  }

  tell() {
    const { title, parts, end, task } = this.story;
    this.page.playing = false;
    if (this.part < parts.length) {
      const place = `${this.part + 1} of ${parts.length + 1}`;
      fillTale({ title, place, text: parts[this.part][1], button: "Continue", act: () => this.play() });
    } else {
      const next = stories[stories.findIndex(({ name }) => name === this.story.name) + 1];
      fillTale({ title, text: end, task, button: next && "Next story", act: () => this.page.tell(next) });
    }
  }

  /** Plays this part. If it plays already, skips to its end. */
  play() {
    if (this.page.playing) {
      this.page.session.goTo(this.stop);
      return this.watch(Number(this.page.session.shown));
    }
    this.page.playing = true;
    scrollToTale();
  }

  /**
   * Shows the text for the time `t`.
   * @param {number} t
   */
  watch(t) {
    const part = this.stops.filter((stop) => stop <= t).length;
    if (part !== this.part && !this.isLeft) {
      this.part = part;
      this.tell();
    }
    const main = inTale("button.main");
    const skips = this.page.playing && this.stop < Infinity;
    if (skips && !main.firstElementChild) {
      main.append(element("small", {}, "skips ahead"));
    } else if (!skips) {
      main.firstElementChild?.remove();
    }
  }

  /** After the last part, the task stays. */
  leave() {
    if (this.part < this.story.parts.length && !this.isLeft) {
      this.breakOff("You have changed the run");
    }
    this.isLeft = true;
  }

  /** The visitor looks at other protocols now. No text of the story is about them, not even the last one. */
  leavePicture() {
    this.breakOff("You have chosen another picture");
    this.isLeft = true;
  }

  /** @param {string} cause */
  breakOff(cause) {
    const text = `${cause}, so the story stops here. See what happens, or begin again.`;
    fillTale({ title: this.story.title, text, button: "Begin again", act: () => this.page.tell(this.story) });
  }
}

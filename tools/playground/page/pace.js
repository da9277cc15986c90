// How fast the shown time passes. The automatic pace is slow while messages travel, and fast while nothing
// happens.

const paces = {
  auto: { title: "automatic speed", perSecond: undefined },
  slow: { title: "100 times slower", perSecond: 10_000 },
  quick: { title: "20 times slower", perSecond: 50_000 },
  real: { title: "as in reality", perSecond: 1_000_000 },
  fast: { title: "5 times faster", perSecond: 5_000_000 },
};

const readable = 9_000; // microseconds of the run in a second
const silent = 160_000;

class Pace {
  constructor() {
    this.name = "auto";
    this.current = readable;
  }

  /** Microseconds of the run in `seconds` of the visitor's time. */
  advance(seconds, isBusy) {
    const fixed = paces[this.name].perSecond;
    if (fixed !== undefined) {
      return fixed * seconds;
    }
    const wanted = isBusy ? readable : silent;
    // It slows down at once, to show the first message, and speeds up gently.
    this.current = wanted < this.current ? wanted : this.current + (wanted - this.current) * Math.min(1, seconds * 2);
    return this.current * seconds;
  }
}

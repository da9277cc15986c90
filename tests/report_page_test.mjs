// The report as people read it, in a headless browser: by mouse, by keyboard, on a phone, in the dark
// and on paper. Leaves pictures in build/test-logs/. The last line is `N passed, N failed`.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { Browser } from "../tools/playground/tests/browser.mjs";
import { makeKnownReport } from "./known_report.mjs";
import { makeLargeReport } from "./large_report.mjs";

const pictures = "build/test-logs";

const text = (id) => `document.getElementById("${id}").textContent`;
const codes = { Enter: 13, ArrowLeft: 37, ArrowUp: 38, ArrowRight: 39, ArrowDown: 40 };
async function press(browser, key) {
  const fields = { key, code: key, windowsVirtualKeyCode: codes[key], text: key === "Enter" ? "\r" : undefined };
  await browser.send("Input.dispatchKeyEvent", { type: "keyDown", ...fields });
  await browser.send("Input.dispatchKeyEvent", { type: "keyUp", ...fields });
}

/** Returns for how many milliseconds the first chart paints this run in this state's colour, by counting pixels. */
const paintedMs = (browser, run, state) => browser.value(`(() => {
  const bars = document.getElementById("bars"), [color, top, height] = shades.${state};
  const { data } = bars.getContext("2d").getImageData(0, ${run} * 52 + 6 + top + (height > 9 ? 15 : 1), bars.width, 1);
  const wanted = [1, 3, 5].map((at) => parseInt(color.slice(at, at + 2), 16));
  let pixels = 0;
  for (let x = 150; x < bars.width; x++) pixels += wanted.every((part, i) => data[4 * x + i] === part);
  return pixels * page.view()[1] / (bars.width - 150 - 16);
})()`);

const tests = {
  async "the chart paints each outage with its true length, and leaves a pause of the clients blank"(browser) {
    await browser.go(known);
    for (const [run, state, ms] of [[3, "none", 400], [3, "both", 9600], [4, "none", 120], [2, "reads", 2000],
      [2, "both", 8000], [1, "both", 4000], [1, "none", 0], [0, "none", 0]]) {
      const painted = await paintedMs(browser, run, state);
      assert.ok(Math.abs(painted - ms) <= 30, `run ${run} is ${state} for ${painted} ms, not ${ms}`);
    }
    const zeros = await browser.value("ratesOf(page.runs[3], 2).filter((step) => step.rate === 0).map((step) => step.begin)");
    assert.deepEqual(zeros, [5000, 5050, 5100, 5150, 5200, 5250, 5300, 5350]);
  },

  async "a proof is drawn as bars in time order, with the wrong answer marked"(browser) {
    await browser.go(known);
    const bars = await browser.value(`[...document.querySelectorAll("#proof0 .timeline > div")].map((line) => {
      const { left, right } = line.querySelector(".bar").getBoundingClientRect();
      return { left, right, text: line.textContent, wrong: line.className === "wrong" }; })`);
    const [write, read] = bars.slice(-2);
    assert.match(write.text, /^put a \d+ → ok/);
    assert.match(read.text, /wrong: get a → not_foundat 5\.000000 s, for 2\.0 ms/);
    assert.ok(write.left < write.right && write.right < read.left && read.left < read.right);
    assert.deepEqual(bars.filter((bar) => bar.wrong), [read]);
    assert.equal(await browser.value("document.querySelectorAll('.proof').length"), 1);
  },

  async "a judged program's page has the same verdict, times and node names as the terminal"(browser) {
    const folder = mkdtempSync(join(tmpdir(), "quintet-judged-"));
    try {
      writeFileSync(join(folder, "s.scn"), "nodes 3\nat 0s for 3s partition 1|2,3\n");
      const { status, stdout, stderr } = spawnSync("build/bin/quintet", ["judge", "--nodes", "3", "--dir", join(folder, "run"),
        "--scenario", join(folder, "s.scn"), "--", "python3", "examples/maelstrom_node/node.py"], { encoding: "utf8" });
      assert.equal(status, 1, stdout);
      assert.match(stderr, /\d s {2}partition n0\|n1,n2\n/);
      await browser.go(`file://${folder}/run/report.html`);
      assert.equal(await browser.value("document.title"), stdout.split("\n")[0]);
      const [call, answer] = stdout.match(/([\d.]+) \.\. +([\d.]+) s .*<- wrong/).slice(1).map(Number);
      const bar = await browser.value("document.querySelector('.timeline .wrong small').textContent");
      assert.ok(Math.abs(Number(bar.match(/^at ([\d.]+) s/)[1]) - call) < 1e-5, bar);
      const times = await browser.value(`[...document.querySelectorAll("#proof0 svg text.fault")]
        .filter((each) => each.textContent.startsWith("WRONG")).map((each) => parseFloat(each.previousSibling.textContent))`);
      assert.ok(times.length === 1 && call <= times[0] && times[0] <= answer + 1e-5, `${times}`);
      assert.deepEqual(await browser.value("page.runs[0].troubles.map(troubleText)"), ["partition n0|n1,n2"]);
      assert.doesNotMatch(await browser.value("document.body.innerText"), /node \d|phase/);
    } finally {
      rmSync(folder, { recursive: true });
    }
  },

  async "on a phone the whole chart is on the first screen, and five numbers for each run follow"(browser) {
    for (const [width, height] of [[360, 640], [390, 844]]) {
      await browser.send("Emulation.setDeviceMetricsOverride", { width, height, deviceScaleFactor: 2, mobile: true });
      await browser.go(known);
      const box = (id) => browser.value(`document.getElementById("${id}").getBoundingClientRect().toJSON()`);
      assert.ok((await box("bars")).bottom <= height && (await box("bars")).bottom < (await box("cards")).top);
      assert.equal(await browser.value("document.documentElement.scrollWidth"), width);
    }
    const numbers = await browser.value("[...document.querySelectorAll('.card')[3].querySelectorAll('.numbers b')].map((each) => each.textContent)");
    assert.deepEqual(numbers, ["0.4 s", "96.2", "2 ms", "–", "–"]);
  },

  async "runs by hand show one PUT's lines unbroken and as text, name their folders, and have no figures of loads"(browser) {
    const logs = mkdtempSync(join(tmpdir(), "quintet-by-hand-"));
    try {
      for (const phase of [1, 2]) {
        mkdirSync(join(logs, `phase${phase}_made`));
        writeFileSync(join(logs, `phase${phase}_made`, "all.log"), [
          `client=c event=request op=c.${phase} verb=put key=k value="<img/src=x>  y"`,
          `node=1 event=request op=c.${phase} transport=tcp verb=put key=k`,
          `node=1 event=answer op=c.${phase} transport=tcp verb=put result=ok us=1000`,
          `client=c event=answer op=c.${phase} result=ok us=3000`,
        ].map((fields, ms) => `2026-01-01T00:00:00.00${ms}000Z info phase=${phase} ${fields}\n`).join(""));
      }
      spawnSync("build/bin/quintet", ["compare", logs, "--html", join(logs, "report.html")]);
      await browser.go(`file://${logs}/report.html`);
      const quotes = await browser.value(`[...document.querySelectorAll(".lines ol")].map((each) => each.innerText)`);
      assert.equal(quotes.length, 2);
      quotes.forEach((quote) => assert.match(quote, /node 1 +request +PUT k <img\/src=x> {2}y.*answer.*OK/s));
      assert.equal(await browser.value("document.getElementById('bars').checkVisibility()"), false);
      await browser.send("Emulation.setDeviceMetricsOverride", { width: 375, height: 740, deviceScaleFactor: 2, mobile: true });
      const heights = await browser.value(`[...document.querySelectorAll(".lines li")].map((each) => each.offsetHeight)`);
      assert.ok(Math.max(...heights) < 20, `${heights}`);
      const page = await browser.value("document.body.innerText");
      assert.ok(page.includes(`From the runs phase1_made, phase2_made in ${logs}/`), page);
      assert.doesNotMatch(page, /without writes|per second|a second|stood still|median write/);
    } finally {
      rmSync(logs, { recursive: true });
    }
  },

  async "a script's table is on the first screen, and its keys and values stay text"(browser) {
    const logs = mkdtempSync(join(tmpdir(), "quintet-script-"));
    try {
      writeFileSync(join(logs, "s"), "PUT k <img/src=x></script>\nGET k\nKILL\nRESTART\nGET k\n");
      spawnSync("tools/logs/play.sh", ["1", join(logs, "s"), join(logs, "phase1_sockets")]);
      spawnSync("build/bin/quintet", ["compare", logs, "--html", join(logs, "report.html")]);
      await browser.go(`file://${logs}/report.html`);
      const text = await browser.value("document.getElementById('scripts').innerText");
      assert.match(text, /GET k\s<img\/src=x><\/script>\n.*GET k\slost \(a\).*no disk/s);
      assert.equal(await browser.value("document.images.length"), 0);
      assert.ok(await browser.value("document.getElementById('scripts').getBoundingClientRect().bottom < innerHeight"));
      assert.doesNotMatch(await browser.value("document.body.innerText"), /The experiment|When were writes/);
    } finally {
      rmSync(logs, { recursive: true });
    }
  },

  async "the slowest operation is explained without a click, and HTML in logs is shown as text"(browser) {
    assert.match(await browser.value(text("words")), /^put <img\/src=x>.*took 900 ms.*quintet trace .*--op=c\.100$/s);
    assert.equal(await browser.value("document.images.length"), 0);
    assert.equal(await browser.value("document.querySelectorAll('.card .trust').length"), 2);
    await browser.picture(join(pictures, "report.png"), true);
  },

  async "dragging across one chart shows that time in all of them"(browser) {
    const { x, y } = await browser.value(`(() => { const bars = document.getElementById("bars");
      bars.scrollIntoView({ block: "center" }); const { x, y } = bars.getBoundingClientRect(); return { x, y }; })()`);
    const painted = "['bars', 'rate', 'read-rate', 'latency'].map((id) => document.getElementById(id).toDataURL())";
    const before = await browser.value(painted);
    await browser.send("Input.dispatchMouseEvent", { type: "mousePressed", x: x + 300, y: y + 20, button: "left", clickCount: 1 });
    await browser.send("Input.dispatchMouseEvent", { type: "mouseReleased", x: x + 600, y: y + 20, button: "left", clickCount: 1 });
    const [begin, end] = await browser.value("page.view()");
    assert.ok(begin > 0 && end < 2000 && end - begin < 1500, `${begin} to ${end}`);
    (await browser.value(painted)).forEach((chart, i) => assert.notEqual(chart, before[i]));
  },

  async "reads and writes have separate numbers, and the run with failing acceptors has a chart but no card"(browser) {
    assert.match(await browser.value(text("cards")), /50 writes a second.* no reads/); // its reads have no values
    assert.match(await browser.value(text("ledger")), /write p99 ms.*read p99 ms.*retried/);
    assert.match(await browser.value(text("lessons")), /Acceptor threads failed once/);
    assert.ok(await browser.value("document.getElementById('lesson0').clientHeight") > 0);
    assert.equal(await browser.value("document.querySelectorAll('.card').length"), 2);
  },

  async "the page can be used by keyboard alone"(browser) {
    await browser.value("document.querySelector('[data-zoom=\"0,0.5\"]').focus()");
    await press(browser, "Enter");
    const [begin, end] = await browser.value("page.view()");
    assert.ok(begin > 0 && end - begin < 1500, `${begin} to ${end}`);
    await browser.value("document.getElementById('latency').focus()");
    await press(browser, "ArrowRight");
    const one = await browser.value(text("words"));
    await press(browser, "ArrowRight");
    assert.notEqual(await browser.value(text("words")), one);
    await browser.value("document.getElementById('space').focus()");
    for (let i = 0; i < 3; i++) {
      await press(browser, "ArrowDown");
    }
    assert.match(await browser.value(text("step")), /node 2: prepare .*txn=1\.1\.1/);
    const unreachable = "[...document.querySelectorAll('button, select, svg.steps')].filter((each) => each.tabIndex < 0).length";
    assert.equal(await browser.value(unreachable), 0);
  },

  async "a legend's swatches are no tab stops, and have no label"(browser) {
    const swatches = await browser.value(`[...document.querySelectorAll(".legend svg")].map((each) =>
      [each.hasAttribute("tabindex"), each.getAttribute("aria-label"), each.getAttribute("aria-hidden")])`);
    assert.deepEqual(swatches, Array(6).fill([false, null, "true"]));
  },

  async "choosing a step or a slow operation moves no diagram, and its text is on the screen"(browser) {
    for (const [width, height] of [[1280, 720], [390, 720]]) {
      await browser.send("Emulation.setDeviceMetricsOverride", { width, height, deviceScaleFactor: 1, mobile: false });
      await browser.go(address);
      await browser.value("new Promise(requestAnimationFrame)");
      for (const [selector, key, told] of [["#space", "ArrowDown", "#step"], ["#ways svg", "ArrowDown", "#ways .chosen"],
        ["#latency", "ArrowRight", "#words"]]) {
        const top = (of) => browser.value(`document.querySelector("${of}").getBoundingClientRect().top`);
        await browser.value(`(() => { const diagram = document.querySelector("${selector}");
          diagram.focus(); diagram.scrollIntoView({ block: "center" }); })()`);
        const before = await top(selector);
        for (let i = 0; i < 4; i++) {
          await press(browser, key);
          assert.equal(await top(selector), before, `${selector} at ${width} px`);
        }
        assert.ok(await top(told) > 0 && await top(told) < height, `${told} at ${width} px`);
      }
    }
  },

  async "phases and states differ in more than their colours"(browser) {
    const shapes = (id) => `new Set([...document.querySelectorAll("#${id} path")].map((path) =>
      path.style.strokeDasharray + path.getAttribute("d") + path.getAttribute("stroke-width"))).size`;
    assert.equal(await browser.value(shapes("phase-legend")), 2);
    assert.equal(await browser.value(shapes("bar-legend")), 4);
  },

  async "on a phone nothing is wider than the screen"(browser) {
    await browser.send("Emulation.setDeviceMetricsOverride", { width: 375, height: 740, deviceScaleFactor: 2, mobile: true });
    await browser.go(address);
    assert.equal(await browser.value("document.documentElement.scrollWidth"), 375);
    const small = "[...document.querySelectorAll('svg.steps')].filter((each) => each.getBoundingClientRect().right > 375).length";
    assert.equal(await browser.value(small), 0);
    await browser.picture(join(pictures, "report-phone.png"), true);
  },

  async "the page is dark if the reader prefers that, and white when printed"(browser) {
    const features = [{ name: "prefers-color-scheme", value: "dark" }];
    await browser.send("Emulation.setEmulatedMedia", { features });
    const paper = "getComputedStyle(document.body).backgroundColor";
    assert.equal(await browser.value(paper), "rgb(20, 24, 30)");
    await browser.picture(join(pictures, "report-dark.png"), true);
    await browser.send("Emulation.setEmulatedMedia", { features, media: "print" });
    assert.equal(await browser.value(`dispatchEvent(new Event("beforeprint")), ${paper}`), "rgb(255, 255, 255)");
    assert.equal(await browser.value("getComputedStyle(document.querySelector('.zoom')).display"), "none");
    const { data } = await browser.send("Page.printToPDF", { printBackground: true });
    writeFileSync(join(pictures, "report.pdf"), data, "base64");
  },
};

const folder = mkdtempSync(join(tmpdir(), "report-"));
const address = makeLargeReport(folder);
const knownFolder = mkdtempSync(join(tmpdir(), "report-"));
const known = makeKnownReport(knownFolder);
mkdirSync(pictures, { recursive: true });
let passed = 0;
let failed = 0;
for (const [name, test] of Object.entries(tests)) {
  const browser = await Browser.open(address);
  try {
    await test(browser);
    assert.deepEqual(browser.errors, [], "the console has errors");
    passed++;
    console.log(`ok ${name}`);
  } catch (error) {
    failed++;
    console.log(`not ok ${name}\n${error.stack}`);
  } finally {
    await browser.close();
  }
}
rmSync(folder, { recursive: true });
rmSync(knownFolder, { recursive: true });
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed > 0 ? 1 : 0;

// A headless Chromium with one page, driven by its own protocol over a pipe: no package is needed.
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const answerSecondsMax = 60;

export class Browser {
  static async open(address, { width = 1280, height = 900, dark = false, phone = false } = {}) {
    const browser = new Browser();
    const { targetId } = await browser.send("Target.createTarget", { url: "about:blank" });
    const { sessionId } = await browser.send("Target.attachToTarget", { targetId, flatten: true });
    browser.session = sessionId;
    await browser.send("Runtime.enable");
    await browser.send("Page.enable");
    await browser.send("Emulation.setDeviceMetricsOverride", { width, height, deviceScaleFactor: 1, mobile: phone });
    await browser.send("Emulation.setEmulatedMedia", {
      features: [{ name: "prefers-color-scheme", value: dark ? "dark" : "light" }],
    });
    await browser.go(address);
    return browser;
  }

  constructor() {
    this.folder = mkdtempSync(join(tmpdir(), "playground-"));
    const program = process.env.CHROMIUM ?? "chromium";
    const flags = [
      "--headless", "--disable-gpu", "--no-first-run", "--disable-background-networking", "--disable-component-update",
      "--disable-sync", "--disable-quic", "--remote-debugging-pipe", `--user-data-dir=${this.folder}`,
      ...(process.getuid?.() === 0 ? ["--no-sandbox"] : []), // it does not start as root otherwise
    ];
    this.process = spawn(program, flags, { stdio: ["ignore", "ignore", "ignore", "pipe", "pipe"] });
    this.errors = [];
    this.waiting = new Map();
    this.last = 0;
    let rest = "";
    this.process.stdio[4].setEncoding("utf8").on("data", (text) => {
      const messages = (rest + text).split("\0");
      rest = messages.pop();
      messages.forEach((message) => this.hear(JSON.parse(message)));
    });
    this.process.on("error", (error) => this.fail(error));
    this.process.on("exit", () => this.fail(new Error("the browser has ended")));
  }

  fail(error) {
    for (const { reject } of this.waiting.values()) {
      reject(error);
    }
    this.waiting.clear();
  }

  hear({ id, result, error, method, params }) {
    if (id !== undefined) {
      const { resolve, reject } = this.waiting.get(id) ?? {};
      this.waiting.delete(id);
      error ? reject?.(new Error(error.message)) : resolve?.(result);
    } else if (method === "Runtime.exceptionThrown") {
      this.errors.push(params.exceptionDetails.exception?.description ?? params.exceptionDetails.text);
    } else if (method === "Runtime.consoleAPICalled" && params.type === "error") {
      this.errors.push(params.args.map(({ value, description }) => value ?? description).join(" "));
    }
  }

  send(method, params = {}) {
    const id = ++this.last;
    const answer = new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error(`${method}: no answer in ${answerSecondsMax} s`)), answerSecondsMax * 1000);
      const done = (settle) => (value) => (clearTimeout(timer), settle(value));
      this.waiting.set(id, { resolve: done(resolve), reject: done(reject) });
    });
    this.process.stdio[3].write(`${JSON.stringify({ id, method, params, sessionId: this.session })}\0`);
    return answer;
  }

  /** Opens `address`, and waits until the page can be used. */
  async go(address) {
    await this.send("Page.navigate", { url: "about:blank" });
    await this.send("Page.navigate", { url: address });
    await this.until("window.page !== undefined");
  }

  /** What `expression` is in the page. */
  async value(expression) {
    const { result, exceptionDetails } = await this.send("Runtime.evaluate", { expression, returnByValue: true, awaitPromise: true });
    if (exceptionDetails) {
      throw new Error(exceptionDetails.exception?.description ?? exceptionDetails.text);
    }
    return result.value;
  }

  async until(expression, seconds = 30) {
    const end = Date.now() + seconds * 1000;
    while (!(await this.value(expression))) {
      if (Date.now() > end) {
        throw new Error(`not within ${seconds} s: ${expression}`);
      }
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }

  /** As a finger or a mouse does it: at the middle of what `selector` finds. */
  async click(selector) {
    const { x, y } = await this.value(`(() => {
      const found = document.querySelector(${JSON.stringify(selector)});
      found.scrollIntoView({ block: "center" });
      const { x, y, width, height } = found.getBoundingClientRect();
      return { x: x + width / 2, y: y + height / 2 };
    })()`);
    await this.clickAt(x, y);
  }

  async clickAt(x, y) {
    for (const type of ["mousePressed", "mouseReleased"]) {
      await this.send("Input.dispatchMouseEvent", { type, x, y, button: "left", clickCount: 1 });
    }
  }

  /** Chooses the option with this text. */
  choose(selector, text) {
    return this.value(`(() => {
      const select = document.querySelector(${JSON.stringify(selector)});
      select.value = [...select.options].find((option) => option.text === ${JSON.stringify(text)}).value;
      select.dispatchEvent(new Event("change"));
    })()`);
  }

  resize(width, height) {
    return this.send("Emulation.setDeviceMetricsOverride", { width, height, deviceScaleFactor: 1, mobile: Math.min(width, height) < 500 });
  }

  /** Presses and releases Enter, Tab, Escape or ArrowDown. */
  async press(key) {
    const windowsVirtualKeyCode = { Enter: 13, Tab: 9, Escape: 27, ArrowDown: 40 }[key];
    const fields = { key, code: key, windowsVirtualKeyCode, ...(key === "Enter" && { text: "\r" }) };
    for (const type of ["keyDown", "keyUp"]) {
      await this.send("Input.dispatchKeyEvent", { type, ...fields });
    }
  }

  async picture(file, whole = false) {
    const { data } = await this.send("Page.captureScreenshot", { captureBeyondViewport: whole });
    writeFileSync(file, data, "base64");
  }

  async close() {
    const ended = new Promise((resolve) => this.process.once("exit", resolve));
    await this.send("Browser.close").catch(() => {});
    await ended;
    rmSync(this.folder, { recursive: true, force: true });
  }
}

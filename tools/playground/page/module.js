// The module: Quintet's protocols and their simulator, compiled to WebAssembly. See module_main.cc.

async function loadModule() {
  const text = document.getElementById("module").textContent.trim();
  const packed = Uint8Array.from(atob(text), (letter) => letter.charCodeAt(0));
  const stream = new Blob([packed]).stream().pipeThrough(new DecompressionStream("gzip"));
  return WebAssembly.compile(await new Response(stream).arrayBuffer());
}

/** One run of one protocol. Throws an Error that says why if the module refuses something. */
class ModuleRun {
  constructor(module, program, scenario, seed) {
    this.said = "";
    const system = {
      fd_write: (file, parts, count, written) => this.hear(parts, count, written),
      fd_close: () => 0,
      fd_seek: () => 0,
      // The C library reads the environment for its locale. It is empty.
      environ_get: () => 0,
      environ_sizes_get: (count, bytes) => {
        const view = new DataView(this.exports.memory.buffer);
        view.setUint32(count, 0, true);
        view.setUint32(bytes, 0, true);
        return 0;
      },
      proc_exit: (status) => {
        throw new Error(`the module ended with status ${status}`);
      },
    };
    this.exports = new WebAssembly.Instance(module, { wasi_snapshot_preview1: system }).exports;
    this.exports._initialize();
    const bytes = this.put(program + scenario) - new TextEncoder().encode(scenario).length;
    this.demand(this.exports.begin(bytes, seed));
  }

  act(line) {
    this.put(line);
    this.demand(this.exports.act());
  }

  endFault(number, at) {
    this.demand(this.exports.end_fault(number, at));
  }

  /** Goes on up to `at`; returns what happened. */
  runUntil(at) {
    try {
      this.exports.run_until(at, true);
    } catch (error) {
      // A check() of the protocol's own stopped it: that is a find, like a broken invariant.
      return [{ t: at, e: "broken", invariant: "check", detail: this.said || String(error) }];
    }
    return JSON.parse(`[${this.output()}]`);
  }

  fingerprint() {
    this.exports.fingerprint();
    return this.output();
  }

  put(text) {
    const bytes = new TextEncoder().encode(text);
    const at = this.exports.input(bytes.length);
    new Uint8Array(this.exports.memory.buffer, at, bytes.length).set(bytes);
    return bytes.length;
  }

  output() {
    const { memory, output, output_size: size } = this.exports;
    return new TextDecoder().decode(new Uint8Array(memory.buffer, output(), size()));
  }

  demand(good) {
    if (!good) {
      throw new Error(this.output());
    }
  }

  /** What a check() that fails prints. */
  hear(parts, count, written) {
    const view = new DataView(this.exports.memory.buffer);
    let bytes = 0;
    for (let i = 0; i < count; i++) {
      const at = view.getUint32(parts + 8 * i, true);
      const length = view.getUint32(parts + 8 * i + 4, true);
      this.said += new TextDecoder().decode(new Uint8Array(view.buffer, at, length));
      bytes += length;
    }
    view.setUint32(written, bytes, true);
    return 0;
  }
}

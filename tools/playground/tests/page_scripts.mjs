// The page's scripts and its module without a browser: all that plays a run, and nothing that draws.
import { readFileSync } from "node:fs";

const source = ["module", "protocols", "scenario", "recording", "session", "operations", "reasons", "stories", "tale"]
  .map((name) => readFileSync(`tools/playground/page/${name}.js`, "utf8"))
  .join("\n");
const names = [...source.matchAll(/^(?:function|class|const) (\w+)/gm)].map(([, name]) => name);

/** All that the scripts define, by name. */
export const scripts = new Function(`"use strict";\n${source}\nreturn { ${names.join(", ")} };`)();
export const module = new WebAssembly.Module(readFileSync("build/wasm/module.wasm"));

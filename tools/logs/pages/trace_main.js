// Starts the page of `quintet trace --html`.

/** @type {SpaceTime} */
const data = JSON.parse(byId("data", HTMLElement).textContent);

/** @param {string} words */
function tell(words) {
  byId("step", HTMLElement).textContent = words;
}

byId("title", HTMLElement).textContent = "The path of " + data.op;
drawSpaceTime(byId("space", SVGSVGElement), data, tell);
byId("words", HTMLElement).textContent = data.words;

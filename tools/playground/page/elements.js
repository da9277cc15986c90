// What the page is drawn with.

function byId(id) {
  return document.getElementById(id);
}

/** An HTML element. Strings among `children` become text, never HTML. */
function element(kind, attributes = {}, ...children) {
  const made = document.createElement(kind);
  for (const [name, value] of Object.entries(attributes)) {
    made.setAttribute(name, value);
  }
  made.append(...children);
  return made;
}

/** An SVG element, appended to `parent`. */
function draw(parent, kind, attributes = {}, text = "") {
  const shape = document.createElementNS("http://www.w3.org/2000/svg", kind);
  for (const [name, value] of Object.entries(attributes)) {
    shape.setAttribute(name, value);
  }
  shape.textContent = text;
  parent.append(shape);
  return shape;
}

/** For places that can't grow: a key or value may be long. */
function shortened(text, lettersMax = 24) {
  const letters = [...text];
  return letters.length > lettersMax ? `${letters.slice(0, lettersMax - 1).join("")}…` : text;
}

/** Calls `act` on a click, and on Enter and the space bar. */
function onPress(shape, act) {
  shape.addEventListener("click", act);
  shape.addEventListener("keydown", (event) => {
    if (event.key === "Enter" || event.key === " ") {
      event.preventDefault();
      act();
    }
  });
}

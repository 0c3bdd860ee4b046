// Builds HTML without parsing any, so that names from users' files stay text.
"use strict";

// Children are elements, texts, or lists of them. Attributes and children that are false, null or undefined are omitted.
function element(name, attributes = {}, ...children) {
  const isGiven = (value) => value !== false && value !== null && value !== undefined;
  const made = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (isGiven(value)) made.setAttribute(key, value);
  }
  made.append(...children.flat(Infinity).filter(isGiven));
  return made;
}

function formatCount(count, noun) {
  return `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
}

// Shows what the address names. Every step is a link to another address, so reloading and the browser's history just work.

const FIELDS = "input:not([type=checkbox]), textarea, select";  // These take the keys for themselves.
let latestRequest = 0;

async function showPlace() {
  const place = readPlace();
  const isStart = place.path === null;
  const number = ++latestRequest;
  cancelSearch();
  document.body.setAttribute("aria-busy", "true");
  try {
    const response = await requestJson(isStart ? "start" : "screen", formatPlace(place));
    if (number !== latestRequest) return;  // The address has changed again meanwhile.
    showMain(isStart ? "start" : "stepping");
    if (isStart) showStart(response);
    else showSteps(response);
  } catch (error) {
    if (number !== latestRequest) return;
    showMain(null);
    showError(`This address cannot be shown. ${error.message} `, element("a", { href: "#" }, "Go to the first screen"));
  }
  document.body.removeAttribute("aria-busy");
}

function showMain(id) {
  for (const main of document.querySelectorAll("main")) main.hidden = main.id !== id;
  // A hidden field would keep the focus, and so the keys, until the browser next paints.
  if (document.activeElement.closest("main[hidden]")) document.activeElement.blur();
  byId("save").hidden = id !== "stepping";
  byId("error").hidden = true;
}

function showError(...message) {
  fill("error", message);
  byId("error").hidden = false;
  byId("error").scrollIntoView({ block: "nearest" });
}

function showTitle(title, tooltip = "") {
  fill("title", title);
  byId("title").title = tooltip;
  document.title = `${title} · kubeproof`;
}

function handleKey(event) {
  if (byId("stepping").hidden || event.ctrlKey || event.metaKey || event.altKey) return;
  const actions = { Escape: () => cancelOrLeaveField(event.target) };
  if (event.target === byId("filter")) {
    Object.assign(actions, { ArrowDown: () => moveFocus(1), Enter: () => moveFocus(1) });
  } else if (!event.target.matches(FIELDS)) {
    Object.assign(actions, {
      ArrowLeft: () => moveBy(-1),
      ArrowRight: () => moveBy(1),
      Home: () => moveBy(-Infinity),
      End: () => moveBy(Infinity),
      ArrowDown: () => moveFocus(1),
      ArrowUp: () => moveFocus(-1),
      "/": () => byId("filter").focus(),
      r: runOn,
      f: () => byId("goal").focus(),
      s: save,
    });
  }
  if (!Object.hasOwn(actions, event.key)) return;
  if (event.key !== "Escape") event.preventDefault();
  actions[event.key]();
}

function cancelOrLeaveField(focused) {
  cancelSearch();
  if (focused.matches(FIELDS)) focused.blur();
}

// The second click of a double click would hit whatever the first one has put under the pointer. The arrows stay where they are.
function ignoreRepeatedClick(event) {
  if (event.detail < 2 || !event.target.closest("a, button") || event.target.closest("nav")) return;
  event.preventDefault();
  event.stopPropagation();
}

addEventListener("click", ignoreRepeatedClick, { capture: true });
addEventListener("hashchange", showPlace);
addEventListener("keydown", handleKey);
showPlace();

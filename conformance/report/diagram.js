// Space-time diagrams: a lane for each actor, events from left to right. Only the visible part is drawn, so that long Runs stay fast.
const STEP_MIN = 44, STEP_MAX = 120, LANE = 62, TOP = 22, NAMES_MIN = 86, LETTER = 7.3, LABEL_LETTER = 6.1;

function diagram(place) {
  const run = JSON.parse(place.querySelector("script").textContent);
  const { actors, events, arrows, phases } = run;
  const texts = events.map((event) => JSON.stringify([actors[event.actor], event.action, event.sentence, event.args, event.message, event.states]).toLowerCase());
  const holders = [...new Set([...actors, ...events.flatMap((event) => Object.keys(event.states))])];  // a Lease has a state, but no lane
  const shownBy = holders.map((name) => events.flatMap((event, number) => (Object.hasOwn(event.states, name) ? [number] : [])));
  const links = [...place.closest(".drawn").querySelectorAll(".evidence button")];
  const eventOf = ({ dataset }) => (dataset.step ? Number(dataset.step) : events.findIndex((event) => event.line === Number(dataset.line)));
  const targets = links.map(eventOf);
  const drawFrame = readFrames(place), frame = element("div");
  let now = run.violation ?? 0, wanted = "";

  const bar = element("div", { class: "bar" }), lanes = element("div", { class: "lanes" }), below = element("div", { class: "now-shown", "aria-live": "polite" });
  const button = (text, label, act) => { const made = element("button", { type: "button", "aria-label": label }, text); made.onclick = act; bar.append(made); };
  button("←", "previous event", () => step(-1));
  button("→", "next event", () => step(1));
  if (run.violation !== null) button("violation", "go to the violation", () => select(run.violation));
  const position = element("span", {}), filter = element("input", { type: "search", placeholder: "filter: an actor, an action, a value", "aria-label": "filter" });
  filter.oninput = () => { wanted = filter.value.toLowerCase(); draw(); };
  bar.append(position, filter);
  const height = TOP + actors.length * LANE, all = element("div");
  let spacing = STEP_MIN, names = NAMES_MIN;  // the widths of a step and of the column with the names
  const fit = () => {
    const longest = Math.max(...actors.map((name) => name.length));
    names = Math.max(NAMES_MIN, Math.min(longest * LETTER + 12, lanes.clientWidth / 4));
    spacing = Math.max(STEP_MIN, Math.min(STEP_MAX, (lanes.clientWidth - names) / (events.length + 1)));
    all.style.width = `${names + (events.length + 1) * spacing}px`;
    draw();
  };
  const picture = svg("svg", { height, role: "img", "aria-label": "space-time diagram" });
  all.append(picture); lanes.append(all); place.append(bar, lanes, below, frame);

  const matches = (number) => !wanted || texts[number].includes(wanted);
  const x = (number) => names + number * spacing - lanes.scrollLeft + spacing, y = (actor) => TOP + actor * LANE + 27;

  function draw() {
    const visible = lanes.clientWidth, first = Math.max(0, Math.floor((lanes.scrollLeft - names) / spacing)), last = Math.min(events.length, first + Math.ceil((visible + names) / spacing) + 1);
    const parts = [], pauses = [];
    picture.setAttribute("width", visible);
    for (const [actor, kind, begin, end, text] of phases) {
      if (end < first || begin > last) continue;
      const left = Math.max(x(begin) - spacing / 2, names), right = Math.min(x(end) - spacing / 2, visible + 5), across = actor < 0;
      if (right <= left) continue;
      const isPause = kind === "paused";  // an actor may be paused while it leads
      const box = svg("rect", { class: kind, x: left, width: right - left, y: across ? 18 : isPause ? y(actor) - 7 : y(actor) - 24, height: across ? height - 20 : isPause ? 14 : LANE - 6, rx: 3 });
      const layer = isPause ? pauses : parts;
      box.append(svg("title", {}, `${kind} ${text}`)); layer.push(box);
      const label = [`${kind} ${text}`, kind].find((each) => right - left > each.length * 7.5);
      if (label) layer.push(svg("text", { x: left + (isPause ? spacing / 2 + 10 : 4), y: across ? 12 : y(actor) + (isPause ? 4 : -11) }, label));
    }
    actors.forEach((_, actor) => parts.push(svg("line", { class: "lane", x1: names, x2: visible, y1: y(actor), y2: y(actor) })));
    parts.push(...pauses);  // above the lines, which would strike their labels through
    for (const [begin, end, to, lost] of arrows) {
      if (end < first || begin > last || !(matches(begin) || matches(end))) continue;
      const marked = begin === now || end === now ? " now" : "";
      const line = svg("path", { class: `arrow${lost ? " lost" : ""}${marked}`, d: `M${x(begin)} ${y(events[begin].actor)} L${x(end)} ${y(to)}` });
      parts.push(line, svg("circle", { class: `arrow${lost ? " lost" : ""}${marked}`, cx: x(end), cy: y(to), r: lost ? 1 : 2.5 }));
    }
    for (let number = first; number < last; number++) {
      const state = `${number === now ? " now" : ""}${number === run.violation ? " wrong" : run.causes.includes(number) ? " cause" : ""}` || (matches(number) ? "" : " faded");
      const dot = svg("circle", { class: `event${state}`, cx: x(number), cy: y(events[number].actor), r: events[number].label ? 5 : 2.5, "data-event": number });
      dot.append(svg("title", {}, events[number].sentence ?? `${actors[events[number].actor]}: ${events[number].action}`)); parts.push(dot);
      const { label, actor } = events[number], fits = label.length * LABEL_LETTER < spacing;
      // Neighbouring labels alternate between two lines, so that each has the width of two steps.
      const hasNeighbour = [number - 1, number + 1].some((other) => events[other]?.actor === actor && events[other].label && (!fits || events[other].label.length * LABEL_LETTER >= spacing));
      const text = shortened(label, Math.floor((2 * spacing - 2) / LABEL_LETTER));
      if (label) parts.push(svg("text", { class: "label", x: x(number), y: y(actor) + (hasNeighbour && number % 2 ? 29 : 18), "data-event": number }, text));
      if (run.hasSteps) parts.push(svg("text", { class: "step", x: x(number), y: 15, "data-event": number }, String(run.first + number + 1)));
    }
    parts.push(svg("rect", { x: 0, y: 0, width: names, height, class: "margin" }));
    actors.forEach((name, actor) => {
      const text = svg("text", { class: "name", x: 6, y: y(actor) + 4 }, shortened(name, Math.floor((names - 12) / LETTER)));
      text.append(svg("title", {}, name)); parts.push(text);
    });
    picture.replaceChildren(...parts);
  }

  function select(number) {
    now = Math.max(0, Math.min(events.length - 1, number));
    const left = names + now * spacing;
    if (left < lanes.scrollLeft + names + 20 || left > lanes.scrollLeft + lanes.clientWidth - 2 * spacing) lanes.scrollLeft = left - lanes.clientWidth / 2;
    const top = y(events[now].actor);
    if (top < lanes.scrollTop + 20 || top > lanes.scrollTop + lanes.clientHeight - 20) lanes.scrollTop = top - lanes.clientHeight / 2;
    position.textContent = `${run.hasSteps ? "step" : "event"} ${run.first + now + 1} of ${run.ends ? "" : "the first "}${run.first + events.length}`;
    links.forEach((link, at) => link.classList.toggle("now", targets[at] === now));
    describe(); draw();
  }

  function step(direction, sameActor = false) {
    for (let number = now + direction; number >= 0 && number < events.length; number += direction)
      if (matches(number) && (!sameActor || events[number].actor === events[now].actor)) return select(number);
  }

  function describe() {
    const event = events[now], what = element("div", { class: "what" });
    what.append(element("b", {}, event.sentence ?? `${actors[event.actor]}: ${event.action}`), run.hasSteps ? " " : ` line ${event.line}${event.time === null ? "" : `, ${event.time} ms`} `);
    const parts = [event.args, event.message].filter(Boolean).map((part) => element("span", {}, `${JSON.stringify(part)} `));
    if (!event.sentence && run.hasSteps && event.message) what.append(element("span", {}, String(event.message.body)));
    if ((event.sentence || run.hasSteps) && parts.length) {  // otherwise the JSON is all that describes the event
      const raw = element("details", {});
      raw.open = below.querySelector("details")?.open ?? false;
      raw.append(element("summary", {}, "JSON"), ...parts);
      what.append(raw);
    } else what.append(...parts);
    if (drawFrame) {
      below.replaceChildren(what);
      frame.replaceChildren(drawFrame(now));
      return;
    }
    const states = holders.flatMap((name, actor) => {
      const shown = shownBy[actor].filter((number) => number <= now);
      return shown.length ? [stateOf(name, events[shown.at(-1)].states[name], events[shown.at(-2)]?.states[name], shown.at(-1) === now)] : [];
    });
    below.replaceChildren(what, ...states);
    if (below.querySelector(".raft-log")) below.append(element("p", { class: "hint" }, "Logs are derived from the events so far. An entry has its term in the box and its index above, and is green once committed."));
  }

  function stateOf(name, state, before, isNew) {
    const made = element("div", {}), fields = state && typeof state === "object" ? state : { "": state };
    made.append(element("b", {}, name), " ");
    for (const [field, value] of Object.entries(fields)) {
      if (field === "log" && Array.isArray(value) && value.every(Array.isArray)) { made.append(raftLog(value, fields.commit)); continue; }
      const text = `${field ? `${field} ` : ""}${formatValue(value)}`;
      const old = typeof before === "object" ? before?.[field] : before;
      made.append(element(isNew && JSON.stringify(old) !== JSON.stringify(value) ? "mark" : "span", {}, text), " ");
    }
    return made;
  }

  picture.onclick = (click) => { const number = click.target.dataset?.event; if (number !== undefined) select(Number(number)); };
  lanes.onscroll = draw;
  new ResizeObserver(fit).observe(lanes);
  place.onkeydown = (key) => {
    if (key.target === filter) return key.key === "Enter" ? step(1) : undefined;
    const act = { ArrowLeft: () => step(-1), ArrowRight: () => step(1), ArrowUp: () => step(-1, true), ArrowDown: () => step(1, true), Home: () => select(0), End: () => select(events.length - 1),
      v: () => run.violation !== null && select(run.violation), "/": () => filter.focus() }[key.key];
    if (act && !key.ctrlKey && !key.metaKey) { key.preventDefault(); act(); }
  };
  links.forEach((link, at) => { link.onclick = () => { if (targets[at] >= 0) { select(targets[at]); place.focus(); } }; });
  fit();
  select(now);
}

function formatValue(value) {
  if (Array.isArray(value) && value.length && value.every((item) => typeof item !== "object")) return value.map(formatValue).join(", ");
  return typeof value === "string" && value ? value : JSON.stringify(value);
}

// The end of a log, drawn as in the Raft paper: a box with the term of each entry, under its index.
function raftLog(entries, commit) {
  const log = element("div", { class: "raft-log" }, entries.length ? `log${entries[0][0] > 1 ? " …" : ""}` : "log empty");
  for (const [index, term] of entries) {
    const entry = element("span", { class: index <= commit ? "committed" : "", title: `entry ${index} of term ${term ?? "unknown"}` });
    entry.append(element("small", {}, String(index)), element("i", {}, `t${term ?? "?"}`));
    log.append(entry);
  }
  return log;
}

// Names often differ only at their ends.
function shortened(name, length) {
  const end = Math.floor(length / 2);
  return name.length > length ? `${name.slice(0, length - end - 1)}…${name.slice(-end)}` : name;
}

function svg(name, attributes = {}, text = "") {
  const made = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  if (text) made.textContent = text;
  return made;
}

// Operations: the names of the rows stay visible, and the operation that fits nowhere is shown first.
function operations(area) {
  const wrong = area.querySelector(".wrong");
  area.onscroll = () => area.style.setProperty("--scrolled", `${area.scrollLeft}px`);
  if (wrong) area.scrollLeft = wrong.offsetLeft + wrong.offsetWidth - area.clientWidth;
}

document.querySelectorAll(".run").forEach(diagram);
document.querySelectorAll(".operations").forEach(operations);

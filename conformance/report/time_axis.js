// Draws each incident on one time axis (commands/check/time_axis.py has its data), and each test of an elector, whose times are
// relative to its start. Text from logs is only ever set as textContent.
for (const root of document.querySelectorAll(".time-axis")) {
  const { lanes, sentences, omitted, texts, isRelative } = JSON.parse(root.querySelector("script").textContent);
  const make = (parent, tag, className = "", textContent = "") =>
    parent.appendChild(Object.assign(document.createElement(tag), { className, textContent }));
  const items = lanes.flatMap((lane) => [...lane.bands, ...lane.marks]);
  const begin = (item) => item.begin ?? item.time, end = (item) => item.end ?? item.time;
  const around = (some) => {
    const from = Math.min(...some.map(begin)), to = Math.max(...some.map(end)), margin = Math.max((to - from) / 20, 1);
    return [from - margin, to + margin];
  };
  const stamp = (time) => new Date(time * 1000).toISOString();
  const describe = (item) => (item.what.includes(item.error ?? "") ? item.what : `${item.what}: "${item.error}"`);
  let shown = around(items), chosen = null;

  const bar = make(root, "div", "bar"), chart = make(root, "div", "chart"), opened = make(root, "div", "opened");
  const zoom = (factor) => {
    const centre = chosen ? begin(chosen) : (shown[0] + shown[1]) / 2, half = Math.max(((shown[1] - shown[0]) * factor) / 2, 0.05);
    return [centre - half, centre + half];
  };
  const move = (share) => shown.map((time) => time + share * (shown[1] - shown[0]));
  const controls = { "Zoom in": () => zoom(1 / 3), "Zoom out": () => zoom(3), Earlier: () => move(-0.5), Later: () => move(0.5), All: () => around(items) };
  for (const [name, next] of Object.entries(controls)) make(bar, "button", "", name).onclick = () => { shown = next(); draw(); };

  const story = make(root, "ol", "sentences");
  for (const sentence of sentences) {
    const button = make(make(story, "li"), "button", sentence.kind, `${isRelative ? `${sentence.time.toFixed(1)} s:` : stamp(sentence.time).slice(11, 19)} ${describe(sentence)}`);
    button.onclick = () => open(sentence);
  }
  if (omitted) make(story, "li", "hint", `and ${omitted.toLocaleString("en")} more, which the picture shows`);

  function open(item) {
    chosen = item;
    if (end(item) < shown[0] || begin(item) > shown[1]) shown = zoom(1);
    opened.replaceChildren();
    make(opened, "b", "", `${isRelative ? `${begin(item).toFixed(1)} s:` : stamp(begin(item)).slice(11, 23)} ${describe(item)}`);
    if (item.file) make(opened, "div", "hint", `${item.file}:${item.line}`);
    // A band has the line of the mark with which it starts.
    const diff = item.diff ?? items.find((each) => each.diff && each.file === item.file && each.line === item.line)?.diff;
    if (diff) {
      const block = make(opened, "pre", "diff");
      for (const line of diff) make(block, "div", { "+": "added", "-": "removed" }[line[0]] ?? "hint", line);
    }
    if (texts[item.file]?.[item.line]) make(opened, "pre", "", texts[item.file][item.line]);
    draw();
  }

  function draw() {
    const span = shown[1] - shown[0], percent = (time) => Math.min(100, Math.max(0, (100 * (time - shown[0])) / span));
    chart.replaceChildren();
    make(chart, "span", "hint", isRelative ? "since the start" : `${stamp(shown[0]).slice(5, 10)}, UTC`);
    make(chart, "div", "axis");
    for (const lane of lanes) {
      make(chart, "span", "name", lane.name);
      const row = make(chart, "div", "row");
      for (const item of [...lane.bands, ...lane.marks].filter((each) => end(each) >= shown[0] && begin(each) <= shown[1])) {
        const isBand = "begin" in item, isChosen = chosen?.what === item.what && begin(chosen) === begin(item);
        const button = make(row, "button", `${isBand ? "band" : "mark"} is-${item.kind}${isChosen ? " chosen" : ""}`, isBand ? item.what : "");
        button.title = button.ariaLabel = item.what;
        button.style.left = `${percent(begin(item))}%`;
        if (isBand) button.style.width = `${percent(item.end) - percent(item.begin)}%`;
        button.onclick = () => open(item);
      }
    }
    fitLabels();
  }

  // The ticks are as far apart as their labels need at the present width.
  function drawTicks() {
    const axis = chart.querySelector(".axis"), span = shown[1] - shown[0];
    const label = (time, step) => {
      if (isRelative) return `${Number(time.toFixed(2))} s`;
      const text = stamp(time + 0.001);
      return step >= 21600 ? text.slice(5, 16).replace("T", " ") : text.slice(11, step < 1 ? 22 : 19);
    };
    axis.replaceChildren();
    const character = make(axis, "span", "", "0").getBoundingClientRect().width, width = Math.max(axis.clientWidth, 1);
    const shortest = (step) => span * Math.max(0.1, ((label(0, step).length + 2) * character) / width);
    const steps = [0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10800, 21600, 43200];
    const step = steps.find((each) => each >= shortest(each)) ?? 86400 * Math.ceil(shortest(86400) / 86400);
    axis.replaceChildren();
    for (let tick = Math.ceil(shown[0] / step) * step; tick < shown[1]; tick += step) {
      const text = label(tick, step), left = (width * (tick - shown[0])) / span;
      // The date stands to the left of the axis, and the right margin has room for half a short label.
      const half = (text.length * character) / 2;
      if (left >= half - character && left + half <= width + 4 * character) make(axis, "span", "", text).style.left = `${left}px`;
    }
  }

  // A band that is too narrow for its label says only "stale", "Lease", "paused" or the holder, or nothing. Its tooltip has all.
  function fitLabels() {
    drawTicks();
    const bands = [...chart.querySelectorAll(".band:not(.is-gap)")];
    for (const band of bands) band.textContent = band.title;
    for (const shorter of [(text) => /^(?:stale|Lease|paused)\b|(?<=^held by ).*/.exec(text)?.[0] ?? "", () => ""])
      for (const band of bands.filter((each) => each.scrollWidth > each.clientWidth)) band.textContent = shorter(band.title);
    // The label of a gap may be longer than the gap, but ends before the next band and the edge. Else it is only the duration.
    for (const gap of chart.querySelectorAll(".band.is-gap")) {
      const starts = [...gap.parentNode.querySelectorAll(".band")].map((each) => each.offsetLeft).filter((left) => left > gap.offsetLeft);
      const room = Math.min(gap.parentNode.clientWidth, ...starts) - gap.offsetLeft;
      gap.textContent = gap.title;
      for (const shorter of [/[\d.,]+ (s|min)\b/.exec(gap.title)?.[0] ?? "", ""]) if (gap.scrollWidth > room) gap.textContent = shorter;
    }
  }
  new ResizeObserver(fitLabels).observe(chart);

  const wrong = sentences.find((each) => each.kind === "wrong") ?? sentences.find((each) => each.kind === "doubt");
  wrong ? open(wrong) : draw();
}

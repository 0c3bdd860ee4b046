// Draws each branch of a sweep (branch.py has its data) as an SVG that needs nothing of the page, so that it can be downloaded.
// Every text gets lines of its own, and is wrapped to the width, so none can cover another. `svg` is that of diagram.js.
for (const root of document.querySelectorAll(".branch")) {
  const { name, introduction, lanes, finding } = JSON.parse(root.querySelector("script").textContent);
  const FONT = "Helvetica, Arial, sans-serif", SIZE = 13, LINE = 17, PAD = 5;
  const IDLE_MS = 150, WIDE = 640, CAPTION_MAX = 520, FILE_WIDTH = 960, FILE_MARGIN = 16;
  const COLOURS = ["page", "text", "faint", "line", "soft", "accent", "violated", "invalid", "unknown", "paused", "candidate"];
  const items = lanes.flatMap((lane) => [...lane.bands, ...lane.marks]);
  const times = [...new Set(items.flatMap((item) => [item.begin, item.end]))].sort((one, other) => one - other);
  const pen = document.createElement("canvas").getContext("2d");

  function measure(text, weight = "normal") {
    pen.font = `${weight} ${SIZE}px ${FONT}`;
    return pen.measureText(text).width;
  }

  // A unit stays with its number, and only a word that fits no line is divided, if possible after a hyphen, a dot or a slash.
  function wrap(text, room, weight) {
    const fits = (line) => measure(line.trimEnd(), weight) <= room, lines = [""];
    const divide = (parts, where) => parts.flatMap((part) => (fits(part) ? [part] : part.split(where)));
    for (const part of [/(?<= )(?!m?s\b)/, /(?<=[-./])/, /(?:)/u].reduce(divide, [text])) {
      if (lines.at(-1) && !fits(lines.at(-1) + part)) lines.push("");
      lines[lines.length - 1] += part;
    }
    return { lines, weight, width: Math.max(...lines.map((line) => measure(line.trimEnd(), weight))), height: lines.length * LINE };
  }

  // Other programs know neither the page's variables nor its fonts, so colours are resolved, and each line has its length.
  function readColours(scheme) {
    const probe = root.appendChild(element("i"));
    probe.style.colorScheme = scheme;
    const colours = COLOURS.map((colour) => { probe.style.color = `var(--${colour})`; return [colour, getComputedStyle(probe).color]; });
    probe.remove();
    return Object.fromEntries(colours);
  }

  function draw(width, colours, margin = 0) {
    const back = [], middle = [], front = [];
    const rectangle = (x, y, across, down, style) => svg("rect", { x, y, width: across, height: down, ...style });
    const line = (x1, y1, x2, y2, stroke, style = {}) => svg("line", { x1, y1, x2, y2, stroke, ...style });
    function write(kind, { lines, weight = "normal" }, x, y, fill) {
      const text = svg("text", { class: kind, fill, "font-weight": weight });
      text.append(...lines.map((each, number) => svg("tspan", { x, y: y + number * LINE + SIZE, textLength: measure(each.trimEnd(), weight), lengthAdjust: "spacingAndGlyphs" }, each)));
      front.push(text);
    }
    function paragraph(kind, text, fill, weight) {
      const block = wrap(text, width, weight);
      write(kind, block, 0, y, fill);
      y += block.height + PAD;
    }

    // Writes are milliseconds apart and a Lease lasts for seconds, so on an even scale all marks would coincide.
    const isWide = width >= WIDE, namesWidth = isWide ? Math.min(width / 4, Math.max(...lanes.map((lane) => measure(lane.name, "bold")))) : 0;
    const left = isWide ? namesWidth + 3 * PAD : 0, first = left + 8, last = width - 8;
    let length = 0;
    const offsets = new Map(times.map((time, number) => [time, (length += Math.min(time - (times[number - 1] ?? time), IDLE_MS))]));
    const x = (time) => first + (length && ((last - first) * offsets.get(time)) / length);
    const idle = times.slice(1).map((time, number) => [times[number], time]).filter(([begin, end]) => end - begin > IDLE_MS);
    const centre = (at, across) => Math.max(left, Math.min(at - across / 2, width - across));

    let y = 0;
    paragraph("introduction", introduction, colours.faint);
    const taken = [];
    for (const time of new Set([times[0], times.at(-1), ...idle.flat()])) {
      const label = wrap(`${(time / 1000).toFixed(3)} s`, width), from = centre(x(time), label.width), to = from + label.width;
      if (taken.some(([begin, end]) => from < end + 2 * PAD && begin < to + 2 * PAD)) continue;
      taken.push([from, to]);
      write("tick", label, from, y, colours.text);
      middle.push(line(x(time), y + LINE, x(time), y + LINE + PAD, colours.text));
    }
    const top = (y += LINE + PAD);
    for (const [begin, end] of idle) {
      const label = wrap(`${((end - begin) / 1000).toFixed(1)} s`, width);
      if (label.width + 2 < x(end) - x(begin)) write("idle", label, (x(begin) + x(end) - label.width) / 2, y, colours.faint);
    }
    if (idle.length) y += LINE + 2;

    function drawCaption(text, at, from, stroke, weight) {
      const block = wrap(text, Math.min(CAPTION_MAX, width - left) - 2 * PAD - 2, weight), across = block.width + 2 * PAD, begin = centre(at, across + 2) + 1;
      middle.push(line(at, from, at, y + 4, stroke));
      front.push(rectangle(begin, y + 4, across, block.height + 4, { rx: 3, fill: colours.page, stroke }));
      write("caption", block, begin + PAD, y + 6, colours.text);
      y += block.height + 10;
    }

    // A band that has no room for its text gets a caption.
    function drawBand({ kind, begin, end, text }) {
      const [fill, stroke] = kind === "fault" ? [colours.paused, colours.invalid] : [colours.candidate, colours.unknown];
      const across = Math.max(x(end) - x(begin), 4), block = wrap(text, across - 2 * PAD);
      const hasRoom = block.lines.length === 1 || across > CAPTION_MAX / 2.5, down = hasRoom ? block.height + 4 : 10;
      front.push(rectangle(x(begin), y, across, down, { class: `band is-${kind}`, rx: 2, fill, stroke }));
      if (hasRoom) write("label", block, x(begin) + PAD, y + 2, colours.text);
      y += down;
      if (!hasRoom) drawCaption(text, x(begin) + across / 2, y, stroke);
      y += 3;
    }

    function drawMarks(marks) {
      const level = y + 8;
      const choose = (mark) => (mark.is_cited ? colours.violated : { leader: colours.accent, recovery: colours.invalid }[mark.kind] ?? (mark.has_caption ? colours.text : colours.faint));
      y += 15;
      for (const mark of marks.toSorted((one, other) => one.has_caption - other.has_caption)) {
        const colour = choose(mark), fill = mark.kind === "rejected" ? colours.page : colour;
        const dot = svg("circle", { class: `mark is-${mark.kind}${mark.is_cited ? " is-cited" : ""}`, cx: x(mark.end), cy: level, r: mark.has_caption ? 4.5 : 2.5, fill, stroke: colour, "stroke-width": 2 });
        dot.append(svg("title", {}, mark.text));
        middle.push(line(x(mark.begin), level, x(mark.end), level, colour, { class: "request", "stroke-width": 2 }));
        front.push(dot);
      }
      for (const mark of marks.filter((each) => each.has_caption)) drawCaption(mark.text, x(mark.end), level, choose(mark), mark.is_cited ? "bold" : "normal");
    }

    for (const lane of lanes) {
      middle.push(line(0, y, width, y, colours.line));
      y += PAD;
      const machine = lane.machine && `on ${lane.machine}`, title = wrap(isWide ? lane.name : `${lane.name} ${machine}`, isWide ? namesWidth : width - 16, "bold");
      write("name", title, 0, y, colours.text);
      let bottom = y + title.height;
      if (!isWide) y = bottom + 2;
      else if (machine) {
        const below = wrap(machine, namesWidth);
        write("machine", below, 0, bottom, colours.faint);
        bottom += below.height;
      }
      lane.bands.forEach(drawBand);
      if (lane.marks.length) drawMarks(lane.marks);
      y = Math.max(y, bottom) + PAD;
    }
    back.push(...idle.map(([begin, end]) => rectangle(x(begin) + 1, top, Math.max(x(end) - x(begin) - 2, 1), y - top, { fill: colours.soft })));
    middle.push(line(0, y, width, y, colours.line));
    y += PAD;
    if (finding) paragraph("finding-text", finding[0].toUpperCase() + finding.slice(1) + ".", colours.violated, "bold");
    paragraph("legend", formatLegend(idle), colours.faint);

    const size = { width: width + 2 * margin, height: y + 2 * margin };
    const picture = svg("svg", { ...size, viewBox: `${-margin} ${-margin} ${size.width} ${size.height}`, role: "img", "aria-label": `${name}: ${finding}`, "font-family": FONT, "font-size": SIZE });
    picture.append(rectangle(-margin, -margin, size.width, size.height, { fill: colours.page }), ...back, ...middle, ...front);
    return picture;
  }

  function formatLegend(idle) {
    const has = (kind) => items.some((item) => item.kind === kind);
    return [
      has("fault") && "Violet is a fault.",
      has("delay") && "Yellow is the delay that it causes.",
      lanes.some((lane) => lane.marks.some((mark) => mark.begin < mark.end)) && "A line leads from a request to a dot where it takes effect.",
      has("rejected") && "A ring is a request that fails.",
      has("leader") && "Blue is a change of the leader.",
      items.some((item) => item.is_cited) && "Red is the write of the finding.",
      idle.length && "Grey columns are waits, which are not to scale.",
    ].filter(Boolean).join(" ");
  }

  // A file is light and wide, whatever the screen is. Some trackers show only PNG.
  async function download(format) {
    const text = new XMLSerializer().serializeToString(draw(FILE_WIDTH, readColours("light"), FILE_MARGIN));
    let address = `data:image/svg+xml;charset=utf-8,${encodeURIComponent(text)}`;
    if (format === "png") {
      const image = element("img", { src: address });
      await image.decode();
      const canvas = element("canvas", { width: 2 * image.width, height: 2 * image.height });
      canvas.getContext("2d").drawImage(image, 0, 0, canvas.width, canvas.height);
      address = canvas.toDataURL();
    }
    element("a", { href: address, download: `sweep-${name}.${format}` }).click();
  }

  const ruler = element("div"), place = element("div"), bar = element("div", { class: "bar" });
  for (const format of ["svg", "png"]) bar.appendChild(element("button", { type: "button" }, `Download ${format.toUpperCase()}`)).onclick = () => download(format);
  root.append(ruler, place, bar);
  const show = () => place.replaceChildren(draw(ruler.clientWidth, Object.fromEntries(COLOURS.map((colour) => [colour, `var(--${colour})`]))));
  show();
  new ResizeObserver(show).observe(ruler);  // The height of `place` changes with each drawing, which would call it again.
}

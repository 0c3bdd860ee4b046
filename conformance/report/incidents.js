// A cluster step by step: zones, their nodes, and the pods on them. Each step has only the nodes and pods that it has changed.
// `element` is that of diagram.js.
const NODES_SHOWN = 12, COLOURS = 6;
const POD_WORDS = { pending: "Pending", nominated: "nominated", starting: "starting", unready: "not ready", terminating: "Terminating" };

function story(place) {
  const steps = JSON.parse(place.querySelector("script").textContent), items = [...place.querySelectorAll("li")];
  const touched = new Set(steps.flatMap((step, number) => [
    ...Object.values(step.pods).map((pod) => pod?.node),
    ...Object.entries(step.nodes).filter(([, node]) => number || node.phase !== "ready").map(([name]) => name),
  ]));
  const workloads = [...new Set(steps.flatMap((step) => Object.values(step.pods).flatMap((pod) => (pod ? [pod.workload] : []))))];
  const side = element("div", { class: "picture" }), bar = element("div", { class: "bar" }), position = element("span");
  const cluster = element("div", { class: "cluster", "aria-live": "polite" });
  let now = steps.length - 1;
  for (const [text, label, to] of [["⇤", "first step", () => 0], ["←", "previous step", () => now - 1], ["→", "next step", () => now + 1], ["⇥", "last step", () => Infinity]]) {
    const button = element("button", { type: "button", "aria-label": label }, text);
    button.onclick = () => select(to());
    bar.append(button);
  }
  bar.append(position);
  side.append(bar, cluster);
  place.append(side);
  items.forEach((item, number) => { item.firstChild.onclick = () => select(number); });
  place.onkeydown = (event) => {
    const by = { ArrowLeft: -1, ArrowUp: -1, ArrowRight: 1, ArrowDown: 1 }[event.key];
    if (by) { event.preventDefault(); select(now + by); items[now].scrollIntoView({ block: "nearest" }); }
  };
  select(now);

  function select(number) {
    now = Math.max(0, Math.min(steps.length - 1, number));
    items.forEach((item, at) => item.setAttribute("class", at === now ? "now" : at > now ? "later" : ""));
    position.textContent = now ? `after step ${now} of ${steps.length - 1}` : "at first";
    const nodes = new Map(), pods = new Map();
    for (const step of steps.slice(0, now + 1)) {
      for (const [name, node] of Object.entries(step.nodes)) nodes.set(name, node);
      for (const [name, pod] of Object.entries(step.pods)) pod ? pods.set(name, pod) : pods.delete(name);
    }
    const zones = element("div", { class: "zones" });
    for (const zone of [...new Set([...nodes.values()].map((node) => node.zone))].sort()) zones.append(zoneBox(zone, nodes, pods));
    const waiting = [...pods].filter(([, pod]) => !pod.node), box = element("div", { class: "waiting" });
    if (waiting.length) box.append(element("b", {}, "without a node"), ...waiting.map(podBox));
    const messages = new Set([...pods.values()].map((pod) => pod.message).filter(Boolean));
    cluster.replaceChildren(zones, box, ...[...messages].map((text) => element("p", { class: "hint" }, text)));
  }

  function zoneBox(zone, nodes, pods) {
    const box = element("div", { class: "zone" }), own = [...nodes].filter(([, node]) => node.zone === zone);
    const shown = own.filter(([name]) => nodes.size <= NODES_SHOWN || touched.has(name));
    box.append(element("b", {}, zone || "no zone"));
    for (const [name, node] of shown) {
      const made = element("div", { class: `node ${node.phase}${isChanged("nodes", name)}` });
      made.append(element("span", {}, node.phase === "ready" ? name : `${name}: ${node.phase}`), ...[...pods].filter(([, pod]) => pod.node === name).map(podBox));
      box.append(made);
    }
    if (shown.length < own.length) box.append(element("span", { class: "hint" }, `${own.length - shown.length} more without these pods`));
    return box;
  }

  function podBox([name, pod]) {
    const words = [pod.revision ? `revision ${pod.revision + 1}` : "", POD_WORDS[pod.phase] ?? pod.phase].filter(Boolean).join(", ");
    const made = element("div", { class: `pod ${pod.phase} workload-${workloads.indexOf(pod.workload) % COLOURS}${isChanged("pods", name)}`, title: pod.workload }, name);
    made.append(element("small", {}, words));
    return made;
  }

  function isChanged(kind, name) {
    return now && Object.hasOwn(steps[now][kind], name) ? " changed" : "";
  }
}

document.querySelectorAll(".story").forEach(story);

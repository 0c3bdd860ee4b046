// Draws the picture of a state: a failover, a Raft cluster, or a tree. The data is a `View` of views/parts.py.
// The interactive page and the static report both call `drawView`.

function drawView(view) {
  const draw = { failover: drawFailover, raft: drawRaft, tree: drawTree }[view.kind];
  return element("div", { class: "view" }, draw(view));
}

// Returns the element of a `Part`, marked with what the last step did to it.
function drawPart(tag, classes, part, ...children) {
  return element(tag, { class: classes, "data-change": part.change || null }, children);
}

function drawTier(title, note, ...children) {
  return element("div", { class: "tier" }, element("h4", {}, title, note && element("small", {}, " ", note)), children);
}

function drawTag(text, tone = "plain") {
  return element("span", { class: `tag is-${tone}` }, text);
}

function isPresent(part) {
  return part.change !== "removed";
}

// A failover, from top to bottom as a write travels: leaders, requests, the store, and the nodes that act on it.

function drawFailover(view) {
  const hasStaleCache = view.caches.some(isPresent);
  return [
    drawTier("Leader election", "", element("div", { class: "cards" }, view.leases.map(drawLease))),
    element(
      "div",
      { class: "delays" },
      drawTier("Requests in flight", view.requests.some(isPresent) ? "" : "none", view.requests.map(drawRequest)),
      drawTier("Caches", hasStaleCache ? "all others equal the store" : "all equal the store", view.caches.map(drawCache)),
    ),
    drawTier("The store", describeEtcd(view.etcd), element("div", { class: "card" }, drawMachines(view), view.objects.map(drawObject))),
    drawTier("Nodes and pods", "", element("div", { class: "cards" }, view.nodes.map(drawNode), drawUnscheduled(view.unscheduled))),
  ];
}

function drawLease(lease) {
  const warning = lease.believers.length > 1 && drawTag(`${lease.believers.length} believe they hold it`, "bad");
  const title = element("h5", {}, element("span", {}, "Lease ", element("b", {}, lease.name)), warning);
  const active = lease.processes.filter((process) => process.role !== "standby");
  const standbys = lease.processes.filter((process) => process.role === "standby");
  const roles = { leader: "holds the Lease", paused: "lost it in a pause" };
  const rows = active.map((process) => drawProcess(process, roles[process.role] ?? process.role));
  const names = standbys.map((process) => [" ", drawPart("span", "", process, process.name)]);
  return element("div", { class: "card" }, title, rows, standbys.length > 0 && element("small", { class: "standbys" }, "standby:", names));
}

function drawProcess(process, role) {
  return drawPart("div", `row process is-${process.role}`, process, element("b", {}, process.name), " ", element("span", {}, role));
}

function drawRequest(request) {
  let stage = request.is_sent ? "on the network" : "decided, not yet sent";
  if (!isPresent(request)) stage = "no longer in flight";
  const sender = element("span", {}, element("b", {}, request.sender), " ", element("small", {}, request.controller.replace(/^the (scheduler$)?/, "")));
  const arrow = element("span", { class: "flight" }, element("span", {}, request.summary), " ", element("small", {}, stage));
  return drawPart("div", "write", request, sender, " ", arrow, " ", element("b", {}, "store"));
}

function drawCache(cache) {
  const owner = {
    informer: ["Cache of ", cache.collection, " in ", element("b", {}, cache.holder), cache.controller && ` (${cache.controller})`],
    apiserver: ["Cache of ", cache.collection, " in ", element("b", {}, "an API server that lags")],
    backup: [element("b", {}, "Latest backup"), " of etcd"],
  }[cache.kind];
  // A cache that has just caught up keeps its table, since the last step has often acted on it.
  const tag = isPresent(cache) ? drawTag("stale", "warning") : drawTag("was stale until the last step");
  const title = element("h5", {}, element("span", {}, owner), tag);
  const verb = isPresent(cache) ? "in" : "was in";
  const heads = ["", `${verb} the ${cache.kind === "backup" ? "backup" : "cache"}`, `${verb} the store`];
  const head = element("tr", {}, heads.map((text) => element("th", { scope: "col" }, text)));
  const objects = cache.objects.filter(isPresent);
  const stale = objects.filter((object) => object.is_stale);
  const others = objects.length > stale.length && element("small", {}, `and ${formatCount(objects.length - stale.length, "object")} as in the store`);
  return drawPart("div", "card cache", cache, title, element("table", {}, head, stale.map(drawDifference)), others);
}

function drawDifference(object) {
  const drawCell = (summary, other) => {
    if (summary === null) return element("td", {}, element("em", { class: "differs" }, "absent"));
    const shared = other === null ? [] : other.split(", ");
    const fields = (summary || "present").split(", ");
    return element("td", {}, fields.map((field, index) => [
      index > 0 && ", ",
      element("span", { class: !shared.includes(field) && "differs" }, field),
    ]));
  };
  const name = element("th", { scope: "row" }, object.name);
  return drawPart("tr", "", object, name, drawCell(object.cached, object.stored), drawCell(object.stored, object.cached));
}

function describeEtcd({ topology, leader, elections, restores }) {
  const facts = [`${topology} etcd`];
  if (!leader) facts.push("without a quorum");
  if (elections > 0) facts.push(`after ${formatCount(elections, "election")}`);
  if (restores > 0) facts.push(`after ${formatCount(restores, "restore")}`);
  return facts.join(", ");
}

function drawMachines({ machines, etcd }) {
  const isElected = etcd.change && !machines.some((machine) => machine.change);  // Otherwise a member is lost, or is back.
  const drawMember = (name) => {
    if (etcd.absent.includes(name)) return element("span", { class: "process" }, element("small", {}, `${name} is no member`));
    let role = name === etcd.leader ? "leader" : "follower";
    if (etcd.stopped.includes(name)) role = "stopped";
    if (etcd.lost.includes(name)) role = "lost";
    const part = { change: role === "leader" && isElected && "changed" };
    return drawPart("span", `process is-${role}`, part, element("b", {}, name), role !== "follower" && ` ${role}`, etcd.learners.includes(name) && " learner");
  };
  const isStacked = etcd.topology === "stacked";
  const boxes = machines.filter(isPresent).map((machine, index) => {
    const name = element("span", {}, element("b", {}, machine.name), " ", element("small", {}, describeMachine(machine)));
    return drawPart("div", `row machine${machine.is_lost ? " is-lost" : ""}`, machine, name, " ", isStacked && drawMember(etcd.members[index]));
  });
  const rows = isStacked ? [boxes] : [boxes, etcd.members.map(drawMember)];
  return rows.map((row) => element("div", { class: "cards is-narrow" }, row));
}

function describeMachine(machine) {
  if (machine.is_lost) return "lost";
  let text = machine.is_stopped ? "stopped" : "API server";
  if (machine.lacks_member) text += " without etcd";
  return machine.is_backend ? text : `${text}, no backend`;
}

function drawObject(object) {
  const summary = isPresent(object) ? object.summary : "deleted";
  return drawPart("div", "row object", object, element("b", {}, object.name), " ", element("span", {}, summary));
}

function drawNode(node) {
  const tags = [!node.is_connected && drawTag("disconnected", "bad"), !node.is_ready && drawTag("NotReady", "bad")];
  const capacity = node.capacity !== null && element("small", {}, ` capacity: ${formatCount(node.capacity, "pod")}`);
  const title = element("h5", {}, element("span", {}, element("b", {}, node.name), capacity), element("span", {}, tags));
  const taints = node.taints.map((taint) => element("small", {}, `taint ${taint}`));
  const pods = node.pods.length ? node.pods.map(drawPod) : element("small", {}, "no pods");
  const mayHaveFailed = node.pods.some((pod) => !isPresent(pod) && ["Pending", "Running"].includes(pod.status));
  const note = mayHaveFailed && element("small", {}, "A pod that has failed stays in Kubernetes as Failed. The model drops it, as no controller acts on it.");
  return drawPart("div", `card worker${node.is_connected ? "" : " is-lost"}`, node, title, taints, pods, note);
}

function drawUnscheduled(pods) {
  if (!pods.length) return null;
  return element("div", { class: "card worker is-unscheduled" }, element("h5", {}, "not scheduled"), pods.map(drawPod));
}

function drawPod(pod) {
  let status = pod.status || "not in the store";
  let tone = "warning";
  if (pod.is_ready && status === "Running") tone = "good";
  if (["Completed", "Succeeded"].includes(status)) tone = "plain";
  if (!pod.status || /Failed|Error|OutOf/.test(status)) tone = "bad";
  if (!isPresent(pod)) [status, tone] = ["no longer here", "plain"];
  const facts = [pod.owner || (pod.status && "no owner"), pod.image, pod.is_running && isPresent(pod) && status !== "Running" && "its containers run"];
  if (status === "Running" && !pod.is_ready) facts.push("not ready");
  if (status === "Running" && !pod.is_running) facts.push("no containers run");
  const line = element("div", { class: "row" }, element("b", {}, pod.name), " ", element("span", {}, status));
  return drawPart("div", `pod-box is-${tone}`, pod, line, element("small", {}, facts.filter(Boolean).join(" · ")));
}

// Raft, as in its paper: a row for each member, with the logs aligned by index.

function drawRaft(view) {
  const indexes = view.members.flatMap((member) => member.log.map((entry) => entry.index));
  const first = Math.min(...indexes);
  const note = "a box is a log entry: its index above, its term inside, filled once committed";
  return [
    drawTier("Members", note, view.members.map((member) => drawRaftMember(member, first))),
    drawMessages(view.messages),
    view.others.length > 0 && drawTier("Other components", "", drawComponents(view.others)),
  ];
}

function drawRaftMember(member, first) {
  const values = { term: member.term, "voted for": member.vote || "none", leader: member.leader || null, commit: member.commit, applied: member.applied };
  const facts = Object.entries(values).filter(([, value]) => value !== null);
  const list = element("dl", {}, facts.map(([name, value]) => element("div", {}, element("dt", {}, name), element("dd", {}, value))));
  const name = element("div", { class: `process is-${member.role}` }, element("b", {}, member.name), " ", element("span", {}, member.role));
  const notes = member.notes.map((note) => element("small", {}, note));
  return drawPart("div", "card member", member, name, list, drawLog(member, first), notes);
}

function drawLog(member, first) {
  const entries = member.log.map((entry) => {
    const box = element("i", { class: `term-${entry.term % 6}${entry.is_committed ? " is-committed" : ""}` }, `t${entry.term}`);
    const label = element("small", {}, entry.index, entry.is_membership_change && " conf");
    const drawn = drawPart("span", "entry", entry, label, box);
    drawn.style.gridColumn = entry.index - first + 2;
    return drawn;
  });
  let label = entries.length ? "log" : "empty log";
  if (member.compacted > 0) label = `snapshot to ${member.compacted}`;
  return element("div", { class: "entries" }, element("small", {}, label), entries);
}

function drawMessages(messages) {
  const rows = messages.map((message) => {
    const arrow = element("span", { class: "flight" }, element("span", {}, message.summary), !isPresent(message) && element("small", {}, " no longer in flight"));
    return drawPart("div", "write is-message", message, element("b", {}, message.sender), " ", arrow, " ", element("b", {}, message.receiver));
  });
  return drawTier("Messages in flight", messages.some(isPresent) ? "" : "none", rows);
}

// Any other model: a table of fields for each component.

const FIELDS_SHOWN = 8;  // Of a larger component, only so many fields that the last step has changed are in sight.
const LINE_LENGTH_MAX = 60;

function drawTree(view) {
  return [view.messages.length > 0 && drawMessages(view.messages), drawTier("Components", "", drawComponents(view.components))];
}

function drawComponents(components) {
  return element("div", { class: "cards is-wide" }, components.map(drawComponent));
}

function drawComponent(component) {
  const fields = listFields(component.children, []);
  const changed = listFields(component.children, [], true).filter((field) => field.change);
  const title = element("h5", {}, element("b", {}, component.name));
  let tables = drawFields(fields);
  if (fields.length > FIELDS_SHOWN) {
    const more = changed.length - FIELDS_SHOWN;
    const summary = element("summary", {}, `All ${fields.length} fields`, more > 0 && `, with ${formatCount(more, "more change")}`);
    tables = [drawFields(changed.slice(0, FIELDS_SHOWN)), element("details", {}, summary, tables)];
  }
  const change = component.change || (changed.length > 0 && "changed");
  return drawPart("div", "card tree", { change }, title, component.value && element("p", {}, component.value), tables);
}

// Returns the leaves with their paths. If `isBrief`, a small part that is new as a whole counts as a leaf.
function listFields(branches, path, isBrief = false, inherited = "") {
  return branches.flatMap((branch) => {
    const field = { ...branch, path: [...path, branch.name], change: branch.change || inherited };
    const isReplaced = branch.change === "added" || branch.children.every((child) => ["added", "removed"].includes(child.change));
    if (!isPresent(branch) || !branch.children.some(isPresent) || (isBrief && isReplaced && branch.value.length <= LINE_LENGTH_MAX)) return [field];
    return listFields(branch.children, field.path, isBrief, field.change === "added" ? "added" : "");
  });
}

function drawFields(fields) {
  const rows = fields.map(({ path, value, before, change }) => {
    const name = element("th", { scope: "row" }, path.slice(0, -1).map((part) => element("small", {}, `${part} › `)), path.at(-1));
    const now = change === "removed" ? element("del", {}, value) : element(change ? "b" : "span", {}, value);
    return drawPart("tr", "", { change }, name, element("td", {}, before && [element("del", {}, before), " → "], now, change === "added" && element("small", {}, " new")));
  });
  return rows.length > 0 && element("table", {}, rows);
}

// Hazards and violations in the state, each a `Goal` of screen.py.

// What the last step has reached comes first. What was reached before it is folded.
function drawReached(goals, earlierIds = [], drawMore = () => null) {
  const isNew = (goal) => !earlierIds.includes(goal.id);
  return goals.filter(isHarmful).sort((one, other) => isNew(other) - isNew(one)).map((goal) => {
    const tone = chooseTone(goal);
    const label = goal.kind === "hazard" ? "Hazard" : "Violated";
    const line = [element("b", {}, `${label}: ${goal.id}`), " ", goal.kind === "invariant" && "Expected: ", formatCode(goal.sentence)];
    const notes = [
      goal.detail,
      goal.when && `On this path, ${goal.when}. Harm: ${goal.harm}.`,
      goal.prevention && `Prevention: ${goal.prevention}`,
    ].filter(Boolean);
    if (!notes.length) return element("div", { class: `reached is-${tone}` }, line);
    const paragraphs = notes.map((note) => element("p", {}, formatCode(note)));
    if (goal.grounds.length) {
      const grounds = goal.grounds.map((ground) => element("p", {}, ground));
      paragraphs.push(element("details", {}, element("summary", {}, "Timers and theorems"), grounds));
    }
    return element("details", { class: `reached is-${tone}`, open: isNew(goal) }, element("summary", {}, line), paragraphs, drawMore(goal));
  });
}

// A witness only shows that a model is not vacuous.
function isHarmful(goal) {
  return goal.kind !== "witness";
}

function chooseTone(goal) {
  return goal.kind === "hazard" ? "warning" : "bad";
}

// A name such as node-0 is not broken at its hyphen, unless it is long.
function formatNames(text) {
  return text.split(/(?<!\S)((?=\S{1,24}(?!\S))\S+-\S+)/).map((part, index) => (index % 2 ? element("span", { class: "whole" }, part) : part));
}

// Sentences have code in backticks, as in the terminal.
function formatCode(text) {
  return text.split(/`([^`]+)`/).map((part, index) => (index % 2 ? element("code", {}, part) : part));
}

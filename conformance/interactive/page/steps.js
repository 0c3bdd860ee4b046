// A state with the path to it and the next steps.

const CAPTION_MAX = 240;  // A longer sentence is folded under its headline.
let shown = null;  // the server's last response: a `Shown` of site.py

function showSteps(response) {
  const hadFocus = ["choices", "path"].find((id) => byId(id).contains(document.activeElement));
  shown = response;
  const { screen } = shown;
  showTitle(shown.title, screen.title);
  const { hazard, set } = readPlace();
  byId("home").href = `#${formatPlace({ set: hazard === null ? set : [] })}`;
  fill("home-label", screen.view.kind === "failover" ? "Hazards and settings" : "Settings");
  showSearch(shown);
  showPath();
  fill("caption", drawCaption(screen.path.at(-1), screen.path.length), drawReached(screen.reached, screen.path.at(-2)?.reached, drawAnswer));
  fill("picture", drawView(screen.view));
  byId("filter").value = "";
  showChoices();
  byId("caption").scrollTop = byId("ordinary").scrollTop = byId("faults").scrollTop = 0;
  byId("run-on").disabled = screen.is_converged;
  if (hadFocus === "choices") listFocusable()[0]?.focus({ preventScroll: true });
  if (hadFocus === "path") byId("path").querySelector("[aria-current]").focus();
}

// The other causes of a hazard and its fixes take a search of the whole scenario, so that runs only on request.
function drawAnswer(goal) {
  if (!shown.has_answers || !goal.prevention) return null;
  const button = element("button", { type: "button" }, "All causes and fixes");
  const answer = element("div", { class: "answer", "aria-live": "polite" }, button);
  const show = (lines) => answer.replaceChildren(...lines.map((line) => element("p", {}, formatCode(line))));
  button.onclick = () => {
    show(["Searching, for at most a minute…"]);
    requestJson("answer", `${formatPlace(readPlace())}&goal=${encodeURIComponent(goal.id)}`).then(show, (error) => show([error.message]));
  };
  return answer;
}

// Going back keeps the later steps in the address, until another step branches off.
function linkToStep(count) {
  return linkTo({ at: count < countSteps(readPlace().path) ? count : null });
}

// This reads the address, and not what is shown, since keys can come faster than responses.
function moveBy(distance) {
  const length = countSteps(readPlace().path);
  const now = Number(readPlace().at ?? length);
  const target = Math.max(0, Math.min(length, now + distance));
  if (target !== now) location.hash = linkToStep(target);
}

function showPath() {
  const now = shown.screen.path.length;
  const list = byId("path");
  const steps = [{ address: "", headline: "the initial state", reached: [] }, ...shown.steps];
  // The items that the path shares with the previous one stay, since laying out hundreds of them takes longer than a step.
  const scenario = formatPlace({ ...readPlace(), path: null, at: null });
  const keys = steps.map((step) => `${scenario}&path=${step.address}`);
  while (list.lastChild && list.lastChild.dataset.key !== keys[list.children.length - 1]) list.lastChild.remove();
  const end = linkTo({});
  steps.forEach((step, number) => {
    const item = list.children[number] ?? list.appendChild(element("li", { "data-key": keys[number] }, drawPastStep(step, steps[number - 1])));
    item.classList.toggle("is-ahead", number > now);
    item.firstChild.href = number < shown.steps.length ? `${end}&at=${number}` : end;
    item.firstChild.ariaCurrent = number === now ? "step" : null;
  });
  list.scrollTop = list.children[now].offsetTop - list.clientHeight / 2;
  showArrows(now);
}

function drawPastStep(step, before) {
  const isNew = ({ id }) => step.reached.includes(id) && !before.reached.includes(id);
  const reached = shown.screen.goals.filter(isHarmful).filter(isNew).map((goal) => drawTag(goal.id, chooseTone(goal)));
  const isActorNamed = !step.actor || step.headline.includes(step.actor.replace("kubelet-", "kubelet on "));
  const actor = !isActorNamed && element("small", {}, step.actor, " ");
  return element("a", { title: step.sentence }, actor, formatNames(step.headline), " ", step.is_fault && drawTag("fault", "bad"), reached);
}

function showArrows(now) {
  const targets = { first: 0, back: now - 1, forward: now + 1, last: shown.steps.length };
  for (const [id, target] of Object.entries(targets)) {
    const isPossible = target !== now && target >= 0 && target <= shown.steps.length;
    byId(id).href = linkToStep(isPossible ? target : now);
    byId(id).setAttribute("aria-disabled", !isPossible);
  }
}

function drawCaption(step, number) {
  if (!step) return element("p", { class: "last-step" }, element("b", {}, "The initial state."), " Choose a next step or a fault, or search for the shortest way to a hazard.");
  const caption = (text) => element("p", { class: "last-step" }, element("b", {}, `After step ${number}:`), " ", formatNames(text));
  // A sentence of Raft ends with the member's state in shorthand, which the picture has in full.
  if (shown.screen.view.kind === "raft" && step.adds_only_state) return caption(step.headline);
  if (step.sentence.length <= CAPTION_MAX) return caption(step.sentence);
  return [caption(step.headline), element("details", { class: "hint" }, element("summary", {}, "all that this step did"), step.sentence)];
}

function showChoices() {
  const { actors, faults, hidden, is_converged: isConverged } = shown.screen;
  const words = byId("filter").value.toLowerCase().split(/\s+/).filter(Boolean);
  const drawActors = (group) => {
    const drawn = group.map((actor) => drawActor(actor, words)).filter(Boolean);
    return drawn.length ? drawn : drawHint(words.length ? "None has these words." : "None is possible.");
  };
  const restHint = isConverged && actors.length > 0 && drawHint("Nothing more happens by itself.");
  const boundsHint = hidden.length > 0 && drawHint(`The model's own bounds hide further steps: ${hidden.join(", ")}.`);
  fill("ordinary", adviseOnPause(shown.screen.view), restHint, drawActors(actors), boundsHint);
  fill("faults", drawActors(faults));
  byId("faults").hidden = byId("faults-title").hidden = !faults.length;
  byId("variants-hint").hidden = !byId("choices").querySelector("button");
}

function drawHint(text) {
  return element("p", { class: "hint" }, text);
}

// A cache or a backup falls behind as a variant of the write that it misses. That is earlier than people look for it.

function adviseOnPause({ leases = [], caches, requests }) {
  const hasWork = (name) => caches.some((cache) => isPresent(cache) && cache.holder === name) || requests.some((request) => isPresent(request) && request.sender === name);
  const idle = leases.flatMap((lease) => lease.processes).filter((process) => process.role === "paused" && !hasWork(process.name));
  return idle.map(({ name }) => {
    const delayed = "go back, and take the variant “is delayed” of one of its steps before the pause";
    const stale = "let it miss a write with the variant “in the former leader keeps stale …”, or ";
    return element("p", { class: "advice" }, `${name} has no pending work. To make it act, ${name.startsWith("scheduler") ? "" : stale}${delayed}.`);
  });
}

function adviseOnBackup({ etcd, caches }, actor) {
  if (actor.name !== etcd?.name || caches.some((cache) => isPresent(cache) && cache.kind === "backup")) return null;
  return element("p", { class: "advice" }, "To restore an older backup, go back to the first write that it should lack, and take its variant “the latest backup lacks that”.");
}

// Returns the steps of an actor that contain all the words, or null if there are none.
function drawActor(actor, words) {
  const matches = (choice) => {
    const text = [actor.name, choice.headline, choice.variant, choice.sentence].join(" ").toLowerCase();
    return words.every((word) => text.includes(word));
  };
  const steps = actor.steps.map((step) => ({ ...step, choices: step.choices.filter(matches) })).filter((step) => step.choices.length);
  if (!steps.length) return null;
  return element("div", { class: "actor" }, element("h3", {}, actor.name), steps.map((step) => drawVariants(step, words.length > 0)), adviseOnBackup(shown.screen.view, actor));
}

// The plain step is a link, with a button that unfolds its variants. Without a plain step, the headline is part of that button.
function drawVariants({ headline, choices }, isFiltered) {
  const plain = choices.find((choice) => !choice.variant);
  const variants = choices.filter((choice) => choice !== plain);
  if (!variants.length) return element("div", { class: "step" }, drawChoice(plain, headline));
  const list = element("div", { class: "variants" });
  const label = `${formatCount(variants.length, "variant")} of: ${headline}`;
  const button = element("button", { "aria-label": label, title: label }, !plain && element("span", {}, formatNames(headline)), element("small", {}, `+${variants.length}`));
  const unfold = (isOpen) => {
    list.hidden = !isOpen;
    list.replaceChildren(...(isOpen ? variants : []).map((choice) => drawChoice(choice, choice.variant)));
    button.setAttribute("aria-expanded", isOpen);
  };
  button.onclick = () => unfold(list.hidden);
  unfold(variants.some(isAhead) || (isFiltered && !plain));
  return element("div", { class: "step" }, plain && drawChoice(plain, headline), button, list);
}

function isAhead(choice) {
  return choice.address === shown.steps[shown.screen.path.length]?.address;
}

function drawChoice(choice, text) {
  const href = isAhead(choice) ? linkToStep(shown.screen.path.length + 1) : linkTo({ path: choice.address });
  return element("a", { class: "choice", href, title: choice.sentence }, formatNames(text), isAhead(choice) && [" ", drawTag("next on the path")]);
}

function listFocusable() {
  return [...byId("choices").querySelectorAll("button, .choice")];
}

function moveFocus(direction) {
  const targets = listFocusable();
  const now = targets.indexOf(document.activeElement);
  targets.at(now < 0 ? Math.min(direction, 0) : (now + direction) % targets.length)?.focus();
}

async function runOn() {
  const origin = location.hash;
  try {
    const path = await requestJson("run-on", formatPlace(readPlace()));
    if (location.hash === origin) location.hash = linkTo({ path });
  } catch (error) {
    showError(error.message);
  }
}

// The page fetches the file itself, since it would not learn that the download of a link has failed.
async function save() {
  const place = readPlace();
  const download = `${shown.title.split(",")[0].replace(/\W+/g, "-")}-${place.at ?? countSteps(place.path)}-steps.ndjson`;
  try {
    const href = URL.createObjectURL(await (await request("run.ndjson", formatPlace(place))).blob().catch(reportLostServer));
    element("a", { href, download }).click();
    URL.revokeObjectURL(href);
    byId("error").hidden = true;
  } catch (error) {
    showError(`The path was not saved. ${error.message}`);
  }
}

byId("save").onclick = save;
byId("filter").oninput = showChoices;
byId("run-on").onclick = runOn;

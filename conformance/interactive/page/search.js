// The shortest way from the present state to a hazard or a CEL condition. Closing the connection cancels a search.

const CONDITION = "";
const GOAL_GROUPS = {
  hazard: "To a hazard",
  invariant: "To a violation of",
  recovery: "To a state that cannot recover",
  witness: "To a situation",
  deadlock: "To a deadlock",
};
const BUDGETS = {
  faults: "of the kinds above",
  delays: "late write or stale cache",
  deletions: "of a pod by a user",
  scalings: "by a user",
  outages: "of a kubelet's connection",
};
let runningSearch = null;
let searchedHazard = null;  // the documented hazard for which the form is filled
const enteredBudgets = new Map();  // what the user has typed, which replaces what the path has left
let foundAt = null;  // the address to which the last search has led, where its outcome stays visible

function showSearch({ screen, settings, condition_example: example }) {
  const { hazard } = readPlace();
  if (hazard !== searchedHazard) enteredBudgets.clear();
  const chosen = (hazard !== searchedHazard && hazard) || byId("goal").selectedOptions[0]?.value;
  searchedHazard = hazard;
  const groups = Object.entries(GOAL_GROUPS).map(([kind, label]) => {
    const goals = screen.goals.filter((goal) => goal.kind === kind);
    return goals.length > 0 && element("optgroup", { label }, goals.map(({ id }) => element("option", { value: id, selected: id === chosen }, id)));
  });
  fill("goal", groups, element("option", { value: CONDITION, selected: chosen === CONDITION }, "a condition in CEL…"));
  byId("condition").placeholder = example;
  byId("goal").onchange = () => describeGoal(screen.goals);
  describeGoal(screen.goals);

  const mixed = settings.filter((setting) => setting.is_mixed);
  const focused = byId("search-faults").querySelector(":focus")?.value;
  fill("search-faults", mixed.map(drawChoices));
  [...byId("search-faults").querySelectorAll("input")].find((input) => input.value === focused)?.focus();
  byId("search-faults").onchange = () => { location.hash = linkTo({ set: readSettings(byId("search"), mixed), at: readPlace().at }); };
  fill("budgets", Object.entries(screen.budgets).map((budget) => drawBudget(budget, screen.view.kind === "failover")));
  byId("budgets").oninput = ({ target }) => {
    enteredBudgets.set(target.name, target.value);
    describeBounds(mixed, screen.bounds);
  };
  byId("bounds").hidden = !mixed.length && !listBudgets().length && !Object.keys(screen.bounds).length;
  describeBounds(mixed, screen.bounds);
  if (location.hash !== foundAt) showOutcome("");
}

function describeGoal(goals) {
  const goal = goals.find(({ id }) => id === byId("goal").value);
  byId("condition").hidden = Boolean(goal);
  if (!goal) fill("goal-sentence", "What is to become true, such as ", element("code", {}, byId("condition").placeholder));
  else if (["invariant", "recovery"].includes(goal.kind)) fill("goal-sentence", "A state that violates: ", formatCode(goal.sentence));
  else fill("goal-sentence", formatCode(goal.sentence));
}

function listBudgets() {
  return [...byId("budgets").querySelectorAll("input")].map((input) => `${input.name}=${input.value}`);
}

function describeBounds(mixed, bounds) {
  const all = [...listBudgets(), ...Object.entries(bounds).map(([name, value]) => `${name}=${value}`)];
  const kinds = mixed.map(({ value }) => ` Kinds of fault: ${value.replaceAll(",", ", ")}.`);
  fill("bounds-summary", element("b", {}, "Limits: "), `${all.join(" ")}.`, kinds);
}

function drawBudget([name, value], isFailover) {
  const label = drawField({ name, value });
  label.querySelector("input").value = enteredBudgets.get(name) || value;
  if (isFailover) label.append(element("small", {}, BUDGETS[name]));
  return label;
}

async function search() {
  cancelSearch();
  const query = new URLSearchParams(formatPlace(readPlace()));
  if (byId("goal").value === CONDITION) query.set("condition", byId("condition").value.trim() || byId("condition").placeholder);
  else query.set("goal", byId("goal").value);
  for (const budget of listBudgets()) query.append("budget", budget);
  const controller = new AbortController();
  setRunningSearch(controller);
  showOutcome("Searching…");
  try {
    for await (const report of readLines(await request("search", query, controller.signal))) {
      if (report.outcome) return endSearch(report);
      showOutcome(`Searching: ${formatCount(report.states, "state")}, none within ${formatCount(report.depth, "step")}`);
    }
    reportLostServer();  // The response has no length, so it ends without an error if the server exits.
  } catch (error) {
    if (!controller.signal.aborted) showOutcome(error.message, "is-bad");
  }
  if (runningSearch === controller) setRunningSearch(null);
}

function endSearch({ outcome, message, path }) {
  setRunningSearch(null);
  showOutcome(message, { found: "is-good", invalid: "is-bad" }[outcome] ?? "is-warning");
  if (outcome === "unreachable" && !byId("bounds").hidden) {
    byId("bounds").open = true;
    byId("outcome").append(". Allow more above, go back some steps, or start again with larger sizes.");
    if (shown.screen.view.kind === "failover") byId("outcome").append(" A search never deletes a pod with --force; you can.");
  }
  if (outcome === "invalid" && !byId("condition").hidden) byId("condition").focus();
  if (outcome === "found") {
    foundAt = linkTo({ path });
    location.hash = foundAt;
  }
}

function cancelSearch() {
  if (!runningSearch) return;
  runningSearch.abort();
  setRunningSearch(null);
  showOutcome("The search was cancelled.");
}

function setRunningSearch(controller) {
  runningSearch = controller;
  if (!controller && document.activeElement === byId("cancel")) byId("find").focus();
  byId("cancel").hidden = byId("search").querySelector("progress").hidden = !controller;
}

function showOutcome(message, tone = "") {
  byId("outcome").className = tone;
  fill("outcome", message);
}

byId("cancel").onclick = cancelSearch;
byId("search").onsubmit = (event) => {
  event.preventDefault();
  byId("find").focus();  // A field would take the keys that move along the path.
  search();
};
// An outcome or a running search is about the former goal and limits.
byId("search").oninput = () => {
  cancelSearch();
  showOutcome("");
};
byId("search").onkeydown = (event) => {
  if (event.key !== "Enter" || event.shiftKey || !event.target.matches("select, textarea")) return;
  event.preventDefault();
  byId("search").requestSubmit();
};

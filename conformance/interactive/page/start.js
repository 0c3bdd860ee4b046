// The first screen: the settings to start with, and the documented hazards.

const QUESTIONS = {
  workload: ["Workload", ""],
  fault: ["Faults for searches", "By hand you can always inject every kind."],
};

function showStart({ title, system, given, settings, meanings, hazards }) {
  showTitle(title);
  byId("given").hidden = !given;
  fill("given-name", given);
  fill("system", system === "failover" ? "a Kubernetes failover" : system);
  byId("documented").hidden = !hazards.length;
  fill("hazards", hazards.map(drawHazard));
  const isDescribed = (setting) => Object.values(setting.choices).some(Boolean);
  const others = settings.filter((setting) => !isDescribed(setting));
  const summary = element("summary", {}, "Sizes and options");
  // Settings that the manual explains together share a row.
  const rows = [...new Set(others.map(({ name }) => meanings[name]))].map((meaning) => {
    const group = others.filter(({ name }) => meanings[name] === meaning);
    return [element("div", { class: "numbers" }, group.map(drawField)), meaning && element("p", { class: "hint" }, meaning)];
  });
  const described = settings.filter(isDescribed).sort((one, other) => one.is_mixed - other.is_mixed);
  fill("fields", described.map(drawChoices), others.length > 0 && element("details", { open: !hazards.length }, summary, rows));
  byId("settings").onsubmit = (event) => {
    event.preventDefault();
    startStepping(readSettings(event.target, settings));
  };
  byId("settings-error").hidden = true;
  enteredBudgets.clear();
}

// Only the model knows which settings fit together. The form stays as it is until the server has accepted them.
async function startStepping(set) {
  const origin = location.hash;
  try {
    await request("start", formatPlace({ ...readPlace(), set }));
  } catch (error) {
    fill("settings-error", error.message);
    byId("settings-error").hidden = false;
    byId("settings-error").scrollIntoView({ block: "nearest" });
    return;
  }
  if (location.hash !== origin) return;
  history.replaceState(null, "", linkTo({ set }));  // The browser's back button then returns to these settings.
  location.hash = linkTo({ set, path: "" });
}

function drawHazard(hazard) {
  const link = element(
    "a",
    { href: `#${formatPlace({ hazard: hazard.id, path: hazard.address })}` },
    element("b", {}, hazard.title),
    element("span", {}, formatCode(hazard.sentence)),
    element("small", {}, element("code", {}, hazard.id), " ", formatCount(countSteps(hazard.address), "step")),
  );
  return element("li", {}, link);
}

// Radio buttons, or checkboxes if the choices can be mixed, each with its sentence.
function drawChoices(setting) {
  const [question, hint] = QUESTIONS[setting.name] ?? [setting.name, ""];
  const chosen = setting.value.split(",");
  const type = setting.is_mixed ? "checkbox" : "radio";
  const offered = Object.entries(setting.choices).filter(([choice]) => !(setting.is_mixed && choice === "none"));
  const labels = offered.map(([choice, sentence]) => {
    const input = element("input", { type, name: setting.name, value: choice, checked: chosen.includes(choice) });
    return element("label", { title: sentence }, input, element("b", {}, choice), " ", element("span", {}, sentence));
  });
  return element("fieldset", {}, element("legend", {}, question, " ", element("small", {}, hint)), labels);
}

function drawField({ name, value, choices }) {
  if (typeof value === "number") return element("label", {}, name, element("input", { type: "number", name, value, min: 0, required: true }));
  const options = [...new Set([value, ...Object.keys(choices)])].map((choice) => element("option", { value: choice }, choice || "not set"));
  return element("label", {}, name, element("select", { name }, options));
}

// Returns the settings of the address, with those that were changed in a form.
function readSettings(form, settings) {
  const entered = new FormData(form);
  const changed = new Map(readPlace().set.map((setting) => [setting.split("=")[0], setting]));
  for (const { name, value, is_mixed: isMixed } of settings) {
    const text = entered.getAll(name).join(",") || (isMixed ? "none" : "");
    if (text !== String(value)) changed.set(name, `${name}=${text}`);
  }
  return [...changed.values()];
}

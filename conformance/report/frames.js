// The state after a step of a counterexample, as the interactive page draws it.

// Returns a function that draws the state after a step, counted from 0, or null if the picture has no frames.
function readFrames(place) {
  const data = place.closest(".drawn").querySelector("script.frames");
  if (!data) return null;
  const frames = JSON.parse(data.textContent);
  return (step) => element(
    "div",
    { class: "state" },
    element("h3", {}, `After step ${step + 1} of ${frames.length}`, element("small", { class: "hint" }, element("i", { class: "change-mark" }), " changed by it")),
    drawReached(frames[step].reached, frames[step - 1]?.step.reached),
    drawView(frames[step].view),
  );
}

// A click on a step, in a sequence diagram or in a list, shows the state after it.
function followSteps(place) {
  const drawFrame = readFrames(place);
  const links = place.closest(".drawn").querySelectorAll("[data-step]");
  const last = Math.max(...[...links].map((link) => link.dataset.step));
  let now;
  function select(step) {
    now = Math.max(0, Math.min(last, step));
    if (drawFrame) place.querySelector("aside").replaceChildren(drawFrame(now));
    for (const link of links) link.classList.toggle("now", Number(link.dataset.step) === now);
  }
  for (const link of links) link.onclick = () => { select(Number(link.dataset.step)); place.focus(); };
  place.onkeydown = (key) => {
    const step = { ArrowLeft: now - 1, ArrowRight: now + 1, Home: 0, End: Infinity, v: Infinity }[key.key];
    if (step !== undefined && !key.ctrlKey && !key.metaKey && !key.altKey) { key.preventDefault(); select(step); }
  };
  select(Infinity);
}

document.querySelectorAll(".failover, .stepped").forEach(followSteps);

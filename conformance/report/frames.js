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

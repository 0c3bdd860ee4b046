// Sequence diagrams: a click on a step, in the diagram or in the list of steps, shows the state after it.
function failover(place) {
  const drawFrame = readFrames(place);
  const links = place.closest(".drawn").querySelectorAll("[data-step]");
  const last = place.querySelectorAll(".number").length - 1;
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

document.querySelectorAll(".failover").forEach(failover);

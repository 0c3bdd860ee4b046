// Sequence diagrams: a click on a step, in the diagram or in the list of steps, shows the state after it.
function failover(place) {
  const states = [...place.querySelectorAll(".state")], links = place.closest(".drawn").querySelectorAll("[data-step]");
  let now;
  function select(step) {
    now = Math.max(0, Math.min(states.length - 1, step));
    states.forEach((state, number) => { state.hidden = number !== now; });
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

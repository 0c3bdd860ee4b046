// The address of the page, and the requests to its server. The server keeps no position: each request has the whole place.

// A place is what the address holds after its "#":
//   hazard   the documented hazard whose scenario is used, instead of that of the command line
//   set      settings that differ from the scenario's, each as KEY=VALUE
//   path     the steps, or null for the first screen
//   at       how many of them are taken, or null for all
function readPlace() {
  const fields = new URLSearchParams(location.hash.slice(1));
  return { hazard: fields.get("hazard"), set: fields.getAll("set"), path: fields.get("path"), at: fields.get("at") };
}

function formatPlace({ hazard = null, set = [], path = null, at = null }) {
  const fields = [["hazard", hazard], ...set.map((setting) => ["set", setting]), ["path", path], ["at", at]];
  const query = new URLSearchParams(fields.filter(([, value]) => value !== null));
  return query.toString().replaceAll("%3D", "=").replaceAll("%2C", ",");
}

function countSteps(path) {
  return path ? path.split(".").length : 0;
}

// Returns the address of the present place with some fields changed.
function linkTo(changes) {
  return `#${formatPlace({ ...readPlace(), at: null, ...changes })}`;
}

function reportLostServer() {
  throw new Error("kubeproof does not respond. Start it again, and append the part of this address from # on to its new address.");
}

// Returns the response, or throws an error with the server's message.
async function request(operation, query, signal) {
  const response = await fetch(`${operation}?${query}`, { signal }).catch(reportLostServer);
  if (!response.ok) throw new Error(await response.text());
  return response;
}

async function requestJson(operation, query) {
  return (await request(operation, query)).json().catch(reportLostServer);
}

// Yields the JSON lines of a response as they arrive.
async function* readLines(response) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  const read = () => reader.read().catch(reportLostServer);
  for (let chunk = await read(); !chunk.done; chunk = await read()) {
    const lines = (rest + chunk.value).split("\n");
    rest = lines.pop();
    yield* lines.map((line) => JSON.parse(line));
  }
}

function byId(id) {
  return document.getElementById(id);
}

function fill(id, ...children) {
  byId(id).replaceChildren(...element("div", {}, children).childNodes);
}

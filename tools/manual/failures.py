"""Lists the failures, with the commands that can model each."""

from kubeproof.conformance.run.settings.failures import FAILURES, MANIFESTS, OUTAGES, SEARCH, SIMULATION, SWEEP
from tools.manual.markdown import code, table

TITLES = {
    MANIFESTS: "manifests",
    OUTAGES: "failover",
    SEARCH: "failover --search",
    SIMULATION: "simulate",
    SWEEP: "explore sweep",
}


def tabulate_failures() -> str:
    """Return a row for each failure."""
    rows = [(code(kind.name), kind.meaning, code(*[TITLES[engine] for engine in kind.ids])) for kind in FAILURES]
    return table(("name", "what happens", "commands"), rows)

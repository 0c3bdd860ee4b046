"""A maintainer's script that confirms counterexamples of the Raft library PySyncObj over real sockets.

The explorer replaces the library's network, so a violation could be an artefact of that. This replays the same steps from the
start over PySyncObj's own TCP transport on loopback. Run `python -m kubeproof.conformance.cli.over_tcp RUN...`, where each Run
was written by `kubeproof explore`.
"""

import sys

from kubeproof.conformance.explore.plain import find_violated_invariant
from kubeproof.conformance.nodes.cluster import Cluster
from kubeproof.conformance.nodes.pysyncobj.node import PySyncObj
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import RunReader
from kubeproof.conformance.scenarios import recorded


def retake(path: str) -> str:
    """Replay a Run over TCP, and return the result in a line.

    Raises InvalidInput if it is not a Run of PySyncObj, or diverges.
    """
    scenario, numbers = recorded.read_header(RunReader[object](path).header)
    model, way = recorded.restore(scenario, numbers, Limits())
    system = model.system
    if not isinstance(system, Cluster) or not isinstance(system.node, PySyncObj):
        raise InvalidInput(path, 1, "options.node: expected a version of PySyncObj")
    if not scenario.size["capacity"]:
        raise InvalidInput(path, 1, "options.size.capacity: expected members that are connected, as over TCP")
    steps = list(way)
    system.node.retake([steps], over_tcp=True)
    violated = find_violated_invariant(model, steps[-1][1]) if steps else None
    return f"{system.node.name}: all {len(steps)} steps again over TCP; {f'{violated.id} is broken' if violated else 'all holds'}"


if __name__ == "__main__":
    try:
        for path in sys.argv[1:]:
            print(retake(path))
    except InvalidInput as error:
        sys.exit(str(error))

"""Starts the controllers, scheduler and nodes that KUBEPROOF_ENVTEST_CONTROLLERS names.

The real envtest has none, so no pod runs and no garbage is collected. Suites rely on that, which is why they are off by default.
"""

import time
from collections.abc import Sequence
from functools import partial
from random import Random

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.components import Components, assemble_control_plane
from kubeproof.conformance.serve.handler import Handler
from kubeproof.conformance.serve.pausing import Pausing
from kubeproof.impl.cloud import USER_AGENT as CLOUD_CONTROLLER_MANAGER
from kubeproof.impl.control_plane.names import ACCOUNTS, SCHEDULER
from kubeproof.impl.release import Release

NODES = 3
NAMES = {name.removesuffix("-controller"): name for name in ACCOUNTS} | {
    "scheduler": SCHEDULER,
    "nodes": CLOUD_CONTROLLER_MANAGER,  # It would delete the Nodes that a test creates, which are not in its cloud.
}
"""The names that users write, with those by which `assemble_control_plane` omits a component."""


def find_omitted(variable: str, words: Sequence[str]) -> set[str]:
    """Return the components that do not run. A word is a name, `all`, or a name after a minus. Raises InvalidInput."""
    omitted = {*NAMES.values()}
    for word in words:
        name = word.removeprefix("-").removesuffix("-controller")
        if word == "all":
            omitted.clear()
        elif name not in NAMES:
            raise InvalidInput(variable, None, f"expected all, or some of {', '.join(NAMES)}; got {word!r}")
        elif word.startswith("-"):
            omitted.add(NAMES[name])
        else:
            omitted.discard(NAMES[name])
    return omitted


def start_components(omitted: set[str], handler: Handler, root_ca: str, release: Release) -> Components:
    """Start the other components, and let them create their initial objects."""
    nodes = 0 if CLOUD_CONTROLLER_MANAGER in omitted else NODES
    starts = assemble_control_plane(nodes, Random(), without=omitted, root_ca=root_ca, release=release)
    components = Components([partial(Pausing, start, handler) for start in starts], handler, time.time)
    components.converge(syncs=True)
    return components

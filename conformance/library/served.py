"""`kubeproof.serve`: runs the reference cluster in a thread of this process, for tests that need a Kubernetes API.

The test's code connects with a real client. All requests are recorded, and after the block that trace is checked, so a test
also fails if it has broken a rule of Kubernetes. The fixture `kubeproof_cluster` is built on this; the server is in serve/.
"""

from __future__ import annotations

import os
import tempfile
import warnings
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING

from kubeproof.conformance.library.functions import check
from kubeproof.conformance.run.disk.output_kinds import RUN
from kubeproof.conformance.run.disk.replacing import Input, Output, require_replaceable
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.releases import GivenRelease, choose_release
from kubeproof.conformance.serve import NODES_MAX
from kubeproof.conformance.serve.feature_gates import has_coordinated_election

if TYPE_CHECKING:
    from kubeproof.conformance.serve.background import Cluster
    from kubeproof.impl.apiserver.access import Authorization

File = str | os.PathLike[str]


@contextmanager
def serve(
    *apply: File,
    images: Iterable[str] = (),
    nodes: int = 3,
    authorization: Authorization = "RBAC",
    services: Iterable[str] = (),
    out: File | None = None,
    release: GivenRelease = None,
    feature_gates: str = "",
) -> Iterator[Cluster]:
    """Run a cluster in a thread during a `with` block, with the manifests of some files and folders.

    The arguments are those of `kubeproof serve`. After the block the recorded Run is checked: AssertionError says why it does not
    hold. Raises InvalidInput. It needs the extra `server`.
    """
    from kubeproof.conformance.serve.background import serve_in_background
    from kubeproof.conformance.serve.components import assemble_control_plane
    from kubeproof.conformance.serve.destinations import Destinations
    from kubeproof.conformance.serve.manifests import read_manifests
    from kubeproof.conformance.serve.server import Options
    from kubeproof.impl.node.stand_in import Rule, StandIn

    if authorization not in ("RBAC", "AlwaysAllow"):
        raise InvalidInput("authorization", None, f"expected RBAC or AlwaysAllow, got {authorization!r}")
    if nodes not in range(NODES_MAX + 1):
        raise InvalidInput("nodes", None, f"expected a number from 0 to {NODES_MAX}, got {nodes!r}")
    try:
        rules = [*map(Rule.parse, [images] if isinstance(images, str) else images)]
    except ValueError as error:
        raise InvalidInput("images", None, str(error)) from None
    if out is not None:
        require_replaceable([Output("out", os.fspath(out), RUN)], [Input(os.fspath(each)) for each in apply])
    choice = choose_release(release)
    if choice.caveat:
        warnings.warn(choice.caveat, stacklevel=3)
    options = Options(
        out=None if out is None else os.fspath(out),
        components=partial(assemble_control_plane, nodes, Random(), rules=rules),
        authorization=authorization,
        release=choice.model,
        coordinates_elections=has_coordinated_election(feature_gates, "feature_gates"),
        webhooks=Destinations.parse([services] if isinstance(services, str) else [*services], ()),
        stand_in=StandIn(rules),
        manifests=read_manifests([os.fspath(each) for each in apply]),
    )
    with tempfile.TemporaryDirectory(prefix="kubeproof-") as folder:
        complete = Path(folder, "run.ndjson")
        with serve_in_background(options, complete) as cluster:
            yield cluster
        checked = check(cluster.run)
        # The trace at `out` conceals confidential values, which can leave its check undecided.
        if checked.verdict is Verdict.UNKNOWN and cluster.run != complete:
            checked = check(complete)
        checked.require()

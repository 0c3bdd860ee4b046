"""`kubeproof.operator`: the command `kubeproof operator` as a Python function, for an operator's own test suite.

It converts its arguments to the options of a campaign, which runs the operator once for each injected fault, and returns the
result as an outcome. The campaign itself is in operators/.
"""

from __future__ import annotations

import os
from collections.abc import Sequence

from kubeproof.conformance.commands.operator.presenter import format_operator_result
from kubeproof.conformance.library.arguments import Names, format_path, list_names
from kubeproof.conformance.library.outcomes import Tested, make_outcome
from kubeproof.conformance.operators.harness.surroundings import Surroundings
from kubeproof.conformance.operators.options import PATIENCE_S, Options, split_command
from kubeproof.conformance.run.configuration import read_pattern
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.releases import GivenRelease, read_release


def operator(
    plan: str | os.PathLike[str],
    command: str | Sequence[str | os.PathLike[str]],
    *,
    faults: int = 1,
    service_account: str | None = None,
    network: str = "loopback",
    stubs: Names = (),
    patience_s: float = PATIENCE_S,
    only: str | None = None,
    replay: str | None = None,
    out: str | os.PathLike[str] | None = None,
    jobs: int | None = None,
    release: GivenRelease = None,
    upgrade_from: str | Sequence[str | os.PathLike[str]] = (),
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> Tested:
    """Test an unmodified operator with each crash, stale cache and change of leader.

    `command` starts it: a list of words, or a text that is split as by a shell. The other arguments are the options of
    `kubeproof operator`. Raises InvalidInput for a bad plan, and for an operator that fails without a fault.
    """
    from kubeproof.conformance.operators.result import check_operator

    words = split_command(command)
    options = Options(faults, service_account, patience_s, read_pattern(only, "only"), replay, format_path(out), jobs)
    options = options._replace(
        surroundings=Surroundings.parse(network, list_names(stubs)), upgrade_from=(*split_command(upgrade_from),)
    )
    if release is not None:
        options = options._replace(release=read_release(release))
    return make_outcome(
        Tested, check_operator(os.fspath(plan), words, options, Limits(time_limit_s, memory_limit_mb)), format_operator_result
    )

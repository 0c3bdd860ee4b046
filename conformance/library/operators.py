"""`kubeproof.operator`: the command `kubeproof operator` as a Python function, for an operator's own test suite.

It converts its arguments to the options of a campaign, which runs the operator once for each injected fault, and returns the
result as an outcome. The campaign itself is in operators/.
"""

import os
from collections.abc import Sequence

from kubeproof.conformance.commands.operator.options import OperatorOptions
from kubeproof.conformance.library.arguments import Names, list_names, open_execution, read_arguments
from kubeproof.conformance.library.outcomes import Tested, run_as_one
from kubeproof.conformance.operators.options import PATIENCE_S, split_command
from kubeproof.conformance.run.settings.releases import GivenRelease


def operator(
    plan: str | os.PathLike[str],
    command: str | Sequence[str | os.PathLike[str]],
    *,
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
    spec: str | os.PathLike[str] | None = None,
    pairs: bool = False,
    resume: bool = False,
    ray: str | None = None,
    time_limit_s: float | None = None,
    memory_limit_mb: float | None = None,
) -> Tested:
    """Test an unmodified operator with each crash, stale cache and change of leader.

    `command` starts it: a list of words, or a text that is split as by a shell. The other arguments are the options of
    `kubeproof operator`. Raises InvalidInput for a bad plan, and for an operator that fails without a fault.
    """
    from kubeproof.conformance.commands.operator.job import make_jobs

    options = read_arguments(
        OperatorOptions,
        "operator",
        plan=os.fspath(plan),
        command=split_command(command),
        pairs=pairs,
        service_account=service_account,
        network=network,
        stubs=list_names(stubs),
        patience=patience_s,
        only=only,
        replay=replay,
        resume=resume,
        release=release,
        upgrade_from=split_command(upgrade_from),
        spec=None if spec is None else os.fspath(spec),
    )
    with open_execution(time_limit_s, memory_limit_mb, jobs, ray, out) as execution:
        return run_as_one(Tested, make_jobs(options, execution), execution)

"""The job of `kubeproof conform apiserver`. The test is in conform/apiserver/."""

import secrets
from pathlib import Path

from kubeproof.conformance.commands.accepted import add_acceptance
from kubeproof.conformance.commands.conform.apiserver.options import ApiServerOptions
from kubeproof.conformance.commands.execution import Execution, create_out_folder
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.operators.options import split_command
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.extras import require_extra
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.run.text.progress import show_progress


def make_jobs(options: ApiServerOptions, _execution: Execution) -> list[Job]:
    """Return the job that tests API servers. Raises InvalidInput."""
    require_extra("server", "kubeproof conform apiserver")
    from kubeproof.conformance.conform.apiserver.campaign import Plan
    from kubeproof.conformance.conform.apiserver.cluster import Setup
    from kubeproof.conformance.conform.apiserver.hazards import HAZARDS
    from kubeproof.conformance.conform.apiserver.resources import read_object
    from kubeproof.conformance.conform.apiserver.result import KIND, check_api_servers
    from kubeproof.conformance.record.kubernetes.kubeconfig import read_kubeconfig
    from kubeproof.conformance.run.process.interruption import interrupt_on_signals

    require_known("--forbid", options.forbid, HAZARDS)
    options.require_valid()
    command = split_command(options.command)
    out = Path(options.out) if options.out else None
    create_out_folder(out)

    def check(subject: str, limits: Limits) -> Result:
        running = [read_kubeconfig(options.kubeconfig, context) for context in dict.fromkeys(options.contexts)]
        plan = Plan(
            servers=running or Setup((*command,), options.servers or 2, options.etcd, options.store),
            resources=options.resources,
            objects=[read_object(path) for path in options.objects],
            faults=() if running else _choose_faults((*options.faults,), has_etcd=options.store is None),
            commands=options.custom_faults,
            has_races=not options.no_races,
            seconds=options.duration,
            rounds=options.rounds,
            seed=secrets.randbits(32) if options.seed is None else options.seed,
            timeout_s=options.timeout,
        )
        with interrupt_on_signals():
            return check_api_servers(subject, plan, options.forbid, out, limits, show_progress)

    program = command[0] if command and not command[0].startswith("-") else "kube-apiserver"
    return add_acceptance(
        [Job(KIND, ", ".join(options.contexts) or program, check)], options.accepted, updates=options.update_accepted
    )


def _choose_faults(names: tuple[str, ...], *, has_etcd: bool) -> list[str]:
    from kubeproof.conformance.conform.apiserver.faults import FAULTS, NEW_LEADER

    possible = [name for name in FAULTS if has_etcd or name != NEW_LEADER]
    if names in ((), ("all",)):
        return possible
    if names == ("none",):
        return []
    require_known("--faults", names, possible)
    return [*names]

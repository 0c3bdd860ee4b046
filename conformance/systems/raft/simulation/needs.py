"""The faults and settings of `kubeproof simulate raft` that change a run only together with others."""

from collections.abc import Collection, Iterator

from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.systems.raft.simulation.options import find_changed_options
from kubeproof.conformance.systems.raft.simulation.plan import Plan


def list_idle(plan: Plan, options: Collection[str]) -> Iterator[Demand]:
    """Yield each fault of a plan, and each of the `options` that the user has set, to which no run of that plan can come."""
    settings = plan.settings
    has_changes = "membership" in plan.faults
    needs = [
        (("partition", "loss", "duplicate", "reorder", "transfer"), plan.nodes > 1 or has_changes, "more than one node"),
        (
            ("snapshot_loss", "keep_entries", "report_snapshots"),
            settings.snapshot_every or "compaction" in plan.faults,
            "snapshots, from --faults compaction or --set snapshot_every=N",
        ),
        (("step_down_on_removal", "disable_conf_change_validation"), has_changes, "--faults membership"),
        (("answer_ms", "vote_request_after_write"), settings.async_storage_writes, "--set async_storage_writes"),
        (("apply_while_writing", "sync_commit"), not settings.async_storage_writes, "a run without async_storage_writes"),
        (("lease_based_reads",), plan.reads, "reads, which with a lease need --bug lease_outlives_election"),
    ]
    changed = find_changed_options(settings).keys() & {*options}
    for names, is_met, need in needs:
        for name in names:
            if not is_met and (name in changed or name in plan.faults):
                problem = f"the {'setting' if name in changed else 'fault'} {name} changes nothing in this run"
                yield Demand(DemandKind.VALUE, name, problem, f"remove it, as it needs {need}")

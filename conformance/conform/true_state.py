"""Checks the rules about the true state (rules/true_state.py) in the finished record of a test.

They are not part of the harness's monitor, which `kubeproof operator` shares: no controller with a cache can keep them, and
only `conform` has the hazards that say why.
"""

from collections.abc import Mapping, Sequence

from kubeproof.conformance.operators.harness.record import Key, RecordedWrite, RuleFinding, Witness, build_history
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.writes import identify_actor
from kubeproof.conformance.systems.kubernetes.rules import true_state
from kubeproof.conformance.systems.kubernetes.rules.checker import Checker, describe
from kubeproof.conformance.systems.kubernetes.rules.rule import list_mismatches
from kubeproof.impl.control_plane.names import find_flag_names

CONTROLLERS = {
    true_state.claim_modes_limit_nodes: "persistentvolume-attach-detach-controller",
    true_state.no_pod_after_backoff_limit: "job-controller",
    true_state.retained_claims_stay: "statefulset-controller",
    true_state.scaling_is_in_stored_range: "horizontal-pod-autoscaler-controller",
}
"""Each rule with the controller that should keep it. It is checked only if that one is under test."""


def check_true_state(
    setup: Mapping[Key, Object], writes: Sequence[RecordedWrite], replaces: Sequence[str]
) -> tuple[set[str], list[RuleFinding]]:
    """Return the ids of the rules that have applied to some write, and a finding for each violation."""
    replaced = {flag_name for name in replaces for flag_name in find_flag_names(name)}
    checker = Checker(rule for rule, controller in CONTROLLERS.items() if controller in replaced)
    history = build_history(setup, ())
    checked: set[str] = set()
    findings: list[RuleFinding] = []
    for position, recorded in enumerate(writes if checker.rules else ()):
        write = recorded.to_write()._replace(actor=recorded.controller or identify_actor(recorded.actor))
        history.add(write)
        for id_, result in checker.check_write(write, history).items():
            if result is not None:
                checked.add(id_)
            witness = Witness(position, recorded, (write.value,))
            findings += [
                Finding(id_, describe(mismatch, write), mismatch.code, (recorded.key,), recorded.step, (witness,))
                for mismatch in list_mismatches(result)
            ]
    return checked, findings

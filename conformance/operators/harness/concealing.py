"""Hides confidential values in what an operator has printed, and in the errors that it has received.

A plan may have real credentials, and operators log what they read. The objects of a record keep their values, since the
oracles compare them. So the record also gets the values to hide when an object is described.
"""

from __future__ import annotations

from kubeproof.conformance.operators.harness.inputs import Operator
from kubeproof.conformance.operators.harness.record import OPERATOR, Record
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer, collect_values


def conceal_output(record: Record, operator: Operator) -> Record:
    """Return a record whose texts have no confidential value."""
    setup = [manifest.value for manifest in operator.setup if manifest.value["kind"] != "CustomResourceDefinition"]
    secrets = [write.new for write in record.writes if write.key.resource == "secrets"]
    written = {write.key: write.new for write in record.writes if write.actor == OPERATOR and write.new}
    steps = [step.value for step in operator.steps]
    known = collect_values([{"env": dict(operator.environment)}, *setup, *steps, *secrets, *written.values()])
    conceal = Concealer(known=known).conceal
    return record._replace(
        confidential=known,
        timeline=tuple(
            entry if entry.kind in ("step", "fault") else entry._replace(text=conceal(entry.text)) for entry in record.timeline
        ),
        ending=record.ending._replace(message=conceal(record.ending.message)),
        exits=tuple(ending._replace(message=conceal(ending.message)) for ending in record.exits),
        failed_requests=tuple(failed._replace(message=conceal(failed.message)) for failed in record.failed_requests),
    )

"""Gives an example of each fault of `kubeproof operator`, in the words of its results."""

from typing import get_args

from kubeproof.conformance.operators.harness.faults.faults import describe
from kubeproof.conformance.operators.harness.inputs import AT_WRITES, CUTS, Fault, FaultKind, Point
from tools.manual.markdown import code, table

KINDS = {"secrets": "Secret", "statefulsets.apps": "StatefulSet"}
WRITE = Point(2, "create", "secrets", "default/db", 1)
UPDATE = Point(2, "update", "statefulsets.apps", "default/db", 1)
EXAMPLES = (
    *(Fault(kind, 2, WRITE) for kind in AT_WRITES),
    Fault("upgrade", 2),
    Fault("hold", 2, resource="pods"),
    Fault("expire", 2),
    Fault("down", 2, span=2),
    Fault("stale-restart", 3, resource="secrets", changes=1),
    Fault("freeze", 2),
    *(Fault(kind, 1) for kind in CUTS),
    Fault("standby", 0),
    Fault("handover", 2),
    Fault("replicas", 0),
    Fault("fail-read", 2, WRITE._replace(verb="get")),
    Fault("next-step", 2, UPDATE),
    Fault("touch", 2, UPDATE),
    Fault("edit-child", 2, resource="secrets"),
    Fault("delete-child", 2, resource="secrets"),
    Fault("reuse-name", 2),
    Fault("foreground", 3),
    Fault("delete-namespace", 3),
    Fault("resync", 2),
    Fault("unavailable", 2, UPDATE),
    Fault("forbidden", 2, UPDATE),
)


def tabulate_faults() -> str:
    """Return a table with the name of a test and its sentence for each kind of fault."""
    examples = {fault.kind: fault for fault in EXAMPLES}
    faults = [examples[kind] for kind in get_args(FaultKind)]
    return table(("test", "what happens"), [(code(str(fault)), describe(fault, KINDS)) for fault in faults])

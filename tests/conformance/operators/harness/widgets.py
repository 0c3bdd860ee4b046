"""The cluster and the steps with which tests run small_operator.py."""

import json
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

from kubeproof.conformance.operators.campaign import Campaign
from kubeproof.conformance.operators.harness.control_plane.preparation import Prepared, prepare
from kubeproof.conformance.operators.harness.inputs import Fault, FaultKind, Operator, OperatorTest, Point, Step
from kubeproof.conformance.operators.harness.record import Assessment, Key, Record, RecordedWrite, State
from kubeproof.conformance.operators.harness.runner import Harness
from kubeproof.conformance.serve.manifests import read_manifests

COMMAND = (sys.executable, "-S", str(Path(__file__).with_name("small_operator.py")))
WIDGETS = "widgets.demo.example"
SCHEMA = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
DEFINITION = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": WIDGETS},
    "spec": {
        "group": "demo.example",
        "scope": "Namespaced",
        "names": {"kind": "Widget", "plural": "widgets"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": SCHEMA}],
    },
}
WIDGET = {"apiVersion": "demo.example/v1", "kind": "Widget", "metadata": {"name": "a"}}
CREATE = Step("create", WIDGET | {"spec": {"size": 2}})
GROW = Step("patch", WIDGET | {"spec": {"size": 3}})
DELETE = Step("delete", WIDGET)
STARTUP = frozenset({WIDGETS, "configmaps"})
PATIENCE_S = 0.3


def operator(*options: str, steps: Sequence[Step] = (CREATE,), setup: Sequence[Any] = (), **fields: Any) -> Operator:
    with TemporaryDirectory() as folder:
        path = Path(folder, "setup.yaml")
        path.write_text("\n---\n".join(map(json.dumps, (DEFINITION, *setup))))
        manifests = tuple(read_manifests([str(path)]))
    return Operator((*COMMAND, *options), manifests, tuple(steps))._replace(**fields)


def at(kind: FaultKind, name: str, step: int = 1, verb: str = "create", number: int = 1) -> Fault:
    """A fault at a write of a ConfigMap."""
    return Fault(kind, step, Point(step, verb, "configmaps", name if name == "*" else f"default/{name}", number))


def keep_one_order() -> None:
    """The fixture `one_order`, as a patch for the process of a command."""
    Campaign.orders = Campaign.orders[:1]


def maps(state: State | None) -> list[str]:
    assert state is not None
    return [key.name for key in state if key.resource == "configmaps"]


class Counts(NamedTuple):
    """Expects a number of ConfigMaps after each step, and never more Widgets' ConfigMaps than `most`."""

    after: Sequence[int]
    most: int = 100

    def violated(self, objects: Mapping[Key, Any], write: RecordedWrite) -> list[str]:  # noqa: ARG002
        count = sum("widget" in each["metadata"].get("labels", ()) for each in objects.values())
        return ["few_maps"] if count > self.most else []

    def assess(self, step: int, state: State) -> Assessment:
        return Assessment.EXPECTED if len(maps(state)) == (0, *self.after)[step] else Assessment.UNEXPECTED


_PREPARED: dict[str, Prepared] = {}


def _prepare_once(tested: Operator) -> Prepared:
    """Share the cluster among the tests whose setup is only the definition, as the tests of a campaign share theirs."""
    if [manifest.value for manifest in tested.setup] != [DEFINITION]:
        return prepare(tested)
    key = repr(tested._replace(command=tested.command[:1], setup=(), steps=()))
    if key not in _PREPARED:
        _PREPARED[key] = prepare(tested)
    return _PREPARED[key]


def run(tested: Operator, *faults: Fault, judge: Counts | None = None, **fields: Any) -> Record:
    with Harness(tested, _prepare_once(tested)) as harness:
        return harness.run(OperatorTest(faults, patience_s=PATIENCE_S, startup=STARTUP)._replace(**fields), judge)

"""Parses and validates a test plan, the YAML file that `kubeproof operator` and `kubeproof conform` run.

A plan has the `setup` that the operator needs (such as CRDs and roles), the `steps` of a user (such as `create: widget.yaml`),
and optional `invariants` in CEL. Every error names the file, the line and the field.

A plan is only data, and must be safe to take from others. It cannot name a command, nor set environment variables that load
code or direct the operator to another cluster. Only `deploy` gives the command arguments: those of the operator's manifests.
"""

import json
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.operators.harness.inputs import Operator, OwnContainer, Step
from kubeproof.conformance.operators.harness.sandbox.variables import LEAVES_CLUSTER, LOADS_CODE
from kubeproof.conformance.operators.hazards import CONDITIONS, ExpectedViolation
from kubeproof.conformance.operators.installation import define_missing, make_namespace
from kubeproof.conformance.operators.plan.deploy import DeployReader
from kubeproof.conformance.operators.plan.fields import Field, FieldReader, describe_value
from kubeproof.conformance.operators.plan.steps import StepReader, format_step
from kubeproof.conformance.operators.properties import GROUP_ID, PROPERTIES
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.replay.former_mix import forget_mix
from kubeproof.conformance.run.results.demands import Demand
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import explain_unknown_key, explain_unknown_value
from kubeproof.conformance.run.settings.releases import check_release, choose_release
from kubeproof.conformance.serve.manifests import Manifest, sort_for_apply
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Origin, read_documents
from kubeproof.conformance.systems.kubernetes.invariants import Invariant, read_invariants
from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.strategy import Kind, Object
from kubeproof.impl.control_plane.names import ALL_ACCOUNTS, CLOUD_NAMES, CONTROLLER_MANAGER, SCHEDULER, find_flag_names
from kubeproof.impl.node.stand_in import Rule

__all__ = ["Plan", "format_step", "parse_plan", "read_plan"]

KEYS = (
    "setup",
    "deploy",
    "namespace",
    "environment",
    "nodes",
    "images",
    "steps",
    "invariants",
    "accept",
    "replaces",
    "hazards",
    "release",
)
NODES_MAX = 50
VARIABLE = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")

NameRelease = Callable[[str | None], str | None]
"""Takes the release of a plan, and returns the one in which it runs. The charts of `deploy` are rendered for that."""


class Plan(NamedTuple):
    """A plan that has been checked. `lines` has the line of each step."""

    file: str
    setup: tuple[Manifest, ...]
    environment: Mapping[str, str]
    nodes: int
    images: tuple[Rule, ...]
    steps: tuple[Step, ...]
    lines: tuple[int | None, ...]
    invariants: tuple[Invariant, ...]
    accepted: frozenset[str]
    replaces: tuple[str, ...] = ()
    """The built-in components that the tested command stands in for."""
    hazards: Mapping[str, ExpectedViolation] = {}
    release: str | None = None
    script: str = ""
    container: OwnContainer | None = None
    entries: tuple[int, ...] = ()
    """The position of each step in the plan's list. The objects of one file share it."""
    unused: tuple[Demand, ...] = ()
    """The values of `deploy` that no chart uses."""

    def make_operator(self, command: Sequence[str], service_account: str | None = None) -> Operator:
        """Return what all tests of a command share."""
        if self.container and not service_account:
            service_account = self.container.service_account
        return Operator(
            (*command,),
            self.setup,
            self.steps,
            self.environment,
            service_account,
            self.nodes,
            self.images,
            None,
            self.replaces,
            named_release=self.release,
            script=self.script,
            container=self.container,
        )


def read_plan(file: str, name_release: NameRelease | None = None) -> Plan:
    """Read a plan and the files that it names. Raises InvalidInput with the file, the line and the field."""
    if file == "-":
        raise InvalidInput(file, None, "expected the file of a plan: it names others relative to itself")
    documents = [*read_documents(file, Limits())]
    if len(documents) != 1:
        raise InvalidInput(file, None, f"expected a plan, which is one YAML document, got {len(documents)}")
    reader = _Reader(file, documents[0].origin)
    reader.require_unique_keys((), documents[0])
    return reader.read_document(documents[0].value, name_release)


def parse_plan(value: Object, name: str) -> Plan:
    """Check a plan that stands in no file. Raises InvalidInput."""
    return _Reader(name, Origin(name)).read_document(value)


class _Reader(FieldReader):
    """Reads a whole plan."""

    def read_document(self, value: Any, name_release: NameRelease | None = None) -> Plan:
        if not isinstance(value, dict) or "apiVersion" in value:
            raise self.make_error(
                (), f"expected a plan with `steps`, got {'a manifest' if isinstance(value, dict) else describe_value(value)}"
            )
        for key in value:
            if key not in KEYS:
                raise self.make_error((key,), explain_unknown_key(key, KEYS))
        namespace = self.read_name(("namespace",), value["namespace"]) if "namespace" in value else ""
        reader = StepReader(self.file, self.origin, namespace)
        setup = [manifest for field, item in self.list_items(value, "setup") for manifest in reader.load_manifests(field, item)]
        container = None
        unused: list[Demand] = []
        release = self.read_release(value.get("release"))
        if "deploy" in value:
            kubernetes = choose_release(name_release(release) if name_release else release)
            installed, container, unused = DeployReader(self.file, self.origin).read_deploy(
                ("deploy",), value["deploy"], kubernetes
            )
            setup = installed + setup
            origin = Origin(self.file, self.origin.find_line("deploy"))
            setup += [Manifest(missing, origin) for missing in define_missing([manifest.value for manifest in setup])]
        if namespace and f"Namespace {namespace}" not in map(str, setup):
            setup += self.load_manifests(("namespace",), make_namespace(namespace))
        steps: list[Step] = []
        entries: list[int] = []
        assertions = []
        for number, (field, item) in enumerate(self.list_items(value, "steps")):
            for step in reader.read_steps(field, item):
                steps.append(step)
                entries.append(number)
            if "assert" in item:
                assertions.append(reader.read_assertion((*field, "assert"), item, len(steps)))
        if not steps:
            raise self.make_error(("steps",), "expected at least one step, such as `- create: widget.yaml`")
        values = [*(item.value for item in setup), *(item.value for item in steps)]
        kinds = [*KINDS, *(kind for item in values for kind in _list_defined_kinds(item))]
        invariants = read_invariants(
            value.get("invariants"), self.file, lambda *keys: self.origin.find_line("invariants", *keys), taken=PROPERTIES
        )
        nodes = value.get("nodes", 3)
        if type(nodes) is not int or not 1 <= nodes <= NODES_MAX:
            raise self.make_error(("nodes",), f"expected a number from 1 to {NODES_MAX}, got {describe_value(nodes)}")
        return Plan(
            self.file,
            tuple(sort_for_apply(setup)),
            self.read_environment(value.get("environment")),
            nodes,
            tuple(self.read_image_rule(field, item) for field, item in self.list_items(value, "images")),
            tuple(steps),
            tuple(self.origin.find_line("steps", number) for number in entries),
            tuple(item.resolve(kinds) for item in (*invariants, *assertions)),
            frozenset(self.read_group_id(field, item) for field, item in self.list_items(value, "accept")),
            self.read_replaced(self.list_items(value, "replaces")),
            self.read_hazards(value.get("hazards")),
            release,
            container=container,
            entries=tuple(entries),
            unused=tuple(unused),
        )

    def read_release(self, value: Any) -> str | None:
        try:
            return check_release(forget_mix(value))
        except InvalidInput as error:
            raise self.make_error(("release",), error.gist) from None

    def read_environment(self, value: Any) -> dict[str, str]:
        if not isinstance(value, dict | None):
            raise self.make_error(
                ("environment",), f"expected names with values, got {describe_value(conceal(value, ('env', 0)))}"
            )
        found = {}
        for name, given in (value or {}).items():
            field = ("environment", name)
            if not VARIABLE.fullmatch(name):
                raise self.make_error(field, "expected a name of letters, digits and _")
            if LOADS_CODE.fullmatch(name):
                raise self.make_error(
                    field, f"a plan may not choose code to run: put it into the command, as `env {name}=... COMMAND`"
                )
            if LEAVES_CLUSTER.fullmatch(name):
                raise self.make_error(field, "a plan may not direct the operator to another server")
            if not isinstance(given, str | int | float) or "\0" in str(given):
                raise self.make_error(field, f"expected a text, got {describe_value(conceal(given, ('env', 0)))}")
            found[name] = given if isinstance(given, str) else json.dumps(given)
        return found

    def read_image_rule(self, field: Field, value: Any) -> Rule:
        try:
            return Rule.parse(self.read_text(field, value, "PATTERN=BEHAVIOR"))
        except ValueError as error:
            raise self.make_error(field, str(error)) from None

    def read_group_id(self, field: Field, value: Any) -> str:
        if not (isinstance(value, str) and GROUP_ID.fullmatch(value)):
            raise self.make_error(field, f"expected the id of a group, such as same_state-1a2b3c, got {describe_value(value)}")
        return value

    def read_replaced(self, items: list[tuple[Field, Any]]) -> tuple[str, ...]:
        """Read what the command replaces. A controller may be named by its service account, and gets its name in the flag."""
        names: list[str] = []
        for field, value in items:
            name = self.read_text(field, value, "the name of a controller or component")
            if name in CLOUD_NAMES:
                reason = "its provider cannot reach the simulated cloud; give its audit log to `kubeproof check` instead"
                raise self.make_error(field, f"expected a controller that calls no cloud, got {name}: {reason}")
            if name in (CONTROLLER_MANAGER, SCHEDULER):
                names.append(name)
            elif flag_names := find_flag_names(name):
                names += flag_names
            else:
                known = [flag_name for flag_name in ALL_ACCOUNTS if flag_name not in CLOUD_NAMES]
                raise self.make_error(field, explain_unknown_value(name, (CONTROLLER_MANAGER, SCHEDULER, *known)))
        return tuple(dict.fromkeys(names))

    def read_hazards(self, value: Any) -> dict[str, ExpectedViolation]:
        if not isinstance(value, dict | None):
            raise self.make_error(
                ("hazards",), f"expected the names of properties with their hazards, got {describe_value(value)}"
            )
        return {name: self.read_hazard(("hazards", name), given) for name, given in (value or {}).items()}

    def read_hazard(self, field: Field, value: Any) -> ExpectedViolation:
        if not isinstance(value, dict):
            raise self.make_error(field, f"expected `when` and `effect`, got {describe_value(value)}")
        self.read_mapping(field, value, ExpectedViolation._fields)
        when = value.get("when")
        conditions: list[Any] = when if isinstance(when, list) and when else [when]
        for condition in conditions:
            if condition not in CONDITIONS:
                raise self.make_error(
                    (*field, "when"), f"expected some of {', '.join(CONDITIONS)}, got {describe_value(condition)}"
                )
        see = self.read_text((*field, "see"), value["see"], "a page or a report") if "see" in value else None
        return ExpectedViolation(
            frozenset(conditions), self.read_text((*field, "effect"), value.get("effect"), "a sentence"), see
        )


def _list_defined_kinds(value: Object) -> Iterator[Kind]:
    """Yield the kind of a CustomResourceDefinition in each version. An incomplete one is reported later, when it is applied."""
    match value:
        case {"kind": "CustomResourceDefinition", "spec": {"group": str(group), "names": names, "versions": [*versions]}}:
            for version in versions:
                match names, version:
                    case {"kind": str(kind), "plural": str(plural)}, {"name": str(name)}:
                        short = names.get("shortNames")
                        yield Kind(
                            group, name, kind, plural, short_names=tuple(map(str, short)) if isinstance(short, list) else ()
                        )

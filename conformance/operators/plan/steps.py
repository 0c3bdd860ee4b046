"""Reads the `steps` of a plan, and writes them back. harness/control_plane/steps.py takes them."""

from typing import Any, cast, get_args

from kubeproof.conformance.operators.harness.inputs import Selection, Step, Verb
from kubeproof.conformance.operators.installation import default_namespace
from kubeproof.conformance.operators.plan.fields import Field, FieldReader, describe_value, format_field
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.systems.kubernetes.invariants import Invariant, read_expression
from kubeproof.impl.apiserver.strategy import Object

VERBS = get_args(Verb)
POLICIES = ("Background", "Foreground", "Orphan")
WAIT_MAX_S = 3600
MODIFIERS = ("select", "optional", "rest", "assert")
"""The keys that a step may have beside its verb."""
DISRUPTIONS = ("evict", "lose-pod", "lose-node")
NODE_STARTS = ("add-node", "revive-node")
WRITING = ("create", "patch", "apply", "delete")
SELECTING = ("patch", "apply", "delete", *DISRUPTIONS)


def format_step(step: Step) -> Object:
    """Return a step as a plan has it."""
    given: Any = step.value
    if step.verb == "wait":
        given = step.value["seconds"]
    elif step.verb in NODE_STARTS:
        given = step.value["metadata"]
    elif step.verb in DISRUPTIONS:
        keys = {"labels": "selector"}
        if step.verb == "lose-node" and step.value.get("kind") == "Pod":
            keys["name"] = "pod"
        given = {keys.get(key, key): child for key, child in step.value.get("metadata", {}).items()}
    formatted: Object = {step.verb: given}
    if step.select:
        formatted["select"] = {"labels": dict(step.select.labels), "index": step.select.position}
    if step.is_optional:
        formatted["optional"] = True
    if not step.rests:
        formatted["rest"] = False
    return formatted


class StepReader(FieldReader):
    """Reads the entries of `steps`."""

    def read_steps(self, field: Field, value: Any) -> list[Step]:
        """Read an entry of `steps`. Each object of its file is a step, and they follow each other without a rest."""
        for verb in WRITING:
            if isinstance(value, dict) and isinstance(value.get(verb), str) and "select" not in value:
                manifests = self.load_manifests((*field, verb), value[verb])
                if not manifests:
                    raise self.make_error((*field, verb), f"expected an object in {value[verb]}, got none")
                if verb == "delete":
                    manifests.reverse()  # A namespace goes after its contents.
                *first, last = [self.read_step(field, value | {verb: manifest.value}) for manifest in manifests]
                return [*[step._replace(rests=False) for step in first], last]
        return [self.read_step(field, value)]

    def read_assertion(self, field: Field, step: Object, number: int) -> Invariant:
        """Read what must be true once the step with this number has converged."""
        if not step.get("rest", True):
            raise self.make_error(field, "expected no assertion beside `rest: false`, since that step does not converge")
        line = self.origin.find_line(*field)
        assertion = Invariant(f"assertion_of_step_{number}", "", True, self.file, line, format_field(field), step=number)
        return read_expression(assertion, self.read_text(field, step["assert"], "an expression in CEL"), lambda *_: line)

    def read_step(self, field: Field, value: Any) -> Step:
        verbs = []
        if isinstance(value, dict):
            verbs = [key for key in self.read_mapping(field, value, (*VERBS, *MODIFIERS)) if key in VERBS]
        if len(verbs) != 1:
            raise self.make_error(field, f"expected exactly one of {', '.join(VERBS)}, got {describe_value(value)}")
        [verb] = verbs
        selection = None
        if "select" in value:
            if verb not in SELECTING:
                raise self.make_error((*field, "select"), f"expected it only with {', '.join(SELECTING)}")
            selection = self.read_selection((*field, "select"), value["select"])
            target = self.read_selected_target((*field, verb), value[verb])
        else:
            target = self.read_target((*field, verb), value[verb])
        if verb == "delete" and (policy := target.get("propagationPolicy", POLICIES[0])) not in POLICIES:
            raise self.make_error((*field, verb, "propagationPolicy"), explain_unknown_value(str(policy), POLICIES))
        if "subresource" in target:
            self.read_name((*field, verb, "subresource"), target["subresource"])
            if verb not in ("patch", "apply"):
                raise self.make_error((*field, verb, "subresource"), "expected it only in `patch` and `apply`")
        is_optional = self.read_switch((*field, "optional"), value.get("optional", False))
        rests = self.read_switch((*field, "rest"), value.get("rest", True))
        return Step(cast(Verb, verb), target, selection, is_optional, rests)

    def read_selection(self, field: Field, value: Any) -> Selection:
        index = self.read_mapping(field, value, ("labels", "index")).get("index", 0)
        if type(index) is not int or index < 0:
            raise self.make_error((*field, "index"), f"expected a number from 0 on, got {describe_value(index)}")
        return Selection(self.read_labels((*field, "labels"), value.get("labels", {})), index)

    def read_target(self, field: Field, value: Any) -> Object:
        verb = field[-1]
        if verb == "wait":
            if type(value) not in (int, float) or not 0 < value <= WAIT_MAX_S:
                raise self.make_error(field, f"expected more than 0 and up to {WAIT_MAX_S} seconds, got {describe_value(value)}")
            return {"seconds": value}
        if verb in NODE_STARTS:
            metadata = self.read_mapping(field, value, ("name", "labels") if verb == "add-node" else ("name",))
            self.read_name((*field, "name"), metadata.get("name"))
            self.read_labels((*field, "labels"), metadata.get("labels", {}))
            return {"apiVersion": "v1", "kind": "Node", "metadata": metadata}
        if verb in DISRUPTIONS:
            return self.read_disruption_target(field, value)
        return self.read_object(field, value)

    def read_selected_target(self, field: Field, value: Any) -> Object:
        """Read the value of a step with `select`, which supplies its name."""
        if field[-1] in DISRUPTIONS:
            value = {"apiVersion": "v1", "kind": "Pod", "metadata": self.read_mapping(field, value, ("namespace",))}
        metadata = value.get("metadata", {}) if isinstance(value, dict) else None
        if not isinstance(metadata, dict) or "name" in metadata:
            raise self.make_error(field, f"with `select`, expected an object without a name, got {describe_value(value)}")
        named = self.read_object(field, value | {"metadata": metadata | {"name": "selected"}})
        return default_namespace(named | {"metadata": metadata}, self.namespace)

    def read_disruption_target(self, field: Field, value: Any) -> Object:
        """Read the pod that is evicted or lost, or the node: by its name, or by a pod on it."""
        is_node = field[-1] == "lose-node"
        keys = ("name", "pod", "selector") if is_node else ("name", "selector")
        given = []
        if isinstance(value, dict):
            self.read_mapping(field, value, (*keys, "namespace"))
            given = [key for key in keys if key in value]
        if len(given) != 1:
            raise self.make_error(field, f"expected exactly one of {', '.join(keys)}, got {describe_value(value)}")
        [key] = given
        if is_node and key == "name":
            return {"apiVersion": "v1", "kind": "Node", "metadata": {"name": self.read_name((*field, key), value[key])}}
        namespace = value.get("namespace", self.namespace or "default")
        metadata: Object = {"namespace": self.read_name((*field, "namespace"), namespace)}
        if key != "selector":
            metadata["name"] = self.read_name((*field, key), value[key])
        elif labels := self.read_labels((*field, key), value[key]):
            metadata["labels"] = labels
        else:
            raise self.make_error((*field, key), f"expected labels with texts as values, got {describe_value(labels)}")
        return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata}

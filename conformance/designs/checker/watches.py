"""Compares the watches that a design declares with those that the operator has opened.

The API server sees the resource, the namespace and the selectors of a watch. What the program does with an event shows only in
whether it reaches its goals.
"""

from collections.abc import Iterator, Sequence

import msgspec

from kubeproof.conformance.designs.checker.checker import DesignChecker
from kubeproof.conformance.designs.checker.mapping import normalize_resource
from kubeproof.conformance.designs.checker.past import Past
from kubeproof.conformance.designs.checker.reads import covers
from kubeproof.conformance.designs.checker.run import Call, RealVersion
from kubeproof.conformance.designs.checker.search import evaluate
from kubeproof.conformance.designs.checker.tally import Tally, Violation
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.logs.facts.selectors import matches
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.validation.explanation.rejection import FOLLOWS

_ADVICE = "let the operator watch these objects; or remove or narrow the watch in the design, and prove the goals again"


def list_missing_watches(
    checker: DesignChecker, opened: Sequence[Call], written: Sequence[tuple[RealVersion, Object]]
) -> Iterator[Violation]:
    """Yield a violation for each declared watch that reports a `written` version which no `opened` watch delivers."""
    for watch in checker.design.watches:
        kind = watch.kind
        calls = [call for call in opened if call.resource == normalize_resource(kind.resource)]
        for version, value in written:
            is_reported = version.kind is kind and evaluate(watch.condition, Past(), {watch.version: version}) is True
            if not is_reported or any(_may_deliver(call, version, value) for call in calls):
                continue
            sentence = f"the operator does not watch {version}, although the design {checker.design.name} declares that"
            if calls:
                cause = f"the namespaces or selectors of its watches of {kind.resource} exclude that object"
            else:
                cause = f"it has opened no watch of {kind.resource}"
            declaration = checker.file.cite(watch.origin)
            code = f"watch {kind.label}"
            yield Violation(FOLLOWS, code, version.place, kind.resource, version.key, sentence, cause, _ADVICE, declaration)
            break


def _may_deliver(call: Call, version: RealVersion, value: Object) -> bool:
    selectors = call.query.get("labelSelector", ""), call.query.get("fieldSelector", "")
    return covers(call, version) and matches(msgspec.json.encode(value), *selectors) is not False


def describe_watches(checker: DesignChecker, tally: Tally) -> Iterator[str]:
    """Yield what the comparison has found besides violations."""
    declared = {watch.kind.label for watch in checker.design.watches}
    if not declared:
        return
    if both := sorted(declared & tally.watched):
        yield f"the operator has opened the declared watches of {join_with_and(both)}"
    if unused := sorted(declared - tally.watched):
        yield f"the operator has opened no watch of {join_with_and(unused)}"
    if further := sorted(tally.watched - declared):
        yield f"the operator also watches {join_with_and(further)}, on which the design does not rely"

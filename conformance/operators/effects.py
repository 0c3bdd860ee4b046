"""The findings of a campaign's tests, which its report calls effects, and the ids by which a plan accepts them.

The code of such a finding is its *signature*: the objects, fields or requests that are wrong, one in a line. The id is a hash of
it. An invariant has only one id, and a rule has one for each way in which it can be violated.

After an accepted effect the test continues, and still reports any other effect on the objects that the operator or the plan
writes. After an accepted exit, the operator is restarted, but a sixth exit violates `converges`. A test cannot continue after
an accepted failure to converge, or after a rejected step, so the result is then unknown.
"""

import re
from collections.abc import Iterable, Sequence

from kubeproof.conformance.operators.harness.record import Key, Record, Witness, find_witness
from kubeproof.conformance.operators.masks import Difference
from kubeproof.conformance.operators.properties import DOUBTS, PROPERTIES, make_group_id
from kubeproof.conformance.operators.states import OF_SETUP
from kubeproof.conformance.run.results.findings import Finding

Effect = Finding[Key, Difference | Witness]


def make_effect(
    property_: str, signature: Iterable[str], message: str, step: int | None = None, *, names: Iterable[str] = ()
) -> Effect:
    """Return a finding about the objects with these normalised names."""
    objects = tuple(dict.fromkeys(map(_make_key, names)))
    return Finding(property_, message, _encode(signature), objects, step)


def list_differences(finding: Effect) -> list[Difference]:
    """Return how the state differs from the expected one. The finding of a rule has a witness instead."""
    return [evidence for evidence in finding.evidence if isinstance(evidence, Difference)]


def identify(finding: Finding[Key, object]) -> str:
    """Return the id of a finding's group."""
    return make_group_id(finding.property, read_signature(finding))


def find_onset(finding: Effect, findings: Sequence[Effect], record: Record) -> int | None:
    """Return the step in which one of a test's findings begins. A state that stays wrong has a finding in each further step."""
    witness = find_witness(finding)
    is_about_state = list_differences(finding) or (witness and not witness.write)
    if not (finding.step and is_about_state):
        return finding.step
    own = finding.property, read_signature(finding)
    wrong = {other.step for other in findings if (other.property, read_signature(other)) == own}
    unseen = {step for step, state in enumerate(record.states) if state is None}
    onset = finding.step
    for step in reversed(range(finding.step)):
        if step in wrong:
            onset = step
        elif step not in unseen:
            break
    return onset


def read_signature(finding: Finding[Key, object]) -> frozenset[str]:
    """Return the parts of which a finding's id is made."""
    if finding.property in (*PROPERTIES, *DOUBTS):
        return frozenset(finding.code.split("\n"))
    name = _encode([finding.property])
    if finding.code in ("", name) and not finding.variant:
        return frozenset({name})
    resource = finding.objects[0].resource if finding.objects else ""
    return frozenset({name, _encode([f"{resource} {finding.code} {finding.variant}"])})


def _encode(signature: Iterable[str]) -> str:
    """Join the parts without their numbers, since it depends on the fault whether pod web-1 or web-2 is missing."""
    return "\n".join(sorted({re.sub(r"\d+", "N", part) for part in signature}))


def _make_key(normalised_name: str) -> Key:
    """Return a key that is the same in all runs, also for an object that this one lacks. Its resource is the singular."""
    kind, _, path = normalised_name.removesuffix(OF_SETUP).partition(" ")
    namespace, _, name = path.rpartition("/")
    return Key(kind.lower(), namespace, name)

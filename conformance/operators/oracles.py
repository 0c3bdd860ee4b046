"""The test oracles of `kubeproof operator`: they decide what went wrong in one run with a fault.

Most compare the run with the fault-free ones (reference.py). The state after each step must be the same, no object may be
created or deleted more often, and no random value such as a password may be regenerated. The others report a crash, a failure
to converge, a request that RBAC denies, or a violated invariant or rule.

One bug usually fails many tests and causes many differences. So a finding separates causes from consequences, and its id is a
hash of the causes alone. Tests with the same id form one group in the report.

The rules for a built-in controller do not apply to the operator's writes, and the rules about converged states are not checked.

Some writes are exempt:

- `no_extra_creation` and `no_extra_deletion` ignore the VolumeAttachments of built-in controllers, objects whose owner is
  already deleted, and objects that a former leader creates and that are removed again. Once a paused leader has resumed and
  written, they count only volumes and PVCs for the rest of that step.
- `no_value_regenerated` ignores status and metadata.
- `no_denied_request` ignores Events.

The last rollout of a workload, and the operator's last deletion of a pod, must not happen in an earlier step than they do
without the fault.

In a test of an upgrade, states are compared only from the upgrade on. Invariants, specifications and the counts of creations
and deletions cover the whole test.
"""

import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.operators import properties
from kubeproof.conformance.operators.allocations import ADVICE_ON_CHILDREN, may_be_order_of_children, permute
from kubeproof.conformance.operators.churn import find_churn
from kubeproof.conformance.operators.effects import Effect, identify, list_differences, make_effect, read_signature
from kubeproof.conformance.operators.harness.faults.faults import describe
from kubeproof.conformance.operators.harness.inputs import DETOURS, NEEDING_REPAIR, Fault, Step
from kubeproof.conformance.operators.harness.record import OPERATOR, WORKLOADS, Denied, Record, RecordedWrite
from kubeproof.conformance.operators.harness.timing.points import make_stable_name
from kubeproof.conformance.operators.leadership import blame_successor, find_breaches
from kubeproof.conformance.operators.masks import Difference, get_value
from kubeproof.conformance.operators.observation import CREATED, DELETED, Observation
from kubeproof.conformance.operators.reference import Reference
from kubeproof.conformance.operators.states import (
    OF_SETUP,
    ORDER,
    RESOLVED,
    ROLLOUT,
    State,
    Value,
    format_field_path,
    has_timed_template,
)
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.objects.confidential import WHOLE_PLACEHOLDER, Concealer

NAMED = 2
"""An effect names this many objects or fields, and counts the others."""
VALUE_LENGTH_MAX = 40
RENEWED = "a new value"
NOT_RENEWED = "the value of the previous step"
UNWATCHED = "the operator does not react when an object that it has created is changed or deleted"
HOW_TO_ALLOW = "add the missing permission to a role of the operator's service account"
HOW_TO_WATCH = (
    "watch each kind that the operator creates, as with `Owns` in controller-runtime, and let no predicate drop these events"
)


class Oracles(NamedTuple):
    """Checks the tests of a plan with these steps, which accepts the effects with these ids."""

    steps: Sequence[Step]
    reference: Reference
    accepted: frozenset[str] = frozenset()

    def check(
        self, record: Record, broken: Mapping[str, Sequence[int]], known: Mapping[int, State] | None = None
    ) -> tuple[list[Effect], list[str]]:
        """Return the findings of a test, causes before their consequences, and notes about harmless differences.

        `broken` has the steps in which each of the plan's invariants has become false. `known` is as for `Observation.of`.
        """
        findings, notes = self._check(record, broken, known)
        hide_copies = Concealer(known=record.confidential).hide_copies
        return [finding._replace(message=hide_copies(finding.message)) for finding in findings], [*map(hide_copies, notes)]

    def _check(
        self, record: Record, broken: Mapping[str, Sequence[int]], known: Mapping[int, State] | None
    ) -> tuple[list[Effect], list[str]]:
        reference = self.reference
        run = Observation.of(record, reference.random_names, reference.literal, known)
        faults = list_triggered_faults(record)
        findings = [
            *find_breaches(record),
            *self._check_denials(record),
            *check_ending(record),
            *(make_invariant_finding(name, step) for name, steps in broken.items() for step in steps),
        ]
        findings += list_rule_findings(record)
        if newer := sorted(run.newer - reference.newer):
            effect = f"the operator deletes {_join_first_few(newer)}, but has observed only an earlier object of that name"
            findings.append(make_effect(properties.NO_NEWER_UID_DELETED, newer, effect, names=newer))
        notes = [f"a former leader creates {name}, which is removed again" for name in run.undone]
        detour = next((fault for fault in faults if fault.kind in DETOURS), None)
        oracles = self
        seen: State = {}
        for step, state in enumerate(run.states):
            if state is not None and not (detour and detour.step == step):
                oracles = oracles.follow_allocations(step, state, seen, record.writes)
                wrong, harmless = oracles.check_state(faults, step, state, run.states[step - 1] if step else None, run.authored)
                findings += [oracles._explain_state(finding, step, seen, record) for finding in wrong]
                notes += harmless
                seen = state
        notes += [
            f"the objects of the kind {kind} get the same values of {format_field_path(path)} in another order"
            for kind, path in oracles.reference.permuted
        ]
        if record.ending.reason == "step-rejected":
            step = record.ending.step
            findings.append(
                make_effect(
                    properties.SAME_STATE, ["step", self.steps[step - 1].verb], record.conceal(record.ending.message), step
                )
            )
        if record.cut and record.cut.end is None:  # The test has ended before its step has converged.
            return findings, sorted(set(notes))
        if detour:  # It rightly makes the operator create, delete and generate more.
            wrong, harmless = oracles._check_detour(detour, record, run) if record.ending.reason == "completed" else ([], [])
            return [*findings, *wrong], sorted({*notes, *harmless})
        explained = {difference.object for finding in findings for difference in list_differences(finding) if not difference.path}
        if any(fault.kind == "touch" for fault in faults):
            # An operator may copy the new resourceVersion into a pod template, and the rollout is then right.
            explained |= {name for _, name in run.count_comparably(reference.authored) if name not in run.authored}
        findings += _blame_upgrade(record, [*oracles._check_counts(run, explained)])
        if places := sorted({*reference.find_regenerated(run)} - reference.regenerated):
            fields = [f"{format_field_path(path)} of {name}" for name, path in places]
            effect = f"the operator generates {_join_first_few(fields)} anew"
            findings.append(make_effect(properties.NO_VALUE_REGENERATED, fields, effect, names=(name for name, _ in places)))
        return findings, sorted(set(notes))

    def follow_allocations(self, step: int, state: State, seen: State, writes: Sequence[RecordedWrite]) -> Oracles:
        """Return the oracles for the rest of a test that may have allocated values in another order (allocations.py)."""
        return self._replace(reference=permute(self.reference, self.steps, step, state, seen, writes))

    def _explain_state(self, finding: Effect, step: int, seen: State, record: Record) -> Effect:
        """Add what to do to the finding of a wrong state, if the test suggests a cause."""
        if may_be_order_of_children(self.reference, self.steps, step, list_differences(finding), seen, record.writes):
            return finding._replace(advice=ADVICE_ON_CHILDREN)
        return blame_successor(finding, record)

    def check_state(
        self, faults: Sequence[Fault], step: int, state: State, previous: State | None, authored: Iterable[str]
    ) -> tuple[list[Effect], list[str]]:
        """Return the findings for the state after a step, and notes about harmless differences.

        `previous` is the state before the step, if it has converged. `authored` has the objects that the operator has written.
        """
        if Fault("delete-namespace", step) in faults:
            return self._check_remainders(step, state), []
        wrong = []
        notes = []
        subtle = []
        for difference in self.reference.expected[step].find_differences(state):
            if difference.path == ROLLOUT and not _is_rollout_missed(difference, faults):
                continue
            if difference.is_harmless:
                notes.append(
                    f"{format_field_path(difference.path)} of {difference.object} differs after a fault, which counts as harmless"
                )
            elif any(self._is_left_by_skipped_step(difference, fault, step) for fault in faults):
                notes.append(f"{difference.object} is missing if the operator never observes the step that causes it")
            elif _is_subtle(difference, state):
                subtle.append(difference)
            else:
                wrong.append(difference)
        wrong = wrong or self._find_reassigned(step, state, previous or {})
        findings: list[Effect] = []
        unexplained = self.reference.authored.union(authored)
        # Each sort of difference usually follows from the one before it. So it is reported only if that is absent or accepted.
        for candidates in (wrong, subtle, self._find_not_renewed(step, state, previous or {})):
            differences = [difference for difference in candidates if not findings or difference.object in unexplained]
            if not differences:
                continue
            findings.append(_make_state_finding(self._select_causes(differences, authored), differences, step))
            if not self.is_accepted(findings[-1], faults):
                break
            unexplained -= {difference.object for difference in differences if difference.path[:1] != ("status",)}
        return findings, notes

    def _find_reassigned(self, step: int, state: State, previous: State) -> list[Difference]:
        """Return the changes of assignments whose masks admit any order."""
        places = self.reference.kept.get(step, ())
        found = (Difference(*place, get_value(previous, place), get_value(state, place)) for place in places)
        return [difference for difference in found if difference.expected not in (None, difference.got)]

    def is_accepted(self, finding: Effect, faults: Sequence[Fault]) -> bool:
        """Whether the plan accepts a finding in a test with these faults, in some step. The campaign then checks in which."""
        return properties.find_acceptance(self.accepted, identify(finding), faults) is not None

    def _select_causes(self, wrong: Sequence[Difference], authored: Iterable[str]) -> Sequence[Difference]:
        """Omit the consequences: what built-in controllers make of a wrong object, and the status of a wrong spec."""
        known = self.reference.authored.union(authored)
        causes = [difference for difference in wrong if difference.object in known] or wrong
        return [difference for difference in causes if difference.path[:1] != ("status",)] or causes

    def _check_detour(self, fault: Fault, record: Record, run: Observation) -> tuple[list[Effect], list[str]]:
        """Return the findings for the last step of a test with an event that leaves the plan, and notes."""
        state = run.states[fault.step] if fault.step < len(run.states) else None
        if state is None:
            return [], [f"the cluster does not allow that {describe(fault, record.kinds, record.title)}"]
        if fault.kind in NEEDING_REPAIR:
            return self._check_repair(fault, record, state, run)
        if fault.kind == "delete-namespace":
            return self._check_remainders(fault.step, state), []
        needless, heartbeats = find_churn(record.writes[record.reached[0] :])
        notes = [f"each reconcile {action}" for action in heartbeats]
        if not needless:
            return [], notes
        effect = f"in reconciles that have nothing to do, the operator {_join_first_few(needless)} again and again"
        return [make_effect(properties.CONVERGES, needless, effect, fault.step)], notes

    def _check_repair(self, fault: Fault, record: Record, state: State, run: Observation) -> tuple[list[Effect], list[str]]:
        """Check that the operator restores what it evidently wants. To create a child and then leave it alone is a design.

        It wants what it restores after a restart. If it watches children, it also wants the fields that it changes with the
        steps, and that copies agree.
        """
        found, _ = self.check_state((), fault.step, state, None, run.authored)
        if not found or run.restarted is None:
            return [], []
        wrong = [difference for finding in found for difference in list_differences(finding)]
        lasting = {difference[:2] for difference in self.reference.expected[fault.step].find_differences(run.restarted)}
        findings = []
        if repaired := [difference for difference in wrong if difference[:2] not in lasting]:
            finding = self._make_repair_finding(fault, repaired, run, "a restart of the operator repairs that")
            findings.append(finding if fault.kind == "reuse-name" else finding._replace(cause=UNWATCHED, advice=HOW_TO_WATCH))
        # An operator may react only to changes, and not to the creation with which a name is reused.
        if fault.kind != "reuse-name" and _watches_children(record):
            wanted = [difference for difference in wrong if difference.original or self._is_maintained(difference)]
            if unrepaired := [difference for difference in wanted if difference[:2] in lasting]:
                findings.append(self._make_repair_finding(fault, unrepaired, run, "not even a restart repairs that"))
        if findings:
            return findings, []
        event = describe(fault, record.kinds, record.title)
        return [], [f"if {event}, the operator leaves that alone, also when it restarts: {found[0].message}"]

    def _make_repair_finding(self, fault: Fault, wrong: Sequence[Difference], run: Observation, remedy: str) -> Effect:
        finding = _make_state_finding(self._select_causes(wrong, run.authored), wrong, fault.step)
        # The kind is part of the id, so that no effect of another fault is accepted along with this one.
        signature = [f"{fault.kind} {part}" for part in read_signature(finding)]
        named = make_effect(properties.SAME_STATE, signature, f"{finding.message} ({remedy})", fault.step)
        return named._replace(objects=finding.objects, evidence=finding.evidence)

    def _is_maintained(self, difference: Difference) -> bool:
        """Whether the operator gives a field of its object other values in other steps."""
        name, path, *_ = difference
        if name not in self.reference.authored or not path or path[0] in ("metadata", "status") or path == ROLLOUT:
            return False
        shapes = [state.shapes[name] for state in self.reference.expected if name in state.shapes]
        values = {frozenset(fields.get(path) for fields in shape.objects) for shape in shapes if path not in shape.masks}
        return len(values) > 1

    def _check_remainders(self, step: int, state: State) -> list[Effect]:
        """Return a finding for what outlasts a deleted namespace, but not the plain deletion. Other objects go with it."""
        surplus = [
            difference
            for difference in self.reference.expected[step].find_differences(state)
            if (not difference.path and int(difference.got or 0) > int(difference.expected or 0))
            or (difference.path == ("metadata", "deletionTimestamp") and difference.got)
        ]
        return [_make_state_finding(self._select_causes(surplus, ()), surplus, step)] if surplus else []

    def find_hidden_status(self, finding: Effect) -> list[Effect]:
        """Return a finding for a wrong status that was listed only as a consequence. Accepting the cause does not accept it."""
        own = [
            difference
            for difference in list_differences(finding)
            if difference.path[:1] == ("status",) and difference.object in self.reference.authored
        ]
        is_consequence = own and list_differences(finding)[0].path[:1] != ("status",)
        return [_make_state_finding(own, own, finding.step or 0)] if is_consequence else []

    def _find_not_renewed(self, step: int, state: State, previous: State) -> Iterator[Difference]:
        """Yield the masked fields that keep their values in a step that replaces them in each run without a fault."""
        for place in self.reference.renewed.get(step, ()):
            value = get_value(state, place)
            if value is not None and value == get_value(previous, place):
                yield Difference(*place, RENEWED, NOT_RENEWED)

    def _check_denials(self, record: Record) -> Iterator[Effect]:
        """Yield a finding for denied requests. Those that are denied without a fault are not repeated for each test."""
        denied = [
            request for request in record.denied if not list_triggered_faults(record) or request not in self.reference.denied
        ]
        if requests := format_harmful_denials(denied):
            message = f"RBAC denies the operator to {join_with_and(requests)}"
            yield make_effect(properties.NO_DENIED_REQUEST, requests, message)._replace(advice=HOW_TO_ALLOW)

    def _is_left_by_skipped_step(self, difference: Difference, fault: Fault, step: int) -> bool:
        """Whether a missing object is only a remainder of a step that the fault has joined with the next one.

        An example is the claim of a pod that was added and removed. What the operator makes for a new object is no remainder,
        unless the next step deletes something.
        """
        if difference.path or fault.span == 1 or step <= fault.step:
            return False
        before, skipped = (
            self.reference.expected[number].shapes.get(difference.object) for number in (fault.step - 1, fault.step)
        )
        least, most = (max(shape.counts) if shape else 0 for shape in (before, skipped))
        # No more objects may be missing than the skipped step would have added.
        if not 0 < int(difference.expected or 0) - int(difference.got or 0) <= most - least:
            return False
        first, second = self.steps[fault.step - 1 : fault.step + 1]
        is_new = first.verb == "create" or (
            first.verb == "apply" and all(earlier.target != first.target for earlier in self.steps[: fault.step - 1])
        )
        return difference.object not in self.reference.authored or not is_new or second.verb == "delete"

    def _check_counts(self, run: Observation, explained: set[str]) -> Iterator[Effect]:
        """Yield the findings for objects that were created or deleted more often than in any fault-free run."""
        usual = self.reference.counts
        counts = run.count_comparably(self.reference.authored)
        for what, property_ in ((CREATED, properties.NO_EXTRA_CREATION), (DELETED, properties.NO_EXTRA_DELETION)):
            extra = sorted(name for (verb, name), count in counts.items() if verb == what and count > usual.get((what, name), 0))
            causes = [name for name in extra if name in run.authored] or extra
            if names := [name for name in causes if name not in explained]:
                texts = [
                    f"{name} is {what} {_format_times(counts[what, name])}, "
                    f"without the fault {_format_times(usual.get((what, name), 0))}"
                    for name in names
                ]
                yield make_effect(property_, map(_strip_namespace, names), _join_first_few(texts), names=names)
            explained = explained | {*extra}  # what is created once more is also deleted once more


def _watches_children(record: Record) -> bool:
    """Whether the operator has watched some kind before the step of its first child. A later watch only fills a cache."""
    first_steps: dict[str, int] = {}
    for write in record.writes:
        if write.actor == OPERATOR and write.step and not write.old:
            first_steps.setdefault(write.key.resource, write.step)
    return any(record.watched_since.get(resource, step) < step for resource, step in first_steps.items())


def _blame_upgrade(record: Record, extra: list[Effect]) -> list[Effect]:
    """Add the workloads that an upgrade restarts or recreates to the findings about extra creations and deletions."""
    faults = list_triggered_faults(record)
    if len(faults) != 1 or faults[0].kind != "upgrade" or faults[0].point:  # Within a step, a rollout may be that step's.
        return extra
    step = faults[0].step
    actions = set()
    for write in record.writes[record.reached[0] :]:
        if (write.step, write.actor) == (step, OPERATOR) and write.old:
            name = f"{write.old['kind']} {make_stable_name(write.old['metadata'])}"
            if write.starts_rollout:
                actions.add(f"restarts the pods of {name}")
            elif write.verb.startswith("delete") and write.key.resource in (*WORKLOADS, "pods"):
                actions.add(f"deletes {name}")
    if not actions:
        return extra
    effect = f"the new version {_join_first_few(sorted(actions))}"
    explained = [finding._replace(message=f"{effect}: {finding.message}") for finding in extra]
    if explained and len(actions) == 1:
        return explained
    # Pods are counted only by their kind, so to accept those of one workload would accept the others' too.
    return [*explained, make_effect(properties.NO_EXTRA_DELETION, actions, effect, step)]


def _is_subtle(difference: Difference, state: State) -> bool:
    """Whether a difference counts only if there is no other. It follows from many, and is no part of their ids."""
    if difference.path == ROLLOUT:
        return not any(map(has_timed_template, state.get(difference.object, ())))
    return difference.path[-1:] == (ORDER,)


def _is_rollout_missed(difference: Difference, faults: Sequence[Fault]) -> bool:
    """Whether the last rollout is too early. An operator that observes two steps as one may find that they need none."""
    expected = difference.expected
    got = difference.got or 0
    if not (isinstance(expected, int) and isinstance(got, int)):
        return False
    for fault in faults:
        # With `next-step`, a rollout in the first step shows that the operator has observed it by itself.
        is_joined = fault.span > 1 and not (fault.kind == "next-step" and got == fault.step)
        if is_joined and fault.step <= expected < fault.step + fault.span:
            return False
    return got < expected


def _make_state_finding(causes: Sequence[Difference], wrong: Sequence[Difference], step: int) -> Effect:
    when = f"after step {step}" if step else "before the first step"
    effects = [*dict.fromkeys(map(_describe_effect, causes))]
    effect = f"{when}, {_join_first_few(effects)}"
    finding = make_effect(
        properties.SAME_STATE, map(_make_signature, causes), effect, step, names=(cause.object for cause in causes)
    )
    return finding._replace(evidence=sorted(wrong, key=lambda difference: difference not in causes))


def list_triggered_faults(record: Record) -> tuple[Fault, ...]:
    """Return the faults of a test whose injection points were reached."""
    return tuple(fault for fault, position in zip(record.test.faults, record.reached, strict=False) if position is not None)


def make_invariant_finding(name: str, step: int) -> Effect:
    """Return the finding that an invariant of the plan is violated."""
    return make_effect(name, [name], f"the invariant {name} is violated in step {step}", step)


def list_rule_findings(record: Record) -> Iterator[Effect]:
    """Yield the findings of the rules of Kubernetes, each with its rule and step in its message."""
    for finding in record.rule_findings:
        yield finding._replace(message=f"{finding.property} is violated in step {finding.step}: {finding.message}")


def check_ending(record: Record) -> Iterator[Effect]:
    """Yield a finding if the operator has exited, has not started again, or has not converged."""
    faulty = {step for fault in record.test.faults for step in range(fault.step, fault.step + fault.span)}
    for reason, step, message, _ in (*record.exits, record.ending):
        if reason == "exit":
            # The fault may explain the first exit, which the plan accepts. One in a later step has another cause.
            is_later = record.exits and step > record.exits[0].step and step not in faulty
            yield make_effect(properties.NO_EXIT, ["later exit" if is_later else reason], record.conceal(message), step)
        elif reason in ("no-start", "no-convergence"):
            yield make_effect(properties.CONVERGES, [reason], record.conceal(message), step)


def format_denied_request(denied: Denied) -> str:
    """Return the verb and resource of a request, as `kubectl auth can-i` takes them."""
    resource, slash, part = denied.resource.partition("/")
    group = f".{denied.group}" if denied.group else ""
    return f"{denied.verb} {resource}{group}{slash}{part}"


def format_harmful_denials(denied: Iterable[Denied]) -> list[str]:
    """Return the denied requests that can keep an operator from its work. Clients drop an Event that they cannot send."""
    return sorted({format_denied_request(request) for request in denied if request.resource != "events"})


def format_difference_value(difference: Difference, value: Value | None, confidential: frozenset[str] = frozenset()) -> str:
    """Format one side of a difference. Secrets and confidential fields are hidden, since the setup may have real ones."""
    if value is None:
        return "unchanged" if difference.object.endswith(OF_SETUP) else "absent"
    if difference.path[-2:] == ("env", ORDER) and str(value).startswith(RESOLVED):
        return str(value)  # It has only names.
    if value not in (RENEWED, NOT_RENEWED):
        concealer = Concealer(known=confidential, shows_config_maps=True, shows_annotations=True)
        # A list of scalars is one value here. The expected value comes first, so that both sides number their parts alike.
        _, concealed = concealer.conceal([difference.expected, value], difference.path, difference.object.partition(" ")[0])
        if WHOLE_PLACEHOLDER.fullmatch(str(concealed)):
            return f"<hidden, {'expected' if value == difference.expected else 'different'}>"
        value = concealer.hide_copies(concealed) if isinstance(concealed, str) else concealed
    return value if isinstance(value, str) and value else json.dumps(value)


def _describe_effect(difference: Difference) -> str:
    name, path, expected, got, original = difference
    if original:
        return f"{format_field_path(path)} of {name} disagrees with {original}"
    if path == ROLLOUT and got is None:
        return f"{name} is not rolled out or restarted in step {expected}"
    if path == ROLLOUT and expected is not None:
        return f"{name} was last rolled out or restarted in step {got}, not in step {expected}"
    if path:
        values = [" ".join(format_difference_value(difference, value).split()) for value in (got, expected)]
        is_short = max(map(len, values)) <= VALUE_LENGTH_MAX
        wanted = "but should be" if expected is None and name.endswith(OF_SETUP) else "not"
        return f"{format_field_path(path)} of {name} " + (f"is {values[0]}, {wanted} {values[1]}" if is_short else "differs")
    if not got or not expected:
        return f"{name} {'exists, but should not' if got else 'is missing'}"
    return f"there are {got} of {name}, not {expected}"


def _make_signature(difference: Difference) -> str:
    """Return what a difference contributes to the id of its group, and thus what accepting the group accepts.

    A word such as `Pending` is part of it. Other values, such as numbers, are not.
    """
    name, path, expected, got, original = difference
    name = _strip_namespace(name)
    if not path:
        return f"{name} {'more' if int(got or 0) > int(expected or 0) else 'fewer'}"
    is_word = got is None or (not name.startswith("Secret ") and re.fullmatch(r"[A-Z][a-z]+([A-Z][a-z]+)*|[a-z]{1,7}", str(got)))
    return f"{name} {format_field_path(path)} {got if is_word else original}"


def _strip_namespace(name: str) -> str:
    """Drop the namespace from a name. If an object has copies in several, the fault decides which of them is wrong."""
    return re.sub(r" [^ /]+/", " ", name, count=1)


def _join_first_few(texts: Sequence[str]) -> str:
    more = f" (and {len(texts) - NAMED} more)" if len(texts) > NAMED else ""
    separator = "; " if any("," in text for text in texts[:NAMED]) else " and "
    return separator.join(texts[:NAMED]) + more


def _format_times(count: int) -> str:
    return {0: "never", 1: "once", 2: "twice"}.get(count, f"{count} times")

"""Collects what the rules in logs/rules/ report: both violations and comparisons that succeeded.

So verdicts.py can tell a property that holds from one whose violation these logs could not have contained. Many findings rest on
the clocks, or on a store that has lost nothing, and are withdrawn if later lines refute that.
"""

import re
from collections import defaultdict, deque
from collections.abc import Callable, Collection, Hashable, Sequence
from itertools import count
from typing import Any, NamedTuple, Protocol

from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.settings.acceptance import is_accepting, make_key
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import KEPT, MAX_SUSPECTED
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Audited

_GENERATED = re.compile(r"(?:-[bcdfghj-np-tv-xz2-9]{6,10})?-[bcdfghj-np-tv-xz24-9]{5}$|-(?=\D*\d)[bcdf4-9]{8,10}$")
"""The random suffix of a pod, and the hash of a template."""


class Named(Protocol):
    """A fact about one object."""

    @property
    def resource(self) -> str: ...

    @property
    def name(self) -> str: ...


class ObjectName(NamedTuple):
    """What a finding is about. The name is NAMESPACE/NAME, or empty for a whole list, watch or form of request."""

    resource: str
    name: str = ""


STORE = ObjectName("")
"""Stands for all objects."""
Citation = tuple[int, str]
"""The place of a line, and what it says."""
LogFinding = Finding[ObjectName, Citation]
"""The last line of its evidence completes it. Its code is the id of the hazard that fits it, if one does."""
CiteHazard = Callable[[], Sequence[Citation]]
"""Returns, after the last fact, the lines that show why Kubernetes allows a violation. Without any, it is no hazard."""


def make_finding(id_: str, about: Named, reason: str, *evidence: Citation) -> LogFinding:
    """Return the finding that an object violates a property."""
    return Finding(id_, reason, objects=(ObjectName(about.resource, about.name),), evidence=evidence)


def always() -> bool:
    """Return True. It is the `is_certain` of a violation that depends on no clock."""
    return True


class _Pending(NamedTuple):
    number: int
    finding: LogFinding
    is_certain: Callable[[], bool]
    cite_hazard: CiteHazard

    def complete(self) -> LogFinding:
        """Return the finding, as a hazard with further evidence if the logs have that."""
        lines = dict(self.cite_hazard())
        if not lines:
            return self.finding
        own = [(place, lines.pop(place, what)) for place, what in self.finding.evidence]
        return self.finding._replace(evidence=[*lines.items(), *own], is_hazard=True)


def hide_generated(name: str) -> str:
    """Return a name with `*` for the suffix that a controller has generated."""
    return _GENERATED.sub("-*", name)


def name_object[FindingT: Finding[Any, Any]](finding: FindingT) -> FindingT:
    """Return a finding whose key for `--accepted` names its object, without the parts that differ from run to run."""
    names = [hide_generated(about.name) for about in finding.objects[:1] if isinstance(about, ObjectName)]
    return finding._replace(variant=" ".join([finding.variant, *names]).strip())


class Findings:
    """What the rules have found, by property id. Only the `allowed` hazards excuse a finding.

    After `finish`, `found` has the findings. `checked` counts the comparisons that could have failed. `obstacles` say what the
    logs lack to check a property. The findings in `unconfirmed` are likely, but not proven. Of the properties in `overflowed`,
    findings were dropped in favour of others that may not count.
    """

    def __init__(self, audited: Audited, allowed: Collection[str] = ()) -> None:
        self.checked: dict[str, int] = defaultdict(int)
        self.unconfirmed: list[LogFinding] = []
        self.obstacles: dict[str, str] = {}
        self.found: dict[str, list[LogFinding]] = defaultdict(list)
        self.overflowed: list[str] = []
        self.has_violation = False
        """Whether a finding without an excuse was reported, which may yet be withdrawn."""
        self._audited = audited
        self._allowed = allowed
        self._numbers = count()
        self._groups: dict[Hashable, list[_Pending]] = defaultdict(list)
        self._full: dict[Hashable, str] = {}
        self._suspected: deque[tuple[LogFinding, Callable[[], bool], str, CiteHazard]] = deque()

    def count(self, id_: str, comparisons: int = 1) -> None:
        """Record comparisons that could have failed."""
        self.checked[id_] += comparisons

    def report_violation(
        self,
        id_: str,
        about: Named,
        reason: str,
        *evidence: Citation,
        is_certain: Callable[[], bool] = always,
        cite_hazard: CiteHazard = tuple,
        variant: str = "",
    ) -> None:
        """Record a violation that no known flaw can excuse."""
        self.add(make_finding(id_, about, reason, *evidence)._replace(variant=variant), is_certain, cite_hazard)

    def add(self, finding: LogFinding, is_certain: Callable[[], bool] = always, cite_hazard: CiteHazard = tuple) -> None:
        """Record a finding. It is withdrawn if later lines make `is_certain` false."""
        self.checked.setdefault(finding.property, 0)
        if not is_certain():
            return
        if excuse := finding.excuse:
            finding = finding._replace(code=excuse.id, excuse=excuse if excuse.id in self._allowed else None)
        self.has_violation |= finding.excuse is None
        # Each hazard has a limit of its own, so that a frequent one hides no other violation. In a test each object has one,
        # too, since `conform apiserver` has further excuses.
        key: Hashable = finding.property, finding.code, finding.objects if self._audited.is_test else ()
        if is_accepting():  # Nor may an accepted difference hide a new one.
            key = key, make_key(name_object(finding))
        group = self._groups[key]
        if len(group) >= MAX_SUSPECTED and not group[0].is_certain():
            group[:] = [pending for pending in group if pending.is_certain()]
        if len(group) < MAX_SUSPECTED:
            group.append(_Pending(next(self._numbers), finding, is_certain, cite_hazard))
        else:
            self._full[key] = finding.property

    def report_suspicion(
        self,
        id_: str,
        about: Named,
        reason: str,
        *evidence: Citation,
        is_proven: Callable[[], bool],
        lacks: str,
        cite_hazard: CiteHazard = tuple,
    ) -> None:
        """Record a violation that later lines may prove.

        If none does, the property is unchecked, and `lacks` says what is missing.
        """
        finding = make_finding(id_, about, reason, *evidence)
        if is_proven():
            self.add(finding, cite_hazard=cite_hazard)
            return
        self._suspected.append((finding, is_proven, lacks, cite_hazard))
        if len(self._suspected) > MAX_SUSPECTED:
            self._decide_oldest_suspicion()

    def finish(self) -> None:
        """Decide the remaining suspicions after the last fact, and withdraw the findings that are no longer certain."""
        while self._suspected:
            self._decide_oldest_suspicion()
        self._keep(lambda pending: pending.is_certain())

    def abort(self) -> None:
        """Finish before the last fact, with the findings that no later line could have withdrawn."""
        self._keep(lambda pending: pending.is_certain is always)

    def is_violated(self, id_: str) -> bool:
        """Whether a property has a finding without an excuse."""
        return any(finding.excuse is None for finding in self.found[id_])

    def _keep(self, is_kept: Callable[[_Pending], bool]) -> None:
        groups = {key: [*filter(is_kept, group)][:KEPT] for key, group in self._groups.items()}
        self.overflowed += [id_ for key, id_ in self._full.items() if not groups[key]]
        self.found.clear()
        for kept in sorted(pending for group in groups.values() for pending in group):
            self.found[kept.finding.property].append(kept.complete())
        # Each finding was a comparison, even where its rule has not counted one.
        for id_, found in self.found.items():
            self.checked[id_] = max(self.checked[id_], len(found))

    def _decide_oldest_suspicion(self) -> None:
        finding, is_proven, lacks, cite_hazard = self._suspected.popleft()
        if is_proven():
            self.add(finding, cite_hazard=cite_hazard)
        else:
            self.obstacles.setdefault(finding.property, f"no {lacks} to tell whether {finding.message}")

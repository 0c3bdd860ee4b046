"""The reasons for which a limit or an invariant may not hold in one failure, as parts of an account and of a result."""

from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from kubeproof.conformance.outages.advice.fixes import Advice, advise
from kubeproof.conformance.outages.advice.locating import locate_failure
from kubeproof.conformance.outages.advice.severity import has_stuck_clients
from kubeproof.conformance.outages.bounds.outages import OutageBound
from kubeproof.conformance.outages.inputs.failures import Failure
from kubeproof.conformance.outages.inputs.periods import format_seconds
from kubeproof.conformance.outages.inputs.records import ENDPOINT
from kubeproof.conformance.outages.inputs.spec import ClusterSpec, name_entry
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.failover import STUCK_CLIENTS, Concern, Excess
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_object_name


class Objection(NamedTuple):
    """Why a limit or an invariant may not hold. It is a finding unless it has a kind of `gap`."""

    property: str
    gap: GapKind | None
    outages: list[str]
    effect: str
    reason: str
    advice: Advice | None = None
    headline: str = ""
    """The effect as a short sentence, if it is none."""
    doubt: str = ""
    hazard: str = ""
    """Its id, if it is only a hazard."""
    is_stuck: bool = False
    """Whether it is the hazard `stuck_clients`, even if the user forbids or accepts that."""

    def state_cause(self) -> str:
        """Return the effect with its reason."""
        return f"{self.effect}: {self.reason}"

    def is_excusable(self) -> bool:
        """Whether it can be accepted, or be a hazard. What was not checked cannot."""
        return self.gap in (None, GapKind.UNSETTLED)

    def is_accepted(self, spec: ClusterSpec, failure: Failure) -> bool:
        """Whether the key `accept` covers it."""
        return self.find_entry(spec, failure) is not None

    def find_entry(self, spec: ClusterSpec, failure: Failure) -> str | None:
        """Return the entry of `accept` that covers it. One without a property covers only the limits of its row."""
        entries = [name_entry(self.property, failure.name)]
        if self.is_stuck:
            entries.append(name_entry(STUCK_CLIENTS, failure.name))
        if self.property in spec.limits:
            entries.append(failure.name)
        return next((entry for entry in entries if entry in spec.accepted and self.is_excusable()), None)

    def classify(self, spec: ClusterSpec, failure: Failure, outages: Mapping[str, OutageBound]) -> Objection:
        """Return it with the id of its hazard, if it is one."""
        if not self.is_excusable():
            return self
        if not has_stuck_clients(spec, failure, self.property, [outages[name] for name in self.outages]):
            return self
        stuck = self._replace(is_stuck=True)
        if STUCK_CLIENTS in spec.forbidden or stuck.is_accepted(spec, failure):
            return stuck
        return stuck._replace(hazard=STUCK_CLIENTS)

    def make_account(self) -> Account:
        """Return it as a gap or a finding."""
        if self.gap:
            return Account(gaps=[Gap(self.gap, self.state_cause(), (self.property,))])
        return Account(findings=[Finding(self.property, self.state_cause(), objects=tuple(self.outages))])

    def describe(self, spec: ClusterSpec, failure: Failure) -> Excess:
        """Return it as a part of the result."""
        advice = self.advice or Advice((), is_tested=False)
        return Excess(
            self.property,
            decide(self.make_account()).verdict,
            self.outages,
            self.state_cause(),
            str(advice) or None,
            effect=self.headline or self.effect,
            reason=self.reason,
            doubt=self.doubt,
            place=self._locate(spec, failure),
            remedies=[*advice.changes],
            is_tested=advice.is_tested,
            shortest=advice.shortest,
            is_accepted=self.is_accepted(spec, failure),
            hazard=self.hazard,
        )

    def _locate(self, spec: ClusterSpec, failure: Failure) -> Place:
        for profile in spec.profiles:
            ref = profile.ref
            if format_object_name(ref.kind, ref.name, ref.namespace) in self.outages:
                return spec.lines.locate_workload(ref, "kind")
        for key in ("require", "always", "eventually"):
            if self.property in spec.lines.tree.get(key, ()):
                return spec.lines.locate_key(key, self.property)
        return locate_failure(spec, failure)


def object_to_untimed_address(spec: ClusterSpec, outage: OutageBound) -> Objection:
    """Return the objection to an outage that keeps its limit only if a virtual address moves quickly."""
    key = "node-endpoint" if spec.plane.endpoint.is_timed else ENDPOINT
    limit = format_seconds(spec.limits[outage.limit])
    effect = f"the limit of {limit} holds only if the `vip` moves quickly"
    reason = "your files do not say how soon it moves: keepalived needs 4 s, but Talos a minute"
    others = "`kind: lease` for kube-vip, or `kind: etcd-session` for Talos"
    fix = f"write `{key}: {{kind: vip, vrrp: {{machine: 4s}}}}` for keepalived, {others}"
    advice = advise(fix, spec.lines.locate_endpoint("kind", of=key), is_tested=False)
    headline = f"the limit of {limit} needs a `vip` that moves quickly"
    return Objection(outage.limit, GapKind.UNSETTLED, [outage.name], effect, reason, advice, headline)


def list_uncovered(
    spec: ClusterSpec, failure: Failure, objections: Iterable[Objection], effects: Iterable[Concern]
) -> Iterator[Concern]:
    """Yield a concern for each property or forbidden hazard of an accepted row that needs an entry of its own."""
    if failure.name not in spec.accepted:
        return
    names = [effect.hazard for effect in effects if effect.property]
    for objection in objections:
        if objection.is_excusable() and not (objection.hazard or objection.is_accepted(spec, failure)):
            names.append(objection.property)
    for name in dict.fromkeys(names):
        sentence = f'`accept` covers only the limits of "{failure.name}", and not {name}'
        fix = f'if you can live with that too, add the entry "{name_entry(name, failure.name)}"'
        yield Concern(sentence, [], [spec.lines.locate_key("accept")], fix)

"""Declares a hazard: an excuse that is named after its property, and whose flaw needs some condition, such as a stale cache."""

from dataclasses import dataclass

from kubeproof.conformance.conform.known_flaws.declaration import Cause, KeyedFinding
from kubeproof.conformance.conform.known_flaws.scene import Scene
from kubeproof.conformance.operators.harness.inputs import Fault
from kubeproof.conformance.operators.hazards import Condition, collect_conditions
from kubeproof.conformance.run.results.findings import ALL_RELEASES, Excuse, Releases


@dataclass(frozen=True)
class ConditionalCause:
    """A cause that is looked for only `when` the faults bring about one of some conditions."""

    when: tuple[Condition, ...]
    fits: Cause

    def __call__(self, finding: KeyedFinding, scene: Scene) -> bool:
        races = [Fault("next-step", scene.step)] if scene.has_race else []
        is_met = not collect_conditions([*scene.faults, *races]).isdisjoint(self.when)
        return is_met and self.fits(finding, scene)


def declare(
    *properties: str, cause: Cause, when: list[Condition], effect: str, see: str = "", releases: Releases = ALL_RELEASES
) -> list[Excuse[Scene]]:
    """Return a hazard for each property. `see` is its page in findings. By default, no release has a fix."""
    page = f"findings/{see}" if see else None
    return [Excuse(name, effect, (name,), releases, ConditionalCause(tuple(when), cause), page) for name in properties]


def list_conditions(excuse: Excuse[Scene]) -> list[str]:
    """Return the conditions under which a flaw occurs, for output."""
    if isinstance(excuse.cause, ConditionalCause):
        return sorted(excuse.cause.when)
    return ["always"]

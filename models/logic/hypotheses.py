"""Named hypotheses: what a proof takes for granted. What it takes from another specification by proof is a link (links.py).

- A proof may use another invariant or lemma only if it assumes all the unmet hypotheses of that one. So a supporting invariant
  needs `assumes` too. A property inherits the hypotheses of whatever it names in `using`.
- A hypothesis without `unmet=True`, or one in `Specification(hypotheses=...)`, applies to all proofs. If it stands for a guard,
  a fault or an axiom, every result lists it.
- For each unmet hypothesis of a property, `prove` says whether it is really needed (some run violates the property without it),
  is needless, or is only a label. That never changes a verdict. The search for such a run takes up to 3 s, and you can declare
  a longer run with `needs`. `-v` prints the run.
- `Hypothesis(guards=("spec.action.guard",))` turns existing guards into a hypothesis. It works like `do.assume`, except that
  traces and simulations must still obey these guards. If some property assumes this hypothesis, an invariant that has no
  `source` and no `assumes`, and that fails without the hypothesis, inherits it.
- `check --spec` and `simulate --spec` allow steps that break an unmet hypothesis. They check each property only up to the first
  step that breaks one of its own hypotheses. Of the shipped specifications, only the nine about failovers allow such steps, and
  the others demand all their guards.
- A liveness theorem that follows directly from earlier ones has `rank=[]` and `helpful={}`. If its hypothesis restricts an
  action that those theorems need, it also assumes that this action is not blocked for ever, and the result says so.
- `spec --tla` writes one TLA+ module for each set of hypotheses. It omits the theorems with the further assumption of the
  previous point, and checks the others from the initial states.
"""

import re
from collections.abc import Iterable
from dataclasses import KW_ONLY, dataclass
from typing import NamedTuple

from kubeproof.models.logic.formulas import LanguageError


class Version(NamedTuple):
    """A release of Kubernetes or of etcd."""

    product: str
    series: tuple[int, int]
    patch: int = 0

    @classmethod
    def parse(cls, text: object) -> Version:
        """Read 1.36, 1.34.2 or etcd 3.5.13. Raises LanguageError."""
        found = re.fullmatch(r"(1|(?:etcd[ -])?3)\.(\d{1,3})(?:\.(\d{1,3}))?", text) if isinstance(text, str) else None
        if found is None:
            raise LanguageError(f'expected a release such as "1.36" or "etcd 3.5.13", got {text!r}')
        major = int(found[1][-1])
        return cls("Kubernetes" if major == 1 else "etcd", (major, int(found[2])), int(found[3] or 0))

    def __str__(self) -> str:
        major, minor = self.series
        return f"{self.product} {major}.{minor}.{self.patch}"


@dataclass(frozen=True, slots=True)
class Hypothesis:
    """An assumption that no obligation checks. Each result lists those on which it rests. variants.py switches it."""

    name: str
    sentence: str
    _: KW_ONLY
    unmet: bool = False
    """Whether a release can break it by itself, with its default settings and without a mistake of its administrator."""
    like: tuple[str, ...] = ()
    """Properties ("specification.property") that state it in another model. No link connects them, so it stays a hypothesis."""
    guards: tuple[str, ...] = ()
    """The guards ("specification.action.guard") that stand for it. Code or a trace that lacks it is rejected there."""
    provable: bool = False
    """Whether it is a claim about a layer below, and not about the world, although no property states it."""
    fixed_in: str | tuple[str, ...] = ()
    """The first release that meets it, such as "1.36" or "etcd 3.6.0", with the first patch of each series with a backport."""

    def __post_init__(self) -> None:
        for name in ("like", "guards", "fixed_in"):
            if isinstance(getattr(self, name), list):
                object.__setattr__(self, name, tuple(getattr(self, name)))
        if self.list_fixes() and not self.unmet:
            raise LanguageError(f"{self.name}: the releases before its fix break it, so add unmet=True")

    def list_fixes(self) -> list[Version]:
        """Return the releases that have fixed it, the oldest first."""
        return sorted(map(Version.parse, self.fixed_in if isinstance(self.fixed_in, tuple) else [self.fixed_in]))

    def is_fixed_in(self, release: Version) -> bool:
        """Whether a release has the fix: by a backport to its series, or because it is later than all fixes."""
        fixes = [fix for fix in self.list_fixes() if fix.product == release.product]
        return any(fix <= release and (fix.series == release.series or fix is fixes[-1]) for fix in fixes)

    @property
    def is_unproven_link(self) -> bool:
        """Whether a link could prove it, and none does."""
        return self.provable or bool(self.like)

    def __str__(self) -> str:
        return self.sentence


def select_named(assumptions: Iterable[str | Hypothesis]) -> tuple[Hypothesis, ...]:
    """Return each hypothesis once, without the assumptions that are only text."""
    return tuple(dict.fromkeys(each for each in assumptions if isinstance(each, Hypothesis)))


def check_hypothesis(where: str, hypothesis: object) -> None:
    """Raise LanguageError unless this is a hypothesis."""
    if not isinstance(hypothesis, Hypothesis):
        raise LanguageError(f"{where}: expected a Hypothesis, got {hypothesis!r}")

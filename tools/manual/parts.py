"""The table of how each part of the control plane is verified. Its rows are in conformance/commands/verify/components.py."""

from collections.abc import Iterable

from kubeproof.conformance.commands.verify.components import COMPONENTS, Component, Missing
from kubeproof.conformance.commands.verify.designs import load_design
from kubeproof.conformance.proofs.chain import list_unmet
from kubeproof.models import catalogue
from kubeproof.models.logic.specification import Property, Specification
from kubeproof.models.logic.theorems import Theorem
from kubeproof.models.typed_store.outline import Outline
from tools.manual.markdown import code, table
from tools.manual.specifications import locate_source

NO_SPECIFICATION = Missing(
    "It has no specification. The corpus covers it, and [rules](properties.md#kubernetes) check its writes."
)
ONLY_EXPLORED = Missing("Its design omits a clock, numbers or sets, so its goals are only explored on the reference.")
NO_THEOREM = Missing("Its specifications say which steps are allowed, and have no fairness that makes it take one.")
TRACES = {
    "raft": "[state traces](../checking-traces.md)",
    "etcd": "[histories](../client-histories.md)",
    "kubernetes": "[audit logs](../kubernetes-logs.md)",
}
COMPARISONS = {"traces": "recordings", "conformance": "plan", "tests": "tests"}
HEADS = (
    "part, with its implementation",
    "proven safe",
    "proven live",
    "explored under failover",
    "checked in real traces",
    "compared with the real program",
)


def render() -> str:
    """Return the table, and the numbered reasons for its empty cells."""
    rows = [*map(_list_cells, COMPONENTS)]
    gaps = dict.fromkeys(cell for row in rows for cell in row if isinstance(cell, Missing))
    numbers = {gap: number for number, gap in enumerate(gaps, start=1)}
    texts = [[f"no ({numbers[cell]})" if isinstance(cell, Missing) else cell for cell in row] for row in rows]
    return table(HEADS, texts) + "\n" + "".join(f"{number}. {gap.reason}\n" for gap, number in numbers.items())


def _list_cells(part: Component) -> list[str | Missing]:
    specs = [*map(catalogue.load, part.specifications.split())]
    safe = ", ".join(filter(None, (_link(spec, spec.properties.values()) for spec in specs)))
    live = ", ".join(filter(None, (_link(spec, spec.theorems.values()) for spec in specs)))
    unproven = NO_THEOREM if specs else NO_SPECIFICATION
    if part.design:
        safe = f"[{part.design}](../../models/designs/{part.design}.py)"
        live = safe if Outline.of(load_design(part.design)).goals else ""
        unproven = ONLY_EXPLORED
    return [
        f"[{part.name}](../../impl/{part.source})",
        safe or NO_SPECIFICATION,
        live or unproven,
        part.failover if isinstance(part.failover, Missing) else code(part.failover),
        part.traces if isinstance(part.traces, Missing) else TRACES[part.traces],
        part.comparison if isinstance(part.comparison, Missing) else _link_comparison(part.comparison),
    ]


def _link(spec: Specification, claims: Iterable[Property | Theorem]) -> str:
    """Return the link to a specification if it promises any of these, with a mark if one is no guarantee of a release."""
    promised = [claim for claim in claims if claim.source]
    if not promised:
        return ""
    mark = "†" if any(list_unmet(spec, claim) for claim in promised) else ""
    return f"[{spec.name}]({locate_source(spec)}){mark}"


def _link_comparison(pattern: str) -> str:
    path = pattern.rpartition("/")[0] if "*" in pattern else pattern
    return f"[{COMPARISONS[pattern.partition('/')[0]]}](../../{path})"

"""Writes anew which scenario of `kubeproof verify --shipped` looks for which guards: `python -m tools.guards`.

Each guard goes to the first scenario that reaches it: those of the main job come first, and among them the smallest.
"""

from collections import defaultdict

from kubeproof.conformance.commands.verify import checks, guards
from kubeproof.conformance.commands.verify.claims import get_subject
from kubeproof.conformance.commands.verify.selection import read_selection
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.collector import throttle_collector


def main() -> None:
    """Run each scenario that can reach a further guard, and write the table."""
    quick = {name for name in read_selection() if name.startswith("explore/")}
    # A script that the main job runs without its faults can reach further guards with them, in the full job.
    loaded = {name: checks.load_smallest(get_subject(name)) for name in (*checks.list_explorations(), *quick)}
    remaining = guards.list_measured_guards()
    found = defaultdict[str, set[str]](set)
    for name in sorted(loaded, key=lambda name: (name not in quick, loaded[name].get_pinned_count() or 0, get_subject(name))):
        scenario = get_subject(name)
        if sought := [guard for guard in remaining if guard.partition(".")[0] in loaded[name].refines]:
            group = checks.list_explorations([scenario], {scenario: sought}) | checks.list_faultless_runs({scenario: sought})
            with throttle_collector():
                result = group[name](Limits())
            if not result:
                raise SystemExit(f"{scenario}: {result.message}")
            if reached := guards.collect_reached_guards([result]):
                remaining = [guard for guard in remaining if guard not in reached]
                found[scenario] |= reached
    rows = [f"{scenario}\t{' '.join(sorted(reached))}\n" for scenario, reached in found.items()]
    guards.SOUGHT.write_text("".join(["scenario\tguards that it looks for\n", *sorted(rows)]))


if __name__ == "__main__":
    main()

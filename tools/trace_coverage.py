"""Checks traces/specifications/NAME.yaml, and says what it leaves open: `python -m tools.trace_coverage NAME [GUARD...]`.

With guards, it checks only their edits. `--keep FOLDER` also writes the edited traces there, for `kubeproof check`.
A replayed recording has no such trace.
"""

import sys
from pathlib import Path

import click

from kubeproof.conformance.check.coverage.checking import check_edit, check_recording, write_edited
from kubeproof.conformance.check.coverage.claims import load_claims, measure_coverage
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.models import catalogue


@click.command(help=__doc__)
@click.argument("name", type=click.Choice(catalogue.NAMES))
@click.argument("guards", nargs=-1)
@click.option("--keep", type=click.Path(file_okay=False, path_type=Path))
def main(name: str, guards: tuple[str, ...], keep: Path | None) -> None:
    try:
        sys.exit(0 if check_claims(name, guards, keep) else 1)
    except InvalidInput as error:
        raise click.ClickException(str(error)) from None


def check_claims(name: str, guards: tuple[str, ...], keep: Path | None) -> bool:
    """Print a line for each claim, and return whether all are true."""
    spec = catalogue.load(name)
    claims = load_claims(spec)
    if unknown := set(guards) - set(claims.guards):
        raise InvalidInput(name, None, f"expected guards with an edit, got {', '.join(sorted(unknown))}")
    outcomes = []
    if not guards:
        outcomes += [report(each.files[0], check_recording(name, each, Limits())) for each in claims.recordings]
    for guard in guards or claims.guards:
        if keep and not claims.get_recording(claims.guards[guard]).replayed:
            (keep / guard).mkdir(parents=True, exist_ok=True)
            write_edited(claims, guard, keep / guard)
        outcomes.append(report(guard, check_edit(name, claims, guard, Limits())))
    for noun, tally in measure_coverage(spec, claims)._asdict().items():
        left = ", ".join(tally.open) or "none"
        print(f"{noun}: {len(tally.covered)} of {tally.total} claimed, {len(tally.unseen)} cannot be seen; open: {left}")
    return all(outcomes)


def report(subject: str, account: Account) -> bool:
    """Print the outcome of a claim, and return whether it is true."""
    verdict = decide(account).verdict
    print(f"{verdict:9} {subject}")
    for problem in [*(finding.message for finding in account.findings), *(gap.reason for gap in account.gaps)]:
        print(f"          {problem}")
    return verdict is Verdict.HOLDS


if __name__ == "__main__":
    main()

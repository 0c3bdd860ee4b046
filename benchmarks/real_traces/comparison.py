"""Checks all recordings of Raft or of Kubernetes twice: against the specification, and with the rules."""

import shlex
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path

from kubeproof.conformance.check import check_file, check_merged
from kubeproof.conformance.check.check import detect_format
from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.translation.checking import NO_LEASES

FORMATS = {"raft": "etcd-raft", "election": "kubernetes"}


def list_recordings(testdata: Path, format_: str) -> Iterator[Path]:
    """Yield the files and folders of a format that a table of verdicts names, as a path or in a command."""
    for table in sorted(testdata.rglob("EXPECTED.tsv")):
        names = set()
        for row in table.read_text().splitlines()[1:]:
            first, second = [*row.split("\t"), ""][:2]
            names |= set(shlex.split(second)[1:]) if second.startswith("check ") else {first}
        for name in sorted(filter(None, names)):
            path = table.parent / name
            if path.exists() and detect_format(str(path), Limits()) == format_:
                yield path.resolve()


def check_with_rules(paths: Sequence[str]) -> Result:
    """Return the result of `kubeproof check` without `--spec`."""
    if len(paths) > 1:
        return check_merged(paths, None, Limits())
    return check_file(paths[0], None, Limits())


def describe(result: Result) -> str:
    """Return the verdict, with all violated properties and the line of the first."""
    details = result.get_details(CheckDetails)
    violated = [name for name, verdict in (details.properties or {}).items() if verdict is Verdict.VIOLATED]
    return " ".join([result.verdict.value, *violated, *([f"@{details.line}"] if violated and details.line else [])])


def compare_recordings(specification: str, testdata: Path) -> None:
    """Print a row for each recording, then how often each pair of verdicts occurs, and the speed of both."""
    pairs = Counter[tuple[str, str]]()
    seconds = {"specification": 0.0, "rules": 0.0}
    without_leases = 0
    print("recording\trules\tspecification\tmessage")
    for path in dict.fromkeys(list_recordings(testdata, FORMATS[specification])):
        started = time.process_time()
        translated = check_against(specification, [str(path)], None, Limits())
        if NO_LEASES in translated.message:
            without_leases += 1
            continue
        between = time.process_time()
        ruled = check_with_rules([str(path)])
        seconds["specification"] += between - started
        seconds["rules"] += time.process_time() - between
        pairs[ruled.verdict.value, translated.verdict.value] += 1
        print(
            path.relative_to(testdata.resolve()), describe(ruled), describe(translated), translated.message, sep="\t", flush=True
        )
    for (ruled_verdict, translated_verdict), count in sorted(pairs.items()):
        print(f"{count:4} rules {ruled_verdict}, --spec {specification} {translated_verdict}")
    if without_leases:
        print(f"{without_leases:4} without the Lease of an election")
    print(f"{seconds['specification']:.0f} s with --spec, {seconds['rules']:.0f} s with the rules")

"""The steps of `make corpus` for one family. Each prints what it has found, and returns whether all is well."""

import gzip
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path

import msgspec

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.systems.kubernetes.corpus import files
from kubeproof.conformance.systems.kubernetes.corpus.case import Case, Recording
from kubeproof.conformance.systems.kubernetes.corpus.wording import describe_case
from kubeproof.impl.release import Release
from tools.corpus.branches import Branches
from tools.corpus.generation import Budget, describe_coverage, generate, weigh_cases
from tools.corpus.recording import Comparison, Record, compare_all, describe_differences, spins_as_released

DROPPED_SHARE_MAX = 0.25
"""Races that the generator misses cost far fewer cases. Beyond this share, a run says too little about the reference."""
KEPT_WEIGHT_MIN = 0.9
"""New cases replace the shipped ones only if their goals have this share of the weight, since no two seeds reach the same."""


class Loop:
    """It keeps its files in `cases`, `crashes` and `differing` under a folder.

    If it `extends` the corpus, new cases join the shipped ones instead of replacing them. They wait in `extensions`, so that
    a later step cannot mistake them for a whole corpus.
    """

    def __init__(self, family: str, folder: Path, branches: Branches, *, extends: bool = False) -> None:
        self._extends = extends
        self._family = family
        self._branches = branches
        self._cases, self._crashes, self._differing = (
            folder / name / f"{family}.jsonl" for name in ("extensions" if extends else "cases", "crashes", "differing")
        )

    def generate(self, seed: int, budget: Budget, *, inherits: bool) -> bool:
        """Write new cases, and those on which the reference raises or spins. The search may start from the shipped ones."""
        _, shipped = (inherits and self._read_shipped()) or ("", [])
        cases, goals, crashes = generate(self._family, seed, self._branches, budget, shipped, extends=self._extends)
        encoder = msgspec.json.Encoder(order="deterministic")
        _write(self._cases, encoder.encode_lines(cases))
        _write(self._crashes, encoder.encode_lines(crashes.values()) if crashes else None)
        for text, case in crashes.items():
            print(f"\nThe reference crashes in {case.name}: {text} ({self._crashes})", *describe_case(case), "", sep="\n  ")
        coverage = ", ".join(describe_coverage(self._family, goals, self._branches))
        print(f"{self._family}: {format_count(len(cases), 'case')} in {self._cases}\n  {coverage}", flush=True)
        return not crashes

    def read_cases(self) -> list[Case]:
        """Return the cases that were generated last. An extension may have none. Raises InvalidInput."""
        if not self._cases.exists():
            raise InvalidInput(str(self._cases), None, "no such file", advice=f"run {self._name_step('generate')} first")
        return msgspec.json.Decoder(Case).decode_lines(self._cases.read_bytes())

    def excuse_crashes(self, record: Record, version: str) -> bool:
        """Run the cases on which the reference has crashed. It may only spin, and only where Kubernetes does so, too."""
        cases = msgspec.json.Decoder(Case).decode_lines(self._crashes.read_bytes()) if self._crashes.exists() else []
        excused = [case for case in cases if spins_as_released(case, record, Release.parse(version))]
        for case in excused:
            print(f"{self._family}: Kubernetes {version} does not come to rest in {case.name} either")
        return excused == cases

    def compare(self, recordings: dict[str, list[Recording]], version: str, *, replaces_corpus: bool) -> bool:
        """Compare new recordings, and save those that differ in place of the former ones."""
        comparison = compare_all(recordings, Release.parse(version))
        is_well = self._report(comparison, version)
        if len(comparison.dropped) > DROPPED_SHARE_MAX * len(recordings):
            step = self._name_step("record")
            print(f"{self._family}: too many cases were dropped. If the machine was busy, record them again ({step})")
            is_well = False
        if replaces_corpus and comparison.agreeing:
            write = self._extend_corpus if self._extends else self._replace_corpus
            is_well &= write(comparison.agreeing, version)
        return is_well

    def compare_again(self) -> bool:
        """Compare the saved recordings after a repair. Those that agree now join the corpus."""
        if not self._differing.exists():
            print(f"{self._family}: no differing case is saved in {self._differing}")
            return True
        version, saved = _decode(self._differing.read_bytes())
        recordings = defaultdict(list)
        for recording in saved:
            recordings[recording.name].append(recording)
        comparison = compare_all(recordings, Release.parse(version))
        if comparison.agreeing:
            self._extend_corpus(comparison.agreeing, version)
        return self._report(comparison, version)

    def _name_step(self, step: str) -> str:
        return f"STEP={step} EXTEND=1" if self._extends else f"STEP={step}"

    def _extend_corpus(self, recordings: Sequence[Recording], version: str) -> bool:
        """Add recordings to the shipped ones, unless those are of another version. A file names only one."""
        shipped_version, shipped = self._read_shipped() or (version, [])
        if shipped_version != version:
            print(
                f"{self._family}: no case joins the corpus, since it has the answers of {shipped_version}, and not of {version}"
            )
            return False
        by_name = {recording.name: recording for recording in (*shipped, *recordings)}
        files.write_shipped(self._family, [*by_name.values()], version)
        return True

    def _replace_corpus(self, recordings: Sequence[Recording], version: str) -> bool:
        if loss := self._describe_loss(recordings, version):
            path = files.get_shipped_path(self._family)
            print(f"{self._family}: the corpus stays as it is, since {loss}. To replace it anyway, delete {path}")
            return False
        files.write_shipped(self._family, recordings, version)
        return True

    def _read_shipped(self) -> tuple[str, Sequence[Recording]] | None:
        path = files.get_shipped_path(self._family)
        return _decode(gzip.decompress(path.read_bytes())) if path.exists() else None

    def _describe_loss(self, recordings: Sequence[Recording], version: str) -> str:
        """Return why these recordings are worse than the shipped ones, or "" if they are not."""
        shipped_version, shipped = self._read_shipped() or (version, [])
        if Release.parse(version) is not Release.parse(shipped_version):
            return f"it has the answers of {shipped_version}, and not of {version}"
        new, old = weigh_cases(recordings, self._branches), weigh_cases(shipped, self._branches)
        return f"the cases that agree cover only {new / old:.0%} as much" if new < KEPT_WEIGHT_MIN * old else ""

    def _report(self, comparison: Comparison, version: str) -> bool:
        differing = [recording for _, copies in comparison.differing for recording in copies]
        _write(self._differing, files.encode_recordings(differing, version) if differing else None)
        for line in describe_differences(comparison):
            print(line)
        saved = f" (saved in {self._differing})" if differing else ""
        print(
            f"{self._family} on {version}: {len(comparison.agreeing)} agree with the reference, "
            f"{len(comparison.differing)} differ{saved}, and {len(comparison.dropped)} are dropped as unrepeatable",
            flush=True,
        )
        return not differing


def _decode(lines: bytes) -> tuple[str, Sequence[Recording]]:
    """Return the version of the recorded programs, and the recordings."""
    header, _, rest = lines.partition(b"\n")
    return msgspec.json.decode(header)["kubernetes"], msgspec.json.Decoder(Recording).decode_lines(rest)


def _write(path: Path, content: bytes | None) -> None:
    """Replace a file, or delete it."""
    path.parent.mkdir(parents=True, exist_ok=True)
    if content is not None:
        path.write_bytes(content)
    else:
        path.unlink(missing_ok=True)

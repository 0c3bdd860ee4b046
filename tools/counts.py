"""Counts the states of a shipped scenario anew, at each size and in each release that its file pins. seeds.py is the command."""

import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple
from unittest.mock import patch

import yaml
from msgspec import structs

from kubeproof.conformance.explore.compiled.compiling import expect_states
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.collector import throttle_collector
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.scenarios.explore import explore_scenario
from kubeproof.conformance.scenarios.scenario import load, select_release
from kubeproof.impl.release import SUPPORTED

LINE = re.compile(r"  - \{size: (\{.*\}), states: (\d+)(?:, (release|since): ([\w.]+))?(, expected: \w+)?\}\n")
RELEASES = [release.value for release in SUPPORTED]


class Refusal(Exception):
    """Nothing may be pinned, for this reason."""


class Count(NamedTuple):
    """A line of `distinct`, whose parts keep their spelling."""

    size: str
    states: int
    key: str
    """It is `release` or `since`, or empty if the system is not Kubernetes."""
    release: str
    expected: str

    def __str__(self) -> str:
        release = f", {self.key}: {self.release}" if self.key else ""
        return f"  - {{size: {self.size}, states: {self.states}{release}{self.expected}}}\n"


def recount(path: Path) -> str:
    """Return the text of a scenario with today's counts. Raises Refusal if a search does not have its expected outcome."""
    text = path.read_text("utf-8")
    counts = [Count(size, int(states), *rest) for size, states, *rest in LINE.findall(text)]
    if len(counts) != len(yaml.safe_load(text).get("distinct", ())):
        raise Refusal(f"{path} must have each count in a line like `  - {{size: {{}}, states: 5, since: 1.34}}`")
    for size in dict.fromkeys(count.size for count in counts):
        own = [count for count in counts if count.size == size]
        # The releases that `since` spans can come to differ from each other, or to agree, so their lines are written together.
        spanned = [count for count in own if count.release in RELEASES] if any(count.key == "since" for count in own) else []
        for count in own:
            if count not in spanned:
                text = text.replace(str(count), str(count._replace(states=_count_states(path, count, count.release))))
        if spanned:
            first, *others = spanned
            lines = "".join(map(str, _recount_releases(path, spanned)))
            if lines != "".join(map(str, spanned)):
                for count in others:
                    text = text.replace(str(count), "")
                text = text.replace(str(first), lines)
    return text


def _recount_releases(path: Path, counts: Sequence[Count]) -> Sequence[Count]:
    """Return the counts of one size in the real releases, from the first that has one."""
    releases = RELEASES[min(RELEASES.index(count.release) for count in counts) :]
    pinned = {release: count for release in releases if (count := _find_count(counts, release))}
    unpinned = counts[0]._replace(expected="")
    found = {
        release: pinned.get(release, unpinned)._replace(states=_count_states(path, counts[0], release)) for release in releases
    }
    if all(found[release] == count for release, count in pinned.items()):
        return counts
    return [*_merge_releases(found)]


def _find_count(counts: Sequence[Count], release: str) -> Count | None:
    """Return the count that names a release, or else the latest one that applies since an earlier release."""
    earlier = RELEASES[: RELEASES.index(release)]
    applicable = [count for count in counts if count.release == release or (count.key == "since" and count.release in earlier)]
    return max(applicable, key=lambda count: RELEASES.index(count.release), default=None)


def _merge_releases(counts: Mapping[str, Count]) -> Iterator[Count]:
    for _, equal in groupby(counts, lambda release: (counts[release].states, counts[release].expected)):
        first = next(equal)
        yield counts[first]._replace(key="since", release=first)


def _count_states(path: Path, count: Count, release: str) -> int:
    settings = select_release(release) if release else []
    size = yaml.safe_load(count.size)
    scenario = load(str(path), settings)
    scenario = structs.replace(scenario, size=scenario.size | size, distinct=[])
    # The counterexample of an expected violation is not worth keeping, and the refusal says how to get any other.
    with TemporaryDirectory() as folder, patch("tempfile.tempdir", folder), throttle_collector(), expect_states(count.states):
        result = explore_scenario(path.stem, scenario, Limits())
    if not scenario.expects(result.verdict, result.property):
        options = [f"--set {setting}" for setting in (*settings, *(f"{key}={value}" for key, value in size.items()))]
        command = " ".join(["kubeproof explore", path.stem, *options])
        raise Refusal(f"`{command}` does not have its expected outcome: {result.message}")
    return result.get_details(ExplorationDetails).distinct or 0

"""Runs recipes side by side on one real kube-apiserver, and prints a timeline for each."""

import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

from benchmarks.electors.election import Election, Entry
from benchmarks.electors.recipes import FAULT, RECIPES
from kubeproof.conformance.conform.real_replay.control_plane import ControlPlane, start_control_plane
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive
from kubeproof.conformance.run.limits import Limits

STAGGER_S = 2
"""The time between the starts of two elections. Starts are costly, and would delay the candidates that run."""


def confirm(cases: Sequence[tuple[str, str]], folder: Path) -> None:
    """Run each pair of a recipe and a variant."""
    with start_control_plane(1, Limits()) as plane, ThreadPoolExecutor(len(cases)) as pool:
        results = []
        for recipe, variant in cases:
            results.append(pool.submit(_run_recipe, plane, recipe, variant, folder))
            time.sleep(STAGGER_S)
        for (recipe, variant), result in zip(cases, results, strict=True):
            print(f"{recipe:16}{variant:28}{result.result()}", flush=True)


def _run_recipe(plane: ControlPlane, recipe: str, variant: str, folder: Path) -> str:
    with ExitStack() as cleanup:
        election = Election(plane, variant, folder, cleanup)
        try:
            RECIPES[recipe](election)
        except Inconclusive as error:
            return f"inconclusive: {error}"
        election.note("the recipe", "ends")
        return describe(election.timeline)


def describe(timeline: Sequence[Entry]) -> str:
    """Return a timeline in one line, with the seconds since the fault."""
    start = next(entry.at for entry in timeline if entry.actor == FAULT)
    return "; ".join(f"{entry.at - start:.1f} {entry.actor} {entry.action}" for entry in timeline if entry.actor != FAULT)

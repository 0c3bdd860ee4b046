"""Runs `kubeproof conform elector` on one driver after the other, and prints the results as a table in Markdown."""

import json
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from benchmarks.electors.libraries import VARIANTS, get_launcher
from kubeproof.conformance.systems.election.trace.checking import GUARANTEES

COLUMNS = ("driver", "version", "verdict", *GUARANTEES, "hazards", "tests", "seconds", "processor-seconds")
CONTROL = "client-go"
CONTROL_RUNS = 5
BUSY_PROCESSES = 4


def survey(variants: Sequence[str], folder: Path) -> None:
    """Print a row for each variant. The Runs and the results are saved in FOLDER/runs/VARIANT."""
    _print_header(COLUMNS)
    for variant in variants:
        _print_row(summarize(variant, _run_command(variant, folder, folder / "runs" / variant)))


def repeat_control(folder: Path) -> None:
    """Print a row for each of ten runs of client-go. Five of them compete with busy processes."""
    _print_header(("busy processes", *COLUMNS))
    for busy in (0, BUSY_PROCESSES):
        for number in range(CONTROL_RUNS):
            with _keep_busy(busy):
                result = _run_command(CONTROL, folder, folder / "runs" / f"control-{busy}-{number}")
            _print_row([str(busy), *summarize(CONTROL, result)])


def summarize(variant: str, result: dict[str, Any]) -> list[str]:
    """Return the cells of a result."""
    cells = [variant, VARIANTS[variant].version, result["verdict"]]
    for guarantee in GUARANTEES:
        cells.append(_describe_guarantee(guarantee, result))
    cells.append(", ".join(sorted(hazard["id"] for hazard in result["hazards"])))
    return [*cells, str(result["tests"]), f"{result['seconds']:.0f}", f"{result['processor_s']:.1f}"]


def _describe_guarantee(guarantee: str, result: dict[str, Any]) -> str:
    """Return the causes that violate a guarantee, or else its verdict."""
    if causes := [violation["id"] for violation in result["violations"] if guarantee in violation["properties"]]:
        return ", ".join(sorted(causes))
    if guarantee in result["properties"]:
        return str(result["properties"][guarantee])
    if any(guarantee in hazard["properties"] for hazard in result["hazards"]):
        return "hazard"
    return "not checked"


def _run_command(variant: str, folder: Path, out: Path) -> dict[str, Any]:
    driver = str(get_launcher(variant, folder))
    command = [sys.executable, "-m", "kubeproof", "conform", "elector", "--json", f"--out={out}", "--", driver]
    output = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False).stdout
    result: dict[str, Any] = json.loads(output)
    if result["verdict"] == "invalid":
        sys.exit(f"{variant}: {result['message']}")
    (out / "result.json").write_text(output)
    return result


@contextmanager
def _keep_busy(processes: int) -> Iterator[None]:
    with ExitStack() as stack:
        for _ in range(processes):
            process = stack.enter_context(subprocess.Popen([sys.executable, "-c", "while True: pass"]))
            stack.callback(process.kill)
        yield


def _print_header(columns: Sequence[str]) -> None:
    _print_row(columns)
    print("|---" * len(columns) + "|")


def _print_row(cells: Sequence[str]) -> None:
    print(f"| {' | '.join(cells)} |", flush=True)

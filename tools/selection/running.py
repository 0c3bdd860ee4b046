"""Runs pytest on each file that has cases which are due, in a fork of its own."""

import gc
import json
import os
import sys
import time
import traceback
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from tempfile import NamedTemporaryFile, TemporaryDirectory

import pytest

from kubeproof.conformance.reuse.batches import Passes
from kubeproof.conformance.reuse.watching import Watcher
from kubeproof.conformance.run.limits import available_processors
from kubeproof.conformance.workers.executor import WorkerLost
from tools.selection.children import install_start_line, share_fork_server
from tools.selection.order import sort_test_files
from tools.selection.plugin import Outcomes
from tools.selection.reach import follow_names
from tools.selection.watcher import LOG_VARIABLE, ROOT_VARIABLE

INVALID_INPUT = 3
WORKERS_MAX = 8


def run_changed_tests(watcher: Watcher, options: Sequence[str]) -> int:
    """Run the cases outside `slow` that have not passed since an edit has last reached them. Returns an exit code."""
    root = watcher.root
    if paths := [option for option in options if option.startswith("tests/")]:
        print(f"expected options of pytest, got the path {paths[0]}: run pytest itself for that", file=sys.stderr)
        return INVALID_INPUT
    with watcher.pause():
        install_start_line()
    try:
        passes = Passes("tests", partial(follow_names, root))
    except SyntaxError as error:
        print(f"{error.filename}:{error.lineno}: expected valid Python: {error.msg}", file=sys.stderr)
        return INVALID_INPUT
    with watcher.pause():
        files = [str(path.relative_to(root)) for path in root.glob("tests/**/test_*.py")]
        due = sort_test_files(root, [path for path in files if _is_due(path, passes.values)])
    reused = sum("::" in name for name in passes.values)
    print(f"{len(due):,} of {len(files):,} files have tests to run. No edit has reached {reused:,} cases since they passed.")
    failed = _run_files(passes, due, root, options) if due else []
    if failed:
        print(f"Tests have failed in {', '.join(failed)}. The next run repeats them.")
    return int(bool(failed))


def _is_due(path: str, values: Mapping[str, str]) -> bool:
    """The value of a file is the list of its cases."""
    return path not in values or not values.keys() >= {*json.loads(values[path])}


def _run_files(passes: Passes, paths: Sequence[str], root: Path, options: Sequence[str]) -> list[str]:
    """Print a line for each file, or all that pytest has printed if it fails. Returns those that have failed."""
    os.environ[ROOT_VARIABLE] = str(root)
    os.environ.pop(LOG_VARIABLE, None)
    __import__("tests.loaded_modules")
    share_fork_server()
    gc.freeze()  # A collection in a fork would copy all inherited memory.
    failed = []
    started = time.monotonic()
    with TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        work = partial(_run_pytest, folder, passes.values, options)
        workers = min(available_processors(), WORKERS_MAX)
        finished = passes.run(work, paths, workers, lambda: NamedTemporaryFile(dir=folder))  # noqa: SIM115
        for number, (path, outcome) in enumerate(finished, 1):
            has_passed, output = (False, str(outcome)) if isinstance(outcome, WorkerLost) else outcome
            if "-v" in options or not has_passed:
                print(output)
            print(
                f"{number}/{len(paths)} after {time.monotonic() - started:.0f} s, {path}: {output.splitlines()[-1]}", flush=True
            )
            if not has_passed:
                failed.append(path)
                if "-x" in options:
                    break
        finished.close()
    return failed


def _run_pytest(folder: str, passed: Mapping[str, str], options: Sequence[str], path: str, watcher: Watcher) -> tuple[bool, str]:
    assert watcher.log is not None
    os.environ[LOG_VARIABLE] = watcher.log.name
    for parent in Path(path).parents:
        watcher.note_path(parent / "conftest.py")  # pytest only asks whether there is one.
    with TemporaryDirectory(dir=folder, ignore_cleanup_errors=True) as own, open(Path(own, "output"), "w+") as output:
        os.dup2(output.fileno(), 1)
        os.dup2(output.fileno(), 2)
        arguments = ["-q", "-m", "not slow", f"--basetemp={own}/pytest", *options, path]
        # The plugins were imported with all other modules.
        arguments.append("-Wignore::pytest.PytestAssertRewriteWarning")
        has_passed = False
        outcomes = Outcomes(passed.keys(), Path(folder))
        try:
            has_passed = pytest.main(arguments, [outcomes]) in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED)
        except Exception:  # pytest raises a warning that belongs to no test, such as one about a file that is left open.
            traceback.print_exc()
        else:
            _note_passes(watcher, path, outcomes)
        sys.stdout.flush()
        output.seek(0)
        return has_passed, output.read().strip()


def _note_passes(watcher: Watcher, path: str, outcomes: Outcomes) -> None:
    """They are noted at the end, since each case also depends on the teardown of its fixtures."""
    if outcomes.cases is not None:
        watcher.note_pass(path, json.dumps(outcomes.cases))
    # The error of a shared fixture is reported for the last case, which may not even use it.
    for case in () if outcomes.has_failed_teardown else sorted(outcomes.passed - outcomes.failed):
        watcher.note_pass(case, "")

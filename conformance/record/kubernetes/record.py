"""Sends request scripts to a real API server, side by side, and records the responses, for `kubeproof record`.

`kubeproof check` then compares the recording with the reference API server. The recorder makes that comparison, too, because
only it can ask the server again:

- Admission, authorization and custom resources work from caches, which may lag on a busy server. So a script with a difference
  is sent once more with longer pauses and watches, and that run is recorded. If a difference has not recurred although no lag
  explains it (lag.py), the recording names it, and cannot hold. No cache explains a lost update, so a run with one is kept.
- In a recording of several scripts, each difference gets a further script with only the requests that it needs (shortening.py).
"""

import json
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import closing, nullcontext, suppress
from pathlib import Path
from threading import Event, Lock
from typing import Any, NamedTuple

import msgspec

from kubeproof.conformance.record.kubernetes.cleanup import Cleanup, Found
from kubeproof.conformance.record.kubernetes.inert import make_inert
from kubeproof.conformance.record.kubernetes.kubeconfig import Access, read_kubeconfig
from kubeproof.conformance.record.kubernetes.lag import find_lags
from kubeproof.conformance.record.kubernetes.leftovers import Leftover, print_leftovers
from kubeproof.conformance.record.kubernetes.naming import Naming
from kubeproof.conformance.record.kubernetes.obstacles import avoid_obstacles
from kubeproof.conformance.record.kubernetes.ownership import Ownership
from kubeproof.conformance.record.kubernetes.profile import add_answers, inspect_server, make_questions, read_settings
from kubeproof.conformance.record.kubernetes.reach import confine, requests_fixed_address
from kubeproof.conformance.record.kubernetes.runner import ScriptRunner
from kubeproof.conformance.record.kubernetes.sender import Sender
from kubeproof.conformance.record.kubernetes.shortening import shorten_script
from kubeproof.conformance.record.kubernetes.story import RequestScript, read_request_scripts
from kubeproof.conformance.record.output import CannotBeWritten, open_output
from kubeproof.conformance.run.process.interruption import defer_signals, interrupt_on_signals
from kubeproof.conformance.run.reading.format import CannotBeJudged
from kubeproof.conformance.run.results.features import Consequence
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.run.text.progress import hide_progress, show_progress
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.api import ApiChecker, ApiHeader, Exchange
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.causes import Cause

EVERYDAY = str(Path(__file__).with_name("everyday.ndjson"))
"""A short request script, whose responses do not depend on controllers."""
SHIPPED = Path(__file__).parents[3] / "traces/real/apiserver"
"""The recordings of real servers, which are request scripts, too."""
SCRIPTS_AT_ONCE = 8
SHORTENING_S = 60.0
"""After this time, the remaining differences keep all requests of their scripts."""
POLL_S = 0.1
OF_SERVER = ("controllers", "privileged", "audiences", "user", "unsent")
"""The fields of a header that a new recording does not copy."""


class RecordingSummary(NamedTuple):
    """The address of the server, the number of requests, how many of them have no response, and why themes were skipped."""

    server: str
    requests: int
    unanswered: int = 0
    unsent: Mapping[str, str] = {}


class _Recorded(NamedTuple):
    """One run of a script. `causes` has the first request with each kind of difference."""

    script: RequestScript
    lines: list[dict[str, Any]]
    causes: dict[Cause, int]


def record(kubeconfig: str, path: str, out: str, context: str | None = None) -> RecordingSummary:
    """Send the scripts at `path` to a kubeconfig's server, and write the responses to `out`. Raises InvalidInput."""
    # The shipped scripts were written for a server of their own, and a recording of them has their omitted requests, too.
    shipped = {file.name.removesuffix(".ndjson.gz") for file in SHIPPED.iterdir()}
    scripts = [confine(script) if script.identity.name in shipped else script for script in read_request_scripts(path)]
    return record_scripts(read_kubeconfig(kubeconfig, context), scripts, out, {})


def record_scripts(access: Access, scripts: Sequence[RequestScript], out: str, unsent: Mapping[str, str]) -> RecordingSummary:
    """Send some scripts, and write the responses to `out`. `unsent` says why themes are skipped. Raises InvalidInput."""
    has_several = len(scripts) > 1
    with interrupt_on_signals():
        recorder = _Recorder(access, scripts)
        try:
            with open_output(out) as file:
                header = recorder.describe_server(scripts)
                scripts, obstacles = avoid_obstacles(scripts, recorder.server)
                unsent = {**unsent, **obstacles}
                header = header | ({"unsent": unsent} if unsent else {})
                runs = recorder.confirm(recorder.send_all(scripts))
                runs += recorder.shorten(runs) if has_several else []
                lines = [line for run in runs for line in (_mark_script(run) if has_several else run.lines)]
                copied = {} if has_several else {key: value for key, value in scripts[0].header.items() if key not in OF_SERVER}
                text = [copied | header | {"requests": len(lines)}, *lines]
                file.write("".join(json.dumps(line, ensure_ascii=False, separators=(",", ":")) + "\n" for line in text).encode())
        except CannotBeWritten as problem:
            raise InvalidInput("--out", None, str(problem)) from None
        finally:
            with defer_signals():
                recorder.end()
    omitted = sum("skipped" in line.shown for run in runs for line in run.script.lines)
    return RecordingSummary(access.url, len(lines), sum("code" not in line for line in lines) - omitted, unsent)


def _mark_script(run: _Recorded) -> list[dict[str, Any]]:
    return [run.lines[0] | {"script": msgspec.to_builtins(run.script.identity)}, *run.lines[1:]]


class _Recorder:
    """Sends scripts from a pool of threads. Signals reach only the main thread, which then calls `end`."""

    def __init__(self, access: Access, scripts: Sequence[RequestScript]) -> None:
        self._sender = Sender(access)
        self._naming = Naming()
        self._ownership = Ownership()
        self.server = inspect_server(access, scripts)
        self._header: dict[str, Any] = {"format": "kubernetes-answers", "version": 1, "of": "api"}
        self._pool = ThreadPoolExecutor(SCRIPTS_AT_ONCE)
        self._runners: list[ScriptRunner] = []
        self._stopped = Event()
        self._addresses = Lock()
        self._reference = Lock()

    def describe_server(self, scripts: Sequence[RequestScript]) -> dict[str, Any]:
        """Return the header of the recording."""
        [runner] = self._map(self._run, [make_questions(scripts)], "requests about the server's settings")
        self.server = add_answers(self.server, runner.answers)
        self._header |= {"kubernetes": self.server.version} | read_settings(runner.answers)
        if self.server.has_controllers and not all(script.identity.is_everyday for script in scripts):
            self._header["controllers"] = True
        return self._header

    def send_all(self, scripts: Sequence[RequestScript]) -> list[_Recorded]:
        """Send each script once."""
        return self._map(self._send, [*map(make_inert, scripts)] if self.server.has_controllers else scripts, "scripts")

    def confirm(self, runs: list[_Recorded]) -> list[_Recorded]:
        """Send scripts again with longer pauses, until each remaining difference has occurred in such a run."""
        runs = [*runs]
        confirmed: set[Cause] = set()
        for run in runs:
            if any(cause.consequence is Consequence.LOST_UPDATE for cause in run.causes):
                confirmed.update(run.causes)
        while doubtful := sorted({number for cause, number in _find_examples(runs).items() if cause not in confirmed}):
            again = self._map(lambda number: self._send(runs[number].script, is_patient=True), doubtful, "scripts that differ")
            for number, run in zip(doubtful, again, strict=True):
                first = runs[number]
                if unexplained := first.causes.keys() - run.causes.keys() - find_lags(first.script, first.causes, first.lines):
                    run.lines[0]["unconfirmed"] = [cause.name for cause in sorted(unexplained)]
                runs[number] = run
                confirmed.update(run.causes)
        return runs

    def shorten(self, runs: list[_Recorded]) -> list[_Recorded]:
        """Return, for each difference, the shortest run of a part of its script that has reproduced it."""
        deadline = time.monotonic() + SHORTENING_S

        def shorten_one(example: tuple[Cause, int]) -> _Recorded | None:
            cause, number = example
            found: list[_Recorded] = []

            def differs(part: RequestScript) -> bool:
                if self._stopped.is_set() or time.monotonic() > deadline:
                    return False
                if cause in (run := self._send(part)).causes:
                    found.append(run)
                return cause in run.causes

            shorten_script(runs[number].script, runs[number].causes[cause], differs)
            return min(found, key=lambda run: run.causes[cause], default=None)

        return [*filter(None, self._map(shorten_one, sorted(_find_examples(runs).items()), "differences shortened"))]

    def end(self) -> None:
        """Stop all scripts, and delete what they have created. Raises InvalidInput if something is left."""
        show_progress("deleting the objects of the scripts")
        self._stopped.set()
        for runner in [*self._runners]:
            runner.stop()
        self._pool.shutdown(cancel_futures=True)
        access = self._sender.access
        cleanup = Cleanup([self._sender], self._ownership)
        created = {path: value for runner in self._runners for path, value in reversed(runner.created.items())}
        finalized = [name for runner in self._runners for name in runner.finalized]

        def find() -> list[Found | Leftover]:
            objects = sorted(cleanup.read(created), key=lambda found: found.is_namespace)
            events = cleanup.find_events(self._naming.prefix) if self.server.has_controllers else []
            return [*objects, *cleanup.find_orphans(finalized), *events]

        with closing(self._sender):
            left = cleanup.finish(find) if created or finalized else []
        print_leftovers(access, left)
        if paths := [leftover.path for leftover in left if not leftover.is_minor]:
            raise InvalidInput(access.url, None, f"could not delete {join_names(paths)}")

    def _map[Item, Outcome](self, work: Callable[[Item], Outcome], items: Sequence[Item], noun: str) -> list[Outcome]:
        futures = [self._pool.submit(work, item) for item in items]
        while pending := wait(futures, POLL_S).not_done:
            show_progress(f"{len(futures) - len(pending)} of {len(futures)} {noun}")
        return [future.result() for future in futures]

    def _run(self, script: RequestScript, *, is_patient: bool = False) -> ScriptRunner:
        name = self._naming.choose(script)
        if not name.startswith(self._naming.prefix):
            with hide_progress():
                print(f"Note: the script has long names, so its objects have {name} in theirs, and no prefix", file=sys.stderr)
        runner = ScriptRunner(self._sender, self._ownership, script, name, self.server.service_prefix, is_patient=is_patient)
        self._runners.append(runner)
        with self._addresses if requests_fixed_address(script) else nullcontext():
            if not self._stopped.is_set():
                runner.run()
        return runner

    def _send(self, script: RequestScript, *, is_patient: bool = False) -> _Recorded:
        lines = self._run(script, is_patient=is_patient).list_lines()
        with self._reference:  # Its caches of schemas are not made for threads.
            return _Recorded(script, lines, {} if self._stopped.is_set() else self._find_causes(script, lines))

    def _find_causes(self, script: RequestScript, lines: list[dict[str, Any]]) -> dict[Cause, int]:
        header = script.identity.adapt_header(msgspec.convert(self._header, ApiHeader))
        checker = ApiChecker(header, choose_release(None, [self.server.version]).model)
        with suppress(CannotBeJudged):  # `kubeproof check` reports that.
            for number, line in enumerate(lines):
                checker.take(number, msgspec.convert(line, Exchange))
        return {mismatch.cause: mismatch.line for mismatch in checker.tally.list_mismatches()}


def _find_examples(runs: Sequence[_Recorded]) -> dict[Cause, int]:
    """Return, for each cause, the position of the run that has it after the fewest requests."""
    occurrences = [(request, number, cause) for number, run in enumerate(runs) for cause, request in run.causes.items()]
    return {cause: number for _, number, cause in sorted(occurrences, reverse=True)}

"""Work decides a result, and no clock does (ARCHITECTURE.md, "Rules"). An engine may only measure the time that it reports."""

import ast
import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
STOPWATCHES = {"perf_counter", "process_time"}
CLOCKS = {*STOPWATCHES, "monotonic", "thread_time", "clock_gettime", "time"}
TIMERS = {
    *[f"time.{name}{unit}" for name in CLOCKS for unit in ("", "_ns")],
    *("datetime.datetime.now", "os.times", "resource.getrusage", "signal.alarm", "signal.setitimer", "threading.Timer"),
}
SUSPECT = re.compile(r"(import|from) (time|datetime|resource|signal|threading)\b|os\.times|check_time|Limits\(|\.set\(")
"""Parsing all other files would only take time."""

WITH_RUNNING_PROGRAMS = ("conform", "envtest", "interactive", "nodes", "operators", "record", "raft_instrumentation", "serve")
EXCEPTIONS = {
    "conformance/run/limits.py": "It implements --time-limit.",
    "conformance/cli/output.py": "It starts the user's time limit.",
    "conformance/commands/verify/job.py": "It starts the user's time limit.",
    "models/logic/deadline.py": "It gives Z3 the time that remains.",
    "conformance/proofs/limits.py": "It passes that time on.",
    "conformance/proofs/effort.py": "A further round of an input continues with what remains of its own time limit.",
    "conformance/proofs/custom_file.py": "It interrupts the user's Python at the time limit.",
    "conformance/run/reading/ndjson.py": "A pipe without a writer is unknown.",
    "conformance/systems/kubernetes/inputs/remote/transfer.py": "A download that stalls is unknown.",
    "conformance/systems/kubernetes/inputs/remote/proxy.py": "A download that stalls is unknown.",
    "conformance/systems/kubernetes/inputs/remote/cache.py": "It deletes unused downloads.",
    "conformance/cli/doctor.py": "It tests running programs.",
    "conformance/run/process/program_output.py": "It waits for a running program.",
    "conformance/cli/wrong_files.py": "It looks for a hint about a file that a command cannot read.",
    "conformance/commands/explore/stepping.py": "It keeps an interactive page responsive.",
    "conformance/run/disk/kept.py": "It dates a kept result.",
    "conformance/commands/verify/running.py": "It dates a kept result.",
    "conformance/reuse/batches.py": "It chooses when to save.",
    "conformance/run/text/progress.py": "It shows progress.",
    "conformance/commands/manifests/job.py": "It shows progress.",
    "conformance/explore/asking.py": "It chooses the process that computes a pure step.",
    "conformance/explore/compiled/compiling.py": "It chooses between interpreting and compiling the same code.",
    "conformance/explore/checkpoint.py": "It chooses when to save.",
}


def list_clocks(source):
    """Return the lines in which time could decide something. It follows measured times through assignments, but not calls."""
    nodes = [*ast.walk(ast.parse(source))]
    timers = find_timers(nodes)
    stopwatches = {node for node, name in timers.items() if name.removeprefix("time.") in STOPWATCHES}
    measured = find_measured(nodes, stopwatches)
    statements = {node.value for node in nodes if isinstance(node, ast.Expr)}
    found = timers.keys() - stopwatches
    for node in nodes:
        match node:
            case ast.Compare() | ast.BinOp(op=ast.Mult() | ast.Div()) | ast.Call(ast.Name("min" | "max" | "sorted")):
                found |= measured.intersection(ast.walk(node))
            case ast.Call(ast.Name("check_time") | ast.Attribute(attr="check_time"), []) if node not in statements:
                found.add(node)  # It returns the time that remains.
            case ast.Call(ast.Name("Limits")) if node.args or has_keyword(node, "time_limit_s"):
                found.add(node)
            case ast.Call(ast.Attribute(attr="set"), [ast.Constant("timeout"), _]):
                found.add(node)
            case ast.Call(ast.Attribute(attr="set")) if has_keyword(node, "timeout"):
                found.add(node)
    return sorted({node.lineno for node in found})


def has_keyword(call, name):
    return any(keyword.arg == name for keyword in call.keywords)


def spell(node):
    """Return a name such as `self.started`, which is empty for other expressions."""
    if isinstance(node, ast.Attribute):
        return f"{spell(node.value)}.{node.attr}"
    return node.id if isinstance(node, ast.Name) else ""


def find_timers(nodes):
    """Return the full name of each clock or timer that is mentioned, however it was imported."""
    imported = {}
    for node in nodes:
        if isinstance(node, ast.Import | ast.ImportFrom):
            prefix = f"{node.module}." if isinstance(node, ast.ImportFrom) else ""
            imported |= {alias.asname or alias.name: prefix + alias.name for alias in node.names}
    timers = {}
    for node in nodes:
        first, dot, rest = spell(node).partition(".")
        if first in imported and (name := imported[first] + dot + rest) in TIMERS:
            timers[node] = name
    return timers


def find_measured(nodes, stopwatches):
    """Return the stopwatches, and each mention of a variable that has their reading, or a sum or a difference of it."""
    names = set()

    def is_measured(node):
        if isinstance(node, ast.BinOp):
            return is_measured(node.left) or is_measured(node.right)
        return node.func in stopwatches if isinstance(node, ast.Call) else spell(node) in names

    assignments = [node for node in nodes if isinstance(node, ast.Assign | ast.AugAssign | ast.AnnAssign | ast.NamedExpr)]
    for node in sorted(assignments, key=lambda node: node.lineno):
        if is_measured(node.value):
            names.update(filter(None, map(spell, node.targets if isinstance(node, ast.Assign) else [node.target])))
    return stopwatches | {node for node in nodes if names and spell(node) in names}


def test_no_clock_decides_in_an_engine():
    exempt = tuple(f"conformance/{package}/" for package in WITH_RUNNING_PROGRAMS)
    found = {}
    for path in [path for part in ("models", "impl", "conformance") for path in ROOT.glob(f"{part}/**/*.py")]:
        name = path.relative_to(ROOT).as_posix()
        if not name.startswith(exempt) and SUSPECT.search(source := path.read_text()) and (lines := list_clocks(source)):
            found[name] = lines
    assert {name: lines for name, lines in found.items() if name not in EXCEPTIONS} == {}, "count work instead"
    assert not EXCEPTIONS.keys() - found.keys(), "these need no exception"


@pytest.mark.parametrize(
    "source",
    [
        "import time; deadline = time.monotonic() + 5",
        "from time import time as now; search(until=now)",
        "from datetime import datetime; datetime.now()",
        "import time\nwhile time.process_time() < end: step()",
        "import time; self.spent += time.perf_counter() - started; is_late = self.spent > 3",
        "from time import process_time; spent = process_time() - started; left = 9 - spent; solve(left * 1000)",
        "share = limits.check_time() / 2",
        "search(Limits(2.0))",
        "search(Limits(time_limit_s=2.0))",
        "solver.set('timeout', 300)",
        "solver.set(timeout=300)",
        "import signal; signal.alarm(3)",
    ],
)
def test_a_planted_clock_is_found(source):
    assert SUSPECT.search(source)
    assert list_clocks(source)


@pytest.mark.parametrize(
    "source",
    [
        "import time; started = time.perf_counter(); result = Result(time.perf_counter() - started); result.steps > 3",
        "limits.check_time(); limit_time(limits.check_time)",
        "search(Limits(), Limits(memory_limit_mb=100)); solver.set(rlimit=1000)",
        "time = event.time; time.time() > 3",
    ],
)
def test_reporting_the_time_and_obeying_the_limit_are_allowed(source):
    assert not list_clocks(source)

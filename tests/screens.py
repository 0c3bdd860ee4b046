"""A plugin of pytest with the fixture `screen`, which compares the wording of kubeproof's output with a recording.

    def test_a_wrong_size_names_its_flag(screen):
        done = run(["simulate", "raft", "--nodes", "0"])
        assert done.returncode == 3
        screen(done.stdout)

The screen of a case is all that it has passed to the fixture. It is compared or rewritten only after the case's own assertions
have passed. The screens of test_a.py are in test_a.screens, each indented below the name of its case.
"""

import fcntl
import re
from collections.abc import Callable, Generator, Iterable
from difflib import unified_diff
from pathlib import Path

import pytest

SUFFIX = ".screens"
REWRITE = "--rewrite-screens"
RECORDING = re.compile(r"^(\S.*)\n((?: .*\n|\n)*)", re.MULTILINE)
ELAPSED = re.compile(r"^((?:# )?(?:passed|FAILED)\b.*?[( ])\d+\.\d s\)", re.MULTILINE)
"""The time in the last line of a result. Other durations are facts about the input."""

CASES = pytest.StashKey[list[str]]()
"""The names of all cases of a file that take the fixture, whether or not they are selected."""
SHOWN = pytest.StashKey[list[str]]()
"""The lines that a case has passed to the fixture."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(REWRITE, action="store_true", help="Record the screens of the selected tests, instead of comparing them.")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "screen: takes the fixture `screen`, which sets this marker; `make screens` runs them")


@pytest.hookimpl(wrapper=True, trylast=True)  # An outer wrapper implements --last-failed, which removes cases from the report.
def pytest_make_collect_report(collector: pytest.Collector) -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    report = yield
    if isinstance(collector, pytest.Module):
        cases = [node for node in report.result if isinstance(node, pytest.Function) and "screen" in node.fixturenames]
        collector.stash[CASES] = [case.name for case in cases]
        for case in cases:
            case.add_marker("screen")
    return report


@pytest.fixture
def screen(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch
) -> Callable[..., None]:
    """Add texts to the screen of this case.

    With the pattern `match`, add only the lines that contain it, and fail if none does. No rewrite can make that pass.
    """
    assert request.cls is None, "only a function outside a class can have a screen"
    monkeypatch.setenv("COLUMNS", "80")  # click wraps its help to this width, even in a pipe.
    temporary = re.escape(str(tmp_path_factory.getbasetemp()))
    checkout = re.escape(str(request.config.rootpath))
    shown = request.node.stash[SHOWN] = []

    def add(*texts: str, match: str = "") -> None:
        text = "\n".join(text.rstrip("\n") for text in texts)
        text = re.sub(rf"{temporary}/\w+", "<tmp>", text)
        text = re.sub(rf"(?<![\w.-]){checkout}/", "<checkout>/", text)
        lines = [line for line in ELAPSED.sub(r"\1<time>)", text).split("\n") if re.search(match, line)]
        assert any(lines), f"expected a line that matches {match!r}, got:\n{text}"
        shown.extend(lines)

    return add


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None]:
    yield  # This raises if the case has failed.
    if SHOWN in item.stash:
        settle = rewrite if item.config.getoption(REWRITE) else compare
        settle(item, format_screen(item.stash[SHOWN]))


def format_screen(lines: Iterable[str]) -> str:
    """Indent the lines, and omit or escape what an editor would not preserve."""
    return "\n".join(f"    {''.join(map(escape, line))}".rstrip() for line in lines).rstrip()


def escape(character: str) -> str:
    return character if character.isprintable() else ascii(character)[1:-1]


def read_screens(file: Path) -> dict[str, str]:
    """Return the screen of each case."""
    try:
        text = file.read_text("utf-8")
    except FileNotFoundError:
        return {}
    return {case: lines.rstrip("\n") for case, lines in RECORDING.findall(text)}


def compare(item: pytest.Item, shown: str) -> None:
    file = item.path.with_suffix(SUFFIX)
    screens = read_screens(file)
    problems = [
        f"{file.name} has a screen for {case}, which is no case" for case in screens if case not in item.parent.stash[CASES]
    ]
    problems += unified_diff(screens.get(item.name, "").splitlines(), shown.splitlines(), file.name, "this run", lineterm="")
    if problems:
        only_this_file = f"pytest -m screen {REWRITE} {item.path.relative_to(item.config.rootpath)}"
        pytest.fail("\n".join([*problems, f"If this is intended, run `make screens`, or `{only_this_file}`."]), pytrace=False)


def rewrite(item: pytest.Item, shown: str) -> None:
    """Replace the screen of this case, remove those of cases that no longer exist, and keep the others."""
    file = item.path.with_suffix(SUFFIX)
    with item.path.open("rb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # Other workers may run other cases of this file.
        screens = read_screens(file) | {item.name: shown}
        file.write_text(
            "\n".join(f"{case}\n{screens[case]}\n" for case in item.parent.stash[CASES] if screens.get(case)), "utf-8"
        )

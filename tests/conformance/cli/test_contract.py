"""The contract of docs/command-line.md: fields, exit codes, one object for each subject, one clear line for bad input."""

import json
import os
import re
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from io import BytesIO
from pathlib import Path
from xml.etree import ElementTree

import click
import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.annotations import annotate
from kubeproof.conformance.cli.junit import write_junit
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.cli.repository import locate_finding
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.report.lines import make_printable
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.extras import EXTRAS
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict, exit_code
from tests import commands
from tests.internal_errors import PLANTED

PROGRAM = Path(sys.executable).with_name("kubeproof")
ROOT = Path(__file__).parents[3]
GOOD = ROOT / "traces" / "good-plain.ndjson"
BAD = ROOT / "traces" / "bad-vote-not-stored.ndjson"
COMMON = {"subject", "kind", "verdict", "property", "message", "seconds"}


def run(*arguments: object, stdin: str | None = None) -> subprocess.CompletedProcess[str]:
    done = commands.run([*map(str, arguments)], stdin=stdin or "")
    assert "Traceback" not in done.stderr
    return done


@pytest.mark.parametrize(
    ("verdicts", "code"),
    [
        ([], 0),
        ([Verdict.HOLDS], 0),
        ([Verdict.HOLDS, Verdict.UNKNOWN], 2),
        ([Verdict.UNKNOWN, Verdict.INVALID], 3),
        ([Verdict.INVALID, Verdict.VIOLATED, Verdict.UNKNOWN], 1),
    ],
)
def test_exit_code_of_several_verdicts(verdicts: list[Verdict], code: int) -> None:
    assert exit_code(verdicts) == code


@pytest.mark.essential
def test_one_bad_subject_hides_no_other(tmp_path: Path) -> None:
    bad = tmp_path / "bad.ndjson"
    bad.write_text("rubbish\n")
    done = run("check", bad, GOOD, tmp_path / "absent", "--json")
    answers = [json.loads(line) for line in done.stdout.splitlines()]
    assert [answer["subject"] for answer in answers] == [str(bad), str(GOOD), str(tmp_path / "absent")]
    assert [answer["verdict"] for answer in answers] == ["invalid", "holds", "invalid"]
    assert all(
        answer.keys() >= COMMON | {"format", "events", "line", "evidence", "assumptions", "properties"} for answer in answers
    )
    assert done.returncode == 3


def test_standard_input_is_a_subject() -> None:
    done = run("check", "-", "--json", stdin=GOOD.read_text())
    assert json.loads(done.stdout)["verdict"] == "holds"


def test_a_time_limit_is_unknown_not_a_pass() -> None:
    done = run("check", GOOD, "--time-limit", "0", "--json")
    answer = json.loads(done.stdout)
    assert (answer["verdict"], done.returncode) == ("unknown", 2)
    assert "time limit" in answer["message"]


def test_a_memory_limit_is_unknown_not_a_pass() -> None:
    done = run("check", GOOD, "--memory-limit", "1", "--json")
    assert (json.loads(done.stdout)["verdict"], done.returncode) == ("unknown", 2)


def test_simulation_result() -> None:
    done = run("simulate", "raft", "--nodes", "3", "--seed", "1", "--events", "300", "--faults", "crash,loss", "--json")
    answer = json.loads(done.stdout)
    assert answer.keys() >= COMMON | {"events", "run", "seed", "nodes"}
    assert (answer["kind"], answer["verdict"], done.returncode) == ("simulation", "holds", 0)


@pytest.mark.parametrize(
    "arguments",
    [
        ["nonsense"],
        ["check"],
        ["check", "--format", "nonsense", "x"],
        ["simulate", "raft", "--faults", "nonsense"],
        ["simulate", "raft", "--bug", "nonsense"],
        ["simulate", "raft", "--nodes", "0"],
        ["simulate", "nonsense"],
        ["replay"],
        ["replay", "absent"],
        ["check", "traces/good-plain.ndjson", "--junit", "pyproject.toml/junit.xml"],
    ],
)
def test_a_wrong_call_is_code_3(arguments: list[str]) -> None:
    done = run(*arguments)
    assert done.returncode == 3
    assert "Error: " in done.stderr or done.stdout.startswith("INVALID")


@pytest.mark.parametrize("command", ["check", "interaction", "simulate", "explore", "replay", "bugs", "verify"])
def test_help_has_an_example_for_each_engine(command: str) -> None:
    done = run(command, "--help")
    assert done.returncode == 0
    assert command == "verify" or "Example" in done.stdout


def every_command(group: click.Group = cli, name: str = "") -> Iterator[tuple[str, click.Command]]:
    for each, command in group.commands.items():
        if isinstance(command, click.Group):
            yield from every_command(command, f"{each} ")
        else:
            yield name + each, command


@pytest.mark.parametrize(("name", "command"), [*every_command()], ids=lambda each: each if isinstance(each, str) else "")
def test_every_option_is_documented(name: str, command: click.Command) -> None:
    assert f"| `{name}` |" in (ROOT / "docs/generated/commands.md").read_text(), "run python -m tools.manual"
    text = CliRunner().invoke(cli, ["help", "--all", *name.split()]).stdout
    options = [option for each in command.params if isinstance(each, click.Option) and not each.hidden for option in each.opts]
    assert [option for option in options if not re.search(rf" {option}\b", text)] == []


def test_an_exception_of_the_engine_is_code_4_and_hides_no_subject(capsys: pytest.CaptureFixture[str]) -> None:
    def judge(subject: str, _limits: Limits) -> Result:
        if subject == "first":
            raise RuntimeError(PLANTED)
        return Result(subject, "check", Verdict.HOLDS)

    assert Report(as_json=True).run_all(Job("check", "first", judge), Job("check", "second", judge)) == 4
    answers = [json.loads(line) for line in capsys.readouterr().out.splitlines()]
    assert [answer["verdict"] for answer in answers] == ["unknown", "holds"]
    assert f"RuntimeError: {PLANTED}" in answers[0]["message"]


def test_control_characters_of_the_input_do_not_reach_the_terminal(capsys: pytest.CaptureFixture[str]) -> None:
    report = Report(as_json=False)
    report.end([report.take(Result("\x1b[31mred", "check", Verdict.INVALID, message="\x1b[31mred: a\x07b"))])
    assert "\x1b" not in capsys.readouterr().out


def test_the_event_that_is_wrong_has_a_line() -> None:
    """Events are counted from the first one, lines from the header."""
    assert f'  --> {BAD}:77 | {{"action":"become_follower",' in run("check", BAD).stdout


def test_an_output_folder_that_cannot_be_made_is_invalid(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    done = run("verify", "--out", tmp_path / "file" / "evidence")
    assert (done.returncode, "--out: cannot create" in done.stderr) == (3, True)


def test_replay_result() -> None:
    done = run("replay", GOOD, "absent", "--json")
    good, absent = (json.loads(line) for line in done.stdout.splitlines())
    assert good.keys() >= COMMON | {"events", "line", "steps"}
    assert absent.keys() >= COMMON | {"events", "line", "steps"}
    assert (good["kind"], good["verdict"], absent["verdict"], done.returncode) == ("replay", "holds", "invalid", 3)


@pytest.mark.essential
def test_bugs_result() -> None:
    done = run("bugs", "raft-vote-granted-twice", "nonsense", "--json")
    found, unknown = (json.loads(line) for line in done.stdout.splitlines())
    assert found.keys() >= COMMON | {"bug", "reference", "fault", "engine", "off", "on", "steps", "states"}
    assert (found["kind"], found["verdict"], unknown["verdict"], done.returncode) == ("bug", "holds", "invalid", 3)


def test_bugs_are_listed_and_each_gets_a_line() -> None:
    listed = run("bugs", "--list").stdout.splitlines()
    rows = {id_: rest for id_, *rest in (line.split(maxsplit=3) for line in listed)}
    cause, violated, what = rows["raft-vote-granted-twice"]
    assert (cause, violated) == ("vote_granted_twice", "election_safety")
    assert what.endswith(". (Raft paper, section 5.2)")
    assert rows["controller-stale-leader"][2].endswith("a stale cache, and creates a pod again. (kubernetes#59848)")
    row, *rest = run("bugs", "raft-vote-granted-twice").stdout.splitlines()
    assert row.endswith("a second leader is elected in the same term after 6 steps [election_safety]")
    assert row.startswith("FOUND  raft-vote-granted-twice: ")
    assert "the injected bug: A vote is granted although another candidate already has it" in rest[0]


def test_who_stops_reading_is_no_violation() -> None:
    command = f'"{PROGRAM}" check {GOOD} {GOOD} {GOOD} | true; exit ${{PIPESTATUS[0]}}'
    for _ in range(5):
        done = subprocess.run(["bash", "-c", command], capture_output=True, text=True, check=False)
        assert (done.returncode, done.stderr) == (141, "")


def test_colours_are_for_terminals_that_want_them() -> None:
    def shown(**environment: str) -> bytes:
        reader, terminal = os.openpty()
        subprocess.run([PROGRAM, "check", GOOD], stdout=terminal, env=os.environ | environment, check=True)
        os.close(terminal)
        return os.read(reader, 1000)

    assert b"\x1b[" in shown(TERM="xterm", NO_COLOR="")
    assert b"\x1b[" not in shown(TERM="xterm", NO_COLOR="1")


def test_a_misspelt_command_has_a_suggestion() -> None:
    assert "Did you mean check?" in run("chek").stderr


@pytest.mark.essential
def test_answers_are_filled_in(tmp_path: Path) -> None:
    """The output of etcd-io/raft for this file, as its own harness writes it."""
    file = tmp_path / "what-if.txt"
    file.write_text("add-nodes 1 voters=(1) index=3\n----\n\ncampaign 1\n----\n")
    assert run("interaction", file).returncode == 1
    done = run("interaction", "--rewrite", file, "--json")
    assert (json.loads(done.stdout)["verdict"], json.loads(done.stdout)["directives"]) == ("holds", 2)
    assert "INFO 1 became candidate at term 1" in file.read_text()
    assert run("interaction", file).returncode == 0


# ---- files and annotations for CI


def test_sarif_and_annotations_name_the_line(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("GITHUB_ACTIONS", "true")
    out = tmp_path / "results.sarif"
    done = run("check", GOOD, BAD, "absent", "--sarif", out, "--json")
    results = [json.loads(line) for line in done.stdout.splitlines()]
    [logged] = json.loads(out.read_text())["runs"]
    assert [each["ruleId"] for each in logged["results"]] == ["check/durable_state", "check/invalid"]
    assert [rule["id"] for rule in logged["tool"]["driver"]["rules"]] == ["check/durable_state", "check/invalid"]
    place = logged["results"][0]["locations"][0]["physicalLocation"]
    path = BAD.relative_to(ROOT).as_posix()
    assert place == {"artifactLocation": {"uri": path}, "region": {"startLine": results[1]["line"]}}
    first, second = done.stderr.splitlines()
    assert first.startswith(f"::error file={path},line={results[1]['line']},title=violated%3A durable_state::")
    assert second.startswith("::error file=absent,line=1,title=invalid::")


@pytest.mark.parametrize("subject", ["docs/examples/my-raft.yaml", "docs/examples/databases.py:model"])
def test_a_violated_scenario_is_shown_at_its_file(subject: str) -> None:
    evidence = [{"file": "/tmp/way.ndjson", "line": None, "what": "1. a: begin"}]
    details = {"counterexample": "/tmp/way.ndjson", "evidence": evidence}
    assert locate_finding(present(Result(subject, "exploration", Verdict.VIOLATED, details=details))) == (
        subject.partition(":")[0],
        1,
    )
    assert locate_finding(present(Result("raft-crash", "exploration", Verdict.VIOLATED, details=details))) == (
        "/tmp/way.ndjson",
        1,
    )


def test_annotations_escape_what_would_end_them(capsys: pytest.CaptureFixture[str]) -> None:
    annotate(present(Result("a,b:c.ndjson", "check", Verdict.VIOLATED, "p", "100%\n::error::x")))
    assert capsys.readouterr().err == "::error file=a%2Cb%3Ac.ndjson,line=1,title=violated%3A p::100%25%0A::error::x\n"


# ---- JUnit XML


def junit(path: Path) -> ElementTree.Element:
    return ElementTree.fromstring(path.read_bytes())


def test_junit_tells_what_the_verdicts_are(tmp_path: Path) -> None:
    out = tmp_path / "junit.xml"
    done = run("check", GOOD, BAD, "absent", "--junit", out, "--json")
    assert [json.loads(line)["verdict"] for line in done.stdout.splitlines()] == ["holds", "violated", "invalid"]
    suite = junit(out)
    assert [suite.get(name) for name in ("tests", "failures", "errors")] == ["3", "1", "1"]
    good, bad, absent = suite
    assert (good.get("classname"), good.get("name")) == ("kubeproof.check", str(GOOD))
    assert [each.tag for each in good] == ["system-out"]
    assert (bad[0].tag, bad[0].get("type")) == ("failure", "violated")
    assert (absent[0].tag, absent[0].get("type")) == ("error", "invalid")
    assert "durable_state" in str(bad[0].get("message"))
    assert str(bad[0].text).startswith("VIOLATED")


def test_junit_calls_what_is_unknown_an_error(tmp_path: Path) -> None:
    out = tmp_path / "junit.xml"
    assert run("check", GOOD, "--time-limit", "0", "--junit", out).returncode == 2
    assert junit(out)[0][0].get("type") == "unknown"


def test_junit_of_a_wrong_call_leaves_the_old_file(tmp_path: Path) -> None:
    out = tmp_path / "junit.xml"
    out.write_text("old")
    assert run("explore", "--junit", out).returncode == 3
    assert out.read_text() == "old"


@pytest.mark.parametrize(
    "text", ["\x00\x07\x1b[31m", "]]><x a='\"'>&amp;", "\ud800\ufffe\uffff\x85\u2028", "é\n\t<", "\U0001f600"]
)
@pytest.mark.parametrize(("kind", "field"), [("interaction", "diff"), ("simulation", "run")])
def test_junit_escapes_what_means_no_good(text: str, kind: str, field: str) -> None:
    file = BytesIO()
    evidence = [{"file": text, "line": 1, "what": text}]
    result = Result(text, kind, Verdict.VIOLATED, text, text, details={"evidence": evidence, field: text})
    Report(as_json=True, files=((write_junit, file),)).end([present(result)])
    case = ElementTree.fromstring(file.getvalue())[0]
    assert case.get("name") == make_printable(text)
    assert len(case) == 1


def test_every_engine_writes_junit(tmp_path: Path) -> None:
    for command in (["explore", "register"], ["replay", str(GOOD)], ["bugs", "nonsense"], ["interaction", "absent"]):
        out = tmp_path / f"{command[0]}.xml"
        run(*command, "--junit", out)
        assert junit(out).get("tests") == "1"


def test_names_and_files_are_completed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("_KUBEPROOF_COMPLETE", "bash_complete")
    for words, expected in (
        ("explore two-ph", "plain,two-phase-commit"),
        ("bugs raft-vote-g", "plain,raft-vote-granted-twice"),
        ("check tra", "file,tra"),
        ("check --format etcd-ra", "plain,etcd-raft"),
    ):
        monkeypatch.setenv("COMP_WORDS", f"kubeproof {words}")
        monkeypatch.setenv("COMP_CWORD", str(words.count(" ") + 1))
        assert run().stdout.splitlines() == [expected]


def test_extras_have_the_packages_of_pyproject() -> None:
    found = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["optional-dependencies"]
    assert {extra: {re.split("[<>]", each)[0] for each in packages} for extra, packages in found.items()} == {
        extra: {*packages} for extra, packages in EXTRAS.items()
    }


def test_optional_parts_are_listed() -> None:
    lines = run("doctor").stdout.splitlines()
    assert lines[0].split() == ["PART", "USED", "FOR", "STATE"]
    assert any(line.startswith("[server]") for line in lines)
    assert any(line.startswith("etcd ") for line in lines)


def test_a_file_in_place_of_a_folder_is_named_as_such():
    done = run("check", "traces/good-plain.ndjson", "--junit", "pyproject.toml/junit.xml")
    assert done.returncode == 3
    assert "Not a directory" in done.stderr


@pytest.mark.essential
def test_a_stopped_search_calls_no_hazard_unreachable():
    done = run("explore", "failover", "--set", "workload=replicaset", "fault=pause", "--memory-limit", "1")
    assert done.returncode == 2
    assert "the search has stopped early, and may have more hazards" in done.stdout
    assert "no order of events" not in done.stdout


def test_a_complete_search_is_not_said_to_have_stopped():
    done = run("explore", "failover", "--set", "workload=job", "fault=none", "deletions=0", "--require", "nothing")
    assert done.returncode == 2
    assert "stopped" not in done.stdout
    assert "HAZARD" not in done.stdout

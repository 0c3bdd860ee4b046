"""`check --all`: recorded answers are compared behind the first wrong one; a Run of Raft ends there."""

import json
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from tests.conformance.systems.raft.trace.samples import BAD

pytestmark = pytest.mark.fast


ANSWERS = [
    {"meta": {"server": "3.6.14", "operations": 4}},
    # The check would end at a write with another revision, since the stores then differ.
    *[{"i": at, "op": "Range", "req": {"key": "a"}, "resp": {"header": {"revision": 1}}} for at in range(4)],
]


def checked(*arguments: object) -> dict[str, Any]:
    done = CliRunner().invoke(cli, ["check", "--json", *map(str, arguments)])
    assert done.stdout, done.exc_info
    result: dict[str, Any] = json.loads(done.stdout)
    return result


@pytest.mark.parametrize(("option", "lines"), [((), [3]), (("--all",), [3, 5])])
def test_recorded_answers(tmp_path: Path, option: tuple[str, ...], lines: list[int]) -> None:
    answers = json.loads(json.dumps(ANSWERS))
    answers[2]["resp"]["header"]["revision"] = answers[4]["resp"]["header"]["revision"] = 9
    path = tmp_path / "answers.ndjson"
    path.write_text("\n".join(map(json.dumps, answers)))
    result = checked(path, *option)
    assert (result["verdict"], result["line"]) == ("violated", 3)
    found = [each["evidence"][0]["line"] for each in result["violations"]]
    assert found == lines


def test_a_run_of_raft() -> None:
    assert len(checked(BAD, "--all")["violations"]) == 1


def test_a_model_of_your_own(tmp_path: Path) -> None:
    history, model = tmp_path / "history.edn", tmp_path / "counter.py"
    entries = [(type_, value) for value in (1, 1) for type_ in (":invoke", ":ok")]
    history.write_text("".join(f"{{:process 0, :type {type_}, :f :add, :value {value}}}\n" for type_, value in entries))
    model.write_text(
        "from kubeproof.conformance.histories import REJECTED, Model\n"
        "class Once(Model):\n"
        "    initial = 0\n"
        "    def step(self, state, request, answer):\n"
        "        return REJECTED if state else request[1]\n"
    )
    assert checked(history)["verdict"] == "invalid"
    assert checked(history, "--model", model)["verdict"] == "violated"
    assert checked(history, "--model", f"{model}:Once")["verdict"] == "violated"
    model.write_text(model.read_text().replace("request[1]", "print(request) or request[9]"))
    assert "counter.py:5: IndexError" in checked(history, "--model", model)["message"]

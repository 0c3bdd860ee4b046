"""Users' text stays text in terminals and in the logs of CI jobs."""

import json
import os
import re
import subprocess
import sys
from xml.etree import ElementTree

import pytest

from kubeproof.conformance.run.text.terminal import escape, escape_standard_streams

pytestmark = pytest.mark.fast


COMMANDS = re.compile(r"^\s*::|##\w*\[|[\x1b\r\x07\x9b\u202e]", re.MULTILINE)
LOUD = [
    "::error::x",
    "a\n \t\u00a0::stop-commands::x",
    "a ##[error]x",
    "a" * 100 + "###vso[task.complete]",
    "\x1b[0Ksection_start:1:x\r\x1b[0K",
    "\x1b]52;c;eA==\x07\x9b2J\u202e",
]


@pytest.mark.parametrize("text", LOUD)
def test_a_command_is_escaped_however_it_is_split(text, capsys):
    assert COMMANDS.search(text)
    assert not COMMANDS.search(escape(text))
    for split in range(len(text)):
        with escape_standard_streams(["trusted"]):
            print(text[:split], text[split:], sep="")
        assert capsys.readouterr().out == escape(text) + "\n"


@pytest.mark.parametrize("text", LOUD)
def test_json_keeps_its_value(text):
    assert json.loads(escape(json.dumps(text, ensure_ascii=False))) == text


def test_ordinary_and_trusted_text_stays(capsys):
    text = "## Title\n\tlistens on [::1]:80, é \x1b[32mHOLDS\x1b[0m\n"
    with escape_standard_streams(["\x1b[32mHOLDS\x1b[0m"]):
        print(text, end="")
    assert capsys.readouterr().out == text


@pytest.mark.long
def test_only_annotations_are_commands(tmp_path):
    name = "::warning::a\n::error::##[group]\x1b[2J"
    (tmp_path / "fail.sh").write_text("printf '::add-mask::x ##[error] \\033[2J' >&2; exit 1")
    (tmp_path / "kubeproof.toml").write_text(f'check = [{json.dumps(name)}]\nmanifests = [{{command = "sh fail.sh"}}]')
    command = [sys.executable, "-m", "kubeproof", "verify", "--junit", "out.xml"]
    variables = os.environ | {"GITHUB_ACTIONS": "true"}
    done = subprocess.run(command, cwd=tmp_path, env=variables, capture_output=True, text=True, check=False)
    others, annotations = re.subn(r"^::error file=", "", done.stdout + done.stderr, flags=re.MULTILINE)
    assert (done.returncode, annotations, COMMANDS.findall(others)) == (3, 2, [])
    assert "add-mask" in done.stdout
    assert len(ElementTree.parse(tmp_path / "out.xml").findall("testcase/error")) == 2

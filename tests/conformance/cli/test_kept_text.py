"""`init` and `--update-accepted` keep what the user has written, and a full disk leaves no fragment."""

import resource
import tomllib
from functools import partial
from random import Random

import pytest

from kubeproof.conformance.cli.init import EXAMPLES
from kubeproof.conformance.commands.accepted_text import HEADING, update_text
from tests.commands import run

TRACE = '{"format":"kubernetes-answers","version":1,"of":"api"}\n{"i":0,"method":"GET","path":"/api/v1/nodes/a","code":500}\n'
BEFORE = """\
# Ours.

# Ticket 1.
'b' = 'a # in a text'  # until May
"d" = '''two
lines ['''  # ticket 2
absent = [  # not yet
  "x", "y",  # ticket 3
  # Ticket 4.
  "z"
]  # end
# The last line."""
AFTER = """\
# Ours.

# Ticket 1.
'b' = 'a # in a text'  # until May
# No longer accepted: d = "two\\nlines ["
# ticket 2
absent = [
    # not yet
    "y",  # ticket 3
    # Ticket 4.
    "z",
    "w",
]  # end
# The last line.
c = "new"
"""


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_an_update_keeps_comments_and_line_ends(newline):
    before = "\ufeff" + BEFORE.replace("\n", newline)
    assert update_text(before, {}, (), {"absent": ["z", "y", "x"]}) == before + newline
    after = update_text(before, {"c": "new"}, {"d"}, {"absent": ["w", "y", "z"]})
    assert after == "\ufeff" + AFTER.replace("\n", newline)


def test_the_comments_of_a_removed_list_stay():
    assert update_text(BEFORE, {}, {"absent"}, {}).endswith("# not yet\n# ticket 3\n# Ticket 4.\n# end\n# The last line.\n")


def test_the_reason_and_the_comment_of_a_removed_entry_stay():
    updated = update_text('a = "x" ## Ticket 5.\nb = "y" #6\n', {}, {"a", "b"}, {})
    assert updated == '# No longer accepted: a = "x"\n## Ticket 5.\n# No longer accepted: b = "y"\n#6\n'


def test_updates_give_valid_toml_without_the_removed_entries():
    random = Random(1)
    names = ["a", 'b "#"', "c ]", "d\\", "e\x7f\x1b", "é\n"]
    text = ""
    for _ in range(100):
        reasons = {name: name for name in random.sample(names, random.randrange(5))}
        lists = {"absent": sorted(random.sample(names, random.randrange(5)))}
        present = tomllib.loads(text).keys() - lists.keys()
        text = update_text(text, {key: key for key in reasons.keys() - present}, present - reasons.keys(), lists)
        written = tomllib.loads(text)
        written["absent"].sort()
        assert written == reasons | lists
        assert "\n\n" not in text
        assert text.startswith(f"{HEADING}\n")


def test_the_command_adds_a_difference_to_the_users_text(tmp_path):
    (tmp_path / "a.ndjson").write_text(TRACE)
    before = b'# Ticket 12.\r\n"other: kept" = "known"\r\n'
    (tmp_path / "accepted.toml").write_bytes(before)
    assert run(["check", "a.ndjson", "--accepted", "accepted.toml", "--update-accepted"], tmp_path).returncode == 1
    after = (tmp_path / "accepted.toml").read_bytes()
    assert after.startswith(before + b'"same_answers: ')
    assert after.count(b"\n") == after.count(b"\r\n")


def test_init_appends_with_the_line_ends_of_the_file(tmp_path):
    before = b'[project]\r\nname = "shop"  # ours'
    (tmp_path / "pyproject.toml").write_bytes(before)
    (tmp_path / "traces").mkdir()
    (tmp_path / "traces" / "a.ndjson").write_text(TRACE)
    assert run(["init"], tmp_path).returncode == 0
    assert (tmp_path / "pyproject.toml").read_bytes() == before + b'\r\n\r\n[tool.kubeproof]\r\ncheck = ["traces/*.ndjson"]\r\n'


def test_a_failed_copy_of_the_examples_leaves_no_fragment(tmp_path):
    limit = partial(resource.setrlimit, resource.RLIMIT_FSIZE, (1000, 1000))
    failed = run(["init", "--examples"], tmp_path, patches=[limit])
    assert (failed.returncode, "cannot write" in failed.stderr) == (3, True)
    done = run(["init", "--examples"], tmp_path)
    assert (done.returncode, "your version" in done.stdout) == (0, False)
    assert (tmp_path / "examples" / "chart.yaml").read_bytes() == (EXAMPLES / "chart.yaml").read_bytes()

"""What `check` prints about logs can be read without the manual."""

import gzip
import json
import re
from pathlib import Path

import pytest

from kubeproof.conformance.cli.init import EXAMPLES
from kubeproof.conformance.systems.kubernetes.logs.facts.content import shorten_value
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Deviation, Difference
from kubeproof.conformance.systems.kubernetes.write_validation.wording import describe_deviation
from tests.commands import run

ROLLOUT = Path(__file__).parents[5] / "traces/specifications/audit/rollout.log.gz"


@pytest.fixture
def tell(tmp_path):
    def check(exit_code, text, *flags):
        (tmp_path / "log").write_text(text)
        done = run(["check", "log", "--jobs", "1", *flags], tmp_path)
        assert done.returncode == exit_code, done.stdout + done.stderr
        return done.stdout + done.stderr

    return check


def watch_pod(*nodes):
    lines = []
    for version, node in enumerate(nodes, 7):
        metadata = {"name": "web", "namespace": "shop", "uid": "u1", "resourceVersion": str(version)}
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"nodeName": node}, "status": {}}
        lines.append(json.dumps({"type": "MODIFIED" if lines else "ADDED", "object": pod}) + "\n")
    return "".join(lines)


def test_holds_says_how_far_it_reaches(screen, tell):
    text = tell(0, watch_pod("a", "a"))
    assert text.splitlines()[2].startswith("extent: 2 events, 5 properties checked, ")
    screen(text.splitlines()[0], match="2 versions of pod shop/web")
    screen(text, match="checked: ")


def test_an_accepted_write_is_not_called_rejected(screen, tell):
    text = tell(1, watch_pod("a", "b"), "-v")
    assert "rejected by" not in text
    assert "no violation" not in text
    assert "0 assumptions" not in text
    assert "`kubeproof help scheduling.bind.not_bound`" in text
    screen(text, match="not allow")


def test_one_log_of_a_candidate_says_which_others_to_add(screen, tell):
    text = tell(2, (EXAMPLES / "failover/kcm-1.log").read_text())
    assert "--merge" in text
    screen(text.partition("\n\n")[0])


def test_logs_that_were_checked_together_are_not_told_to_merge(screen, tmp_path):
    (tmp_path / "kcm-1.log").write_text((EXAMPLES / "failover/kcm-1.log").read_text())
    text = run(["check", ".", "--jobs", "1"], tmp_path).stdout
    assert "--merge" not in text
    screen(text, match="fix:")


def test_a_misspelt_requirement_is_not_blamed_on_the_logs(tell):
    text = tell(2, watch_pod("a", "a"), "--require", "bind_onec")
    assert "fix:  correct --require\n" in text
    assert "audit policy" not in text


def test_a_single_write_has_one_reason_and_no_script(screen, tell):
    lines = gzip.decompress(ROLLOUT.read_bytes()).decode().splitlines()
    text = tell(2, next(line for line in lines if "replicaset-controller" in json.loads(line)["user"]["username"]))
    assert text.count("could not be checked") <= 1
    assert "`kubeproof help checking-kubernetes.md#add-a-snapshot`" in text
    assert "bash" not in text
    assert text.count("--audit-policy") == 1
    screen(text.partition("\n\n")[0])


def test_events_about_pods_are_not_taken_for_pods(screen, tell):
    metadata = {"name": "web.1", "namespace": "shop", "uid": "u1", "resourceVersion": "7"}
    event = {"apiVersion": "v1", "kind": "Event", "metadata": metadata, "involvedObject": {"kind": "Pod", "name": "web"}}
    text = tell(3, json.dumps({"apiVersion": "v1", "items": [event], "kind": "List"}, indent=4))
    assert "looks like" not in text
    screen(text, match="^INVALID")


def test_a_line_that_is_quoted_in_part_says_so(screen, tell):
    screen(tell(3, "words " * 20), match="^INVALID .*starts with 'words ")


@pytest.mark.parametrize(("logged", "reference"), [(4, None), (None, 4)])
def test_an_absent_field_is_no_value(screen, logged, reference):
    request = "POST /api/v1/namespaces/shop/pods"
    fields = dict.fromkeys(Deviation._fields) | {"controller": "job-controller", "request": request, "reference": request}
    deviation = Deviation(**fields | {"differences": [Difference(("spec", "priority"), logged, reference)]})
    sentence = describe_deviation(deviation)
    assert "None" not in sentence
    assert ("spec.priority 4" in sentence) == bool(logged)
    screen(sentence)


def test_a_folder_without_logs_says_how_to_find_out_why(screen, tmp_path):
    (tmp_path / "notes.txt").write_text("no log")
    done = run(["check", ".", "--jobs", "1"], tmp_path)
    assert done.returncode == 3
    screen(done.stdout, match="^INVALID")


def test_the_reason_precedes_a_long_list_of_ids(tell):
    text = tell(1, watch_pod("a", "b"), "-v")
    assert re.search(r"unchecked properties:\n(.*\n)* +\d+ properties: the logs have no write", text)
    assert text.index("[bind_once]") < text.index("unchecked properties:") < text.index("--audit-policy")


def test_a_shortened_string_keeps_its_closing_quote():
    assert [shorten_value(text, 4) for text in ('"abcdef"', '"ab"', "[1,2,3]")] == ['"abc..."', '"ab"', "[1,2..."]

"""A command that lacks an option, a property, a hazard or a failure names one that has it, and that one takes it."""

import re
import shlex
import shutil

import pytest

from kubeproof.conformance.cli import manual
from kubeproof.conformance.cli.wrong_ids import COMMAND_LINES, SECTIONS
from kubeproof.conformance.manifests.model.events import EVENTS
from kubeproof.conformance.run.settings.failures import PLANNED_EVENTS, find_failure
from tests.commands import ROOT, run

PLANE = "zones: {a: {control-plane: 3, workers: 2}}\nfailures: [machine_loss]\nrequire: {api-writes: 5m}\n"
ONE_POD = """apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: "web:1"}]}}
"""
SMALL = "--set fault=crash --no-suggestions --jobs 1"
UNKEPT = """--always 'few=objects("volumeattachments").size() < 2'"""


@pytest.fixture(scope="module")
def say(tmp_path_factory):
    folder = tmp_path_factory.mktemp("wrong")
    (folder / "plane.yaml").write_text(PLANE)
    (folder / "one.yaml").write_text(ONE_POD)
    for path in (
        "conformance/cli/examples/chart.yaml",
        "docs/examples/audit.log.gz",
        "conformance/cli/examples/expiry/expiry.py",
    ):
        shutil.copy(ROOT / path, folder)

    def say(line):
        done = run(shlex.split(line), folder)
        return done.returncode, done.stdout + done.stderr

    return say


@pytest.mark.parametrize(
    ("wrong", "offer", "values"),
    [
        (
            "failover plane.yaml --seeds 0 --require no_lost_pod",
            "failover FILE --search --require no_lost_pod",
            f"plane.yaml {SMALL}",
        ),
        (
            f"failover plane.yaml --search {SMALL} --require api-writes",
            "failover FILE --require api-writes",
            "plane.yaml --seeds 0",
        ),
        ("failover --lease 60s --require api-writes", "failover FILE --require api-writes", "plane.yaml --seeds 0"),
        ("failover plane.yaml --seeds 0 --require one_leader", "failover --lease DURATION --require one_leader", "60s"),
        ("failover plane.yaml --search --forbid long_outage", "failover FILE --forbid long_outage", "plane.yaml --seeds 0"),
        ("manifests chart.yaml --forbid more_pods", "failover FILE --search --forbid more_pods", f"plane.yaml {SMALL}"),
        ("manifests chart.yaml --event rollout --require bind_once", "check LOG --require bind_once", "audit.log.gz"),
        ("check audit.log.gz --require drain_ends", "manifests FILE --require drain_ends", "chart.yaml --event drain"),
        ("explore sweep --forbid drain_ends", "manifests FILE --require drain_ends", "chart.yaml --event drain"),
        ("explore sweep --faults drain", "manifests FILE --event drain", "chart.yaml"),
        (
            "manifests one.yaml --event install+crash",
            "explore sweep FILE --workload creation --faults crash",
            "one.yaml --set moments=binding masters=1 --jobs 1",
        ),
        (
            "manifests chart.yaml --event install+node_loss",
            "failover FILE --search --set workload=creation fault=node_loss",
            "chart.yaml --set delays=0 --no-suggestions --jobs 1",
        ),
        ("manifests one.yaml --event install+node_loss", "manifests FILE --event rollout+node_loss", "one.yaml"),
        ("manifests one.yaml --event install+zone_loss", "manifests FILE --event rollout+zone_loss", "one.yaml"),
    ],
)
def test_the_offered_command_gives_a_verdict(say, wrong, offer, values):
    code, text = say(wrong)
    assert code in (2, 3)
    assert f"`kubeproof {offer}`" in text
    code, text = say(re.sub("FILE|LOG|DURATION", values, offer))
    assert code in (0, 1), text


@pytest.mark.parametrize(
    ("wrong", "hint"),
    [
        ("manifests chart.yaml --search", "--search is an option of `kubeproof failover`"),
        ("manifests chart.yaml --event pause+install", "--workload creation --faults pause`"),
        ("manifests chart.yaml --event install+restore", "workload=creation fault=restore`"),
        ("manifests chart.yaml --event install+drain", "no command tries drain while a workload is created"),
        ("manifests chart.yaml --event install+rollout", "`kubeproof manifests FILE --event rollout`"),
        ("manifests chart.yaml --event install+hang", "with `failures: [hang]`"),
        ("manifests chart.yaml --event install+drian", "did you mean drain"),
        ("prove raft-elections", "try `kubeproof explore raft-elections`"),
        ("explore raft", "try `kubeproof prove raft`"),
        ("check expiry.py", "`kubeproof check LOG --spec expiry.py`"),
        ("verify expiry.py", "try `kubeproof prove expiry.py`"),
        ("failover chart.yaml --seeds 0", "`kubeproof failover FILE --search`"),
        ("failover --search --lease 15s", "`kubeproof failover --lease ...`"),
        (f"failover chart.yaml --search {SMALL} {UNKEPT}", "`kubeproof check LOG --always NAME=CEL`"),
        (f"failover plane.yaml --search {SMALL}", "run `kubeproof failover` without --search"),
    ],
)
def test_the_other_command_is_named(say, wrong, hint):
    assert hint in say(wrong)[1]


@pytest.mark.parametrize(
    "line",
    [
        "manifests absent.yaml --forbid no_pre_stop",
        "failover absent.yaml --search --forbid more_pods",
        "check audit.log.gz --require one_active_leader",
        "check audit.log.gz --require no_such_property",
    ],
)
def test_an_id_of_this_command_or_of_none_gets_no_offer(say, line):
    code, text = say(line)
    assert code in (2, 3)
    assert ", try `kubeproof" not in text


def test_the_tables_fit_the_glossary_and_the_events():
    assert SECTIONS.keys() <= COMMAND_LINES.keys()
    assert {name for names in SECTIONS.values() for name in names} <= {entry.section for entry in manual.read_entries()}
    assert {*PLANNED_EVENTS} == {name for name in EVENTS if not find_failure(name)}

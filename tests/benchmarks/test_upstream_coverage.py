"""The accounting of benchmarks/upstream_coverage. Nothing here needs an instrumented program."""

import shutil

import pytest
from click.testing import CliRunner

from benchmarks.upstream_coverage import __main__ as command
from benchmarks.upstream_coverage.counters import Case, Results
from benchmarks.upstream_coverage.plans import NO_WRITE, list_differences, run_probe
from benchmarks.upstream_coverage.probe import load_probes, parse_probe
from benchmarks.upstream_coverage.statements import list_blocks
from benchmarks.upstream_coverage.tables import RUN, Reason, Row, count_statements, find_tables, format_table, read_table
from kubeproof.conformance.conform.versions import read_minor
from tests.sampling import sample

SOURCE = """\
func (c *Controller) sync() error {
	logger.Info("syncing")
	if err := c.list(); err != nil {
		return err
	}
	return c.write()
}
"""
PROFILE = """\
mode: atomic
k8s.io/widgets/sync.go:1.35,3.33 2 4
k8s.io/widgets/sync.go:3.33,5.3 1 0
k8s.io/widgets/sync.go:6.2,6.18 1 4
k8s.io/widgets/metrics/metrics.go:1.1,2.1 9 1
"""
CASE = Case("probe/widget", list, "steps")


@pytest.fixture
def results(tmp_path):
    results = Results(tmp_path / "results")
    results.add(CASE, PROFILE)
    return results


@pytest.fixture
def blocks(tmp_path, results):
    module = tmp_path / "k8s.io" / "widgets@v0.34.3"
    module.mkdir(parents=True)
    (module / "sync.go").write_text(SOURCE)
    return list_blocks("widgets", results.read_blocks([CASE]), tmp_path)


@pytest.mark.parametrize(
    ("lines", "reason", "expected"),
    [
        ("6", Reason.NO_WRITE, {RUN: 2, Reason.NO_WRITE: 1, Reason.NOT_REACHED: 1}),
        ("3", Reason.NO_WRITE, {RUN: 2, Reason.NO_WRITE: 2}),
        ("3", Reason.NOT_MODELLED, {RUN: 2, Reason.NO_WRITE: 1, Reason.NOT_MODELLED: 1}),
        ("*", Reason.NO_WRITE, {Reason.NO_WRITE: 4}),
    ],
)
def test_each_statement_is_counted_once(blocks, lines, reason, expected):
    assert +count_statements(blocks, [Row("sync.go", "Controller.sync", lines, reason)]) == expected


def test_a_table_loses_what_has_run_and_gains_what_has_not(blocks):
    table = format_table(blocks, [Row("sync.go", "Controller.sync", "6", Reason.GATE)])
    assert table.splitlines()[1:] == ["sync.go\tController.sync\t3\tnot reached"]


def test_a_case_with_a_difference_does_not_count(tmp_path, results):
    assert results.measure(CASE._replace(run=lambda: ["a write differs"]), tmp_path) == ["a write differs"]
    assert not any(results.read_blocks([CASE]).values())


def test_a_changed_case_does_not_count(results):
    assert any(results.read_blocks([CASE]).values())
    assert not any(results.read_blocks([CASE._replace(content="other steps")]).values())


@pytest.mark.parametrize(
    ("name", "difference", "outcome"),
    [
        ("probe/attachments/in-tree", "a write differs", "not modelled"),
        ("probe/binder/resizing", "a write differs", "failed"),
        ("probe/binder/resizing", NO_WRITE, "failed"),
        ("generated/job/1", NO_WRITE, "idle"),
        ("generated/job/1", "a write differs", "failed"),
    ],
)
def test_a_run_fails_only_for_what_is_modelled(monkeypatch, tmp_path, name, difference, outcome):
    monkeypatch.setattr(command, "list_cases", lambda: [Case(name, lambda: [difference])])
    result = CliRunner().invoke(command.main, ["run", str(tmp_path), str(tmp_path)])
    assert (result.output.splitlines()[0], result.exit_code) == (f"{name}: {outcome}", int(outcome == "failed"))


def test_one_command_runs_the_cases_and_prints_the_share(monkeypatch, tmp_path, blocks):
    def measure(results, case, _programs):
        results.add(case, PROFILE)
        return []

    table = tmp_path / "widgets.tsv"
    table.write_text(format_table(blocks, []))
    monkeypatch.setattr(command, "list_cases", lambda: [CASE])
    monkeypatch.setattr(command, "find_tables", lambda: {"widgets": table})
    monkeypatch.setattr(Results, "measure", measure)
    lines = CliRunner().invoke(command.main, ["measure", str(tmp_path), str(tmp_path)]).output.splitlines()
    assert lines[0].endswith("on Kubernetes 1.34.3")
    assert lines[-1].startswith("| all | 4 | 75.0 % |")


def test_whatever_leaves_the_denominator_has_a_note():
    rows = [row for table in find_tables().values() for row in read_table(table)]
    assert rows
    assert [row for row in rows if row.reason in (Reason.NO_WRITE, Reason.GATE) and not row.note] == []


def test_all_probes_are_plans():
    for name, document in load_probes().items():
        assert parse_probe(name, document).plan.replaces


@pytest.mark.long
@pytest.mark.xdist_group("processes")
@pytest.mark.parametrize(
    "name",
    sample(
        [
            "statefulset/huge-ordinal",
            "daemonset/unlabelled-revision",
            "daemonset/placement",
            "job/indexes",
            "job/foreign-pods",
            "deployment/held-namespace",
            "deployment/terminating-namespace",
            "nodes/ipv6-ranges",
            "metrics/no-pods",
        ],
        ["statefulset/huge-ordinal"],
    ),
)
def test_no_rule_accuses_the_release(name):
    if not shutil.which("kube-controller-manager") or read_minor(("kube-controller-manager",)) != 34:
        pytest.skip("needs kube-controller-manager 1.34")
    record = run_probe(parse_probe(name, load_probes()[name]))
    assert [finding.message for finding in record.rule_findings] == []
    assert list_differences(record) == []


@pytest.mark.long
@pytest.mark.xdist_group("processes")
def test_two_pods_of_one_ordinal_leave_the_rules_unchecked():
    if not shutil.which("kube-controller-manager") or read_minor(("kube-controller-manager",)) != 34:
        pytest.skip("needs kube-controller-manager 1.34")
    document = load_probes()["statefulset/twin-ordinals"]
    creation, _, twin = document["steps"]
    twin["create"]["metadata"] |= {"name": "web-01", "finalizers": ["example.com/hold"]}  # Otherwise it would go at once.
    record = run_probe(parse_probe("twins", document | {"steps": [creation, twin]}))
    assert "same ordinal" in record.unchecked_rules["ordinals_are_complete"]

"""The accounting of benchmarks/upstream_coverage. Nothing here needs an instrumented program."""

import os
import shutil

import pytest
from click.testing import CliRunner

from benchmarks.upstream_coverage import __main__ as command
from benchmarks.upstream_coverage.counters import Case, Results
from benchmarks.upstream_coverage.plans import NO_WRITE, list_differences, run_probe
from benchmarks.upstream_coverage.probe import load_probes, parse_probe
from benchmarks.upstream_coverage.programs import INSTRUMENTED, REQUIRED, use_programs
from benchmarks.upstream_coverage.statements import PACKAGES, list_compared_blocks
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive
from kubeproof.conformance.conform.versions import read_minor
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.impl.release import Release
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
CASE = Case("probe/widget", lambda _: [], "steps")


@pytest.fixture
def results(tmp_path):
    results = Results(tmp_path / "results")
    results.add(CASE, PROFILE)
    return results


@pytest.fixture
def programs(tmp_path):
    folder = tmp_path / "programs"
    folder.mkdir()
    for name in {*INSTRUMENTED, *REQUIRED}:
        write_program(folder / name, "1.35.2")
    return folder


@pytest.fixture
def sources(tmp_path, monkeypatch):
    """A module cache with the only measured package. Its only case has the PROFILE."""

    def measure(results, case, release):
        assert release is Release.V1_35
        results.add(case, PROFILE)
        return []

    module = tmp_path / "sources/k8s.io/widgets@v0.35.2"
    module.mkdir(parents=True)
    (module / "sync.go").write_text(SOURCE)
    (tmp_path / "packages.txt").write_text("k8s.io/widgets\n")
    monkeypatch.setattr(command, "PACKAGES", tmp_path / "packages.txt")
    monkeypatch.setattr(command, "list_cases", lambda: [CASE])
    monkeypatch.setattr(Results, "measure", measure)
    return tmp_path / "sources"


def write_program(path, version):
    path.write_text(f"#!/bin/sh\necho Kubernetes v{version}\n")
    path.chmod(0o755)


def invoke(*arguments):
    return CliRunner().invoke(command.main, [*map(str, arguments)], catch_exceptions=False)


def test_a_function_counts_only_in_a_case_that_compares_it(tmp_path, results):
    def list_lines(*patterns):
        blocks = list_compared_blocks("k8s.io/widgets", dict.fromkeys(patterns, results.read_blocks([CASE])), tmp_path)
        return [block.line for block in blocks if block.has_run]

    (tmp_path / "sync.go").write_text(SOURCE)
    assert list_lines("Controller.sync") == []
    assert list_lines("Controller.sync", "Controller.score") == [1, 6]


def test_a_case_with_a_difference_does_not_count(results):
    assert results.measure(CASE._replace(run=lambda _: ["a write differs"]), Release.V1_36) == ["a write differs"]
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
def test_a_run_fails_only_for_what_is_modelled(monkeypatch, tmp_path, programs, name, difference, outcome):
    monkeypatch.setattr(command, "list_cases", lambda: [Case(name, lambda _: [difference])])
    result = invoke("run", programs, tmp_path / "results")
    assert (result.output.splitlines()[1], result.exit_code) == (f"{name}: {outcome}", int(outcome == "failed"))


def test_a_case_that_cannot_be_completed_does_not_end_the_run(monkeypatch, tmp_path, programs):
    def time_out(_):
        raise Inconclusive("no routes")

    monkeypatch.setattr(command, "list_cases", lambda: [Case("cloud/a", time_out), Case("cloud/b", time_out)])
    lines = invoke("run", "--jobs", 1, programs, tmp_path / "results").output.splitlines()
    assert lines[1:5] == ["cloud/a: failed", "    no routes", "cloud/b: failed", "    no routes"]


def test_jobs_share_the_cases_but_keep_a_pair_together(monkeypatch, tmp_path, programs):
    cases = [Case(name, lambda _: [str(os.getpid())]) for name in ("plan/a", "plan/a+errors", "plan/b")]
    monkeypatch.setattr(command, "list_cases", lambda: cases)
    lines = invoke("run", "--jobs", 3, programs, tmp_path / "results").output.splitlines()[1:7]
    processes = dict(zip(lines[::2], lines[1::2], strict=True))
    assert processes["plan/a: failed"] == processes["plan/a+errors: failed"] != processes["plan/b: failed"]


def test_one_command_runs_the_cases_and_prints_the_share(programs, sources):
    lines = invoke("measure", programs, sources).output.splitlines()
    assert lines[0].endswith("on Kubernetes 1.35.2")
    assert lines[-1] == "all\t4\t3\t75.0 %"


def test_two_commands_print_the_same_as_one(tmp_path, programs, sources):
    parts = invoke("run", programs, tmp_path / "results").output + invoke("report", sources, tmp_path / "results").output
    assert parts.splitlines()[1:] == invoke("measure", programs, sources).output.splitlines()[1:]


def test_a_report_shows_the_source_that_has_not_run(tmp_path, programs, sources):
    invoke("run", programs, tmp_path / "results")
    output = invoke("report", "--source", sources, tmp_path / "results").output
    assert "sync.go Controller.sync\n 3 if err := c.list(); err != nil { return err }\nall" in output


def test_a_package_without_counters_prevents_the_sum(programs, sources):
    (sources / "k8s.io/gadgets@v0.35.2").mkdir()
    command.PACKAGES.write_text("k8s.io/gadgets\nk8s.io/widgets\n")
    result = invoke("measure", programs, sources)
    assert result.exit_code == 1
    assert result.output.endswith("There is no sum, because no case that counts has counters for k8s.io/gadgets\n")


def test_missing_sources_are_rejected(programs, sources):
    with pytest.raises(InvalidInput, match=r"contains k8s\.io/widgets@v0\.35\.2"):
        invoke("measure", programs, sources / "k8s.io")


@pytest.mark.parametrize("name", ["go", "etcd", "kube-apiserver"])
def test_a_missing_program_is_named_before_any_case_runs(monkeypatch, programs, name):
    (programs / name).unlink()
    monkeypatch.setenv("PATH", str(programs))
    with pytest.raises(InvalidInput, match=f"{name}: not on the PATH"), use_programs(programs):
        pass


def test_an_api_server_of_another_version_is_rejected(programs):
    write_program(programs / "kube-apiserver", "1.34.3")
    with pytest.raises(InvalidInput, match=r"one version, got .* kube-apiserver 1\.34\.3"), use_programs(programs):
        pass


def test_a_folder_takes_the_counters_of_only_one_version(results):
    results.keep_version("1.36.3")
    with pytest.raises(InvalidInput, match=r"results of 1\.36\.4, got results of 1\.36\.3"):
        results.keep_version("1.36.4")


def test_the_published_figure_is_the_sum_of_the_measured_packages():
    _, *rows, (_, whole, _, share) = (line.split("\t") for line in PACKAGES.with_suffix(".tsv").read_text().splitlines())
    assert [row[0] for row in rows] == PACKAGES.read_text().split()
    assert f"{sum(int(row[1].replace(',', '')) for row in rows):,}" == whole
    assert f"| {share} of {whole} |" in (PACKAGES.parents[1] / "README.md").read_text("utf-8")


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
    record = run_probe(parse_probe(name, load_probes()[name]), Release.V1_34)
    assert [finding.message for finding in record.rule_findings] == []
    assert list_differences(record, Release.V1_34) == []


@pytest.mark.long
@pytest.mark.xdist_group("processes")
def test_two_pods_of_one_ordinal_leave_the_rules_unchecked():
    if not shutil.which("kube-controller-manager") or read_minor(("kube-controller-manager",)) != 34:
        pytest.skip("needs kube-controller-manager 1.34")
    document = load_probes()["statefulset/twin-ordinals"]
    creation, _, twin = document["steps"]
    twin["create"]["metadata"] |= {"name": "web-01", "finalizers": ["example.com/hold"]}  # Otherwise it would go at once.
    record = run_probe(parse_probe("twins", document | {"steps": [creation, twin]}), Release.V1_34)
    assert "same ordinal" in record.unchecked_rules["ordinals_are_complete"]

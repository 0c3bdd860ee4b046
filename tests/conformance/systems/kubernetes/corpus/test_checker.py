"""`kubeproof check` on recordings of cases. The main job checks the shipped ones, which real programs have made."""

import json
from copy import deepcopy
from unittest.mock import Mock

import msgspec
import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.gaps import Limit
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.corpus import reference
from kubeproof.conformance.systems.kubernetes.corpus.case import Bind, Case, Create, Delete, Evict, Patch, Recording, Refuse
from kubeproof.conformance.systems.kubernetes.corpus.checker import CorpusChecker
from kubeproof.conformance.systems.kubernetes.corpus.families import FAMILIES
from kubeproof.conformance.systems.kubernetes.corpus.files import encode_recordings
from kubeproof.conformance.systems.kubernetes.corpus.reference import USUAL_CLOCK, Chance, name_write, play
from kubeproof.conformance.systems.kubernetes.corpus.wording import describe_action, describe_case
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.requests import merge
from kubeproof.impl.control_plane.names import ACCOUNTS
from kubeproof.impl.release import Release

RELEASE = Release.parse("1.34")
POD = {"containers": [{"name": "app", "image": "app:1"}], "restartPolicy": "Never"}
JOB = Create({"kind": "Job", "metadata": {"name": "web"}, "spec": {"template": {"spec": POD}}})
ENDED = {"name": "app", "image": "app", "imageID": "", "ready": False, "restartCount": 0}
ENDED["state"] = {"terminated": {"exitCode": 1, "finishedAt": "{step 1}"}}
FAILURE = Patch("Pod", "web-~1", {"status": {"phase": "Failed", "containerStatuses": [ENDED]}}, "status")
CASE = Case("job-1", "job", [[JOB], [FAILURE], []])


@pytest.fixture(scope="module")
def recorded():
    """The lines of a run that has another namespace and other random names than the checker's."""
    clock = [*USUAL_CLOCK[:3]]
    observations = [*play(CASE, RELEASE, Chance(7), clock, "z017")]
    recording = Recording(CASE.name, CASE.family, CASE.steps, "z017", clock, observations)
    return [json.loads(line) for line in encode_recordings([recording], "v1.34.3").splitlines()]


def check(tmp_path, recorded, edit):
    lines = deepcopy(recorded)
    edit(lines[1])
    path = tmp_path / "case.jsonl"
    path.write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    return check_file(str(path), None, Limits())


def test_a_failed_pod_is_replaced_after_its_backoff(recorded):
    first, second, third = recorded[1]["observations"]
    assert first["events"] == ["Job Normal SuccessfulCreate"]
    assert (second["created"], second["last_writes"]["Pod"]) == ({"Pod": 1}, 10)
    assert second["changes"]["Job/web"]["status"]["failed"] == 1
    assert third == {}


def test_another_run_of_a_case_holds(tmp_path, recorded):
    assert check(tmp_path, recorded, lambda _: None).verdict is Verdict.HOLDS


def in_second_step(edit):
    return lambda recording: edit(recording["observations"][1])


@pytest.mark.parametrize(
    ("edit", "words"),
    [
        (lambda seen: seen["changes"]["Job/web"]["status"].update(failed=2), "Job/web status.failed: the recording has 2, but"),
        (lambda seen: seen["changes"]["Job/web"]["status"].update(failed=True), "Job/web status.failed: the recording has true"),
        (lambda seen: seen["changes"].pop("Job/web"), "Job/web status.failed: the recording has nothing, but"),
        (lambda seen: seen["changes"].pop("Pod/web-~2"), "Pod/web-~2: the recording has nothing, but"),
        (lambda seen: seen.update(answers=[409]), "action 1 answer: the recording has 409, but"),
        (lambda seen: seen["created"].update(Pod=2), "Pod (new objects): the recording has 2, but"),
        (lambda seen: seen.update(events=["Job Normal Completed"]), "Event Job Normal Completed: the recording has one, but"),
        (lambda seen: seen["last_writes"].update(Pod=1), "Pod (second of the last write): the recording has 1"),
        (lambda seen: seen.pop("last_writes"), "Job (second of the last write): the recording has nothing"),
    ],
)
def test_a_difference_names_its_case_its_step_and_both_values(tmp_path, recorded, edit, words):
    result = check(tmp_path, recorded, in_second_step(edit))
    assert result.verdict is Verdict.VIOLATED
    assert f"case job-1: step 1: {words}" in result.message


def test_a_busy_machine_may_delay_a_write(tmp_path, recorded):
    assert check(tmp_path, recorded, in_second_step(lambda seen: seen["last_writes"].update(Pod=14))).verdict is Verdict.HOLDS


def test_a_case_without_objects_is_no_pass(tmp_path, recorded):
    result = check(tmp_path, recorded, lambda recording: recording.update(steps=[[], [], []], observations=[{}, {}, {}]))
    assert result.verdict is not Verdict.HOLDS
    assert "no case with an object" in result.message


def test_a_limit_is_checked_before_each_case(recorded):
    checker = CorpusChecker(RELEASE, Mock(check=Mock(side_effect=TimeoutError)))
    with pytest.raises(TimeoutError):
        checker.take(2, msgspec.convert(recorded[1], Recording))


def act_in_second_step(**action):
    return lambda recording: recording["steps"][1].__setitem__(0, action)


def test_a_reference_that_spins_differs(tmp_path, recorded, monkeypatch):
    def start_spinning(run):
        while True:
            run.serve(merge("/apis/batch/v1/namespaces/z017/jobs/web/status", {"status": {"ready": 0}}))

    monkeypatch.setattr(reference.ReferenceRun, "_start_components", start_spinning)
    result = check(tmp_path, recorded, lambda _: None)
    assert result.verdict is Verdict.VIOLATED
    assert "the recording has an end, but kubeproof's model of Kubernetes has no end" in result.message


@pytest.mark.parametrize(("failed", "verdict"), [(1, Verdict.UNKNOWN), (2, Verdict.VIOLATED)])
def test_a_case_with_too_many_writes_is_unknown_and_hides_no_other(tmp_path, recorded, monkeypatch, failed, verdict):
    monkeypatch.setattr(reference, "WRITES_MAX", 20)
    header, large, other = deepcopy(recorded[0]), deepcopy(recorded[1]), deepcopy(recorded[1])
    large["steps"][0][0]["object"]["spec"]["parallelism"] = reference.WRITES_MAX + 1
    other["observations"][1]["changes"]["Job/web"]["status"]["failed"] = failed
    result = check(tmp_path, [header, large, other], lambda _: None)
    assert result.verdict is verdict
    [gap] = result.gaps
    assert gap.reason.startswith("line 2: case job-1: step 0 is too large to compare: the components send CREATE.pods more")
    assert gap.limit is Limit.SIZE


@pytest.mark.parametrize(
    ("edit", "words"),
    [
        (lambda recording: recording.update(family="jobs"), "family: expected one of job, cronjob"),
        (lambda recording: recording.update(steps=[]), "steps: expected 1 to 9 steps"),
        (lambda recording: recording["steps"][0][0]["object"].pop("kind"), "expected objects of the kinds Job, Pod"),
        (lambda recording: recording["steps"][1][0].update(name="../a"), "steps[1][0].name: expected the name of an object"),
        (lambda recording: recording["observations"].pop(), "observations: expected one for each step"),
        (lambda recording: recording["clock"].reverse(), "clock: expected the times of each step"),
        (lambda recording: recording["clock"][2].update(end=3e9), "clock: expected the times of each step"),
        (lambda recording: recording.update(namespace="name"), "namespace: expected zzns, or a z and 3 to 15 digits"),
        (lambda recording: recording.update(name="two\nlines"), "name: expected only letters, digits"),
        (lambda recording: recording["steps"][1][0].update(name=".."), "name"),
        (lambda recording: recording["steps"][1][0].update(name="a; reboot"), "name"),
        (act_in_second_step(do="refuse", what="create pods"), "steps[1][0].what: expected CREATE, UPDATE or DELETE and"),
        (in_second_step(lambda seen: seen.update(event=["Job Normal Completed"])), "unknown field `event`"),
        (lambda recording: recording["clock"][0].update(recovered=2e9), "unknown field `recovered`"),
        (act_in_second_step(do="delete", kind="Job", name="web", options={"path": 1}), "options: expected only"),
        (in_second_step(lambda seen: seen["changes"].update(web={})), "changes: expected keys that begin with Job/, Pod/"),
    ],
)
def test_an_invalid_recording_gets_one_line(tmp_path, recorded, edit, words):
    result = check(tmp_path, recorded, edit)
    assert result.verdict is Verdict.INVALID
    assert words in result.message


@pytest.mark.parametrize(("lasts", "pods"), [(False, [1, 0, 0, 0, 0, 0]), (True, [0, 0, 0, 0, 0, 1])])
def test_a_refusal_ends_after_seconds_or_when_the_components_stop(lasts, pods):
    case = Case("job-2", "job", [[JOB, Refuse("CREATE.pods", lasts)], [], [], [], [], []])
    observations = [*play(case, RELEASE)]
    assert "Job Warning FailedCreate" in observations[0].events
    assert [observation.created.get("Pod", 0) for observation in observations] == pods


@pytest.mark.parametrize(
    ("method", "path", "name"),
    [
        ("POST", "/api/v1/namespaces/a/pods", "CREATE.pods"),
        ("POST", "/api/v1/namespaces/a/pods/b/binding", "CREATE.pods.binding"),
        ("PUT", "/apis/batch/v1/namespaces/a/jobs/status/status", "UPDATE.jobs.status"),
        ("PATCH", "/api/v1/nodes/status", "UPDATE.nodes"),
        ("PUT", "/api/v1/namespaces/a/finalize", "UPDATE.namespaces.finalize"),
    ],
)
def test_a_write_is_named_as_admission_sees_it(method, path, name):
    assert name_write(Request(method, path)) == name


def test_each_controller_has_a_family():
    assert {name for family in FAMILIES.values() for name in family.controllers} >= ACCOUNTS.keys() - {
        "persistentvolume-attach-detach-controller"
    }


def test_a_printed_command_quotes_the_words_of_a_file():
    action = Delete("Job", "web --all", {"propagationPolicy": "x; y"})
    assert describe_action(action) == "kubectl delete job 'web --all' --wait=false '--cascade=x; y'"


def test_a_case_prints_as_the_steps_of_a_user():
    actions = [
        Bind("Pod", "a", "zzns-n1"),
        Evict("Pod", "a"),
        Refuse("UPDATE.jobs.status"),
        Patch("Job", "web", {"spec": {"suspend": True}}),
        Delete("Job", "web", {"propagationPolicy": "Orphan"}),
    ]
    assert [*describe_case(Case("job-3", "job", [[Create({"kind": "Job", "metadata": {"name": "web"}})], actions]))] == [
        "Step 0:",
        """  kubectl create -f - <<< '{"apiVersion":"batch/v1","kind":"Job","metadata":{"name":"web"}}'""",
        "  Start job-controller, ttl-after-finished-controller.",
        "  Wait 16 seconds.",
        "Step 1:",
        "  Bind the pod a to the node zzns-n1.",
        "  Evict the pod a.",
        "  Forbid the components to update jobs/status, for 4 seconds.",
        """  kubectl patch job web --type merge -p '{"spec":{"suspend":true}}'""",
        "  kubectl delete job web --wait=false --cascade=orphan",
        "  Wait 16 seconds.",
    ]

"""The oracles on histories that are written by hand: what differs by itself raises no alarm, and masks hide nothing else."""

import base64
import hashlib
import json
import time
from collections.abc import Callable, Iterable
from random import Random
from typing import Any
from uuid import UUID

import pytest

from kubeproof.conformance.operators.effects import Effect, identify, read_signature
from kubeproof.conformance.operators.groups import describe_write, format_diff
from kubeproof.conformance.operators.harness.inputs import Fault, OperatorTest, Step
from kubeproof.conformance.operators.harness.record import OPERATOR, USER, Denied, Ending, Key, Record, RecordedWrite
from kubeproof.conformance.operators.oracles import Oracles
from kubeproof.conformance.operators.reference import Reference
from kubeproof.conformance.operators.states import Normaliser, RandomNames

pytestmark = pytest.mark.fast

DOWN = Fault("down", 1)
DEADLINE = "2031-05-06T07:08:09Z"


class History:
    """The writes of one run, whose uids, names and times depend on a seed."""

    def __init__(self, seed: int) -> None:
        self.random = Random(seed)
        self.writes: list[RecordedWrite] = []
        self.objects: dict[Key, Any] = {}
        self.states: list[Any] = [{}]

    def word(self, length: int = 12) -> str:
        return "".join(self.random.choices("bcdfghjklmnpqrstvwxz2456789", k=length))

    def now(self) -> str:
        return f"2030-01-01T00:{self.random.randrange(60):02}:{self.random.randrange(60):02}Z"

    def put(self, kind: str, name: str, metadata: Any = None, actor: str = OPERATOR, replica: int = 1, **fields: Any) -> Any:
        """Create or update an object. A name that ends with a hyphen is a `generateName`."""
        metadata = metadata or {}
        if name.endswith("-"):
            metadata = {"generateName": name, **metadata}
            name += self.word(5)
        key = Key(f"{kind.lower()}s", "default", name)
        old = self.objects.get(key)
        uid = old["metadata"]["uid"] if old else str(UUID(int=self.random.getrandbits(128)))
        own = {"name": key.name, "namespace": "default", "uid": uid, "creationTimestamp": self.now()}
        own["resourceVersion"] = str(self.random.randrange(1000))
        self.objects[key] = new = {"apiVersion": "v1", "kind": kind, "metadata": own | metadata, **fields}
        write = RecordedWrite(len(self.states), actor, "update", key, old, new, replica if actor == OPERATOR else 0)
        is_by_former_leader = any(0 < write.replica < earlier.replica for earlier in self.writes)
        self.writes.append(write._replace(is_by_former_leader=is_by_former_leader))
        return new

    def secret(self, name: str, **data: str) -> None:
        self.put("Secret", name, data={key: base64.b64encode(text.encode()).decode() for key, text in data.items()})

    def delete(self, value: Any, *, hits_newer_uid: bool = False) -> None:
        key = Key(f"{value['kind'].lower()}s", "default", value["metadata"]["name"])
        self.writes.append(
            RecordedWrite(len(self.states), OPERATOR, "delete", key, self.objects.pop(key), None, 1, None, hits_newer_uid)
        )

    def end_step(self, *, is_skipped: bool = False) -> None:
        self.states.append(None if is_skipped else {**self.objects})

    def record(self, *faults: Fault) -> Record:
        self.end_step()
        ending = Ending("completed", len(self.states) - 1)
        return Record(OperatorTest(faults), ending, (*self.states,), (*self.writes,), reached=(0,) * len(faults))


Story = Callable[[History, bool], object]
"""Writes a history: that of a test with a fault if the flag is set, and otherwise that of a fault-free run."""


def recorded(story: Story, seed: int, *faults: Fault) -> Record:
    history = History(seed)
    story(history, bool(faults))
    return history.record(*faults)


def oracles_of(story: Story, verbs: Iterable[Any] = ("create",)) -> Oracles:
    steps = [Step(verb, {"kind": "Shop", "metadata": {"name": "a"}, "spec": {"until": DEADLINE}}) for verb in verbs]
    return Oracles(steps, Reference.learn(json.dumps(steps), [recorded(story, seed) for seed in range(6)], 5))


def findings(story: Story) -> list[Effect]:
    """What is found in a test, which must be the same for all seeds."""
    oracles = oracles_of(story)
    found = [oracles.check(recorded(story, seed, DOWN), {})[0] for seed in range(10, 30)]
    assert len({tuple(identify(each) for each in of_seed) for of_seed in found}) == 1
    return found[0]


def list_messages(story: Story) -> list[str]:
    return [effect.message for effect in findings(story)]


def test_a_controllers_object_counts_alike_whether_the_operator_touches_it_or_not() -> None:
    def story(touches_in_test: bool) -> Story:
        def write(it: History, is_test: bool) -> None:
            it.put("Claim", "a", actor="statefulset-controller")
            it.put("Claim", "a", actor=OPERATOR if is_test == touches_in_test else "expander")

        return write

    assert findings(story(True)) == findings(story(False)) == []


def owned_by(owner: Any) -> Any:
    return {"ownerReferences": [{"kind": owner["kind"], "name": owner["metadata"]["name"], "uid": owner["metadata"]["uid"]}]}


def everything_that_varies(it: History, is_test: bool) -> None:
    shop = it.put("Shop", "a", actor=USER)
    pods = [
        it.put("Pod", "a-", owned_by(shop), status={"podIPs": [{"ip": f"10.0.{n}.{it.random.randrange(99)}"}]}) for n in (1, 2)
    ]
    ports = [{"name": name, "nodePort": it.random.randrange(30000, 32000)} for name in ("a", "b")]
    it.put("Service", "a", spec={"ports": ports[::-1] if is_test else ports})
    password = it.word()
    job = f"job-{it.word(6)}"
    it.put("Job", job, {"labels": {f"run-{it.word()}": "x", "app": "a"}})
    it.secret("a", password=password, key="\n".join(it.word(20) for _ in range(it.random.randrange(3, 9))))
    delay_s = 9 if is_test else 0
    it.put("ConfigMap", "a", data={"conf": f"size=2\nurl=db://a:{password}@db\n", "at": str(int(time.time()) + delay_s)})
    members = [f"{pod['metadata']['name']}={pod['status']['podIPs'][0]['ip']}" for pod in it.random.sample(pods, 2)]
    status = {"members": members, "job": job, "took": it.random.random(), "id": str(UUID(int=it.random.getrandbits(128)))}
    generation = 4 if is_test else 3
    it.put("Shop", "a", {"generation": generation}, status=status | {"observedGeneration": generation, "since": it.now()})


@pytest.mark.parametrize(("workload", "kind"), [("Deployment", "ReplicaSet"), ("StatefulSet", "ControllerRevision")])
@pytest.mark.parametrize("is_restarted", [True, False])
def test_the_hash_of_a_template_with_a_timestamp(workload: str, kind: str, is_restarted: bool) -> None:
    """The fault-free runs start within one second, and so have the same hashes."""

    def story(it: History, is_test: bool) -> None:
        owner = owned_by(it.put(workload, "a"))
        old, new = (it.word(10), it.word(10)) if is_test else ("57b946b67f", "6d4cf56db6")
        for number, each in enumerate((old, new), 1):
            own = {"labels": {"hash": each}, "annotations": {"deployment.kubernetes.io/revision": str(number)}}
            it.put(kind, f"a-{each}", owner | own, actor="controller", spec={"replicas": number - 1})
        running = old if is_test and not is_restarted else new
        it.put("Pod", f"a-{running}-", {"labels": {"hash": running}}, actor="controller")

    if is_restarted:
        assert findings(story) == []
    else:
        [message] = list_messages(story)
        assert "metadata.labels.hash of pod a-*-* is * (outdated), not *" in message


MISSED_ROLLOUT = "after step 2, Deployment a was last rolled out or restarted in step 1, not in step 2"


@pytest.mark.parametrize(
    ("steps", "span", "expected"),
    [((1, 2), 1, []), ((2,), 1, []), ((1, 2, 3), 1, []), ((1,), 1, [MISSED_ROLLOUT]), ((1,), 2, [])],
)
def test_a_restart_that_only_a_timestamp_shows(steps: tuple[int, ...], span: int, expected: list[str]) -> None:
    def story(it: History, is_test: bool) -> None:
        for step in (1, 2, 3):
            if step in (steps if is_test else (1, 2)):
                template = {"metadata": {"annotations": {"restartedAt": f"2030-01-0{step}{it.now()[10:]}"}}}
                it.put("Deployment", "a", spec={"template": template})
                it.writes[-1] = it.writes[-1]._replace(key=Key("deployments.apps", "default", "a"))
            if step < 3:
                it.end_step(is_skipped=is_test and step == 1)

    found, _ = oracles_of(story, ["patch"] * 3).check(recorded(story, 9, Fault("down", 1, span=span)), {})
    assert [each.message for each in found[:1]] == expected


def two_steps(story: Story, fault: Fault = DOWN) -> list[str]:
    """The effects in a test of a story with two steps."""
    return [each.message for each in oracles_of(story, ["patch"] * 2).check(recorded(story, 9, fault), {})[0]]


@pytest.mark.parametrize("key", ["config-resource-version", "config-revision", "resourceVersion"])
@pytest.mark.parametrize(
    ("fault", "expected"),
    [(DOWN, [MISSED_ROLLOUT]), (Fault("next-step", 1, span=2), [MISSED_ROLLOUT]), (Fault("hold", 1, span=2), [])],
    ids=["one step", "next step", "joined steps"],
)
def test_a_missing_rollout_is_counted_whatever_its_annotation(key: str, fault: Fault, expected: list[str]) -> None:
    def story(it: History, is_test: bool) -> None:
        for step in (1,) if is_test else (1, 2):
            it.put("Deployment", "a", spec={"template": {"metadata": {"annotations": {key: str(it.random.random())}}}})
            it.writes[-1] = it.writes[-1]._replace(key=Key("deployments.apps", "default", "a"))
            if step == 1:
                it.end_step(is_skipped=is_test and fault.span > 1)

    assert two_steps(story, fault) == expected


@pytest.mark.parametrize(
    ("is_missed", "expected"), [(True, ["after step 2, pod a-* is not rolled out or restarted in step 2"]), (False, [])]
)
def test_a_missing_restart_of_a_pod_is_counted(is_missed: bool, expected: list[str]) -> None:
    def story(it: History, is_test: bool) -> None:
        pod = it.put("Pod", "a-", actor="controller")
        it.end_step()
        if not (is_test and is_missed):
            it.delete(pod)
            it.put("Pod", "a-", actor="controller")

    assert two_steps(story) == expected


@pytest.mark.parametrize(
    ("rotates", "rotates_in_test", "expected"),
    [
        (True, False, ["after step 2, data.password of Secret a is the value of the previous step, not a new value"]),
        (True, True, []),
        (False, False, []),
    ],
)
def test_a_masked_value_must_change_when_it_does_without_a_fault(
    rotates: bool, rotates_in_test: bool, expected: list[str]
) -> None:
    def story(it: History, is_test: bool) -> None:
        it.secret("a", password=it.word())
        it.end_step()
        if rotates_in_test if is_test else rotates:
            it.secret("a", password=it.word())

    assert two_steps(story) == expected


@pytest.mark.parametrize(
    ("kind", "part", "key", "is_found"),
    [
        ("Pod", "spec", "initContainers", True),
        ("Pod", "spec", "envFrom", True),
        ("Ingress", "spec", "rules", True),
        ("Role", "spec", "rules", False),
        ("Pod", "spec", "volumes", False),
        ("Shop", "status", "rules", False),
    ],
)
@pytest.mark.parametrize("field", ["name", "host"])
def test_the_order_of_a_list_counts_where_it_matters(kind: str, part: str, key: str, is_found: bool, field: str) -> None:
    def story(it: History, is_test: bool) -> None:
        it.put(kind, "a", **{part: {key: [{field: each} for each in ("ba" if is_test else "ab")]}})

    if is_found:
        [message] = list_messages(story)
        assert f"{part}.{key}[order] of " in message
    else:
        assert findings(story) == []


@pytest.mark.parametrize(("value", "is_found"), [("$(A)", True), ("$$(A)", False), ("$(C)", False), ("A", False)])
def test_the_order_of_variables_counts_only_for_references(value: str, is_found: bool) -> None:
    def story(it: History, is_test: bool) -> None:
        variables = [{"name": "A", "value": "1"}, {"name": "B", "value": value}]
        it.put("Pod", "a", spec={"containers": [{"name": "a", "env": variables[::-1] if is_test else variables}]})

    if is_found:
        [message] = list_messages(story)
        assert message.endswith("none, not resolved references: B to A")
    else:
        assert findings(story) == []


def test_an_order_that_varies_without_a_fault_is_masked() -> None:
    def story(it: History, _: bool) -> None:
        it.put("Pod", "a", spec={"containers": [{"name": each} for each in it.random.sample("abc", 3)]})

    assert findings(story) == []
    assert oracles_of(story).reference.describe_masks() == ["pod a: spec.containers[order]"]


def test_an_order_is_no_part_of_the_id_of_another_effect() -> None:
    def story(it: History, is_test: bool) -> None:
        it.put("Pod", "a", spec={"env": [{"name": each} for each in ("ab" if is_test else "abc")]})

    assert [read_signature(each) for each in findings(story)] == [{"pod a spec.env[c].name None"}]


def test_a_version_that_is_the_same_in_all_runs_is_compared() -> None:
    def story(it: History, is_test: bool) -> None:
        it.put("Shop", "a", {"annotations": {"resource-version": "v1" if is_test else "v2"}})

    assert [each.property for each in findings(story)] == ["same_state"]


@pytest.mark.parametrize(("version", "is_found"), [("apps/v1", False), ("example.com/v1", True)])
@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet", "DaemonSet"])
def test_collisions_are_the_matter_of_built_in_controllers(kind: str, version: str, is_found: bool) -> None:
    def story(it: History, is_test: bool) -> None:
        it.put(kind, "a", apiVersion=version, status={"collisionCount": 1} if is_test else {})

    assert bool(findings(story)) == is_found


@pytest.mark.parametrize(("form", "is_time"), [("%Y%m%d%H%M%S", True), ("%Y%m%d-%H%M", True), ("20200101%H%M%S", False)])
def test_a_time_of_today_in_a_name(form: str, is_time: bool) -> None:
    name = f"backup-{time.strftime(form)}"
    found = Normaliser(RandomNames()).normalise_short_name({"kind": "Job", "metadata": {"name": name}})
    assert found == ("backup-<time>" if is_time else name)


def test_what_varies_by_itself_is_masked_and_named() -> None:
    assert findings(everything_that_varies) == []
    assert oracles_of(everything_that_varies).reference.describe_masks() == [
        "names of the kind Job that match job-*",
        "ConfigMap a: data.conf",
        "Job job-*: random keys of metadata.labels",
        "Secret a: data.key",
        "Secret a: data.password",
        "Shop a: status.id",
        "Shop a: status.took",
    ]


def wrong_beside_a_random_word(it: History, is_test: bool) -> None:
    it.put("ConfigMap", "a", data={"conf": f"token={it.word()},size={3 if is_test else 2}"})


def wrong_between_random_lines(it: History, is_test: bool) -> None:
    first, second = ("-".join(it.word(4) for _ in range(it.random.randrange(1, 4))) for _ in range(2))
    it.put("ConfigMap", "a", data={"conf": f"user: {first}\nsize: {3 if is_test else 2}\ntoken: {second}\n"})


def random_value_is_empty(it: History, is_test: bool) -> None:
    it.secret("a", password="" if is_test else it.word())


def random_value_is_absent(it: History, is_test: bool) -> None:
    it.put("Shop", "a", status={} if is_test else {"id": it.word()})


def copy_disagrees(it: History, is_test: bool) -> None:
    it.secret("a", password=(password := it.word()))
    it.secret("b", url=f"db://a:{it.word() if is_test else password}@db")


def checksum_disagrees(it: History, is_test: bool) -> None:
    it.secret("a", password=(password := it.word()))
    hashed = f"{password}x" if is_test else password
    it.put("Pod", "a", {"annotations": {"checksum": hashlib.sha256(hashed.encode()).hexdigest()}})


def owner_is_a_predecessor(it: History, is_test: bool) -> None:
    it.delete(old := it.put("Shop", "a"))
    new = it.put("Shop", "a")
    it.put("ConfigMap", "a", data={"owner": (old if is_test else new)["metadata"]["uid"]})


def names_a_deleted_pod(it: History, is_test: bool) -> None:
    it.delete(old := it.put("Pod", "a-"))
    new = it.put("Pod", "a-")
    it.put("Shop", "a", status={"primary": (old if is_test else new)["metadata"]["name"]})


def one_more_random_name(it: History, is_test: bool) -> None:
    for _ in range(2 if is_test else 1):
        it.put("Job", f"job-{it.word(6)}")


def a_third_word(it: History, is_test: bool) -> None:
    it.put("Shop", "a", status={"phase": "Failed" if is_test else it.random.choice(["Ready", "Updating"])})


def status_is_stale(it: History, is_test: bool) -> None:
    it.put("Shop", "a", {"generation": 2}, status={"observedGeneration": 1 if is_test else 2})


def time_of_the_user_is_lost(it: History, is_test: bool) -> None:
    it.put("Job", "a", spec={"until": it.now() if is_test else DEADLINE})


def arguments_are_swapped(it: History, is_test: bool) -> None:
    it.put("Pod", "a", spec={"containers": [{"name": "cp", "args": ["to", "from"] if is_test else ["from", "to"]}]})


def object_of_the_setup_is_changed(it: History, is_test: bool) -> None:
    it.put("ConfigMap", "a", data={"k": "v"})
    it.writes.clear()
    it.put("ConfigMap", "a", data={"k": "w" if is_test else "v"})


@pytest.mark.parametrize(
    ("story", "effect"),
    [
        (wrong_beside_a_random_word, "data.conf of ConfigMap a is token="),
        (wrong_between_random_lines, "data.conf of ConfigMap a "),
        (random_value_is_empty, 'data.password of Secret a is "", not <hidden'),
        (random_value_is_absent, "status.id of Shop a is absent"),
        (copy_disagrees, "data.url of Secret b disagrees with data.password of Secret a"),
        (checksum_disagrees, "metadata.annotations.checksum of pod a disagrees with data.password of Secret a"),
        (owner_is_a_predecessor, "data.owner of ConfigMap a is <uid of Shop a> (deleted), not <uid of Shop a>"),
        (names_a_deleted_pod, "status.primary of Shop a is a-* (deleted), not a-*"),
        (one_more_random_name, "there are 2 of Job job-*, not 1"),
        (a_third_word, "status.phase of Shop a is Failed"),
        (status_is_stale, "status.observedGeneration of Shop a is <earlier generation>"),
        (time_of_the_user_is_lost, f"spec.until of Job a is <time>, not {DEADLINE}"),
        (arguments_are_swapped, "spec.containers[cp].args of pod a is "),
        (object_of_the_setup_is_changed, "data.k of ConfigMap a of the setup is w, but should be unchanged"),
    ],
)
def test_no_mask_hides_a_real_difference(story: Story, effect: str) -> None:
    [finding] = findings(story)
    assert finding.property == "same_state"
    assert finding.message.startswith(f"after step 1, {effect}")


def test_a_missing_object_is_never_masked() -> None:
    def story(it: History, is_test: bool) -> None:
        if not is_test:
            it.put("ConfigMap", "a")

    runs = [recorded(story, 0), recorded(story, 1), recorded(lambda it, _: story(it, True), 2)]
    oracles = Oracles([], Reference.learn("", runs, 5))
    assert [each.message for each in oracles.check(runs[2], {})[0]] == ["after step 1, ConfigMap a is missing"]


def test_messages_and_counters_are_notes() -> None:
    def story(it: History, is_test: bool) -> None:
        condition = {"type": "Ready", "status": "True", "message": "recovered" if is_test else "created"}
        it.put("Shop", "a", status={"conditions": [condition], "retries": 2 if is_test else 0})

    assert oracles_of(story).check(recorded(story, 9, DOWN), {}) == (
        [],
        [
            f"status.{field} of Shop a differs after a fault, which counts as harmless"
            for field in ("conditions[Ready].message", "retries")
        ],
    )


def replaced(it: History, is_test: bool) -> None:
    if is_test:
        it.delete(it.put("Pod", "a"))
    it.put("Pod", "a")


def regenerated(it: History, is_test: bool) -> None:
    for _ in range(2 if is_test else 1):
        it.secret("a", password=it.word())


def successor_deleted(it: History, is_test: bool) -> None:
    it.delete(it.put("Pod", "a"), hits_newer_uid=is_test)


def deleted_twice(it: History, is_test: bool) -> None:
    it.put("Pod", "a")
    it.writes.clear()
    it.delete(it.put("Pod", "a"))
    if is_test:
        it.writes.append(it.writes[-1])


@pytest.mark.parametrize(
    ("story", "property_"),
    [
        (replaced, "no_extra_creation"),
        (regenerated, "no_value_regenerated"),
        (successor_deleted, "no_newer_uid_deleted"),
        (deleted_twice, "no_extra_deletion"),
    ],
)
def test_harm_that_the_state_does_not_show(story: Story, property_: str) -> None:
    assert [each.property for each in findings(story)] == [property_]


def created_for_a_deleted_owner(it: History, is_test: bool) -> None:
    it.delete(shop := it.put("Shop", "a"))
    if is_test:
        it.delete(it.put("Pod", "a", owned_by(shop)))


def created_by_a_former_leader(it: History, is_test: bool) -> None:
    it.put("Shop", "a", replica=2 if is_test else 1)
    if is_test:
        it.delete(it.put("Pod", "a"))


def rotated_anyway(it: History, is_test: bool) -> None:
    for _ in range(3 if is_test else 2):
        it.secret("a", password=it.word())


def attached_to_another_node(it: History, is_test: bool) -> None:
    if is_test:
        it.delete(it.put("VolumeAttachment", "a", actor="attachdetach-controller"))
    it.put("VolumeAttachment", "b", actor="attachdetach-controller")


@pytest.mark.parametrize(
    "story", [created_for_a_deleted_owner, created_by_a_former_leader, rotated_anyway, attached_to_another_node]
)
def test_what_no_operator_can_avoid_or_it_always_does(story: Story) -> None:
    assert findings(story) == []


@pytest.mark.parametrize(
    ("verbs", "is_found"), [(("create", "patch"), True), (("patch",) * 2, False), (("create", "delete"), False)]
)
def test_only_the_remainder_of_an_unobserved_step_may_be_missing(verbs: tuple[str, str], is_found: bool) -> None:
    def story(it: History, is_test: bool) -> None:
        if not is_test:
            it.put("PersistentVolumeClaim", "a")
        it.end_step(is_skipped=is_test)

    found, notes = oracles_of(story, verbs).check(recorded(story, 9, DOWN._replace(span=2)), {})
    assert (bool(found), bool(notes)) == (is_found, not is_found)


def test_a_denied_request_belongs_to_the_simplest_test_that_has_it() -> None:
    usual = Denied("list", "apps", "deployments", "")
    recovering = Denied("update", "apps", "deployments/scale", "default")
    run = History(0).record()._replace(denied=(usual, Denied("create", "", "events", "default")))
    oracles = Oracles([], Reference.learn("", [run], 5))
    assert [each.message for each in oracles.check(run, {})[0]] == ["RBAC denies the operator to list deployments.apps"]
    test = History(1).record(DOWN)._replace(denied=(usual, recovering))
    assert [each.message for each in oracles.check(test, {})[0]] == ["RBAC denies the operator to update deployments.apps/scale"]


def test_copies_in_several_namespaces_are_one_effect() -> None:
    def story(lost: str) -> Story:
        def copies(it: History, is_test: bool) -> None:
            for namespace in "xy":
                value = it.put("ConfigMap", namespace, data={"k": "Old" if is_test and namespace in lost else "New"})
                value["metadata"] |= {"name": "settings", "namespace": namespace}

        return copies

    assert len({identify(findings(story(lost))[0]) for lost in ("x", "y", "xy")}) == 1


def test_ids_are_stored_in_plans_and_never_change() -> None:
    assert [identify(findings(story)[0]) for story in (one_more_random_name, a_third_word, replaced)] == [
        "same_state-563676",
        "same_state-22e27e",
        "no_extra_creation-90ae64",
    ]


def test_the_zone_that_a_pod_gets_from_its_node_is_not_compared() -> None:
    def fields(kind: str, label: str, selected: str) -> object:
        zone = "topology.kubernetes.io/zone"
        value = History(1).put(kind, "a", {"labels": {zone: label}}, spec={"nodeSelector": {zone: selected}})
        return Normaliser(RandomNames()).flatten(value)

    assert fields("Pod", "a", "a") == fields("Pod", "b", "a") != fields("Pod", "a", "b")
    assert fields("Service", "a", "a") != fields("Service", "b", "a")


def test_a_wrong_status_is_a_finding_of_its_own_behind_a_missing_object() -> None:
    def story(it: History, is_test: bool) -> None:
        it.put("Shop", "a", status={"phase": "Failed" if is_test else "Ready"})
        if not is_test:
            it.put("ConfigMap", "a")

    [missing] = findings(story)
    [status] = oracles_of(story).find_hidden_status(missing)
    assert status.message == "after step 1, status.phase of Shop a is Failed, not Ready"
    assert not oracles_of(story).find_hidden_status(status)


def test_confidential_values_are_compared_but_hidden() -> None:
    def story(it: History, is_test: bool) -> None:
        for password in ("CANARY0", "CANARY1" if is_test else "CANARY2"):
            container = {"name": "a", "args": [password], "env": [{"name": "PASSWORD", "value": password}]}
            annotations = {"kubectl.kubernetes.io/last-applied-configuration": password}
            it.put("Pod", "a", {"annotations": annotations}, spec={"containers": [container]})

    [finding] = findings(story)
    record = recorded(story, 0)
    text = "\n".join([finding.message, *format_diff(finding.evidence), describe_write(record.writes[-1], record).text])
    assert "CANARY" not in text
    assert "+   spec.containers[a].env[PASSWORD].value: <hidden, different>" in text
    assert "last-applied-configuration: <hidden 1> -> <hidden 2>" in text


def test_a_deployment_may_be_deleted_during_its_rollout() -> None:
    def write(it: History, is_test: bool) -> None:
        owner = it.put("Deployment", "a", spec={})
        for name, replicas in (("old", 1), ("new", 1), ("old", 1 if is_test else 0)):
            it.put("ReplicaSet", name, owned_by(owner), actor="deployment-controller", spec={"replicas": replicas})
        it.delete(owner)
        for value in [*it.objects.values()]:
            it.delete(value)
            it.writes[-1] = it.writes[-1]._replace(actor="generic-garbage-collector", replica=0)

    assert findings(write) == []


@pytest.mark.parametrize(("chain", "count"), [(2, 0), (1, 1)])
def test_a_later_certificate_may_have_other_dates_but_no_shorter_chain(chain: int, count: int) -> None:
    def write(it: History, is_test: bool) -> None:
        dates = "LATER" if is_test else "EARLY"
        bodies = [f"{it.word()}\n{dates}\n{it.word()}\n" for _ in range(chain if is_test else 2)]
        it.secret("a", crt="".join(f"-----BEGIN CERTIFICATE-----\n{body}-----END CERTIFICATE-----\n" for body in bodies))

    assert len(findings(write)) == count


def test_an_accepted_effect_hides_no_subtler_one_of_another_object() -> None:
    def story(it: History, is_test: bool) -> None:
        it.put("ConfigMap", "a", data={"k": "Old" if is_test else "New"})
        it.put("Pod", "b", spec={"containers": [{"name": name} for name in ("yx" if is_test else "xy")]})

    [known] = findings(story)
    oracles = oracles_of(story)._replace(accepted=frozenset({identify(known)}))
    found, _ = oracles.check(recorded(story, 9, DOWN), {})
    assert [[key.name for key in finding.objects] for finding in found] == [["a"], ["b"]]

"""An allocator may give out its values in another order, but must not repeat, lose, change or mix them up."""

import json

import pytest

from kubeproof.conformance.operators.allocations import ADVICE_ON_CHILDREN, find_allocated, list_omissions
from kubeproof.conformance.operators.effects import list_differences
from kubeproof.conformance.operators.harness.inputs import Fault, Step
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.operators.oracles import Oracles
from kubeproof.conformance.operators.reference import Reference
from tests.conformance.operators.test_oracles import History, owned_by

pytestmark = pytest.mark.fast

NOTE = "the objects of the kind Tenant get the same values of status.slot in another order"


def in_status(it, name, value):
    return it.put("Tenant", name, status={"slot": value})


def with_copy(it, name, value):
    """A pair of values puts another one into the copy."""
    slot, copy = value if isinstance(value, tuple) else (value, value)
    it.put("ConfigMap", f"{name}-config", owned_by(in_status(it, name, slot)), data={"text": f"vlan={copy}", "replicas": "1"})


def with_address(it, name, value):
    it.put("ConfigMap", f"{name}-config", owned_by(in_status(it, name, value)), data={"url": f"{name}.shop:{value}"})


def with_size(it, name, value):
    it.put("ConfigMap", f"{name}-config", owned_by(in_status(it, name, value)), data={"size": {"red": "1", "blue": "2"}[name]})


def with_reservation(it, name, value):
    it.put("ConfigMap", f"slot-{value}", owned_by(in_status(it, name, value)))


def in_children(it, name, ports):
    owner = owned_by(it.put("Tenant", name))
    for child, port in zip(("http", "metrics", "peer", "raft"), ports, strict=False):
        it.put("ConfigMap", f"{name}-{child}", owner, data={"port": port})


def in_strays(it, name, ports):
    """Neither their names nor any owners show whose children they are."""
    it.put("Tenant", name)
    for child, port in zip(("http", "metrics"), ports, strict=True):
        it.put("ConfigMap", f"{name[::-1]}-{child}", data={"port": port})


def with_table(entry):
    def assign(it, name, value):
        in_status(it, name, value)
        table = it.objects.get(Key("configmaps", "default", "table"), {}).get("data", {})
        it.put("ConfigMap", "table", data=table | entry(name, str(value)))

    return assign


def record(assign, steps, seed, *faults):
    """Each step has its assignments, with None for a deletion. An empty step is joined with the next one."""
    it = History(seed)
    for number, assignments in enumerate(steps, 1):
        for name, value in assignments:
            if value is not None:
                assign(it, name, value)
                continue
            tenant = it.objects[Key("tenants", "default", name)]
            for other in [*it.objects.values()]:
                if other is tenant or owned_by(tenant).items() <= other["metadata"].items():
                    it.delete(other)
        if number < len(steps):
            it.end_step(is_skipped=not assignments)
    return it.record(*faults)


def run_oracles(usual, tested, assign=in_status, sizes=(1, 1), others=(), alone=None):
    """Without red, blue gets the value `alone`. By default that is the one of red, as from an allocator."""
    steps = [
        Step("create", {"kind": "Tenant", "metadata": {"name": name}, "spec": {"size": size}})
        for name, size in zip(("red", "blue", "green"), sizes, strict=False)
    ]
    samples = [record(assign, run, seed) for seed, run in enumerate([usual, *others] * 3)]
    reference = Reference.learn(json.dumps(steps), samples, 5)
    first = next(value for assignments in usual for _, value in assignments)
    control = record(assign, [[], [("blue", alone or first)]], 8)
    oracles = Oracles(steps, reference._replace(allocated=frozenset(find_allocated(reference, steps, control))))
    return oracles.check(record(assign, tested, 9, Fault("down", 1, span=2)), {})


def check(*arguments, **options):
    findings, notes = run_oracles(*arguments, **options)
    return [finding.message for finding in findings], notes


USUAL = [[("red", 1)], [("blue", 2)]]
SWAPPED = [[], [("blue", 1), ("red", 2)]]
REUSE = [[("red", None)], [("green", 1)]]


@pytest.mark.parametrize(
    "assign",
    [
        in_status,
        with_copy,
        with_address,
        with_size,
        with_reservation,
        with_table(lambda name, slot: {name: slot}),
        with_table(lambda name, slot: {slot: name}),
    ],
    ids=["status", "copy", "address", "equal size", "reservation", "by name", "by value"],
)
def test_another_order_is_only_noted(assign):
    findings, notes = check([*USUAL, [("red", None)]], [*SWAPPED, [("red", None)]], assign)
    assert (findings, len(notes)) == ([], 1)
    assert notes[0].endswith("in another order")


@pytest.mark.parametrize(
    ("usual", "tested"),
    [
        ([*USUAL, *REUSE], [*SWAPPED, [("red", None)], [("green", 2)]]),
        ([*USUAL, [("blue", None)], *REUSE], [*SWAPPED, [("blue", None)], *REUSE]),
        ([*USUAL, [("green", 3)]], [[], [], [("red", 2), ("blue", 3), ("green", 1)]]),
        ([[("red", "10.0.0.1")], [("blue", "10.0.0.2")]], [[], [("red", "10.0.0.2"), ("blue", "10.0.0.1")]]),
    ],
    ids=["the freed value", "all are free again", "a cycle", "addresses"],
)
def test_later_allocations_follow_from_that_order(usual, tested):
    assert check(usual, tested) == ([], [NOTE])


@pytest.mark.parametrize(
    ("usual", "tested", "effect"),
    [
        (USUAL, [[], [("blue", 1), ("red", 1)]], "after step 2, status.slot of Tenant blue is 1, not 2"),
        (USUAL, [[], [("blue", 1), ("red", 3)]], "status.slot of Tenant red is 3, not 1"),
        (USUAL, [[("red", 1)], [("blue", 1), ("red", 2)]], "status.slot of Tenant red is 2, not 1"),
        (USUAL, [[], [("red", 1), ("blue", 1), ("red", 2)]], "status.slot of Tenant red is 2, not 1"),
        (
            [*USUAL, [("green", 3)]],
            [*SWAPPED, [("red", 1), ("blue", 2), ("green", 3)]],
            "step 3, status.slot of Tenant blue is 2",
        ),
        ([*USUAL, *REUSE], [*SWAPPED, *REUSE], "after step 4, status.slot of Tenant green is 1, not 2"),
        ([*USUAL, *REUSE], [*SWAPPED, [("red", None)], [("green", 3)]], "status.slot of Tenant green is 3, not 2"),
        ([*USUAL, [("red", 2), ("blue", 1)]], [*USUAL, [("red", 1)]], "after step 3"),
        ([[("red", "Ready")], [("blue", "Failed")]], [[], [("red", "Failed"), ("blue", "Ready")]], "is Ready, not Failed"),
        (USUAL, [[], [("red", 7), ("blue", 1), ("red", 2)]], "status.slot of Tenant red is 2, not 1"),
    ],
    ids=[
        "duplicate",
        "lost",
        "changed",
        "changed in a step",
        "changed back",
        "later duplicate",
        "lost later",
        "missed",
        "phases",
        "changed from a third value",
    ],
)
def test_anything_else_is_a_violation(usual, tested, effect):
    [finding], _ = check(usual, tested)
    assert effect in finding


@pytest.mark.parametrize(
    ("red", "blue", "alone"),
    [(1, 2, 2), ("512Mi", "1024Mi", "1024Mi"), ("red.shop", "blue.shop", "blue.shop"), (33, 67, 100)],
    ids=["size", "computed", "name", "share"],
)
def test_values_that_are_not_allocated_must_not_be_mixed_up(red, blue, alone):
    usual = [[("red", red)], [("blue", blue)]]
    [finding], notes = check(usual, [[], [("blue", red), ("red", blue)]], sizes=(1, 2), alone=alone)
    assert (f"Tenant red is {blue}, not {red}" in finding, notes) == (True, [])


PAIRS = [[("red", (80, 81))], [("blue", (82, 83))]]


@pytest.mark.parametrize("assign", [in_children, in_strays])
@pytest.mark.parametrize(("red", "blue"), [((82, 83), (80, 81)), ((80, 82), (81, 83)), ((81, 82), (80, 83))])
def test_children_of_several_objects_may_be_served_in_another_order(red, blue, assign):
    findings, notes = check(PAIRS, [[], [("red", red), ("blue", blue)]], assign)
    assert (findings, len(notes)) == ([], 1)


@pytest.mark.parametrize("alone", [(80, 81), (82, 83)], ids=["allocated", "fixed"])
@pytest.mark.parametrize(
    ("ports", "advice"),
    [([(81, 80)], ADVICE_ON_CHILDREN), ([(80, 80)], ""), ([(81, 84)], ""), ([(80, 81), (81, 80)], "")],
    ids=["order", "duplicate", "lost", "changed"],
)
def test_an_exchange_among_the_children_of_one_object_fails_with_advice(ports, advice, alone):
    tested = [[], [*(("red", pair) for pair in ports), ("blue", (82, 83))]]
    [finding], notes = run_oracles(PAIRS, tested, in_children, alone=alone)
    assert (finding.advice, notes) == (advice, [])


@pytest.mark.parametrize("assign", [in_children, in_strays])
@pytest.mark.parametrize(
    ("red", "blue"), [((83, 82), (80, 81)), ((83, 82), (81, 80)), ((82, 80), (81, 83)), ((80, 81), (83, 82))]
)
def test_another_order_of_the_objects_hides_no_exchange_among_children(red, blue, assign):
    [finding], notes = run_oracles(PAIRS, [[], [("red", red), ("blue", blue)]], assign)
    assert (finding.advice, notes) == (ADVICE_ON_CHILDREN, [])


@pytest.mark.parametrize(
    ("usual", "tested", "right"),
    [
        ([*PAIRS, [("green", (84, 85))]], [[], [("red", (82, 83)), ("blue", (80, 81))]], (84, 85)),
        (
            [*PAIRS, [("red", None), ("blue", None)], [("green", (80, 81, 82, 83))]],
            [[], [("red", (82, 83)), ("blue", (80, 81))], [("red", None), ("blue", None)]],
            (80, 81, 82, 83),
        ),
        (
            [[("red", (80,))], [("blue", (81,))], [("red", None), ("blue", None)], [("green", (80, 81))]],
            [[], [("red", (81,)), ("blue", (80,))], [("red", None), ("blue", None)]],
            (80, 81),
        ),
        (
            [[("red", (8, 9))], [("blue", (10,))], [("green", (11, 12, 13))]],
            [[], [], [("blue", (8,)), ("red", (12, 13))]],
            (9, 10, 11),
        ),
        (
            [[("red", ("kiwi", "fig"))], [("blue", ("date", "plum"))], [("green", ("lime", "pear"))]],
            [[], [], [("blue", ("date", "plum")), ("red", ("lime", "pear"))]],
            ("kiwi", "fig"),
        ),
    ],
    ids=["a later step", "freed values", "freed in reverse", "unequal numbers", "values without an order"],
)
def test_children_keep_their_order_whichever_values_they_get(usual, tested, right):
    def list_advice(ports):
        steps = [*tested, []][: len(usual)]
        findings, _ = run_oracles(usual, [*steps[:-1], [*steps[-1], ("green", ports)]], in_children, sizes=(1, 1, 1))
        return [finding.advice for finding in findings]

    assert (list_advice(right), list_advice(right[::-1])) == ([], [ADVICE_ON_CHILDREN])


def test_allocated_values_may_equal_those_of_the_plan():
    assert check(USUAL, SWAPPED, sizes=(1, 2)) == ([], [NOTE])


@pytest.mark.parametrize(("tested", "names"), [(SWAPPED, ["red"]), ([[], [("red", 1), ("blue", 1)]], [])], ids=["order", "twice"])
def test_only_an_exchange_asks_for_a_control_run(tested, names):
    steps = [Step("create", {"kind": "Tenant", "metadata": {"name": name}}) for name in ("red", "blue")]
    reference = Reference.learn(json.dumps(steps), [record(in_status, USUAL, seed) for seed in range(3)], 5)
    [finding], _ = Oracles(steps, reference).check(record(in_status, tested, 9, Fault("down", 1, span=2)), {})
    assert list_omissions(reference, steps, 2, list_differences(finding)) == names


@pytest.mark.parametrize(("later", "count"), [([], 0), ([("red", 2), ("blue", 1)], 1)], ids=["kept", "changed"])
def test_an_order_that_varies_without_a_fault_masks_no_change(later, count):
    start, green = [[], [("red", 1), ("blue", 2)]], ("green", 3)
    findings, _ = check([*start, [green]], [*start, [*later, green]], others=[[*SWAPPED, [green]]])
    assert len(findings) == count


def test_a_copy_must_follow_its_value():
    [finding], notes = check(USUAL, [[], [("blue", (1, 2)), ("red", (2, 1))]], with_copy)
    assert ("Tenant red is 2, not 1" in finding, notes) == (True, [])


@pytest.mark.parametrize(("red", "blue", "count"), [(2, 1, 0), (1, 1, 1), (1, 3, 1)], ids=["order", "duplicate", "lost"])
def test_an_order_that_varies_without_a_fault_masks_no_duplicate(red, blue, count):
    findings, _ = check([[], [("red", 1), ("blue", 2)]], [[], [("red", red), ("blue", blue)]], others=[SWAPPED])
    assert len(findings) == count

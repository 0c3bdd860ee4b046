"""A counterexample needs a second process only if no similar one does without, and then its story says so."""

import random

import pytest

from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.processes import list_clashes
from kubeproof.models.typed_store.replay import History, Move
from kubeproof.models.typed_store.search.deepening import Search
from kubeproof.models.typed_store.simplification import simplify
from kubeproof.models.typed_store.story import tell_run
from kubeproof.models.typed_store.verification import GLANCE, Verification
from tests.models.typed_store.test_random_designs import WRITES, draw_design
from tests.models.typed_store.variants import load
from tests.sampling import sample

HEAD = """from kubeproof.spec import Design, Name
design = Design("tasks")
Task = design.kind("Task", users=["create"])
Task.field("open", bool, users=["update"])
Task.field("started", bool)
Task.field("ended", bool)
"""
NEVER_ENDED = """
@design.invariant
def never_ended(task: Task):
    return ~task.ended
"""
CLOSED_TASK = """
@design.controller
def start(do):
    do.update(do.get(Task, open=True), started=True)

@design.controller
def end(do):
    task = do.get(Task, started=True)
    do.missing(Task, open=True)
    do.update(task, ended=True)
"""
OLDER_CACHE = """
@design.controller
def start(do):
    do.update(do.get(Task), started=True)

@design.controller
def confirm(do):
    do.update(do.get(Task, started=True), open=True)

@design.controller
def end(do):
    do.patch(do.get(Task, started=False), ended=True)

@design.on_update
def ends_early(old: Task, new: Task):
    return (old.started & old.open & ~old.ended) >> ~new.ended
"""
LOCK = """
@design.controller
def work(do):
    task = do.patch(do.get(Task), started=True)
    do.patch(task, started=False, ended=True)

@design.on_update
def ends_what_has_started(old: Task, new: Task):
    return ~new.started >> old.started
"""
LIVE_READ = """
@design.controller
def start(do):
    do.patch(do.get(Task, live=True, started=False), started=True)

@design.on_update
def starts_once(old: Task, new: Task):
    return ~old.started
"""
OVERLAP = "its reconcile overlaps that of step {}, which takes a second worker, a second process or a late request"


def refute(source):
    outline = Outline.of(load(source))
    (claim,) = outline.properties
    work = Verification(outline, [])
    work.search(GLANCE)
    return work.runs[claim], simplify(outline, claim, work.runs[claim])


def test_a_longer_run_of_one_process_is_preferred():
    source = HEAD.replace('users=["update"]', 'users=["create", "update"]') + CLOSED_TASK + NEVER_ENDED
    shortest, run = refute(source)
    assert (len(shortest.moves), len(run.moves)) == (3, 4)
    assert any(list_clashes(shortest))
    assert not any(list_clashes(run))


def test_a_cache_that_must_go_back_is_named():
    _, run = refute(HEAD.replace(', users=["update"]', "") + OLDER_CACHE)
    assert tell_run(run)[-1].remarks[-1] == (
        "its cache of Task objects is older than in step 3, which takes a restart, a second process or a late request"
    )


def test_a_cache_that_goes_back_within_a_reconcile_is_named():
    end = "@design.controller\ndef end(do):\n    task = do.get(Task)\n    do.missing(Task)\n    do.update(task, ended=True)\n"
    _, run = refute(HEAD + end + NEVER_ENDED)
    assert tell_run(run)[-1].remarks[-1].startswith("its cache of Task objects goes back between two reads")


def test_reconciles_that_must_overlap_are_named_and_a_response_is_no_older_read():
    _, run = refute(HEAD + LOCK)
    *_, response, overlap = tell_run(run)[-1].remarks
    assert response.startswith("it knew task1 from the response of step")
    assert overlap == OVERLAP.format(4)
    assert not any("had read" in remark for remark in tell_run(run)[-1].remarks)


def test_a_live_read_before_the_last_write_is_an_overlap():
    _, run = refute(HEAD + LIVE_READ)
    assert [scene.remarks[-1:] for scene in tell_run(run)] == [(), (), (OVERLAP.format(2),)]


@pytest.mark.parametrize(("condition", "name"), [("task.name.is_set", "name1"), ("task.name == 'main'", "main")])
def test_an_object_has_a_name_of_the_design_only_if_that_matters(condition, name):
    rule = f"@design.invariant\ndef rule(task: Task):\n    return ~({condition})\n"
    outline = Outline.of(load(HEAD + "@design.controller\ndef end(do):\n    do.delete(Task.named('main'))\n" + rule))
    (step,) = outline.list_creators(outline.kinds[0])
    run = History()
    run.apply(Move(step, values={step.earlier[0].variable: "main"}))
    assert str(simplify(outline, outline.properties[0], run).versions[0].values["name"]) == name


@pytest.mark.parametrize("seed", sample(range(4), [0]))
def test_the_solver_and_the_concrete_rules_agree_on_one_process(seed):
    outline = Outline.of(load(draw_design(random.Random(seed))))
    search = Search(outline, GLANCE, has_one_process=True)
    runs = []
    while search.length < WRITES:
        runs += search.deepen(outline.steps).values()
    assert runs
    assert [clash for run in runs for clash in list_clashes(run)] == []

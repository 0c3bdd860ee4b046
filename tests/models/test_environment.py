"""No component on the shared environment can be safer than that. Each mistake is planted in a copy of cleaner.py."""

import json
import runpy
from pathlib import Path

import pytest

from kubeproof.models.links.objects import Objects, ObjectsOnApi
from kubeproof.models.logic import TRUE, LanguageError, Script
from kubeproof.models.logic.mistakes import require_substance
from kubeproof.models.logic.obligations import all_names
from kubeproof.models.logic.prover import Prover, Task
from kubeproof.models.logic.satisfiable import run as find_run
from kubeproof.models.logic.teeth import Breaker, Change
from kubeproof.models.logic.unbounded import Status
from kubeproof.spec import Environment, Specification
from tests.commands import run
from tests.models import cleaner
from tests.models.typed_store.soundness import on_environment

FILE = Path(cleaner.__file__)
NO_LAG = "(has_ended >> ended(p))", "(has_ended >> ended(p)) & (ended(p) >> has_ended)"


@pytest.fixture
def edit(tmp_path):
    def load(old="", new=""):
        text = FILE.read_text()
        assert old in text
        (tmp_path / "edited.py").write_text(text.replace(old, new, 1))
        return runpy.run_path(str(tmp_path / "edited.py"))

    return load


def list_unproven(spec, names):
    prover = Prover({spec.name: spec}, {}, False, None)
    return [name for name in names if prover(Task(spec.name, name)).status is not Status.PROVED]


def test_the_component_is_proven():
    assert list_unproven(cleaner.spec, all_names(cleaner.spec)) == []


@pytest.mark.parametrize("hypothesis", ["fencing", "consistent_lists", "known_outcomes"])
def test_each_hypothesis_excludes_a_run(hypothesis):
    finding = Breaker({"cleaner": cleaner.spec}, is_strict=True)(Change("cleaner", f"deleted_once_without_{hypothesis}"))
    assert (finding.status, finding.breaks) == (Status.REFUTED, "deleted_once")
    assert not finding.problem


@pytest.mark.parametrize(
    ("old", "new", "problem"),
    [
        ("deletions.send(do, p)", "do.add(deleted, p)", "delete changes deleted; expected a request"),
        ("do.add(handled, c, p)", "do.set(handled, lambda d, q: deleted(q))", "delete computes handled from the store"),
        ("do.remove(handled, c, p)", "do.remove(deleting, p)", "time_out changes the requests in flight"),
        ('"""A process becomes leader."""', 'do.require(deletions.have_ended(), "calm")', "start.calm: expected the guard of a"),
        ("@pods.delivery", "@spec.action", "a delivery to pod_cache"),
        ("@deletions.rejection", "@spec.action", "the rejection of deleting"),
        ("@environment.timeout", "@spec.action", "a timeout"),
        (", is_deleted: Boolean", "", "a parameter for each field"),
    ],
)
def test_a_shortcut_is_refused(edit, old, new, problem):
    with pytest.raises(LanguageError, match=problem):
        edit(old, new)


def test_a_cache_that_cannot_lag_is_not_proven(edit):
    obligation = "end: pod_cache_shows_the_past"
    assert list_unproven(edit(*NO_LAG)["spec"], [obligation]) == [obligation]


@pytest.mark.parametrize(("change", "is_proven"), [((), True), (NO_LAG, False)], ids=["right", "no-lag"])
def test_a_link_proves_that_a_cache_gets_each_version_of_the_api(edit, change, is_proven):
    names = edit(*change)
    environment = names["environment"]
    store = ObjectsOnApi(names["spec"], Objects("pod", names["Pod"], environment.stored), unstored=environment.list_unstored())
    store.link_cache(store.versions[0], names["pods"])
    link = store.close()
    assert link.list_unplaced_symbols() == []
    assert (list_unproven(link.product, ["end: pod_cache_has_each_version"]) == []) is is_proven


@pytest.mark.parametrize(("sent", "is_possible"), [(["delete"], False), (["delete", "time_out", "delete"], True)])
def test_a_request_is_applied_twice_only_if_it_was_sent_twice(edit, sent, is_possible):
    spec = edit(", applies_once=True", "")["spec"]
    script = Script(["end", "start", *sent, "stop", "apply_deletion_again", "apply_deletion"], cleaner.SIZES)
    assert (find_run(spec, script, TRUE, 60) is not None) is is_possible


@pytest.mark.parametrize(("has_ended", "code"), [(True, 0), (None, 0), (False, 1), ("yes", 3)])
def test_a_trace_gives_a_boolean_argument_or_omits_it(tmp_path, has_ended, code):
    both = {"c": "manager", "p": "web"}
    given = {} if has_ended is None else {"has_ended": has_ended}
    events = [("start", {"c": "manager"}), ("end", {"p": "web"}), ("deliver", both | given), ("delete", both)]
    trace = tmp_path / "trace.ndjson"
    trace.write_text("".join(json.dumps({"action": action, "args": arguments}) + "\n" for action, arguments in events))
    done = run(["check", str(trace), "--spec", str(FILE)])
    assert done.returncode == code, done.stdout + done.stderr


def test_a_reconciler_without_memory_may_ignore_a_timeout():
    assert not on_environment.actions["time_out"].updates
    require_substance(on_environment)


def test_a_reconciler_without_memory_needs_no_timeout():
    spec = Specification("stateless", "It deletes each pod.", (cleaner.Pod, cleaner.Process))
    deleted = spec.relation("deleted", cleaner.Pod)
    environment = Environment(spec, cleaner.Process, stored=[deleted])
    handled = environment.relation("handled", cleaner.Pod, says="it has noted the pod")

    @environment.start
    def start(do, c: cleaner.Process):
        """A process becomes leader."""

    @environment.stop
    def stop(do, c: cleaner.Process):
        """A process crashes."""

    environment.close()

    @environment.decision
    def remember(do, c: cleaner.Process, p: cleaner.Pod):
        """It notes a pod."""
        do.add(handled, c, p)

    with pytest.raises(LanguageError, match="a timeout"):
        environment.close()

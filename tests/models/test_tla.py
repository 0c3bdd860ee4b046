"""The export to TLA+: an independent parser accepts it, and TLC agrees with the evaluator where it is installed."""

import re
from dataclasses import replace

import pytest
import tree_sitter
import tree_sitter_tlaplus

from kubeproof.conformance.proofs.tla import export, is_expressible
from kubeproof.models import catalogue
from kubeproof.models.logic import Element, Formula, Real, Script, Specification, exists, forall, ite, number
from kubeproof.models.logic.text import text
from kubeproof.models.logic.tla.helpers import find_helpers, fold
from kubeproof.models.logic.tla.instance import choose_instance
from kubeproof.models.logic.tla.module import Module
from tests import commands
from tests.models import jobs, tlc

pytestmark = pytest.mark.filterwarnings("ignore:int argument support:DeprecationWarning")  # how the grammar is packaged
needs_tlc = pytest.mark.skipif(not tlc.TLC, reason="KUBEPROOF_TLC does not name tla2tools.jar")

LOCK = """from kubeproof.spec import *
class Node(Element): "A process."
lock = Specification("lock", "A lock.", (Node, Real))
held = lock.relation("held", Node)
lock.init("none", forall(Node, lambda n: ~held(n)))
def is_free() -> Formula:
    "No process has the lock."
    return forall(Node, lambda m: ~held(m))
@lock.action
def take(do, n: Node):
    "A process takes the lock."
    do.require(is_free(), "free")
    do.add(held, n)
"""


def list_definitions(module):
    """The names that the module defines, by the parser, which must find no error."""
    root = tree_sitter.Parser(tree_sitter.Language(tree_sitter_tlaplus.language())).parse(module.encode()).root_node
    assert not root.has_error
    definitions = [node for node in root.children[0].children if node.type == "operator_definition"]
    return [node.child_by_field_name("name").text.decode() for node in definitions]


def write_files(spec, **namespace):
    return Module(spec, namespace, choose_instance(spec)).write_files()


def build_awkward():
    """A specification with every kind of update, and with names that TLA+ has taken."""

    class Int(Element):
        """A comment (* that is never closed."""

    class INIT(Element, ordered=True):
        pass

    spec = Specification("my spec/1", "Two\nlines.", (Int, INIT, Real))
    edge = spec.relation("vars", Int, Int)
    flag = spec.relation("ENABLED")
    level = spec.function("WF_x", Int, to=INIT)
    total = spec.function("größe", to=Real)
    least = spec.constant("n", INIT)
    degree = spec.size("cardinality", Int, Int, lambda n, m: edge(n, m))
    edges = spec.total("SumOfValues", Int, lambda terms: degree(terms))
    spec.axiom("least", forall(INIT, lambda n: least <= n), "it is the least")
    spec.init("start", forall(Int, lambda n, m: ~edge(n, m) & (level(n) == least)) & (total() == -1))
    spec.init("either", flag() | exists(INIT, lambda n: n != least))

    def turn(do, n: Int, m: Int):
        do.require(forall(Int, lambda k: flag() | (k == n) | (degree(k) < 2)), "sparse")
        do.add(edge, n, m)
        do.remove(edge, m, n)
        do.add(edge, m, m)
        do.remove(flag)

    def init(do, n: Int, to: INIT):
        do.require((level(n) < to) & (total() < 1), "higher")
        do.assign(level, (n,), to)
        do.assign(total, (), ite(flag(), total() - number(-1) * 2, total() + 1))
        do.set(edge, lambda n, m: edge(m, n))

    def grows(n: Int, after):
        return (level(n) <= after(level(n))) & (after(degree(n)) <= degree(n) + 2) & (after(edges()) <= edges() + 2)

    spec.action(turn)
    spec.action(init)
    spec.step()(grows)
    return spec


@pytest.mark.parametrize("name", catalogue.NAMES)
def test_a_shipped_module_parses_and_its_configuration_checks_every_claim(name, tmp_path):
    texts = [path.read_text() for path in export(name, tmp_path)]
    claims = set()
    for module, configuration in zip(texts[::2], texts[1::2], strict=True):
        defined = list_definitions(module)
        checked = re.findall(r"(?m)^(?:INVARIANT|PROPERTY) (\w+)$", configuration)
        assert len(set(defined)) == len(defined)
        assert set(checked) <= set(defined)
        claims.update(checked)
    spec = catalogue.load(name)
    theorems = [theorem for theorem in spec.theorems.values() if theorem.source and is_expressible(theorem)]
    assert len(claims) >= len(spec.properties) + len(theorems)


def test_the_parser_rejects_a_broken_module():
    with pytest.raises(AssertionError):
        list_definitions(write_files(jobs.build().spec)["jobs.tla"].replace(" :", ""))


def test_names_that_tla_has_taken_are_changed():
    files = write_files(build_awkward())
    assert list(files) == ["my_spec_1.tla", "my_spec_1.cfg"]
    assert {"Init", "Init_2", "Cardinality_2"} <= set(list_definitions(files["my_spec_1.tla"]))
    assert "vars_2' = ((vars_2 \\cup {<<n_2, m>>}) \\ {<<m, n_2>>}) \\cup {<<m, m>>}" in files["my_spec_1.tla"]


def test_a_theorem_has_its_fairness_and_omits_the_faults():
    module = write_files(jobs.build().spec)["jobs.tla"]
    assert "Backlog == Cardinality({x0 \\in Job : x0 \\in waits})" in module
    assert "CalmNext ==\n  \\/ \\E w \\in Worker : Start(w)\n  \\/ \\E w \\in Worker, j \\in Job : Work(w, j)\n\n" in module
    assert "/\\ WF_vars(\\E w \\in Worker : Start(w))\n  /\\ \\A w \\in Worker, j \\in Job : WF_vars(Work(w, j))" in module
    assert "\\* All jobs get done.\nAllDone == Assumptions => <>[](Backlog = 0)" in module


def test_a_helper_replaces_only_what_it_would_build():
    built = jobs.build()
    up, queued, waits = built.up, built.queued, built.waits

    def has(w, j) -> Formula:
        return up(w) & queued(w, j)

    def is_everywhere(j) -> Formula:
        return forall(jobs.Worker, lambda w: queued(w, j))

    def write_folded(body):
        formula = forall(jobs.Worker, jobs.Worker, jobs.Job, body)
        return text(fold(formula, find_helpers(built.spec, {"has": has, "is_everywhere": is_everywhere})).body)

    assert write_folded(lambda v, _, j: waits(j) & has(v, j) & is_everywhere(j)) == "waits(j) and has(v, j) and is_everywhere(j)"
    assert write_folded(lambda v, w, j: up(v) & queued(w, j)) == "up(v) and queued(w, j)"
    assert "is_everywhere" not in write_folded(lambda v, _, j: forall(jobs.Worker, lambda _: queued(v, j)))
    assert "is_everywhere" not in write_folded(lambda _v, _w, j: exists(jobs.Worker, lambda w: queued(w, j)))


def test_a_users_file_keeps_its_comments_and_helpers(tmp_path):
    (tmp_path / "own.py").write_text(LOCK)
    done = commands.run(["spec", str(tmp_path / "own.py"), "--tla", str(tmp_path / "new" / "tla")])
    module = (tmp_path / "new" / "tla" / "lock.tla").read_text()
    assert done.returncode == 0
    assert "lock.cfg" in done.stdout
    assert "\\* No process has the lock.\nIsFree == \\A m \\in Node : m \\notin held" in module
    assert "\\* A process takes the lock.\nTake(n) ==\n  /\\ IsFree  \\* free\n  /\\ held' = held \\cup {n}" in module


@pytest.mark.parametrize(
    ("more", "folder", "problem"),
    [
        ('lock.axiom("half", lock.constant("c", Real) > number("1/2"), "")', "tla", "own.py:3: expected whole numbers"),
        ('lock.init("some", exists(Node, held))', "tla", "own.py:3: expected an initial state"),
        ("", "own.py/tla", "cannot be written"),
    ],
)
def test_what_cannot_be_exported_gets_one_line(more, folder, problem, tmp_path):
    (tmp_path / "own.py").write_text(LOCK + more)
    done = commands.run(["spec", str(tmp_path / "own.py"), "--tla", str(tmp_path / folder)])
    assert done.returncode == 3
    assert problem in done.stderr
    assert not (tmp_path / "tla").exists()


@pytest.mark.long
@needs_tlc
def test_sany_accepts_all_modules(tmp_path):
    modules = [export(name, tmp_path)[0].name for name in catalogue.NAMES]
    output = tlc.run_java(tmp_path, "tla2sany.SANY", *modules)
    assert all(f"Semantic processing of module {name}\n" in output for name in catalogue.NAMES)
    assert not re.search(r"(?i)\berrors?\b", output), output


@pytest.mark.long
@needs_tlc
@pytest.mark.parametrize("build", [build_awkward, lambda: jobs.build().spec, lambda: catalogue.load("nodes")])
def test_tlc_counts_as_many_states_as_the_evaluator(build, tmp_path):
    spec = build()
    output = tlc.run_tlc(tmp_path, write_files(spec))
    assert tlc.read_state_count(output) == tlc.count_states(spec, choose_instance(spec))


@pytest.mark.long
@needs_tlc
@pytest.mark.parametrize("name", ["nodes", "kubelets"])
def test_tlc_finds_the_scripted_mutants(name, tmp_path):
    spec = catalogue.load(name)
    mutants = [mutant for mutant in spec.mutants.values() if mutant.script]
    assert mutants
    for mutant in mutants:
        assert re.search(tlc.VIOLATED, tlc.run_tlc(tmp_path, tlc.write_mutant(spec, mutant))), mutant.name


@pytest.mark.long
@needs_tlc
def test_tlc_finds_a_lost_wake_up(tmp_path):
    built = jobs.build()

    def submit(do, j: jobs.Job):
        do.add(built.waits, j)

    script = Script(("start", "submit"), {"job": 1, "worker": 1})
    built.spec.mutant("no_wake_up", "A new job is not queued.", breaks="all_done", actions=[submit], script=script)
    assert "Temporal propert" in tlc.run_tlc(tmp_path, tlc.write_mutant(built.spec, built.spec.mutants["no_wake_up"]))


@pytest.mark.long
@needs_tlc
@pytest.mark.parametrize("dropped", [{"faults": ("submit",)}, {"fair": {}}])
def test_tlc_refutes_a_theorem_without_one_of_its_assumptions(dropped, tmp_path):
    spec = jobs.build().spec
    theorem = spec.theorems["all_done"]
    spec.theorems["all_done"] = replace(theorem, assumptions=replace(theorem.assumptions, **dropped))
    assert re.search("Error: Temporal propert", tlc.run_tlc(tmp_path, write_files(spec)))

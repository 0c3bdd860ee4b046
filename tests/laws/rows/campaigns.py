"""`operator`, `conform controller-manager` and `conform scheduler`. Scripts and recordings take the place of the programs."""

import json
from functools import cache, partial
from pathlib import Path

from kubeproof.conformance.conform import campaign as component_campaign
from kubeproof.conformance.conform.corpus import recorder
from kubeproof.conformance.conform.generated import runner as generated
from kubeproof.conformance.conform.generated.excusing import check_record
from kubeproof.conformance.conform.tester import ComponentTester, list_findings
from kubeproof.conformance.operators import campaign
from kubeproof.conformance.operators.design import DesignOracle
from kubeproof.conformance.operators.harness import runner
from kubeproof.conformance.operators.harness.inputs import Fault, OperatorTest
from kubeproof.conformance.operators.harness.record import OPERATOR, USER, Cut, Ending, Key, Record, RecordedWrite
from kubeproof.conformance.operators.tester import Outcome
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.systems.kubernetes.corpus import files as corpus_files
from kubeproof.conformance.workers.executor import InProcess
from tests.conformance.conform.corpus import test_result as corpus
from tests.conformance.conform.corpus.cases import write_program
from tests.conformance.conform.known_flaws.near_misses_of_bugs import ADDITIONS as TWINS
from tests.conformance.conform.known_flaws.record_known_bugs import make_plan
from tests.conformance.conform.known_flaws.recording import Recording
from tests.conformance.conform.known_flaws.test_known_bugs import BUGS
from tests.conformance.conform.test_accepted_keys import IMAGE, LABEL, RULE, TWIN, Unopposed
from tests.conformance.operators import test_design as copying
from tests.conformance.operators.test_campaign import PLAN, Run, Scripted
from tests.conformance.operators.test_leadership import LOCK
from tests.demands.table import Case, SameAs
from tests.laws.table import ACCEPTED, KNOWN_FLAW, Adding, Excusing, Way, extend, open_patch

UNREAD = Run(more={"gaps": (Gap(GapKind.UNREAD, "an object is unread"),)})


def stand_in(folder, servers):
    """Write the programs, which only tell their version, and return a patch under which all tests run in this process."""
    for name in "fork", "old":
        write_program(folder / name, "v1.34.3")
    patch = open_patch(servers)
    patch.setenv("XDG_CACHE_HOME", str(folder / "cache"))
    patch.setattr(campaign, "Processes", lambda _: InProcess())
    patch.setattr(campaign, "hash_program", str)
    patch.setattr("kubeproof.conformance.operators.harness.faults.events.list_events", lambda *_: ([], []))
    return patch


def select_tests(plant):
    """Return a function that runs only the kinds of test with which its names start."""
    return lambda names, _: extend(plant(names), f"--only '^({'|'.join(name.partition(':')[0] for name in names)})'")


OF_OPERATOR = {
    "kill-after: an object is missing": Run("a"),
    "reject: a value is wrong": Run(value="y"),
    "lose-response: an object is surplus": Run("abc"),
    "kill-before: it exits": Run(exits=True),
    "down: an object is unread": UNREAD,
}
"""What happens in a kind of test."""
LATE = Run(more={"cut": Cut(LOCK, position=0, active_s=15.3, cause="release", replica=1)})
OF_LEADER = {
    "lease-hangs: release_before_cancel": LATE,
    "lease-fails: no such cause": Run(more={"cut": LATE.more["cut"]._replace(cause=None)}),
}
"""A leader writes after its Lease has expired. In the first test, client-go does so too."""


class Elected(Scripted):
    def run(self, test, judge):
        return super().run(test, judge)._replace(locks=(LOCK,), elects_leader=True)


def plant_operator(names, harness=Scripted):
    def script(test, *_):
        return next(((OF_OPERATOR | OF_LEADER).get(name) for name in names if test.startswith(name.partition(":")[0])), None)

    def prepare(folder, servers):
        patch = stand_in(folder, servers)
        patch.setattr(runner, "Harness", lambda *_: harness(script))
        patch.setattr("kubeproof.conformance.operators.harness.control_plane.preparation.prepare", lambda _: None)

    return Case("operator plan.yaml --jobs 1 --json -- ./fork", files={"plan.yaml": PLAN}, prepare=prepare)


COPIES = {"copies_are_current": "a", "a value that the source never had": "z"}
"""What an operator copies after the source has changed from a to b, while its cache lags."""


def plant_copies(names):
    case = plant_operator([])
    key = Key("configmaps", "default", "settings")
    old, new = (copying.make_config_map("default", copying.SOURCE, value) for value in "ab")
    writes = [RecordedWrite(1, USER, "patch", key, old, new)]
    for name in names:
        copy = copying.make_config_map("team", copying.COPY, COPIES[name])
        copy["metadata"]["uid"] = name
        own = key._replace(namespace="team")
        writes += [RecordedWrite(1, OPERATOR, "create", own, None, copy), RecordedWrite(1, USER, "delete", own, copy, None)]
    lagging = Record(OperatorTest((Fault("hold", 1),)), Ending("completed", 1), writes=(*writes[:-1],), reached=(0,))
    check = DesignOracle.check

    def check_copies(oracle, record, _setup):
        checked, tally = check(oracle, lagging, {key: old})
        return record._replace(rule_findings=checked.rule_findings if record.test.faults else ()), tally

    def prepare(folder, servers):
        case.prepare(folder, servers)
        open_patch(servers).setattr(DesignOracle, "check", check_copies)

    design = Path(copying.REPLICATOR).read_text() + copying.HAZARD + copying.CURRENT.lstrip()
    return extend(case, "--spec design.py --only ^lag", {"design.py": design})._replace(prepare=prepare)


def accept_effects(case, known):
    return extend(case, files={"plan.yaml": f"accept: {[group['id'] for group in json.loads(known.output)['groups']]}\n"})


OF_COMPONENT = {
    ": a label": LABEL,
    "reject: a label": LABEL,
    "reject: the image": IMAGE,
    "kill-after: a label": LABEL,
    "kill-after: an earlier label": LABEL._replace(step=0),
    "reject: a label of another pod": TWIN,
    "reject: another rule": LABEL._replace(property="replicas_are_reached"),
}
UNDER_REJECT = ["reject: a label", "reject: the image"]


def plant_component(component, names):
    def script(test, *_):
        own = [name for name in names if test.startswith(name.partition(":")[0])]
        findings = [OF_COMPONENT[name] for name in own if name in OF_COMPONENT]
        more = UNREAD.more if "down: an object is unread" in own else {}
        return Run(more={"rule_findings": findings, "checked_rules": frozenset({RULE}), **more})

    def run(_tester, task):
        record = Scripted(script).run(task.test, Unopposed())
        return Outcome(record, {}, findings=[] if task.last == 0 else list_findings(record))

    def prepare(folder, servers):
        patch = stand_in(folder, servers)
        patch.setattr(ComponentTester, "prepare", lambda _: None)
        patch.setattr(ComponentTester, "__call__", run)
        patch.setattr(component_campaign, "require_features", lambda _: None)

    return Case(f"conform {component} plan.yaml --no-flags --jobs 1 -- ./fork", files={"plan.yaml": PLAN}, prepare=prepare)


def expect_under_errors(case, _):
    return extend(case, files={"plan.yaml": f"hazards: {{{RULE}: {{when: [error], effect: It differs.}}}}\n"})


def read_mistakes(command):
    return Path(f"{command[0]}.txt").read_text().splitlines()


def make_program(command, names, prepare):
    """Return a case whose program has the mistakes that a file beside it names. So a baseline can have its own."""
    return Case(f"{command} --jobs 1 -- ./fork", files={"fork.txt": "\n".join(names)}, prepare=prepare)


BASELINE = Way(lambda case, known: extend(case, "--baseline ./old", {"old.txt": known.name}))
DIFFERENCES = ["a: replicas", "a: readyReplicas", "a: Event Pod Warning Preempted", "b: replicas", "b: missing", "c: replicas=8"]


def record_cases(cases, programs, *_, **__):
    for case in cases:
        names = read_mistakes(programs.controller_manager)
        mistakes = [name.partition(": ")[2] for name in names if name.startswith(f"{case.name}: ")]
        if corpus.LATE in mistakes:
            yield recorder.Unrecorded(case, corpus.LATE, recorder.Loss.LATE)
        else:
            yield corpus.record(case, "+".join(mistakes) or corpus.AGREES, programs.reference)


def plant_corpus(names, cases=corpus.CASES):
    def prepare(folder, servers):
        patch = stand_in(folder, servers)
        patch.setattr("kubeproof.conformance.conform.corpus.trial.compare_with_reference", corpus.compare_once)
        patch.setattr("kubeproof.conformance.conform.corpus.result.record_cases", record_cases)
        patch.setattr(corpus_files, "SHIPPED", folder / "shipped")
        for family in {case.family for case in cases}:
            corpus_files.write_shipped(family, [corpus.record(case) for case in cases if case.family == family], "v1.34.3")

    return make_program("conform controller-manager corpus", names, prepare)


def place_cases(names, _):
    return plant_corpus(names, [case for name in names for case in corpus.CASES if case.name == name.partition(":")[0]])


TWIN_MISTAKES = ["a twin in a later step", "a twin"]


@cache
def replay(bug, mistakes):
    """Return a recorded test with a known bug, and with a similar violation that lacks its cause."""
    recording = Recording.load(bug)
    if "a twin in a later step" in mistakes:
        recording.add_step()
    if mistakes & {*TWIN_MISTAKES}:
        TWINS[bug](recording)
    operator, setup, record = recording.replay()
    steps = tuple(step._replace(value={"seconds": 1}) for step in operator.steps)  # A report prints them.
    findings = [IMAGE] * ("a wrong write" in mistakes) + check_record(operator, setup, record)
    return (operator._replace(steps=steps), setup, record), findings


def plant_generated(component, family, names, *, is_known=True):
    """Return a campaign each of whose runs is a recording. Unless its bug `is_known`, that has no excuse."""

    def run(own, plan, _patience_s):
        mistakes = read_mistakes(own.subject.command)
        [bug] = BUGS.keys() & mistakes
        test, findings = replay(bug, frozenset(mistakes) - {bug})
        moves = make_plan(bug).moves
        plan = plan._replace(moves=tuple(move._replace(name=f"move {at}") for at, move in enumerate([*moves, moves[-1]])))
        return generated.Run(plan, *test, [finding if is_known else finding._replace(excuse=None) for finding in findings], ())

    def prepare(folder, servers):
        patch = stand_in(folder, servers)
        patch.setattr(generated.Runner, "probe", lambda *_: None)
        patch.setattr(generated.Runner, "prepare", lambda *_: None)
        patch.setattr(generated.Runner, "run", run)
        patch.setattr("kubeproof.conformance.conform.generated.trial.shrink_plan", lambda *_: None)

    return make_program(f"conform {component} --generate 1 --family {family} --replay 'no fault'", names, prepare)


def forbid_properties(case, bug):
    return extend(case, " ".join(f"--forbid {name}" for name in BUGS[bug].properties))


def list_excuses(component, family, bug):
    others = [*TWIN_MISTAKES, "a wrong write"]
    known = partial(plant_generated, component, family)
    unknown = partial(known, is_known=False)
    sites = (
        "conform/known_flaws/declaration.py: excuses",
        "conform/known_flaws/scene.py: excuse_findings",
        "conform/known_flaws/consequences.py: excuse_consequences",
        "conform/known_flaws/hazards/conditions.py: declare",
        "conform/known_flaws/hazards/scripts.py: _is_known_bug",
        "conform/generated/accounting.py: account_for_tests",
    )
    command = f"conform {component}"
    return {
        f"{command} --accepted: a plan": Excusing(
            partial(plant_component, component), UNDER_REJECT, OF_COMPONENT, ACCEPTED, ("conform/keys.py: report",), draws=2
        ),
        f"{command} --accepted: generated plans": Excusing(unknown, [bug], others, ACCEPTED, draws=2),
        f"{command} --baseline: generated plans": Excusing(unknown, [bug], others, BASELINE, draws=2),
        f"{command} --forbid": Excusing(known, [bug], TWIN_MISTAKES, Way(withhold=forbid_properties), sites, draws=2),
    }


def make_addition(plant, violated):
    return Adding(select_tests(plant), violated, ["down: an object is unread"], ["lag", "lose-response"], draws=2)


EXCUSES = {
    "plan accept": Excusing(
        plant_operator, [*OF_OPERATOR][:3], OF_OPERATOR, Way(accept_effects), ("operators/gaps.py: account_for_tests*2",)
    ),
    "operator: hazards of client-go": Excusing(
        partial(plant_operator, harness=Elected),
        [*OF_LEADER][:1],
        [*OF_LEADER, *OF_OPERATOR],
        KNOWN_FLAW,
        ("operators/leadership.py: _make_hazard find_late_writes account_for_cuts",),
    ),
    "operator: hazards of a design": Excusing(
        plant_copies, [*COPIES][:1], COPIES, KNOWN_FLAW, ("operators/design.py: check",), draws=1
    ),
    "operator --accept": SameAs("plan accept"),
    "plan hazards": Excusing(
        partial(plant_component, "controller-manager"),
        UNDER_REJECT,
        [name for name in OF_COMPONENT if not (name.startswith("reject") and OF_COMPONENT[name].property == RULE)],
        Way(expect_under_errors),
        ("conform/campaign.py: _accept_expected",),
    ),
    **list_excuses("controller-manager", "job", "backoff_hides_active_pods"),
    **list_excuses("scheduler", "spread", "spread_overlooks_termination"),
    "conform controller-manager --accepted: the corpus": Excusing(
        plant_corpus, DIFFERENCES, DIFFERENCES, ACCEPTED, ("conform/corpus/result.py: __init__ _account_for_passes _report_keys",)
    ),
    "conform controller-manager --baseline: the corpus": Excusing(plant_corpus, DIFFERENCES, DIFFERENCES, BASELINE),
}
ADDITIONS = {
    "operator": make_addition(plant_operator, [*OF_OPERATOR][:2]),
    "conform controller-manager: a plan": make_addition(partial(plant_component, "controller-manager"), UNDER_REJECT),
    "conform controller-manager: the corpus": Adding(place_cases, DIFFERENCES[:3], ["a: late"], ["b", "c"], ["folder"]),
    "conform scheduler": make_addition(partial(plant_component, "scheduler"), UNDER_REJECT),
}

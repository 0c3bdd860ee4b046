"""A proof that needs a kind default is conditional, and the declaration that it shows makes it a guarantee."""

import pytest

from kubeproof.conformance.proofs.custom import prove_file
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from tests import commands

pytestmark = pytest.mark.long

HEAD = """from kubeproof.spec import Design, Name
design = Design("apps")
App = design.kind("App", users=["create", "delete"])
App.field("started", bool)
App.field("ready", bool)
"""
READY = "@design.goal\ndef claim(app: App): return app.ready\n"
FINISH = "@design.controller\ndef finish(do): do.update(do.get(App), ready=True)\n"
PHASES = f"""{HEAD}design.watch(App, fields=[])
@design.controller
def start(do): do.update(do.get(App), started=True)
@design.controller
def finish(do): do.update(do.get(App, started=True), ready=True)
{READY}"""
REFERENCE = f"""{HEAD}Secret = design.kind("Secret", users=["create"])
design.watch(App)
design.watch(Secret)
@design.controller
def finish(do):
    app = do.get(App)
    do.get(Secret, name=app.name)
    do.update(app, ready=True)
@design.goal
def claim(app: App): return Secret.exists(name=app.name) >> app.ready
"""
HANDLER = "design.watch(Secret, enqueues=App, handler=lambda secret, app: secret.name == app.name)"
EXTERNAL = REFERENCE.replace('kind("Secret"', 'external("Secret"').replace("design.watch(Secret)\n", "")
VOLUMES = f"""{HEAD}Volume = design.kind("Volume", owner=App, users=["create"])
@design.controller
def create(do): do.create(Volume, name=do.get(App).name, owner=do.get(App))
Volume.field("spare", bool, users=["create"], immutable=True)
@design.controller
def prune(do): do.delete(do.get(Volume, spare=True), precondition="uid")
@design.on_delete
def claim(volume: Volume): return volume.spare
"""
ROLES = """from kubeproof.spec import Design
design = Design("roles")
App = design.kind("App", namespaced=True, users=["create", "delete"])
Role = design.kind("Role", owner=App)
@design.controller
def create(do):
    app = do.get(App)
    do.create(Role, name=app.name, owner=app)
@design.goal
def claim(role: Role): return App.exists(uid=role.owner)
"""
WEBHOOK = f"""{HEAD}Lock = design.kind("Lock")
@design.user
def lock(do):
    do.missing(Lock)
    do.create(Lock, name=do.any(Name))
{FINISH}@design.invariant
def claim(a: Lock, b: Lock): return a == b
"""
PAUSED = HEAD + FINISH.replace("(App)", "(App, started=False)") + READY
UPDATES_ONLY = f"""{HEAD}App.field("wanted", bool, users=["update"])
design.watch(App, events=["update"])
@design.controller
def finish(do): do.update(do.get(App, wanted=True), ready=True)
@design.goal
def claim(app: App): return app.wanted >> app.ready
"""
COPY = f"""{HEAD}App.field("paid", bool, users=["create"])
@design.controller
def finish(do): do.update(do.get(App, paid=True), ready=True)
@design.invariant
def claim(app: App): return app.ready >> app.paid
"""
ONCE = f"""{HEAD}Policy = design.kind("Policy", name=App)
@design.controller
def create(do): do.create(Policy, name=do.get(App, ready=False))
@design.controller
def finish(do):
    app = do.get(App)
    do.get(Policy, name=app)
    do.update(app, ready=True)
@design.goal
def claim(app: App): return Policy.exists(name=app)
"""
UNWATCHED = REFERENCE.replace("design.watch(App)\ndesign.watch(Secret)\n", "")
OWNED_ROLES = f"""{HEAD}Role = design.kind("Role", name=App, owner=App, users=["delete"], resource="clusterroles")
design.watch(App)
design.watch(Role)
@design.controller
def create(do):
    app = do.get(App)
    do.create(Role, name=app, owner=app)
@design.goal
def claim(app: App): return Role.exists(name=app)
"""
SINGLETON = f"""{HEAD}Config = design.kind("Config", users=["delete"])
design.watch(Config)
@design.controller
def ensure(do): do.create(Config, name="default")
@design.goal
def claim(app: App): return Config.exists(name="default")
"""
ABSENT = """from kubeproof.spec import Design
design = Design("singleton")
Config = design.kind("Config", users=["delete"])
@design.controller
def ensure(do):
    do.missing(Config, name="default")
    do.create(Config, name="default")
@design.goal
def claim(): return Config.exists(name="default")
"""
WITHOUT_OBJECT = {
    "an absent object": ABSENT,
    "an absent external resource": ABSENT.replace('kind("Config", users=["delete"])', 'external("Config", users=[])'),
    "a creation alone": ABSENT.replace('    do.missing(Config, name="default")\n', ""),
    "a read after the creation": ABSENT.replace(
        "@design.goal", "    do.get(Config)\n    do.create(Mark, name='x')\n@design.goal"
    ).replace("@design.controller", "Mark = design.kind('Mark', users=[])\n@design.controller"),
}
WITH_OBJECT = {
    "a read object": SINGLETON.replace("design.watch(Config)\n", "").replace(
        'def ensure(do): do.create(Config, name="default")',
        'def ensure(do):\n    do.get(App)\n    do.missing(Config, name="default")\n    do.create(Config, name="default")',
    ),
    "a deleted object": ABSENT.replace('"delete"', '"create"')
    .replace('do.missing(Config, name="default")\n    do.create(Config, name="default")', 'do.delete(Config.named("default"))')
    .replace("return Config", "return ~Config"),
}
SWEEP = f"""{HEAD}Bucket = design.external("Bucket", name=App)
@design.controller
def create(do): do.create(Bucket, name=do.get(App))
@design.controller
def sweep(do):
    bucket = do.get(Bucket)
    do.missing(App, uid=bucket.name)
    do.delete(bucket)
@design.goal
def claim(bucket: Bucket): return App.exists(uid=bucket.name)
"""
LATE_BUCKET = f"""{HEAD}Bucket = design.external("Bucket", name=App)
Report = design.kind("Report", users=["create"])
@design.controller
def create(do): do.create(Bucket, name=do.get(App))
@design.controller
def withdraw(do):
    do.get(Bucket)
    do.delete(Report.named("empty"))
@design.goal
def claim(bucket: Bucket): return ~Report.exists(name="empty")
"""
CASES = {
    "requeued_writes": (PHASES, "\ndef start", "(requeues=True)\ndef start", "@design.controller(requeues=True)"),
    "mapped_events": (REFERENCE, "design.watch(Secret)", HANDLER, HANDLER),
    "reconciled_at_start": (UPDATES_ONLY, ', events=["update"]', "", "design.watch(App)"),
    "polled_resources": (EXTERNAL.replace("design.watch(App)\n", ""), "\ndef finish", "(polls=True)\ndef finish", "polls=True"),
    "exempt_collector": (VOLUMES, "on_delete", 'on_delete(by=["controller"])', 'by=["controller"]'),
    "valid_owners": (ROLES, "namespaced=True", "cluster_scoped=True", "cluster_scoped=True"),
    "atomic_admission": (
        WEBHOOK,
        "do.missing(Lock)\n    do.create(Lock, name=do.any(Name))",
        "do.create(Lock, name='x')",
        "lock",
    ),
    "unset_fields": (PAUSED, ", started=False", "", "App.started"),
    "immutable_fields": (COPY, 'users=["create"])', 'users=["create"], immutable=True)', "App.paid"),
    "undeleted_objects": (ONCE, "name=App)", "name=App, users=[])", "users=[]"),
    "mapped_events without any watch": (
        UNWATCHED,
        "@design.controller",
        f"design.watch(App)\n{HANDLER}\n@design.controller",
        HANDLER,
    ),
    "valid_owners for Owns": (OWNED_ROLES, '"App", ', '"App", cluster_scoped=True, ', "cluster_scoped=True"),
    "reconciled_at_start without an object": (SINGLETON, "\ndef ensure", "(polls=True)\ndef ensure", "polls=True"),
    "polled_resources for a sweep": (SWEEP, "\ndef sweep", "(polls=True)\ndef sweep", "polls=True"),
    "polled_resources for a sweep that writes an object": (LATE_BUCKET, "\ndef with", "(polls=True)\ndef with", "polls=True"),
    "polled_resources for a sweep that reads an object": (
        LATE_BUCKET.replace('Report.named("empty")', 'do.get(Report, name="empty")'),
        "\ndef with",
        "(polls=True)\ndef with",
        "polls=True",
    ),
}


@pytest.fixture
def prove(tmp_path):
    def prove(source):
        (tmp_path / "design.py").write_text(source)
        return prove_file(str(tmp_path / "design.py"), "claim", ProofOptions(), Limits())[0]

    return prove


def get_unmet(result):
    assert result.verdict is Verdict.HOLDS, result.message
    return {each.name: each.sentence for each in result.details.hypotheses if each.unmet}


@pytest.mark.parametrize("case", CASES)
def test_a_needed_default_is_named_until_the_design_settles_it(prove, case):
    source, old, new, shown = CASES[case]
    name = case.split()[0]
    unmet = get_unmet(prove(source))
    assert [*unmet] == [name]
    assert shown in unmet[name]
    assert get_unmet(prove(source.replace(old, new))) == {}


@pytest.mark.parametrize(
    "watch", [HANDLER.replace("==", "!="), HANDLER.replace("handler", "reconciler='other', handler")], ids=["key", "controller"]
)
def test_a_handler_that_enqueues_something_else_settles_nothing(prove, watch):
    assert [*get_unmet(prove(REFERENCE.replace("design.watch(Secret)", watch)))] == ["mapped_events"]


@pytest.mark.parametrize("source", WITHOUT_OBJECT.values(), ids=WITHOUT_OBJECT)
def test_without_watches_a_restart_forgets_work_that_has_no_object(prove, source):
    assert [*get_unmet(prove(source))] == ["reconciled_at_start"]
    assert get_unmet(prove(source.replace("\ndef ensure", "(polls=True)\ndef ensure"))) == {}


@pytest.mark.parametrize("source", WITH_OBJECT.values(), ids=WITH_OBJECT)
def test_without_watches_a_restart_finds_the_work_of_a_stored_object(prove, source):
    assert get_unmet(prove(source)) == {}


def test_a_cluster_scoped_dependent_of_a_namespaced_owner_leaks(prove):
    result = prove(ROLES.replace("owner=App", "owner=App, resource='clusterroles.rbac.authorization.k8s.io'"))
    assert result.verdict is Verdict.VIOLATED
    assert "the garbage collector never deletes role1" in result.details.ending[-1]


def test_a_conditional_goal_decides_the_first_word(tmp_path):
    (tmp_path / "design.py").write_text(PHASES)
    assert commands.run(["prove", "design.py"], tmp_path).stdout.startswith("CONDITIONAL  the proof of claim needs")


def test_the_story_of_an_external_change_advises_a_timer(prove):
    assert "polls=True" in prove(EXTERNAL).details.advice


def test_a_story_has_the_crash_that_it_needs(prove):
    decision = "@design.controller\ndef run(do): do.update(do.update(do.get(App, started=False), started=True), ready=True)\n"
    assert "then the controller crashes" in prove(HEAD + decision + READY).details.story[-1]


IDLE = {
    "an unset field": (HEAD + FINISH + READY.replace("app.ready", "~app.started >> app.ready"), "nothing sets App.started"),
    "a misspelt text": (
        HEAD
        + "App.field('phase', Name)\n"
        + FINISH.replace("ready=True", "ready=True, phase='Done'")
        + READY.replace("app.ready", "app.ready & (app.phase != 'done')"),
        'nothing sets App.phase to "done"',
    ),
    "an alternative that no run needs": (
        HEAD
        + "@design.controller\ndef run(do): do.update(do.update(do.get(App), started=True), ready=True)\n"
        + "App.field('paid', bool, users=['update'])\n"
        + "@design.invariant\ndef claim(app: App): return app.ready >> (app.started | app.paid)\n",
        "`app.paid` cannot matter",
    ),
    "an owner that stays": (ROLES.replace(', "delete"', ""), "nothing deletes any App"),
    "nothing to spare": (
        ROLES.partition("@design.goal")[0]
        + "@design.controller\ndef prune(do): do.delete(do.get(Role))\n"
        + "@design.on_delete(by=['controller'])\ndef claim(role: Role): return role.owner.is_set\n",
        "is always true",
    ),
}


@pytest.mark.parametrize(("source", "reason"), IDLE.values(), ids=IDLE)
def test_a_part_that_cannot_matter_gives_no_proof(prove, source, reason):
    result = prove(source)
    assert result.verdict is Verdict.UNKNOWN
    assert reason in result.message

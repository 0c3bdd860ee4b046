"""The four designs of the manual are short and proven, and each of their twelve wrong variants is refuted."""

import pytest

from kubeproof.models.logic.z3_terms import use_new_context
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.remedies import find_remedy
from kubeproof.models.typed_store.verification import GLANCE, Verification
from tests.blocks import read_block
from tests.models.typed_store.variants import FENCED, NO_LEAK, RIGHT, WRONG, Variant, load
from tests.sampling import sample


@pytest.fixture(autouse=True)
def isolate_solver():
    """As in `prove`. Otherwise the work depends on what earlier tests have asked Z3."""
    with use_new_context():
        yield


@use_new_context()
def refute(name):
    """The search has a context of its own, because its terms would slow down the proof of a remedy."""
    whole = Outline.of(load(WRONG[name].write_source()))
    claim = whole.properties[-1]
    outline = Outline(whole.kinds, whole.decisions, [claim])
    work = Verification(outline, [])
    work.run()
    return outline, claim, work.runs[claim]


@pytest.mark.parametrize("name", RIGHT)
def test_an_example_is_proven_without_a_helper(name):
    source = Variant(name, 0, {}).write_source()
    assert len(source.splitlines()) <= 50
    outline = Outline.of(load(source))
    (claim,) = outline.properties
    work = Verification(outline, outline.steps)
    work.run()
    assert work.is_proven(claim)
    assert work.runs.keys() == {*outline.steps, work.premises[claim]}


def test_no_bucket_leaks_if_live_reads_are_fenced():
    outline = Outline.of(load(Variant("buckets", 0, FENCED, NO_LEAK).write_source()))
    work = Verification(outline, [])
    work.run()
    assert all(map(work.is_proven, outline.properties))


@pytest.mark.parametrize("name", sample(WRONG, [name for name, variant in WRONG.items() if variant.writes < 9]))
def test_a_wrong_variant_is_refuted(name):
    _, _, run = refute(name)
    shortest = WRONG[name].writes
    assert len(run.moves) == shortest if shortest < 9 else len(run.moves) >= shortest


REMEDIES = {
    "generated name": "in allocate, give the Record the fixed name address",
    "slot without a version": 'in take, add precondition="resourceVersion" to the request',
    "patch by name": 'in link, add precondition="uid" to the request (for a status, that takes a JSON patch with a test)',
}


@pytest.mark.parametrize("name", REMEDIES)
def test_a_known_remedy_is_proven(name):
    remedy = find_remedy(*refute(name))
    assert (remedy.advice, remedy.searched) == (REMEDIES[name], None)


def test_no_remedy_is_offered_for_a_delayed_creation():
    assert find_remedy(*refute("leak")) is None


KINDS = """from kubeproof.spec import Design, Name
design = Design("manual")
Certificate = design.kind("Certificate", users=["create"])
Certificate.field("phase", Name)
Order = design.kind("Order", owner=Certificate)
Pool = design.kind("Pool", users=["create"])
Claim = design.kind("Claim")
Claim.field("pool", Name)
Store = design.kind("Store")
Bucket = design.external("Bucket", owner=Store, users=["create"])
Secret = design.kind("Secret", namespaced=True, owner=Store, users=["create"])
for name, of in {"password": Name, "source": Name, "data": Name, "shared": bool}.items():
    Secret.field(name, of, users=["create"])
@design.controller
def wipe(do):
    do.delete(do.update(do.get(Secret), password=None))
"""


def test_the_manuals_decisions_can_be_taken():
    issue = read_block("docs/design-language.md", "def issue")
    outline = Outline.of(load(KINDS + issue + read_block("docs/design-language.md", "def delete_unused_pool")))
    steps = [step for step in outline.steps if step.decision.name in ("issue", "delete_unused_pool")]
    work = Verification(outline, steps)
    work.search(GLANCE._replace(writes=3))
    assert [len(work.runs[step].moves) for step in steps] == [2, 3, 2]


def test_the_manuals_properties_catch_a_careless_controller():
    outline = Outline.of(load(KINDS + read_block("docs/design-language.md", "def deletes_only_its_own")))
    work = Verification(outline, [])
    work.search(GLANCE._replace(writes=3))
    assert [len(work.runs[claim].moves) for claim in outline.properties] == [3, 2, 1, 1]


@pytest.mark.long
def test_the_manuals_second_owner_has_its_dependent_collected():
    added = """@design.controller
def reserve(do):
    do.create(Record, name=do.any(Address), pool=do.get(Pool))
@design.on_delete(by=["collector", "user"])
def has_a_claim(record: Record):
    return record.owner.is_set
"""
    recipe = read_block("docs/design-language.md", "def collect_after_pool")
    variant = Variant("addresses", 0, {'owner=Claim, users=["delete"]': "owner=Claim"}, recipe + added)
    outline = Outline.of(load(variant.write_source()))
    work = Verification(outline, [])
    work.search(GLANCE._replace(writes=4))
    assert work.runs[outline.properties[-1]].moves[-1].step.decision.name == "collect_after_pool"


def test_the_manuals_foreground_deletion_collects_a_dependent_before_its_owner():
    recipe = read_block("docs/design-language.md", "def collect_in_foreground")
    rule = '@design.on_delete(by=["user"])\ndef owner_is_gone(record: Record):\n    return ~Claim.exists(uid=record.owner)\n'
    source = Variant("addresses", 0, {'owner=Claim, users=["delete"]': "owner=Claim"}, recipe + rule).write_source()
    outline = Outline.of(load(source))
    work = Verification(outline, [])
    work.search(GLANCE._replace(writes=5))
    assert work.runs[outline.properties[-1]].moves[-1].step.decision.name == "collect_in_foreground"

"""The example designs of the manual, and wrong variants of them. A variant replaces some lines of its example."""

from pathlib import Path
from typing import NamedTuple

from kubeproof.spec import Design

EXAMPLES = Path(__file__).parents[3] / "docs" / "examples" / "designs"
RIGHT = ("addresses", "passwords", "buckets", "slots")

NO_LEAK = '''

@design.invariant
def no_bucket_leaks(bucket: Bucket):
    """The Store of each bucket exists."""
    return Store.exists(uid=bucket.owner)
'''
FENCED = {'Design("buckets")': 'Design("buckets", fenced=True)'}
DISKS = """from kubeproof.spec import Design, Name
design = Design("disks")
Disk = design.kind("Disk")
Disk.field("spare", bool)
Disk.finalizer("kept")
"""
NEW_FINALIZER = """
@design.controller
def create(do):
    do.create(Disk, name=do.any(Name))

@design.controller
def protect(do):
    do.update(do.get(Disk), kept=True)

@design.controller
def delete(do):
    do.delete(do.get(Disk), precondition="uid")

@design.invariant
def finalizer_keeps_its_disk(disk: Disk.past):
    return disk.kept >> Disk.exists(uid=disk.uid)
"""


class Variant(NamedTuple):
    """A changed example, and the number of writes in its shortest counterexample."""

    example: str
    writes: int
    replacements: dict[str, str]
    addition: str = ""

    def write_source(self) -> str:
        """Return the text of its file."""
        source = (EXAMPLES / f"{self.example}.py").read_text()
        for old, new in self.replacements.items():
            assert source.count(old) == 1, old
            source = source.replace(old, new)
        return source + self.addition


WRONG = {
    "generated name": Variant("addresses", 6, {"Record, name=address, ": "Record, "}),
    "no finalizer": Variant("addresses", 7, {", protected=True": ""}),
    "patch by name": Variant("addresses", 10, {'precondition="uid", ': ""}),
    "password from memory": Variant("passwords", 3, {"password=server.password": "password=do.any(Password)"}),
    "deleted Secret": Variant("passwords", 5, {'"Server", owner=Database': '"Server", owner=Database, users=["delete"]'}),
    "any owner": Variant("passwords", 7, {"get(Server, name=database.name, owner=database)": "get(Server, name=database.name)"}),
    "id without a version": Variant("buckets", 5, {"do.update(store, id=": 'do.patch(store, precondition="uid", id='}),
    "leak": Variant("buckets", 5, {}, NO_LEAK),
    "leak from a cache": Variant("buckets", 5, {**FENCED, "Bucket, live=True": "Bucket"}, NO_LEAK),
    "slot without a version": Variant("slots", 7, {"do.update(pool, holder={slot: do": "do.patch(pool, holder={slot: do"}),
    "deleted pool": Variant("slots", 9, {'users=["create"]': 'users=["create", "delete"]'}),
    "late release": Variant("slots", 12, {"do.update(pool, holder={slot: None": "do.patch(pool, holder={slot: None"}),
}


def load(source: str) -> Design:
    """Return the design that a text declares."""
    namespace: dict[str, Design] = {}
    exec(compile(source, "design.py", "exec", dont_inherit=True), namespace)
    return namespace["design"]

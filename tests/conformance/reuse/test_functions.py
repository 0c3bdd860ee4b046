"""Which dependencies an edit of a module changes."""

import pytest

from kubeproof.conformance.reuse.functions import list_changed_code

MODULE = '''
LIMIT = 5
TWICE = lambda number: 2 * number

def price(size=1):
    """The price."""
    def add():
        return 7
    return add() * size  # in cents

def count():
    yield 1

class Order:
    rows = 3

    @property
    def size(self):
        return 4

    @size.setter
    def size(self, value):
        self.rows = value

    class Row:
        async def load(self):
            return 6

if LIMIT:
    def sometimes():
        return 8
'''


@pytest.mark.parametrize(
    ("old", "new", "changed"),
    [
        ("# in cents", "# in euros\n\n", ""),
        ("add() * size", "(\n add()\n * size)", ""),
        ("* size", "+ size", "price"),
        ("return 7", "return 7.0", "price"),
        ("return 7", "yield 7", "price"),
        ("return 4", "return 5", "Order.size"),
        ("= value", "= -value", "Order.size"),
        ("return 6", "return 7", "Order.Row.load"),
        ("LIMIT = 5", "LIMIT = 6", "module"),
        ("2 * number", "3 * number", "module"),
        ("rows = 3", "rows = 4", "module"),
        ("return 8", "return 9", "module"),
        ("size=1", "size=2", "module price"),
        ("The price.", "The cost.", "module price"),
        ("yield 1", "return [1]", "module count"),
        ("return 4", "return super().size", "module Order.size"),
        ("def count", "def recount", "module count recount"),
        ("yield 1", "yield 1; break", "module"),
        ("yield 1", "yield (", "module"),
    ],
)
def test_an_edit_changes_a_function_or_the_rest_of_its_module(old, new, changed):
    assert MODULE.count(old) == 1
    expected = {"imports a.py::" if name == "module" else f"executes a.py::{name}" for name in changed.split()}
    assert list_changed_code("a.py", MODULE.encode(), MODULE.replace(old, new).encode()) == expected

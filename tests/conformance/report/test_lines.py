"""A terminal loses no word."""

import textwrap

import click
import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubeproof.conformance.report.headings import COLOURED, Heading
from kubeproof.conformance.report.lines import fit, indent, keep_whole, wrap
from kubeproof.conformance.report.tables import tabulate


@given(st.lists(st.text("ab-", min_size=1, max_size=15), min_size=1, max_size=20), st.integers(20, 60))
def test_prose_is_wrapped_as_by_textwrap(words, width):
    text = "  " + " ".join(words)
    assert wrap(text, width) == textwrap.wrap(text, width, subsequent_indent="    ", break_on_hyphens=False)


@pytest.mark.parametrize(
    ("line", "rows"),
    [
        ("10. a pod is created twice", ["10. a pod is created", "    twice"]),
        ("the bound is over 30 s", ["the bound is over", "  30 s"]),
        ("then run `kubeproof help x`", ["then run", "  `kubeproof help x`"]),
        ("    see /a/path/of/19/chars", ["    see", " /a/path/of/19/chars"]),
        ('{"from":1,"to":2,"term":3}', ['{"from":1,"to":2,', '  "term":3}']),
        (f"{COLOURED[Heading.HOLDS]}  first.log other", ["HOLDS  first.log", "       other"]),
        (*indent([keep_whole("kubeproof replay 'a b' c")], " "), [" kubeproof replay 'a b' c"]),
    ],
)
def test_what_belongs_together_stays_together(line, rows):
    assert [*map(click.unstyle, fit([line], 20))] == rows


def test_a_wide_matrix_is_split_and_repeats_its_first_column():
    table = tabulate([("kind", "partition", "etcd-leader"), ("job", "AB", "7")], heads=1, right={2})
    assert [*fit(indent(table, " "), 20)] == [" kind  partition", " job   AB", "", " kind  etcd-leader", " job             7"]


def test_an_indented_cell_continues_further_in():
    table = tabulate([("group", "time"), ("  a slow old server", "1 s")])
    assert [*fit(table, 20)] == ["group           time", "  a slow old    1 s", "    server"]


def test_a_wide_list_continues_below_each_row():
    assert [*fit(tabulate([("a-very-long-name", "its cause")]), 20)] == ["a-very-long-name", "    its cause"]

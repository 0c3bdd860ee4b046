"""A page that was merged into another is still found under its name."""

import pytest

from kubeproof.conformance.cli.manual import find_page, list_pages, read_former_pages


@pytest.mark.parametrize(("name", "page"), read_former_pages().items())
def test_a_former_name_leads_to_the_page_with_its_content(name, page):
    assert name not in list_pages()
    assert find_page(f"docs/{name}#a-section") == page


def test_a_merged_page_is_found():
    assert find_page("bundles.md") == "checking-kubernetes.md"


def test_an_unknown_name_is_no_page():
    assert find_page("absent.md") is None

"""Label and field selectors as texts."""

import pytest

from kubeproof.impl.apiserver.selectors import InvalidSelector, parse_fields, parse_labels


@pytest.mark.parametrize(
    ("text", "is_selected"),
    [
        ("", True),
        ("app=web", True),
        ("app==web,tier!=db", True),
        ("app in (db, web), !old", True),
        ("app notin (web)", False),
        ("old", False),
        ("size > 2, size<4", True),
        ("app>1", False),
    ],
)
def test_labels(text, is_selected):
    assert parse_labels(text).matches({"app": "web", "size": "3"}) == is_selected


@pytest.mark.parametrize("text", ["app=a=b", "app=web,", "a b", "-=x", "app=_", "size>x", "app in web"])
def test_labels_that_are_wrong(text):
    with pytest.raises(InvalidSelector):
        parse_labels(text)


@pytest.mark.parametrize(
    ("text", "is_selected"),
    [
        ("reason=No (more) room", True),
        (r"note=a\=b\,c\\,,", True),
        ("reason!=x,note==x", False),
        ("reason=No (more) room ", False),
    ],
)
def test_fields(text, is_selected):
    assert parse_fields(text).matches({"reason": "No (more) room", "note": "a=b,c\\"}) == is_selected


@pytest.mark.parametrize("text", ["reason", "reason=a=b", r"reason=\a", "reason=a\\", "reason>1"])
def test_fields_that_are_wrong(text):
    with pytest.raises(InvalidSelector):
        parse_fields(text)

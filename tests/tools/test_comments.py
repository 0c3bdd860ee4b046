"""Descriptions out of comments in Go sources."""

import pytest

from tools.api_types.comments import constants, described, is_enum, is_required


@pytest.mark.parametrize(
    ("comment", "expected"),
    [
        ("", ""),
        ("// Size of\n\t// the disk.\n", "Size of the disk."),
        ("// One.\n//\n//\n// Two.", "One.\n\nTwo."),
        ("// Such as:\n//   a: 1\n//   b: 2\n// and more", "Such as:\n  a: 1\n  b: 2\nand more"),
        ("// Size.\n// TODO: weight\n// +optional\n", "Size."),
        ("// Size.\n// ---\n// For developers.", "Size."),
    ],
)
def test_descriptions(comment, expected):
    assert described(comment) == expected


def test_enums():
    source = """
const (
	// ColorRed is the color
	// of tomatoes.
	ColorRed Color = "Red"
	ColorBlue = Color("Blue")
)
"""
    values = constants(source)["Color"]
    assert values == {"Red": ' - `"Red"` is the color of tomatoes.', "Blue": ' - `"Blue"`'}
    assert described("// Of the wall.", values) == (
        'Of the wall.\n\nPossible enum values:\n - `"Blue"`\n - `"Red"` is the color of tomatoes.'
    )
    assert is_enum("// Color of a thing.\n// +enum\n")
    assert not is_enum("// Color of a thing.\n")


@pytest.mark.parametrize(
    ("comment", "options", "expected"),
    [("", "", True), ("", "omitempty", False), ("// +optional", "", False), ("// +required", "omitempty", True)],
)
def test_required_fields(comment, options, expected):
    assert is_required(comment, options) == expected

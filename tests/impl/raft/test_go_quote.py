"""Cases of Go's strconv/quote_test.go."""

import pytest

from kubeproof.impl.raft.go_quote import go_quote


@pytest.mark.parametrize(
    ("data", "quoted"),
    [
        (b"\a\b\f\r\n\t\v\\", r"\a\b\f\r\n\t\v\\"),
        (b"abc\xffdef\x80", r"abc\xffdef\x80"),
        (b"\x04\x7f", r"\x04\x7f"),
        ("\u263a".encode(), "\u263a"),
        ("\u0080\u2000".encode(), r"\u0080\u2000"),
        ("\U0010ffff".encode(), r"\U0010ffff"),
    ],
)
def test_quoting(data: bytes, quoted: str) -> None:
    assert go_quote(data) == f'"{quoted}"'

"""Payloads are quoted as Go quotes them."""

import pytest

from kubeproof.impl.raft.go_quote import go_quote


@pytest.mark.parametrize(
    ("data", "quoted"),
    [
        (b"", '""'),
        (b'say "hi"', r'"say \"hi\""'),
        (b"\a\b\f\n\r\t\v\\", r'"\a\b\f\n\r\t\v\\"'),
        (b"\x00\x1b\x7f", r'"\x00\x1b\x7f"'),
        (b"\xff\xc3(\xe2\x82", r'"\xff\xc3(\xe2\x82"'),
        (b"\xed\xa0\x80", r'"\xed\xa0\x80"'),
        (b"\x80\xc2\x80", r'"\x80\u0080"'),
        ("grüße コンセンサス 🗳".encode(), '"grüße コンセンサス 🗳"'),
        ("\u00a0\u00ad\u200b\u2028\ue000\ufffd".encode(), r'"\u00a0\u00ad\u200b\u2028\ue000"'[:-1] + '\ufffd"'),
        ("\U000e0001\U0010ffff".encode(), r'"\U000e0001\U0010ffff"'),
    ],
)
def test_go_quote(data: bytes, quoted: str) -> None:
    """Expected values from Go's fmt.Printf("%q")."""
    assert go_quote(data) == quoted

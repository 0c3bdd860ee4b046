"""Words the source of a documented bug for a reader."""


def spell_out(reference: str) -> str:
    """Return where a bug is described, without the abbreviations of its declaration."""
    return reference.replace("thesis section", "Ongaro's thesis on Raft, section").replace("k/k#", "kubernetes#")

"""Names an application in a message. Presenters need this without loading applications.py, which renders charts."""


def name_application(subject: str) -> str:
    """Return the name of an application in a line of text, where a single dot would look like a full stop."""
    return "this folder" if subject == "." else subject.removesuffix(" (.)")

"""The three sentences with which `check` sums up an incident."""

from kubeproof.conformance.commands.check.presenter import CheckPresenter
from kubeproof.conformance.report.together import format_plain_text


def summarize(result):
    """Return the sentences, which must also be in the text for the terminal."""
    presenter = CheckPresenter(result).complete()
    sentences = presenter.details.incident.summary
    assert " ".join(sentences) in format_plain_text([presenter], is_verbose=True)
    return sentences

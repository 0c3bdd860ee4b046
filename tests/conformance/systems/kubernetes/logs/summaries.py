"""The three sentences with which `check` sums up an incident."""

from kubeproof.conformance.commands.check.presenter import CheckPresenter


def summarize(result):
    """Return the sentences, which must also be in the text for the terminal."""
    presenter = CheckPresenter(result, has_timeline=True).complete()
    sentences = presenter.details.incident.summary
    assert f"summary: {' '.join(sentences)}" in map(str.strip, presenter.format_text())
    return sentences

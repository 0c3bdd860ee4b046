"""Quotes the Runs that the tests of `kubeproof conform` have written."""

from msgspec import structs

from kubeproof.conformance.commands.check.quotes import quote_lines
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.evidence import Place


def quote_run(place: Place) -> Place:
    """Return a place with the fields that identify its event."""
    quotes = quote_lines([place], "run", Limits())
    return structs.replace(place, quote=quotes.get((place.file, place.line), place.quote))

"""Each guard of a shipped specification has a sentence, and each sentence has its guard."""

import pytest

from kubeproof.models import catalogue
from kubeproof.models.guards import get_guard_sentence, load_guard_sentences


@pytest.mark.parametrize("name", catalogue.NAMES)
def test_guards_and_sentences_match(name):
    guards = [(action.name, guard) for action in catalogue.load(name).actions.values() for guard in action.guards]
    assert [each for each in guards if not get_guard_sentence(name, *each)] == [], "add a line to models/guards.toml"
    keys = {key for action, guard in guards for key in (guard, f"{action}.{guard}")}
    assert load_guard_sentences()[name].keys() <= keys


def test_an_action_may_have_its_own_sentence_for_a_name():
    assert "terms" in get_guard_sentence("lease", "promote", "applied_revocations")
    assert "terms" not in get_guard_sentence("lease", "renew", "applied_revocations")

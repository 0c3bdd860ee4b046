"""Checks a recording of several request scripts, such as the default of `kubeproof record kubernetes-answers`.

Each script is replayed on a new reference (api.py), and belongs to a theme. A cause that occurs in several scripts is reported
once, with the shortest series of requests that has reproduced it on the recorded server.

The claim is about the themes that conform. A theme is outside it if it is absent, if it was not sent in full, or if controllers
may have written what a response differs in, since no recording of a whole cluster can show more. If no other theme conforms, as
in a recording of one script, the verdict is `unknown`. A difference that has not recurred is within the claim, and always a gap.
"""

import json
from typing import NamedTuple

from msgspec import UNSET, structs

from kubeproof.conformance.run.reading.format import Conclusion
from kubeproof.conformance.run.results.features import Feature, Support, merge_features
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.api import (
    PREREQUISITES,
    ApiChecker,
    ApiHeader,
    Exchange,
    Script,
)
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.causes import Cause
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.same_answers import SAME_ANSWERS, RankedMismatch
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.tally import DISTURBED, describe_omissions
from kubeproof.conformance.systems.kubernetes.recorded_responses.comparing import ComparingChecker
from kubeproof.impl.release import Release

BODY_MAX = 400


class _Checked(NamedTuple):
    """A script, what it has shown, how many of its requests were not compared, and what others have written."""

    script: Script | None
    conclusion: Conclusion
    omitted: int
    foreign: set[str]


class ThemesChecker(ComparingChecker):
    """Starts a new reference at each line that has a `script`."""

    def __init__(self, header: ApiHeader, release: Release) -> None:
        super().__init__(SAME_ANSWERS, "the trace has no response")
        self.release = release
        self._header = header
        self._served: set[str] = set()
        self._checked: list[_Checked] = []
        self._script: Script | None = None
        self._lines: dict[int, Exchange] = {}
        self._checker = ApiChecker(header, release, self._served)

    def take(self, line: int, exchange: Exchange) -> None:
        """Replay and check one line. Raises CannotBeJudged."""
        if exchange.script:
            if self._lines:
                self._checked.append(self._conclude_script())
            self._checker = ApiChecker(exchange.script.adapt_header(self._header), self.release, self._served)
            self._script = exchange.script
            self._lines = {}
        self._lines[line] = exchange
        self._checker.take(line, exchange)
        self.has_compared |= self._checker.has_compared
        self.events += 1

    def conclude(self) -> Conclusion:
        """Return the differences, the features and the themes of the lines so far."""
        checked = [*self._checked, self._conclude_script()]
        unsent = [Gap(GapKind.UNCHECKED, reason) for reason in self._header.unsent.values()][:1]
        if self._script is None:
            return checked[0].conclusion._replace(gaps=[*checked[0].conclusion.gaps, *unsent])
        whole = [each for each in checked if each.script and not each.script.repeats]
        themes = [Feature(theme, Support.UNKNOWN, reason) for theme, reason in self._header.unsent.items()]
        themes += [_describe_theme(each.script.theme, each) for each in whole if each.script]
        themes = _merge_themes(themes)
        foreign = {name for each in whole for name in each.foreign}
        remarks = describe_omissions(sum(each.omitted for each in whole), foreign, has_controllers=self._header.controllers)
        if unchecked := [theme.name for theme in themes if theme.support in (Support.ABSENT, Support.UNKNOWN)]:
            remarks.insert(0, f"{len(unchecked)} of {len(themes)} themes are absent or unknown, and nothing is claimed of them")
        features = merge_features(feature for each in whole for feature in _list_features(each))
        gaps = [*(gap for each in whole for gap in each.conclusion.gaps), *unsent]
        if any(theme.support is Support.CONFORMS for theme in themes):
            gaps = [gap for gap in gaps if gap not in unsent and not gap.reason.endswith(DISTURBED)]
        first_of_kind = {gap.kind: gap for gap in reversed(gaps)}
        return Conclusion(_choose_examples(checked), features, [*first_of_kind.values()], remarks, themes)

    def _conclude_script(self) -> _Checked:
        conclusion = self._checker.conclude()
        for mismatch in _list_mismatches(conclusion) if self._script else ():
            mismatch.steps = [_describe_request(each) for line, each in self._lines.items() if line <= mismatch.line]
        return _Checked(self._script, conclusion, len(self._checker.tally.skipped), self._checker.tally.foreign)


def _list_features(checked: _Checked) -> list[Feature]:
    if checked.script is None or checked.script.is_everyday:
        return checked.conclusion.features
    return [structs.replace(feature, theme=checked.script.theme) for feature in checked.conclusion.features]


def _list_mismatches(conclusion: Conclusion) -> list[RankedMismatch]:
    return [each for each in conclusion.rejections if isinstance(each, RankedMismatch)]


def _choose_examples(checked: list[_Checked]) -> list[RankedMismatch]:
    """Return the example of each cause that needs the fewest requests, the worst cause first."""
    examples: dict[Cause, RankedMismatch] = {}
    for script, conclusion, *_ in checked:
        for mismatch in _list_mismatches(conclusion):
            known = examples.get(mismatch.cause)
            # A repetition lacks some requests, such as the pauses, so it is no evidence of further causes.
            if known is None and script and script.repeats:
                continue
            if known is None or len(mismatch.steps) < len(known.steps):
                examples[mismatch.cause] = mismatch
    return sorted(examples.values(), key=lambda mismatch: mismatch.cause.consequence)


def _describe_request(exchange: Exchange) -> str:
    if not exchange.method:
        return str(exchange)
    concealer = Concealer(shows_config_maps=True)
    words = [exchange.method, concealer.conceal(exchange.path)]
    words += [f"({name}: {value})" for name, value in exchange.headers.items() if name.lower() != "authorization"]
    if exchange.body not in (UNSET, None):
        kind = "Secret" if "/secrets" in exchange.path else ""
        words.append(shortened(json.dumps(concealer.conceal(exchange.body, (), kind), separators=(",", ":")), BODY_MAX))
    return " ".join(words)


def _describe_theme(theme: str, checked: _Checked) -> Feature:
    conclusion = checked.conclusion
    if mismatches := _list_mismatches(conclusion):
        return Feature(theme, Support.DIFFERS, mismatches[0].cause.consequence.words)
    # Nearly each script needs the prerequisites, although few are about them.
    features = [each for each in conclusion.features if each.name.partition(":")[0] not in PREREQUISITES] or conclusion.features
    if absent := [each.name for each in features if each.support is Support.ABSENT]:
        return Feature(theme, Support.ABSENT, f"the server lacks {join_names(absent)}")
    if doubt := next((gap.reason for gap in conclusion.gaps if gap.kind is GapKind.UNSETTLED), ""):
        # Without the line, the themes that controllers have disturbed share a row.
        return Feature(theme, Support.UNKNOWN, f"a response {DISTURBED}" if doubt.endswith(DISTURBED) else doubt)
    if conclusion.gaps or not any(each.support is Support.CONFORMS for each in features):
        return Feature(theme, Support.UNKNOWN, "a request has no response")
    return Feature(theme, Support.CONFORMS)


def _merge_themes(themes: list[Feature]) -> list[Feature]:
    """Return a row for each theme. One conforms only if all of its scripts do."""
    order = (Support.DIFFERS, Support.ABSENT, Support.UNKNOWN, Support.CONFORMS)
    rows: dict[str, Feature] = {}
    for theme in sorted(themes, key=lambda theme: (order.index(theme.support), theme.name)):
        rows.setdefault(theme.name, theme)
    return [*rows.values()]

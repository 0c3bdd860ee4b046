"""Checks a recording of several request scripts, such as the default of `kubeproof record kubernetes-answers`.

Each script is replayed on a new reference (api.py), and belongs to a theme. A cause that occurs in several scripts is reported
once, with the shortest series of requests that has reproduced it on the recorded server.

Each theme is a subject of the claim. If the recorder has chosen the themes, some are out of a client's reach, and have that as
their excuse: those that are absent, that cannot be sent in full, or in which controllers may have written what a response differs
in. A script that the user has chosen has no such excuse. Nor has a difference that has not recurred, or a theme that an option of
the recorder would have sent.
"""

import json
from typing import NamedTuple

from msgspec import UNSET, structs

from kubeproof.conformance.run.reading.format import Conclusion
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.features import Feature, Support, merge_features
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.settings.acceptance import get_accepted_keys, make_key, note_tested, reject_wide_key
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
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.tally import DISTURBED, IN_THEME, describe_omissions
from kubeproof.conformance.systems.kubernetes.recorded_responses.comparing import ComparingChecker
from kubeproof.impl.release import Release

BODY_MAX = 400
NEEDS_CLUSTER = "these need cluster-wide objects"
"""The start of the reason for a theme that the recorder omits until the user allows it."""


class _Checked(NamedTuple):
    """A script, what it has shown, how many of its requests were not compared, and what others have written."""

    script: Script | None
    conclusion: Conclusion
    omitted: int
    foreign: set[str]
    has_compared: bool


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
            self._checker = ApiChecker(
                exchange.script.adapt_header(self._header), self.release, self._served, exchange.script.theme
            )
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
        is_default = bool(whole and whole[0].script and whole[0].script.is_everyday)
        if is_default:
            gaps = [gap for gap in gaps if gap not in unsent and not gap.reason.endswith(DISTURBED)]
        first_of_kind = {gap.kind: gap for gap in reversed(gaps)}
        examples = _choose_examples(checked)
        for example in examples:
            finding = example.make_finding()
            reject_wide_key(make_key(finding._replace(variant="")), make_key(finding))
        subjects = self._account_for_themes(themes, whole, is_default=is_default)
        return Conclusion(examples, features, [*first_of_kind.values()], remarks, themes, subjects)

    def _account_for_themes(self, themes: list[Feature], whole: list[_Checked], *, is_default: bool) -> Account:
        """Return the themes as the subjects of the claim, and note which accepted keys they would have shown."""
        account = Account()
        complete = set()
        for theme in themes:
            problem = f"the theme {theme.name} was not checked ({theme.detail})"
            subject = Demand(DemandKind.CASE, theme.name, problem, "record it again without that obstacle")
            account.demands.append(subject)
            scripts = [each for each in whole if each.script and each.script.theme == theme.name]
            keys = {make_key(mismatch.make_finding()) for each in scripts for mismatch in _list_mismatches(each.conclusion)}
            is_partly_absent = theme.support is Support.ABSENT and any(each.has_compared for each in scripts)
            if theme.support is Support.CONFORMS or keys - get_accepted_keys():
                account.used.add(subject)
            elif keys or is_partly_absent or (is_default and not theme.detail.startswith(NEEDS_CLUSTER)):
                account.excused.add(subject)
            if scripts and not any(each.omitted or each.conclusion.gaps for each in scripts):
                complete.add(theme.name)
        if not self._header.controllers:  # They hide fields.
            note_tested(lambda key: key.partition(IN_THEME)[2] in complete)
        return account

    def _conclude_script(self) -> _Checked:
        conclusion = self._checker.conclude()
        for mismatch in _list_mismatches(conclusion) if self._script else ():
            mismatch.steps = [_describe_request(each) for line, each in self._lines.items() if line <= mismatch.line]
        tally = self._checker.tally
        return _Checked(self._script, conclusion, len(tally.skipped), tally.foreign, self._checker.has_compared)


def _list_features(checked: _Checked) -> list[Feature]:
    if checked.script is None or checked.script.is_everyday:
        return checked.conclusion.features
    return [structs.replace(feature, theme=checked.script.theme) for feature in checked.conclusion.features]


def _list_mismatches(conclusion: Conclusion) -> list[RankedMismatch]:
    return [each for each in conclusion.rejections if isinstance(each, RankedMismatch)]


def _choose_examples(checked: list[_Checked]) -> list[RankedMismatch]:
    """Return the example of each cause that needs the fewest requests, the worst cause first."""
    examples: dict[tuple[Cause, str], RankedMismatch] = {}
    for script, conclusion, *_ in checked:
        for mismatch in _list_mismatches(conclusion):
            known = examples.get((mismatch.cause, mismatch.variant))
            # A repetition lacks some requests, such as the pauses, so it is no evidence of further causes.
            if known is None and script and script.repeats:
                continue
            if known is None or len(mismatch.steps) < len(known.steps):
                examples[mismatch.cause, mismatch.variant] = mismatch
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

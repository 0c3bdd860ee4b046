"""Plans a candidate, as a changed copy of a kept case.

Which actions make sense depends on the state of the cluster, and that is known only while the candidate runs. So a *draft* has
*tasks* in place of actions. A task is a series of alternatives, which are drawn and tried until one has an effect.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from random import Random

from kubeproof.conformance.systems.kubernetes.corpus.case import COLD_STEPS, STEPS_MAX, Action, Create, Object
from tools.corpus.moves import Moves

Task = Iterable[list[Action]]
Draft = list[list[Task]]
Steps = Sequence[Sequence[Action]]
ALTERNATIVES_MAX = 6
AGED_SHARE = 0.1
"""The share of first cases that last until the components start again. A controller may act only then, and on old objects."""


def copy_steps(steps: Steps) -> Draft:
    """Return a draft that has exactly these actions."""
    return [[[[action]] for action in actions] for actions in steps]


class Drafts:
    """Plans with the moves of one experiment. The `focus` is the step of a parent in which something rare has happened."""

    def __init__(self, moves: Moves, random: Random, writes: list[str]) -> None:
        self._moves = moves
        self._random = random
        self._writes = writes

    def start(self, objects: Sequence[Object]) -> Draft:
        """Begin with the first objects of a family, of which the main one is mostly edited."""
        *others, main = objects
        tasks = [self._create(value, self._random.choice((0, 0, 0, 1))) for value in others]
        draft: Draft = [[*tasks, self._create(main, self._random.choice((0, 1, 2, 3, 5)))]]
        if self._random.random() < AGED_SHARE:
            draft += [[] for _ in range(COLD_STEPS[1])]
        return self._extend(draft)

    def vary(self, parent: Steps, focus: int, other: Steps) -> Draft:
        """Change a case in one of several ways, and let it go on."""
        random = self._random
        ways: dict[Callable[[], Draft], int] = {
            lambda: self._copy(parent[: focus + 1]): 5,
            lambda: self._copy(parent[: random.randint(1, len(parent))]): 3,
            lambda: self._edit_creations(parent[: focus + 2]): 6,
            lambda: self._add_move(parent[: focus + 2], random.randint(0, focus)): 3,
            lambda: self._add_refusal(parent[: focus + 1], focus): 2,
            lambda: self._postpone(parent[: focus + 1]): 2,
            lambda: self._restart(parent[: focus + 1]): 1,
            lambda: self._copy([*parent[: focus + 1], *other[random.randint(1, len(other)) :]]): 1,
        }
        (way,) = random.choices([*ways], [*ways.values()])
        return self._extend(way()[:STEPS_MAX])

    def _copy(self, steps: Steps) -> Draft:
        """Repeat some steps. Sometimes actions are omitted, or else all descendants would inherit the needless ones."""
        share = self._random.choice((1, 1, 0.75))
        return copy_steps(
            [[action for action in actions if step == 0 or self._random.random() < share] for step, actions in enumerate(steps)]
        )

    def _edit_creations(self, steps: Steps) -> Draft:
        """Edit one or two objects before their creation, since many fields cannot be changed later."""
        draft = copy_steps(steps)
        creations = [
            (step, index, action.object)
            for step, actions in enumerate(steps)
            for index, action in enumerate(actions)
            if isinstance(action, Create)
        ]
        main = [creation for creation in creations if creation[0] == 0][-1:]
        for step, index, value in (
            self._random.choices(creations + main * 2, k=self._random.choice((1, 1, 2))) if creations else ()
        ):
            draft[step][index] = self._create(value, self._random.choice((1, 1, 2, 3)))
        return draft

    def _add_move(self, steps: Steps, step: int) -> Draft:
        draft = self._copy(steps)
        if step and self._random.random() < 0.5:
            draft.insert(step, [])
        draft[step].append(self._draw_move())
        return draft

    def _add_refusal(self, steps: Steps, step: int) -> Draft:
        draft = self._copy(steps)
        if self._writes:
            draft[step].insert(0, [self._moves.refuse(self._writes)])
        return draft

    def _postpone(self, steps: Steps) -> Draft:
        """Do one of the first actions last. The components then lack an object for a while, and must notice its arrival."""
        draft = self._copy(steps)
        if draft[0]:
            draft.append([draft[0].pop(self._random.randrange(len(draft[0])))])
        return draft

    def _restart(self, steps: Steps) -> Draft:
        """Wait, and do the last step while the components are stopped."""
        draft, cold = self._copy(steps), COLD_STEPS[1]
        if len(draft) > cold:
            return draft
        last: list[Task] = draft.pop() if len(draft) > 1 else [self._draw_move()]
        return [*draft, *([] for _ in range(cold - len(draft))), last]

    def _extend(self, draft: Draft) -> Draft:
        """Add some steps with new moves. A step without any lets timers expire."""
        for step in range(len(draft), min(STEPS_MAX, len(draft) + self._random.choice((1, 2, 2, 3, 4)))):
            count = self._random.choice((0, 1, 2, 3) if step in COLD_STEPS else (0, 1, 1, 1, 1, 2))
            draft.append([self._draw_move() for _ in range(count)])
        return draft

    def _draw_move(self) -> Iterator[list[Action]]:
        for _ in range(ALTERNATIVES_MAX):
            yield self._moves.draw()

    def _create(self, value: Object, edits: int) -> Iterator[list[Action]]:
        for _ in range(ALTERNATIVES_MAX if edits else 0):
            yield self._moves.create(value, edits)
        yield [Create(value)]

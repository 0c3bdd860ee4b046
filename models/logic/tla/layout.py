"""Text in TLA+. The column of a bullet decides where its list ends, so pieces of several lines are always moved as a whole."""

import re
import textwrap
from collections.abc import Collection, Sequence
from itertools import count

AND = "/\\"
OR = "\\/"
FORMULA_WIDTH = 80
COMMENT_WIDTH = 110


def join(*pieces: str) -> str:
    """Concatenate the pieces, and indent the further lines of each to the column at which it starts."""
    text = ""
    for piece in pieces:
        column = len(text.rpartition("\n")[2])
        text += piece.replace("\n", "\n" + " " * column)
    return text


def fits_line(*pieces: str) -> bool:
    """Whether the pieces are short enough to share a line."""
    return sum(map(len, pieces)) <= FORMULA_WIDTH and not any("\n" in piece for piece in pieces)


def attach(head: str, body: str) -> str:
    """Put the body after the head, or below it if the line would be too long."""
    return f"{head} {body}" if fits_line(head, body) else f"{head}\n" + join("  ", body)


def write_bullets(sign: str, items: Sequence[str]) -> str:
    """Return a conjunction or a disjunction with one item in a line."""
    if not items:
        return "TRUE" if sign == AND else "FALSE"
    return "\n".join(join(f"{sign} ", item) for item in items)


def write_tuple(parts: Sequence[str]) -> str:
    """Return a tuple, or its only part."""
    return parts[0] if len(parts) == 1 else write_list("<<", parts, ">>")


def write_list(opening: str, parts: Sequence[str], closing: str) -> str:
    """Return the parts in brackets, on as many lines as they need."""
    text = ""
    for part in parts:
        if not text:
            text = part
        elif fits_line(text.rpartition("\n")[2], part):
            text = join(text, ", ", part)
        else:
            text += f",\n{part}"
    return join(opening, text, closing)


def write_call(name: str, arguments: Sequence[str]) -> str:
    """Return the application of an operator."""
    return write_list(f"{name}(", arguments, ")") if arguments else name


def write_comment(text: str) -> str:
    """Return whole lines of comment; nothing if there is no text."""
    return "".join(f"\\* {line}\n" for line in textwrap.wrap(text, COMMENT_WIDTH))


def annotate(text: str, note: str) -> str:
    """Add a comment to the end of the first line."""
    if not note:
        return text
    first, newline, rest = text.partition("\n")
    return f"{first}  \\* {' '.join(note.split())}{newline}{rest}"


def write_definition(head: str, body: str, comment: str = "") -> str:
    """Return the definition of an operator."""
    return write_comment(comment) + attach(f"{head} ==", body)


def capitalize(name: str) -> str:
    """Turn a name in Python's style into one in the style of TLA+'s operators."""
    return "".join(word[:1].upper() + word[1:] for word in name.split("_"))


def choose_name(wanted: str, taken: Collection[str]) -> str:
    """Return a similar identifier that is not taken. TLA+ lets no name hide another."""
    name = re.sub(r"\W", "_", wanted, flags=re.ASCII)
    if not re.match("(?![WS]F_)[A-Za-z]", name):
        name = f"x{name}"
    if re.fullmatch("[A-Z_]{2,}", name):
        name += "_"  # The keywords of modules and of configurations are in capitals.
    if name not in taken:
        return name
    return next(f"{name}_{number}" for number in count(2) if f"{name}_{number}" not in taken)

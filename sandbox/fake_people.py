"""Generates fictional people.

NI numbers use the never-issued prefix ``QQ`` and every e-mail domain ends in ``.example``. Some names contain accents,
hyphens and apostrophes, all within ISO-8859-1.
"""

import random
import unicodedata
from dataclasses import dataclass
from datetime import date, timedelta
from typing import Final

_FIRST_TEXT: Final = (
    "Fern Rowan Hazel Ash Willow Linden Laurel Briar Clover Heath Ivy Juniper Maple Olive Sorrel Tansy Bryony Myrtle "
    "Alder Aspen Cedar Elm Poppy Daisy Basil Robin Wren Martin Merle Lark Sian Zoë Siân Renée José Björn Chloë André "
    "Noël Inés Jürgen Seán Nuñes"
)
_STEMS_TEXT: Final = "Sample Mock Place Example Trial Draft Model Pattern Proto Speci Templa Sketch Fable Story"
_ENDINGS_TEXT: Final = "ton ford ley worth ham by wick stead field more combe bridge"
_FIRST, _STEMS, _ENDINGS = _FIRST_TEXT.split(), _STEMS_TEXT.split(), _ENDINGS_TEXT.split()
_SPECIAL: Final = ("O'Sampley", "D'Example", "Núñez-Mockley", "Trialton-Örnsby", "O'Môckford", "Fablé", "St. Draftwick")
_TITLES: Final = ("Mr.", "Mrs.", "Ms.", "Miss", "Dr.")


@dataclass(frozen=True, slots=True)
class Identity:
    """A fictional person's details. ``slug`` is the ASCII local part of their e-mail address, unique in a trust."""

    title: str
    first_name: str
    last_name: str
    date_of_birth: date
    ni_number: str
    slug: str


def seeded_random(*purpose: object) -> random.Random:
    """Return a random generator that gives the same sequence for the same arguments on every machine."""
    return random.Random("|".join(map(str, purpose)))  # noqa: S311 - must be reproducible


def random_last_name(rng: random.Random) -> str:
    """Generate a last name. About one in twelve has punctuation or accents, to exercise parsers."""
    if rng.random() < 0.08:
        return rng.choice(_SPECIAL)
    return rng.choice(_STEMS) + rng.choice(_ENDINGS)


def ascii_slug(*names: str) -> str:
    """Convert names to lower-case ASCII and join them with dots, for use in an e-mail address."""
    plain = (unicodedata.normalize("NFKD", name).encode("ascii", "ignore").decode().lower() for name in names)
    return ".".join("".join(filter(str.isalpha, name)) for name in plain)


def random_identity(rng: random.Random, number: int) -> Identity:
    """Generate the person with this number in the trust."""
    first, last = rng.choice(_FIRST), random_last_name(rng)
    born = date(1960, 1, 1) + timedelta(days=rng.randrange(44 * 365))
    ni_number = f"QQ{number % 1_000_000:06d}{'ABCD'[number % 4]}"
    return Identity(rng.choice(_TITLES), first, last, born, ni_number, f"{ascii_slug(first, last)}.{number}")

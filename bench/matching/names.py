"""Draws invented people's names with realistic frequencies.

First and last names are drawn within a community, as real ones are, which makes namesakes more common. Each list starts
with common names and continues with a long tail of invented ones, weighted by a Zipf-Mandelbrot law.
"""

from dataclasses import dataclass
from itertools import accumulate
from random import Random
from typing import Final

SHORT_FORMS: Final = dict(
    pair.split(":")
    for pair in """
Elizabeth:Liz Margaret:Peggy Catherine:Kate Rebecca:Becky Victoria:Vicky Susan:Sue Jennifer:Jen Samantha:Sam
Deborah:Debbie Nicola:Nikki Joanne:Jo Michael:Mike David:Dave James:Jim Robert:Bob William:Bill Christopher:Chris
Andrew:Andy Stephen:Steve Thomas:Tom Matthew:Matt Daniel:Dan Mohammed:Mo Helen:Nell Sarah:Sally Mary:Molly
Oluwaseun:Seun Olufunke:Funke Harpreet:Happy Katarzyna:Kasia Małgorzata:Gosia Maria:Ria
""".split()  # noqa: SIM905
)
"""Some of these, such as Nell for Helen, are deliberately unknown to the matcher."""

_SYLLABLES: Final = """
ab ad al an ar ash bar bel bra bur cal car cha cor dal den dor el en far fen gar gil hal har hol il in jan kal ken
kir lan lee lin lo mar mel mor na nor ol or pal pen ra ren ri ros sal sha son stan ta ter thor ton ul val ver wal
wes win wood ya zan
""".split()  # noqa: SIM905


@dataclass(frozen=True, slots=True)
class Community:
    """A share of the staff, and how their names are distributed. A larger ``flatness`` means fewer namesakes."""

    share: float
    women: str
    men: str
    last_names: str
    last_name_count: int
    flatness: float


_COMMUNITIES: Final = (
    Community(
        0.76,
        "Sarah Emma Claire Helen Laura Karen Julie Lisa Rebecca Susan Nicola Joanne Elizabeth Rachel Michelle Louise "
        "Victoria Catherine Jennifer Samantha Deborah Hannah Amy Jane Charlotte Alison Amanda Lucy Mary Margaret June "
        "Joan Ann Anna Anne Siân Zoë Daniela",
        "David Paul James Andrew Michael John Mark Christopher Daniel Matthew Richard Stephen Robert Thomas Peter "
        "Simon William Ian Adam Martin Jon Steven Seán",
        "Smith Jones Williams Taylor Brown Davies Evans Wilson Thomas Johnson Roberts Robinson Thompson Wright Walker "
        "White Edwards Hughes Green Hall Lewis Harris Clarke Jackson Wood Turner Martin Cooper Hill Ward Morris Moore "
        "Clark Lee King Baker Harrison Morgan Allen James Scott Davis O'Brien McDonald MacDonald Thomson Woods",
        20_000,
        8,
    ),
    Community(
        0.11,
        "Priya Fatima Aisha Harpreet Anjali Maryam Sana Pooja",
        "Mohammed Muhammad Ali Amit Imran Sanjay Ahmed Raj",
        "Patel Khan Singh Kaur Ali Hussain Begum Ahmed Shah Sharma Kumar Joseph Rahman",
        3_000,
        2,
    ),
    Community(
        0.07,
        "Grace Blessing Mercy Oluwaseun Olufunke Ngozi",
        "Emmanuel Samuel Joseph Oluwaseun Chinedu Kwame",
        "Mensah Okafor Adeyemi Moyo Ncube Owusu Balogun Okeke",
        3_000,
        8,
    ),
    Community(
        0.06,
        "Maria Ana Katarzyna Małgorzata Agnieszka Inês",
        "José Piotr João Tomasz Andrei Marco",
        "Santos García Fernandes Nowak Reyes Cruz Kowalska Popescu Silva Núñez",
        3_000,
        5,
    ),
)
_FIRST_NAME_COUNT: Final = 900
_FIRST_NAME_FLATNESS: Final = 9
_FIRST_NAME_EXPONENT: Final = 1.2
_SHARE_OF_WOMEN: Final = 0.76


class NameSource:
    """Draws names from one random generator."""

    def __init__(self, rng: Random) -> None:
        self._rng = rng
        self._first_names = [
            [self._build(names, _FIRST_NAME_COUNT, _FIRST_NAME_FLATNESS, _FIRST_NAME_EXPONENT) for names in pair]
            for pair in ((community.women, community.men) for community in _COMMUNITIES)
        ]
        self._last_names = [self._build(item.last_names, item.last_name_count, item.flatness) for item in _COMMUNITIES]

    def draw_community(self) -> int:
        """Return the number of a community."""
        return self._rng.choices(range(len(_COMMUNITIES)), [community.share for community in _COMMUNITIES])[0]

    def draw_first_name(self, community: int) -> str:
        """Return a first name."""
        names, weights = self._first_names[community][self._rng.random() > _SHARE_OF_WOMEN]
        return self._rng.choices(names, cum_weights=weights)[0]

    def draw_last_name(self, community: int) -> str:
        """Return a last name."""
        names, weights = self._last_names[community]
        return self._rng.choices(names, cum_weights=weights)[0]

    def _build(self, common: str, count: int, flatness: float, exponent: float = 1.0) -> tuple[list[str], list[float]]:
        names = dict.fromkeys(common.split())
        while len(names) < count:
            names["".join(self._rng.choices(_SYLLABLES, k=self._rng.choice((2, 2, 3)))).title()] = None
        return list(names), list(accumulate((rank + flatness) ** -exponent for rank in range(1, count + 1)))

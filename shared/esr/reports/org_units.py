"""Gives the organisations and positions in a staff list the IDs that it usually lacks. No I/O."""

import hashlib
import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from functools import lru_cache
from itertools import groupby
from typing import Final

from shared.esr.reports.columns import LEVELS
from shared.esr.reports.numbers import fold_number

Values = Mapping[str, str]
Names = tuple[str, ...]

MAX_ID_LENGTH: Final = 30
"""As for ESR's own IDs."""

MAIN_SHARE: Final = 0.75
"""A namesake with this share of the rows keeps the plain ID, so that one misplaced row does not move a whole ward."""

_DIGEST_LENGTH: Final = 8
_WORDS: Final = re.compile(r"[a-z0-9]+")


class OrganisationTree:
    """An organisation is known by its name, so it keeps its ID when it moves. Namesakes are told apart by parent."""

    def __init__(self, rows: Iterable[Values]) -> None:
        self._parents: dict[str, Counter[Names]] = defaultdict(Counter)
        self._given_ids: dict[Names, str] = {}
        self._organisations: dict[str, dict[str, str]] = {}
        sizes = Counter((_list_names(values), _get_ward_id(values)) for values in rows)
        wards = sorted(sizes)
        for names, given_id in wards:
            path = tuple(map(_make_slug, names))
            for depth in range(1, len(path)):
                self._parents[path[depth]][path[:depth]] += sizes[names, given_id]
            if given_id:
                self._given_ids.setdefault(path, given_id)
        # The longest first, so that a row with blank levels takes no parent away.
        wards.sort(key=lambda ward: -len(ward[0]))
        self._branches = {ward: self._add_branch(*ward) for ward in wards}

    def get_branch(self, values: Values) -> list[dict[str, str]]:
        """Return the records of a row's organisations, from the top down to its ward."""
        return self._branches[_list_names(values), _get_ward_id(values)]

    def _add_branch(self, names: Names, ward_id: str) -> list[dict[str, str]]:
        branch, parent_id = [], ""
        for depth, name in enumerate(names, start=1):
            key = ward_id if ward_id and depth == len(names) else self._choose_id(tuple(map(_make_slug, names[:depth])))
            record = {"organisation_id": key, "organisation_name": name, "parent_organisation_id": parent_id}
            branch.append(self._organisations.setdefault(key, record))
            parent_id = key
        return branch

    def _choose_id(self, path: Names) -> str:
        if path in self._given_ids:
            return self._given_ids[path]
        slug, above = path[-1], set(path[:-1])
        places = self._parents[slug]
        own_rows = sum(size for parents, size in places.items() if above.issubset(parents) or above.issuperset(parents))
        is_main = slug not in above and own_rows >= MAIN_SHARE * places.total()
        return slug if is_main else _add_digest(slug, *path[:-1])


def build_position(values: Values, ward_id: str) -> dict[str, str]:
    """Return the record of a row's position, or nothing. As in ESR, a position belongs to one ward."""
    name = values.get("position")
    if not name:
        return {}
    key = fold_number(values.get("position_id", "")) or _add_digest(_make_slug(name), ward_id)
    return {"position_id": key, "position_name": name, "organisation_id": ward_id}


def _get_ward_id(values: Values) -> str:
    return fold_number(values.get("organisation_id", ""))


def _list_names(values: Values) -> Names:
    """Reports pad a short branch by repeating its last name, so repeats count once."""
    names = [values[fact] for fact in (*LEVELS, "organisation") if fact in values]
    return tuple(next(repeats) for _, repeats in groupby(names, _make_slug))


@lru_cache(maxsize=8192)
def _make_slug(name: str) -> str:
    slug = "-".join(_WORDS.findall(name.casefold()))
    if not slug or slug.isdecimal():  # a number could be another organisation's ID in ESR
        return _add_digest(slug, name)
    return slug if len(slug) <= MAX_ID_LENGTH else _add_digest(slug)


def _add_digest(slug: str, *context: str) -> str:
    digest = hashlib.sha256("\n".join([slug, *context]).encode()).hexdigest()[:_DIGEST_LENGTH]
    return f"{slug[: MAX_ID_LENGTH - _DIGEST_LENGTH - 1].rstrip('-')}-{digest}".lstrip("-")

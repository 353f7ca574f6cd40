"""Parses the values in a completion file's rows: text, person IDs and dates."""

import hashlib
from collections.abc import Iterator, Mapping
from datetime import date
from typing import Final

from shared.codes import Code, LmsCode
from shared.esr.faults import RecordCode
from shared.lms.files.plausible import find_impossible_date
from shared.lms.files.profile import LmsProfile
from shared.lms.files.subjects import MANDATORY, WITHDRAWN
from shared.lms.files.times import times_of
from shared.lms.files.wrong import LONGEST_TEXT, Wrong
from shared.saved.spoilt import SPOILT, restore_whole_number
from shared.saved.typed import plain

_TAKEN_BACK: Final = {"yes": "yes", "true": "yes", "1": "yes", "no": "", "false": "", "0": ""}
"""Accepted values of ``withdrawn``, in any case. The field is dropped if the completion is not withdrawn."""

_DERIVED_FROM: Final = ("user_idnumber", "certification_idnumber", "completed_at")


class Reading:
    """Parses rows for one profile and trust. An empty ``vpd`` accepts any trust.

    Without ``today``, completions in the future pass; ``competency`` checks those again when it stores them.
    """

    def __init__(self, profile: LmsProfile, vpd: str, today: date | None = None) -> None:
        self._today = today
        self._profile = profile
        self._vpd = vpd
        self._fixed = {field.name: field.fixed for field in profile.fields if field.fixed}
        self._derives = any(field.derived for field in profile.fields)
        self._times = times_of(profile)
        self._headers = {field.name: field.header for field in profile.fields}

    def take(self, values: Mapping[str, str]) -> tuple[dict[str, str], list[Wrong]]:
        """Return a completion's fields and validation errors. Blank values count as missing."""
        fields, wrong = self._understood(values)
        if self._derives:
            fields["reference"] = derived_reference(fields)
        wrong += [self._wrong(LmsCode.L101, name) for name in MANDATORY if name not in fields]
        return fields, wrong

    def _understood(self, values: Mapping[str, str]) -> tuple[dict[str, str], list[Wrong]]:
        """Strip the values, and normalise the person ID and the dates."""
        fields: dict[str, str] = {}
        wrong: list[Wrong] = []
        row = "".join(values.values())
        closely = len(row) > LONGEST_TEXT or "\0" in row or "#" in row or "E+" in row or "Err:" in row
        for name, value in values.items():
            if text := value.strip():
                fields[name] = text
                if closely:
                    wrong += self._odd(name, text)
        if "method" in fields and not row.isascii():
            fields["method"] = plain(fields["method"])
        fields |= self._fixed
        self._identify(fields, wrong)
        for name, times in self._times.items():
            if name in fields:
                if told := times[fields[name]]:
                    fields[name] = told
                else:
                    wrong.append(self._wrong(LmsCode.L103, name))
        if WITHDRAWN in fields:
            self._tell_withdrawn(fields, wrong)
        # a completion with a wrong date can be withdrawn
        if not wrong and "completed_at" in fields and WITHDRAWN not in fields:
            wrong += self._check_dates(fields)
        return fields, wrong

    def _check_dates(self, fields: Mapping[str, str]) -> list[Wrong]:
        completed = date.fromisoformat(fields["completed_at"][:10])
        expires = date.fromisoformat(fields["expires_on"]) if "expires_on" in fields else None
        impossible = find_impossible_date(completed, expires, self._today)
        return [self._wrong(LmsCode.L110, *impossible)] if impossible else []

    def _odd(self, name: str, text: str) -> Iterator[Wrong]:
        """Yield the validation errors that apply to any field."""
        if "\0" in text:
            yield self._wrong(RecordCode.R106, name)
        if len(text) > LONGEST_TEXT:
            yield self._wrong(LmsCode.L104, name)
        if SPOILT.fullmatch(text):
            yield self._wrong(LmsCode.L109, name)

    def _tell_withdrawn(self, fields: dict[str, str], wrong: list[Wrong]) -> None:
        said = fields.pop(WITHDRAWN)
        told = _TAKEN_BACK.get(said.casefold())
        if told is None:
            fields[WITHDRAWN] = said
            wrong.append(self._wrong(LmsCode.L108, WITHDRAWN))
        elif told:
            fields[WITHDRAWN] = told

    def _identify(self, fields: dict[str, str], wrong: list[Wrong]) -> None:
        """Normalise the person ID to ``<vpd>-<person id>``."""
        said = fields.get("user_idnumber")
        if said is None:
            return
        if self._profile.person == "person_id":
            said = restore_whole_number(said)
            fields["user_idnumber"] = f"{self._vpd}-{said}" if self._vpd else said
            return
        vpd, _, person_id = said.partition("-")
        if not person_id or (vpd != self._vpd if self._vpd else not vpd):
            wrong.append(self._wrong(LmsCode.L102, "user_idnumber"))

    def _wrong(self, code: Code, name: str, detail: str = "") -> Wrong:
        header = self._headers.get(name, "")
        shown = f"{name} (column '{header}')" if header not in ("", name) else name
        return Wrong(code, name, f"{shown}: {code.meaning}" + (f": it {detail}" if detail else ""))


def derived_reference(fields: Mapping[str, str]) -> str:
    """Return the reference of a completion that has none: the same for the same person, certification and time."""
    said = "|".join(fields.get(name, "") for name in _DERIVED_FROM)
    return f"D{hashlib.sha256(said.encode()).hexdigest()[:31]}"

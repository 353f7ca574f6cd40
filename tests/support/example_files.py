"""The sandbox's hospital in the files of docs/reference/profiles.md, and that profile with two things swapped."""

import re
from datetime import date
from itertools import combinations
from pathlib import Path

import yaml

from sandbox.simulate import simulate
from shared.esr import read_records
from shared.esr.profile import load_profile

EXAMPLE = (Path(__file__).parents[2] / "docs/examples/example-esr.yaml").read_text()
FULL_FILE = "GO_901_CSF_GOF_20260302_00000001.DAT"
_ANSWERS = "GI_901_CSF_CNF_20260303_00000001.DAT"
_LAYOUTS = {
    "PRA": """person_id effective_start effective_end employee_number applicant_number last_name first_name middle_names
        date_of_birth office_email system_person_type applicant_status hire_date actual_termination_date""",
    "CDA": "competence_id competence_name date_from date_to renewal_period_frequency renewal_period_units",
    "CMA": "person_id competency_element_id competence_id competency_name date_from date_to",
}
_LIKE_TYPES = {"X": "text", "F": "text", "N": "number", "L": "number", "D": "date", "T": "date"}


def write_hospital(folder, people, seed=1):
    """Write a full file, and answers about some of its training, to ``folder / "files"``."""
    simulate(folder, trusts=1, people=people, days=0, seed=seed, start=date(2026, 3, 2))
    [source] = (folder / "901/from-esr").iterdir()
    records = [record for record in read_records(source, load_profile("esr-cstf")) if record.sound]
    lines = [_format_line(record) for record in records if _is_wanted(record)]
    training = [record.fields for record in records if record.code == "CMA" and _is_wanted(record)][::7][:40]
    answers = []
    for place, row in enumerate(training, start=1):
        result = f"SUCCESS~{88000000 + place}~" if place % 8 else f"FAIL~~Person {row['person_id']} not found"
        answers.append(f"CNF~{place}~{row['person_id']}~{row['competence_id']}~{result}")
    files = folder / "files"
    files.mkdir()
    _write(files / FULL_FILE, "20260302 031500~901~00000000 000000~20260302 000000~01", lines)
    _write(files / _ANSWERS, "20260303 061200~901~LMS1", answers)
    changes = files / "GO_901_CSF_GOC_20260303_00000002.DAT"
    _write(changes, "20260303 031500~901~20260302 000000~20260303 000000~01", lines[-1:])
    return files


def _is_wanted(record):
    return record.code in _LAYOUTS and record.fields.get("competency_type") != "REQUIREMENT"


def _format_line(record):
    facts = dict(record.fields)
    if facts.get("system_person_type") == "APL":
        facts["applicant_status"] = "Offer Accepted"
    values = [facts.get(name, "") for name in _LAYOUTS[record.code].split()]
    return "~".join([record.code, *(re.sub(r"^(\d{4})-(\d\d)-(\d\d)$", r"\1\2\3", value) for value in values)])


def _write(path, header, lines):
    content = [f"HDR~{path.name}~{header}", *lines, f"TRL~{len(lines) + 2}", ""]
    path.write_bytes("\r\n".join(content).encode("iso-8859-1"))


def swap_columns(layout, first, second, *, only_names=False):
    """Return the example with two columns in each other's places, or with each other's names."""
    profile = yaml.safe_load(EXAMPLE)
    columns = [column.split(" ", 1) for column in profile["records"][layout]]
    one, other = (next(column for column in columns if column[0] == name) for name in (first, second))
    end = 1 if only_names else 2
    one[:end], other[:end] = other[:end], one[:end]
    profile["records"][layout] = [" ".join(column) for column in columns]
    return profile


def iter_swaps():
    """Yield the name and the profile of every swap of two like columns or words."""
    example = yaml.safe_load(EXAMPLE)
    for layout, columns in example["records"].items():
        for one, other in combinations([column.split() for column in columns[1:]], 2):
            if _LIKE_TYPES[one[1][0]] == _LIKE_TYPES[other[1][0]]:
                name = f"{layout} {one[0]} {other[0]}"
                yield name, swap_columns(layout, one[0], other[0])
                if one[1:] != other[1:]:
                    yield name, swap_columns(layout, one[0], other[0], only_names=True)
    yield from _swap_values(("messages",))
    yield from _swap_values(("meaning",))
    yield from _swap_values(("meaning", "CMP", "columns"))
    yield from _swap_values(("meaning", "CMP", "columns", "action", "values"))
    for key in ("role", "name", "header", "records"):
        yield from _swap_values(("kinds",), key)
    yield "physical DD MM", example | {"physical": {"date": "YYYYDDMM"}}


def _swap_values(path, key=None):
    def find_section(profile):
        for step in path:
            profile = profile[step]
        return profile

    for first, second in combinations(find_section(yaml.safe_load(EXAMPLE)), 2):
        profile = yaml.safe_load(EXAMPLE)
        section = find_section(profile)
        if key is None:
            section[first], section[second] = section[second], section[first]
        elif section[first][key] != section[second][key]:
            section[first][key], section[second][key] = section[second][key], section[first][key]
        else:
            continue
        yield f"{key or path[-1]} {first} {second}", profile

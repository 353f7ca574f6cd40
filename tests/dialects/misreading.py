"""ESR files that are easy to misread, and the profiles that misread them."""

from datetime import date, timedelta
from pathlib import Path

import yaml

from tests.e2e import story as sample
from tests.e2e.trusts import open_lms

FIRST_DAY = date(2026, 3, 2)
_EXAMPLE = (Path(__file__).parents[2] / "docs/examples/example-esr.yaml").read_text()

_FIRE, _BLS = f"31~{sample.FIRE}", f"33~{sample.RESUSCITATION}"


def _person(number, name, start="12/01/2020", end="", kind="EMP", left=""):
    details = f"{name}~A~~0{number}/02/1980~{name.lower()}@trust.example"
    return f"PRA~{9000 + number}~{start}~{end}~{2990 + number}~~{details}~{kind}~~12/01/2020~{left}"


FULL = [
    f"CDA~{_FIRE}~01/01/2010~~2~Year",
    f"CDA~{_BLS}~01/01/2010~~1~Year",
    _person(1, "Sampleton"),
    _person(2, "Mockford", start="05/02/2026"),
    _person(3, "Placeholder"),
    _person(4, "Specimen", start="20/01/2020"),
    _person(5, "Dummett"),
    f"CMA~9001~71~{_FIRE}~12/01/2025~12/01/2027",
    f"CMA~9002~72~{_FIRE}~01/12/2025~01/12/2027",
    f"CMA~9003~73~{_BLS}~25/11/2025~25/11/2026",
    f"CMA~9004~74~{_BLS}~06/06/2025~06/06/2026",
    f"CMA~9005~75~{_FIRE}~02/09/2024~02/09/2026",
    f"CMA~9001~76~{_BLS}~03/10/2025~03/10/2026",
]
CHANGES = [
    [
        _person(3, "Placeholder", end="01/03/2026"),
        _person(3, "Placeholder", start="02/03/2026", kind="EX_EMP", left="01/03/2026"),
        _person(5, "Dummett", end="01/03/2026"),
        _person(5, "Dummett", start="02/03/2026", kind="EX_EMP", left="01/03/2026"),
        f"CMD~76~9001~{_BLS}~03/10/2025",
    ],
    [_person(5, "Dummett"), f"CMA~9002~77~{_BLS}~02/03/2026~02/03/2027"],  # the termination is reversed
]
NIGHTS = [FULL, *CHANGES]


def write_file(folder, vpd, night, lines, *, is_full=False, kind=""):
    day = FIRST_DAY + timedelta(days=night)
    kind = kind or ("GOF" if is_full or not night else "GOC")
    name = f"GO_{vpd}_CSF_{kind}_{day:%Y%m%d}_{night + 1:08d}.DAT"
    previous = "00000000 000000" if kind != "GOC" else f"{day - timedelta(days=1):%Y%m%d} 000000"
    header = f"HDR~{name}~{day:%Y%m%d} 010000~{vpd}~{previous}~{day:%Y%m%d} 000000~01"
    sample.put(folder, vpd, name, "\r\n".join([header, *lines, f"TRL~{len(lines) + 2}", ""]).encode("iso-8859-1"))
    return name


def write_profile(path, *edits):
    """Write the profile that reads these files correctly, with edits."""
    profile = yaml.safe_load(_EXAMPLE)
    profile["physical"] = {"date": "DD/MM/YYYY"}
    profile["records"]["CMD"] += ["person_id X(30) I", "competence_id X(30) I", "name X(700) I", "date_from D I"]
    for edit in edits:
        edit(profile)
    path.write_text(yaml.safe_dump(profile, sort_keys=False))


def swap_day_and_month(profile):
    profile["physical"]["date"] = "MM/DD/YYYY"


def swap_columns(layout, first, second):
    def edit(profile):
        columns = profile["records"][layout]
        one, other = (next(i for i, text in enumerate(columns) if text.startswith(name)) for name in (first, second))
        columns[one], columns[other] = columns[other], columns[one]

    return edit


def forget_record_type(layout):
    def edit(profile):
        for kind in profile["kinds"].values():
            kind["records"] = [name for name in kind["records"] if name != layout]
        del profile["records"][layout], profile["meaning"][layout]

    return edit


def join_training_id(profile):
    """The ID then has the date in it, so a misread date makes another record."""
    facts = {"competency_element_id": {"join": ["person_id", "competence_id", "date_from"]}}
    profile["records"]["CMA"][2] = "record_id X(30) I"
    profile["records"]["CMD"][1:] = ["record_id X(30) I", "person_id X(30) M", "competence_id X(30) M"]
    profile["records"]["CMD"] += ["name X(700) I", "date_from D M"]
    profile["meaning"]["CMA"] = {"record": "competency_element", "facts": facts}
    profile["meaning"]["CMD"] = {"record": "competency_element.delete", "facts": dict(facts)}


def renew_in_place(profile):
    profile["abilities"]["renews_in_place"] = True


def take_as_current_state(profile):
    profile["abilities"]["feed"] = "current_state"


def describe_lms(folder, vpd):
    """Return the open accounts and all their training."""
    lms = open_lms(folder, vpd)
    accounts = {account["idnumber"]: account for account in lms.accounts() if not account["suspended"]}
    people = {key: key[4:].replace("299", "900") for key in accounts}  # an account keeps a misread ID
    lines = [f"{people[key]} {account['firstname']} {account['lastname']}" for key, account in accounts.items()]
    for place, rows in (lms.certifications() | {"evidence": lms.evidence()}).items():
        for row in (row for row in rows if row["idnumber"] in accounts):
            subject = row.get("certification") or row["name"]
            lines.append(f"{people[row['idnumber']]} {subject} {row['completed_on']} {row['expires_on']} {place}")
    return sorted(lines)


RIGHT_LMS = [
    "9001 A Sampleton",
    "9001 FIRE 2025-01-12 2027-01-12 current",
    "9002 A Mockford",
    "9002 BLS 2026-03-02 2027-03-02 current",
    "9002 FIRE 2025-12-01 2027-12-01 current",
    "9004 A Specimen",
    "9004 BLS 2025-06-06 2026-06-06 current",
    "9005 A Dummett",
    "9005 FIRE 2024-09-02 2026-09-02 current",
]

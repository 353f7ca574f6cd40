"""ESR records of starters and their training."""

from tests.e2e import feed

FIRE, IG = "NHS|CSTF|Fire Safety - 2 Years|", "NHS|CSTF|Information Governance and Data Security - 1 Year|"
IDS = {FIRE: "3100001", IG: "3100009"}


def organisation(key, parent=""):
    columns = {"organisation_id": key, "organisation_name": f"Unit {key}", "parent_organisation_id": parent}
    return "ORA", columns | {"effective_from": "2020-01-01"}


def definition(name, years):
    period = {"renewal_period_frequency": str(years), "renewal_period_units": "Year"}
    return "CDA", {"competence_id": IDS[name], "competence_name": name, "date_from": "2020-01-01", **period}


def training(person_id, name, day):
    key = f"{person_id}{IDS[name]}{day.replace('-', '')}"
    columns = {"person_id": str(person_id), "competency_element_id": key, "competency_type": "PERSONAL"}
    return "CMA", columns | {"competency_name": name, "competence_id": IDS[name], "date_from": day}


def hire(person_id, day, **columns):
    return [
        feed.person(person_id, effective_start=day, hire_date=day, **columns),
        feed.assignment(person_id, effective_start=day, organisation_id="12"),
    ]

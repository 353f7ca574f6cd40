"""Variations of the guide's example profile, and files typed by hand for them."""

from pathlib import Path

import yaml

from shared.esr import load_profile
from shared.formats.file_snapshot import FileSnapshot

EXAMPLE = Path(__file__).parents[2] / "docs" / "examples" / "example-esr.yaml"
SPLIT = """
records: {HDR: [record_type F(3) M, created T M]}
kinds:
  GOF: {records: [PRA]}
  GOC: {records: [PRA, PRD]}
  LF: {role: full, counter: learning, name: "LF{date}{seq}.csv", header: HDR, trailer: TRL, records: [CDA, CMA]}
  LC: {role: changes, counter: learning, name: "LC{date}{seq}.csv", header: HDR, trailer: TRL, records: [CMA, CMD, CDD]}
"""
"""Changes to the example with which people and training come in separate files."""


def vary_example(changes=""):
    """Return the example's text with these entries of its sections replaced, or removed if they say ``remove``."""
    profile = _read(EXAMPLE.read_text("utf-8"))
    for section, entries in (_read(changes) or {}).items():
        merged = profile.setdefault(section, {})
        for name, entry in entries.items():
            if entry == "remove":
                del merged[name]
            else:
                merged[name] = merged.get(name, {}) | entry if section == "kinds" else entry
    return yaml.safe_dump(profile, sort_keys=False)


def _read(text):
    return yaml.load(text, yaml.BaseLoader)


def load_text(text):
    return load_profile(FileSnapshot("ours.yaml", text))


def load_example(changes=""):
    return load_text(vary_example(changes))


def build_feed(*lines, vpd="901", kind="GOC", number=1):
    """Return the name and content of the example's feed file, of which number 1 comes on 2 March 2026."""
    day = 20260301 + number
    name = f"GO_{vpd}_CSF_{kind}_{day}_{number:08d}.DAT"
    header = f"HDR~{name}~{day} 023000~{vpd}~{day - 1} 000000~{day} 000000~01"
    return name, "\r\n".join([header, *lines, f"TRL~{len(lines) + 2}", ""]).encode("iso-8859-1")


def build_person(start="20200106", kind="EMP", status="", left=""):
    return f"PRA~9001~{start}~~20009001~~Sampleton~Fern~~19900115~fern@trust.example~{kind}~{status}~~{left}"


MARKED_DELETIONS = """
records:
  CMA: [record_type F(3) M, mark X(1) O, staff X(30) M, competence_id X(30) M, date_from D M]
meaning:
  CMA:
    - {record: competency_element.delete, when: {mark: D}}
    - record: competency_element
      when: {mark: [I, U]}
      facts: {person_id: staff, competency_element_id: {join: [staff, competence_id, date_from]}}
  CMD: none
"""

LEAVING_ON_ASSIGNMENTS = """
kinds: {GOF: {records: [PRA, ASG, CDA, CMA]}, GOC: {records: [PRA, ASG, CDA, CDD, CMA, CMD]}}
records:
  PRA: [record_type F(3) M, person_id X(9) M, last_name X(40) M]
  PRD: remove
  ASG: [record_type F(3) M, person_id X(9) M, assignment_id X(9) M, effective_start D M, assignment_end_date D O,
        system_assignment_status X(20) M]
meaning: {PRA: {record: person, facts: {system_person_type: {constant: EMP}}}, PRD: remove, ASG: assignment}
abilities: {feed: current_state, leaves_with_last_assignment: true}
"""

NAMED_ACHIEVEMENTS = """
records:
  CMA: [record_type F(3) M, person_id X(30) M, competency_name X(99) M, date_from D M, date_to D O]
  CMD: [record_type F(3) M, staff X(30) M, title X(99) M, day D M]
meaning:
  CMA: {record: competency_element, facts: {competency_element_id: {join: [person_id, competency_name, date_from]}}}
  CMD: {record: competency_element.delete, facts: {competency_element_id: {join: [staff, title, day]}}}
"""

"""The list of mappings that a plugin shows."""

from services.ingest.lms.mapping_list import build_mapping_list
from shared.events import CertificationLink, MappedCompetence


def test_title_has_all_of_a_name_but_its_framework():
    mapped = [MappedCompetence("SD", "999|LOCAL|Syringe Driver|Level 2", "both")]
    [shown] = build_mapping_list(mapped, (), [], console="").mappings
    assert shown.title == "Syringe Driver - Level 2"


def test_certification_that_is_no_longer_listed_is_named_by_its_last_identity():
    mapped = [MappedCompetence(key, "Fire", "both") for key in ("FIRE", "CLEARED", "NEVER")]
    links = [CertificationLink(1, 100, "F", "FIRE"), CertificationLink(2, 200, "C", "CLEARED", is_listed=False)]
    shown = build_mapping_list(mapped, (), links, console="").mappings
    assert [(row.id, row.unlisted_id, row.unlisted_created) for row in shown] == [(1, 0, 0), (0, 2, 200), (0, 0, 0)]

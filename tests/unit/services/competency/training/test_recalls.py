"""What a recall selects, and what its rulings cover."""

from msgspec.structs import replace

from services.competency.training.recalls.selection import Criteria, is_still_mapped, select_records
from services.competency.training.translation.arrival import keep_arrivals
from services.competency.training.translation.domain import Catalogue, PersonState, decide
from services.competency.training.translation.provenance import Provenance
from services.competency.training.translation.recall_effects import is_caused_by_recall
from services.competency.training.translation.recall_rulings import NO_RULINGS, RecallRuling, RecallRulings
from shared.config.mappings import mappings_from_json
from tests.support.competency.facts import MAPPED
from tests.support.competency.rounds import FIRST, SECOND, TODAY, row


def derive(before, *facts, recalls=NO_RULINGS):
    return decide(PersonState("employee", recalls=recalls), facts, MAPPED, before, TODAY)


def select(decisions, **criteria):
    return list(select_records("1", list(decisions.values()), Criteria(**criteria)))


def list_sent_days(decisions):
    return [decision.achieved_on for decision in decisions.values() if decision.verdict == "to_esr"]


SENT = derive({}, row(SECOND, 1))
[DECISION] = SENT.values()
MAPPING = {"competence_ids": {DECISION.competence_id}, "certification": "FIRE"}


def approve_recall(**criteria):
    return RecallRulings(tuple(RecallRuling(record, is_due=True) for record in select(SENT, **criteria)))


def test_a_file_does_not_select_the_completion_that_it_only_moved_into_the_history():
    renewed = derive(SENT, row(SECOND, 1), row(SECOND, 2, "history"), row(FIRST, 2))
    keep_arrivals(renewed, SENT)
    assert [record.day for record in select(renewed, files={"lms": {2}})] == [str(FIRST)]


def test_a_completion_stays_recalled_when_it_is_read_with_another_time():
    assert list_sent_days(derive(SENT, row(SECOND, 1), row(SECOND, 2, time="14:05:00"), recalls=approve_recall())) == []


def test_a_corrected_day_is_news_unless_the_mapping_was_wrong():
    facts = (row(SECOND, 1), row(FIRST, 2, replaces=SECOND))
    assert list_sent_days(derive(SENT, *facts, recalls=approve_recall())) == [str(FIRST)]
    assert list_sent_days(derive(SENT, *facts, recalls=approve_recall(**MAPPING))) == []


def test_a_mapping_does_not_select_what_another_record_shared_as_a_competence():
    shared = replace(DECISION, provenance=Provenance(shared_from="998-2"))
    assert select({1: shared}, **MAPPING)
    assert not select({1: shared}, **MAPPING, placements={"998-2"})
    assert not select({1: replace(shared, completed_at="")}, **MAPPING)


def test_an_approval_covers_neither_other_training_nor_later_changes():
    recalls = approve_recall()
    assert is_caused_by_recall(DECISION, recalls)
    assert not is_caused_by_recall(replace(DECISION, competence_id="2", certification="SGA"), recalls)
    assert not is_caused_by_recall(DECISION, RecallRulings((RecallRuling(recalls.rulings[0].record),)))


def test_a_mapping_that_was_only_narrowed_is_out_of_force_for_what_it_left_behind():
    [record] = select(SENT, **MAPPING)
    for change in ({}, {"direction": "to-lms"}, {"from": str(FIRST)}, {"until": str(FIRST)}):
        mapping = {"competence_id": record.competence_id, "certification": "FIRE"} | change
        catalogue = Catalogue(MAPPED.definitions, mappings_from_json({"mappings": [mapping]}))
        assert is_still_mapped(record, catalogue, TODAY) == (not change)

"""What a record shares with the person's other records, and what they do with it."""

from datetime import date

import msgspec
import pytest
from msgspec.structs import replace

from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.domain import PersonState, decide
from services.competency.training.translation.history import summarise_history
from services.competency.training.translation.holdings import compute_holdings
from services.competency.training.translation.lms_records import read_lms_records
from services.competency.training.translation.shared_exports import TrainingSource, list_exports
from services.competency.training.translation.shared_training import ENTITY, PersonLinks
from shared.config.mappings import MappingRow, MappingSet
from shared.events import ConflictCode, TrainingCopy
from shared.facts import Fact, Version
from tests.support.competency.facts import (
    DAY,
    FIRE,
    FIRE_NAME,
    MAPPED,
    MOVING_NAME,
    catalogue,
    completion,
    definition,
    element,
    mapped,
)
from tests.support.competency.shared_training import DUPLICATE, TODAY, export

SHARED_SITE = replace(DUPLICATE, purpose="shared-site")
AT_EMPLOYER = replace(DUPLICATE, purpose="placement", start="2026-02-01", end="2026-03-05")
AT_HOST = replace(AT_EMPLOYER, is_host=True)


class Recipient:
    """Decides again and again, keeping removed decisions as the service does."""

    def __init__(self, link=DUPLICATE, state="employee", mappings=MAPPED, **place):
        self.person = PersonState(state, links=PersonLinks((link,), **place))
        self.mappings, self.stored, self.active = mappings, {}, {}

    def receive(self, exports, *facts):
        shared = [
            Fact("999", ENTITY, item.element_id, "", "9000002", Version("", 0, 0), msgspec.to_builtins(item))
            for item in exports
        ]
        self.active = decide(self.person, [*shared, *facts], self.mappings, self.stored, TODAY)
        self.stored = {key: replace(item, verdict="removed") for key, item in self.stored.items()} | self.active
        return self

    def list_days(self, verdict):
        return sorted(item.achieved_on for item in self.active.values() if item.verdict == verdict)

    @property
    def counted(self):
        return [holding.achieved_on for holding in compute_holdings(self.mappings, self.active)]


def test_completion_goes_to_the_account_and_to_esr_and_is_not_the_accounts_own():
    recipient = Recipient().receive(export(completion()))
    assert (recipient.list_days("certification"), recipient.list_days("to_esr")) == ([str(DAY)], [str(DAY)])
    assert (recipient.counted, summarise_history(recipient.active.values()).completions) == ([DAY], ())


def test_completion_counts_for_the_successor_of_its_course_too():
    successor = MappingRow(competence=FIRE_NAME, certification="FIRE27", settled=True, replaces=("FIRE",))
    mappings = Catalogue(MAPPED.definitions, MappingSet(mappings=(*MAPPED.mapping_set.mappings, successor)))
    decided = Recipient(mappings=mappings).receive(export(completion())).active.values()
    assert [item.certification for item in decided if item.verdict == "certification"] == ["FIRE", "FIRE27"]


@pytest.mark.parametrize("is_shared_older", [True, False])
def test_combined_course_joins_the_training_of_both_records(is_shared_older):
    rows = [MappingRow(competence=name, certification="BASICS", combined=True) for name in (FIRE_NAME, MOVING_NAME)]
    mappings = Catalogue(MAPPED.definitions, rows)
    first = date(2025, 6, 1)
    exports = export(
        element("1", day=first, date_to="2026-06-01" if is_shared_older else "2029-06-01"), mappings=mappings
    )
    own = element("2", MOVING_NAME, date_to="2027-01-01")
    assert Recipient(mappings=mappings).receive(exports).list_days("certification") == []
    expected = first if is_shared_older else DAY
    assert Recipient(mappings=mappings).receive(exports, own).list_days("certification") == [str(expected)]


@pytest.mark.parametrize("fact", [completion(), element()], ids=["completion", "achievement"])
@pytest.mark.parametrize("renamed_at", ["source", "recipient"])
def test_training_crosses_between_trusts_when_only_one_has_renamed_its_competence(fact, renamed_at):
    renamed = replace(definition(FIRE, "NHS|NEW|Fire Awareness|"), earlier_names=(FIRE_NAME,))
    catalogues = {"source": MAPPED, "recipient": MAPPED}
    catalogues[renamed_at] = catalogue(mapped("FIRE", key=FIRE), known={FIRE: renamed})
    exports = export(fact, link=SHARED_SITE, mappings=catalogues["source"])
    assert Recipient(SHARED_SITE, mappings=catalogues["recipient"]).receive(exports).counted == [DAY]


def test_copies_are_not_shared_again_and_count_no_longer_than_their_source():
    exports = export(completion())
    copies = (element("777"), completion(at=f"{DAY}T00:00:00"))
    recipient = Recipient().receive(exports).receive(exports, *copies)
    source = TrainingSource("999-9000002", list(recipient.active.values()), read_lms_records(copies).live, MAPPED)
    assert list_exports(source, DUPLICATE, ()) == []
    assert len(recipient.list_days("to_esr")) == 1
    recipient.receive([], *copies)
    assert (recipient.counted, recipient.list_days("to_esr")) == ([], [])


def test_only_the_newest_is_sent_and_nothing_that_esr_has():
    exports = export(element("1", day=date(2026, 1, 1)), element("2"))
    assert Recipient().receive(exports).list_days("to_esr") == [str(DAY)]
    assert Recipient().receive(exports, element("3")).list_days("to_esr") == []


def test_nothing_is_sent_while_the_recipients_own_file_may_still_bring_it():
    recipient = Recipient()
    recipient.person = replace(recipient.person, awaits_file=True)
    assert recipient.receive(export(element())).list_days("to_esr") == []


def test_unmapped_achievement_becomes_evidence_once_and_is_not_sent():
    exports = export(element("1", MOVING_NAME))
    assert Recipient().receive(exports).list_days("to_esr") == []
    assert Recipient().receive(exports).list_days("evidence") == [str(DAY)]
    assert Recipient().receive(exports, element("2", MOVING_NAME)).list_days("evidence") == [str(DAY)]


@pytest.mark.parametrize(
    "recipient",
    [
        Recipient(is_duplicate=True),
        Recipient(SHARED_SITE, "leaver", left_on="2026-03-02"),
        Recipient(AT_HOST, "non_staff"),
    ],
    ids=["earlier record", "former employer", "host"],
)
def test_record_that_is_not_current_gets_it_in_the_lms_only(recipient):
    recipient.receive(export(element()))
    assert (recipient.list_days("certification"), recipient.list_days("to_esr")) == ([str(DAY)], [])


def test_training_from_a_record_that_is_not_linked_is_ignored():
    assert Recipient(replace(DUPLICATE, person_id="9000003")).receive(export(element())).active == {}


def test_host_shares_only_what_was_completed_during_the_placement():
    days = ("2026-01-31", "2026-02-01", "2026-03-05", "2026-03-06")
    exports = export(*(completion(at=f"{day}T10:00:00") for day in days), element(day=date(2026, 2, 9)), link=AT_HOST)
    assert [(item.achieved_on, item.certification) for item in exports] == [(days[1], ""), (days[2], "")]


def test_employer_shares_only_what_is_valid_during_the_placement():
    expired = element("1", day=date(2025, 1, 1), date_to="2026-01-31")
    valid = element("2", day=date(2025, 2, 1), date_to="2026-02-01")
    exports = export(expired, valid, element("3", day=date(2026, 3, 6)), link=AT_EMPLOYER)
    assert [item.identity for item in exports] == ["2"]


def test_other_trust_uses_its_own_version_of_the_competence_and_its_own_certification():
    known = {"61": definition("61", FIRE_NAME.replace("1 Year", "2 Years"))}
    host = Recipient(AT_HOST, "non_staff", catalogue(mapped("FS", key="61"), known=known))
    (decision,) = host.receive(export(element(), link=AT_EMPLOYER)).active.values()
    assert (decision.verdict, decision.certification, decision.competence_id) == ("certification", "FS", "61")


def test_mapping_that_ends_withdraws_nothing():
    earlier = export(completion())
    assert export(completion(), mappings=catalogue(), earlier=earlier) == earlier
    assert export(completion(), mappings=catalogue()) == []


def test_competence_that_the_trust_does_not_define_is_evidence_until_it_does():
    exports = export(element("2", MOVING_NAME, date_to="2027-01-31"), link=SHARED_SITE)
    recipient = Recipient(SHARED_SITE, mappings=catalogue(known={}))
    (evidence,) = recipient.receive(exports).active.values()
    assert (evidence.verdict, evidence.why, evidence.expires_on) == ("evidence", "unmapped", "2027-01-31")
    assert evidence.competence_name == MOVING_NAME

    recipient.mappings = catalogue(mapped("MH", key="62"), known={"62": definition("62", MOVING_NAME)})
    recipient.receive(exports)
    assert (recipient.list_days("certification"), recipient.list_days("to_esr")) == ([str(DAY)], [str(DAY)])
    assert recipient.active[evidence.identity].provenance.retired == (TrainingCopy("", str(DAY)),)


def test_completion_on_a_shared_site_is_sent_once_if_only_the_recipient_maps_it():
    unmapped = export(completion(), link=SHARED_SITE, mappings=catalogue())
    assert Recipient(SHARED_SITE, mappings=catalogue()).receive(unmapped).active == {}
    recipient = Recipient(SHARED_SITE).receive(unmapped)
    sent = [item for item in recipient.active.values() if item.verdict == "to_esr"]
    (own,) = decide(PersonState("employee"), [completion()], MAPPED, {}, TODAY).values()
    assert ([item.content for item in sent], recipient.counted) == ([own.content], [DAY])

    # Neither trust's later change of mappings sends or withdraws anything.
    exports = export(completion(), link=SHARED_SITE, earlier=unmapped)
    for recipient.mappings in (MAPPED, catalogue()):
        recipient.receive(exports)
        now_sent = [(item.key, item.achieved_on) for item in recipient.active.values() if item.verdict == "to_esr"]
        assert now_sent == [(sent[0].key, str(DAY))]
    assert recipient.receive([]).active == {}


def test_completion_that_both_trusts_map_is_sent_once():
    exports = export(completion(), link=SHARED_SITE)
    assert Recipient(SHARED_SITE).receive(exports).receive(exports).list_days("to_esr") == [str(DAY)]


def test_host_does_not_share_a_completion_that_it_does_not_map():
    assert export(completion(), link=AT_HOST, mappings=catalogue()) == []


def withdraw_after_its_echo(exports):
    """Return a recipient whose ESR has shown the shared training as element 777, and has since removed it."""
    recipient = Recipient().receive(exports).receive(exports, element("777"))
    return recipient.receive([], element("777")).receive([])


def withdraw_before_its_echo(exports):
    return Recipient().receive(exports).receive([]).receive([], element("777")).receive([])


WITHDRAWALS = pytest.mark.parametrize("withdraw", [withdraw_after_its_echo, withdraw_before_its_echo])


@WITHDRAWALS
@pytest.mark.parametrize("source", [completion(), element()], ids=["completion", "achievement"])
def test_training_that_is_entered_in_esr_on_the_day_of_a_withdrawn_copy_counts(source, withdraw):
    recipient = withdraw(export(source))
    for _ in range(2):
        recipient.receive([], element("778"))
        assert (recipient.list_days("certification"), recipient.counted) == ([str(DAY)], [DAY])


@pytest.mark.parametrize(("in_esr", "counted"), [(["778"], [DAY]), (["777", "778"], [])], ids=["gone", "still there"])
def test_new_record_counts_from_the_file_that_removes_the_withdrawn_copy(in_esr, counted):
    exports = export(completion())
    recipient = Recipient().receive(exports).receive(exports, element("777")).receive([], element("777"))
    assert recipient.receive([], *map(element, in_esr)).counted == counted


def test_withdrawn_copy_that_esr_shows_again_does_not_count():
    recipient = withdraw_after_its_echo(export(completion()))
    assert recipient.receive([], element("777")).counted == []


@WITHDRAWALS
@pytest.mark.parametrize("is_late", [False, True], ids=["in time", "after the withdrawal"])
def test_echo_of_training_that_was_sent_and_withdrawn_twice_does_not_count(is_late, withdraw):
    exports = export(completion())
    recipient = withdraw(exports).receive(exports).receive(exports)
    if is_late:
        recipient.receive([])
    else:
        recipient.receive(exports, element("778"))
    assert recipient.receive([], element("778")).counted == []


def test_own_record_is_no_echo_when_it_and_shared_training_are_corrected_to_one_day():
    first, shared, same, last = (date(2026, 1, number) for number in (5, 7, 6, 4))
    recipient = Recipient().receive(export(element("1", day=shared)), element("700", day=first))
    for shared_day in (same, same, last):
        recipient.receive(export(element("1", day=shared_day)), element("700", day=same))
    own = recipient.active["esr", "700"]
    assert (own.verdict, own.achieved_on) == ("certification", str(same))


def test_record_entered_for_a_day_that_the_lms_removed_needs_attention_at_once_and_does_not_count():
    removed = completion(withdrawn="yes", line=2)
    recipient = Recipient().receive([], completion()).receive([], completion(), element("777"))
    recipient.receive([], removed, element("777"))
    assert recipient.active["esr", "777"].provenance.conflict is None  # its withdrawal is on its way
    recipient.receive([], removed).receive([], removed, element("778"))
    code, _ = recipient.active["esr", "778"].provenance.conflict
    assert (code, recipient.counted) == (ConflictCode.STILL_IN_ESR, [])

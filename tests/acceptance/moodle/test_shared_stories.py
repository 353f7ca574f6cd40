"""The stories that are written for Totara and hold for Moodle too. Here they get this folder's ``trust``.

Those that are defined here repeat what the random histories and the service tests prove on Totara.
"""

# ruff: noqa: F401

import pytest

from tests.acceptance.test_corrections_in_esr import (
    test_copy_of_one_subject_is_no_evidence_of_another_in_the_same_course,
    test_corrected_date_replaces_the_one_in_the_lms,
    test_removed_competence_is_withdrawn_from_the_lms_and_the_earlier_one_counts_again,
    test_removed_competence_stays_in_the_lms_if_the_trust_chooses_and_needs_attention,
)
from tests.acceptance.test_corrections_in_lms import (
    test_changed_copy_changes_nothing_at_its_origin_and_needs_attention,
    test_completion_of_a_course_with_two_live_versions_is_sent_once_as_the_newer,
    test_moved_date_is_one_correction_and_a_removal_is_one_withdrawal,
)
from tests.acceptance.test_edited_idnumbers import (
    test_edited_idnumber_changes_nothing_and_training_goes_on_flowing,
    test_old_courses_pass_has_one_fate_after_a_copy_takes_its_idnumber,
    test_restored_lms_has_its_earlier_idnumber_again,
    test_swapped_idnumbers_swap_nothing,
)
from tests.acceptance.test_established_accounts import (
    test_link_that_a_restore_lost_is_stored_again_without_touching_the_idnumber,
    test_only_the_taken_value_is_replaced_and_only_while_it_is_taken,
    test_people_are_told_how_to_sign_in,
    test_second_account_is_given_up_for_the_old_one_without_losing_training,
    test_training_of_unassigned_people_is_evidence_until_they_are_assigned,
    test_undo_reverses_a_wrong_link_in_the_lms_and_in_esr,
    test_working_address_is_never_replaced_by_a_worse_one,
)
from tests.acceptance.test_first_load import (
    test_training_that_the_lms_already_has_is_not_written_again,
)
from tests.acceptance.test_lasting_access import (
    test_driver_without_a_plugin_replaces_the_password_itself,
    test_removed_address_and_its_password_stop_working,
)
from tests.acceptance.test_logins import test_restored_database_repeats_no_login_email
from tests.acceptance.test_one_person import (
    test_leaver_who_returns_under_a_new_person_id_gets_the_old_account_back,
    test_merge_never_closes_the_only_open_account,
)
from tests.acceptance.test_outcomes import (
    test_leaver_and_rehire_miss_although_the_lms_owns_suspensions,
    test_starters_to_whom_nothing_is_assigned_are_an_incident,
    test_starters_who_cannot_sign_in_are_listed_with_their_causes,
    test_training_from_esr_misses_if_only_one_side_has_it,
    test_training_from_the_lms_misses_until_esr_confirms_it,
)
from tests.acceptance.test_readiness import test_readiness_by_connection_finds_one_sided_training_and_changes_nothing
from tests.acceptance.test_restored_lms import (
    test_mass_removal_waits_and_is_rejected_after_a_restore,
    test_restore_does_not_undo_corrections,
    test_restored_lms_is_repaired_by_the_next_night,
)
from tests.acceptance.test_second_accounts import (
    test_number_is_followed_where_the_bridge_owns_idnumbers,
    test_other_answers_withdraw_only_what_is_someone_elses,
    test_training_follows_a_person_to_their_second_account,
)
from tests.acceptance.test_site_idnumbers import (
    test_existing_trust_corrects_its_accounts_through_the_hold,
    test_hire_replaces_the_applicants_login_even_if_the_lms_owns_it,
    test_starters_get_the_employee_number_and_one_account_unless_an_uploaded_one_was_used,
    test_typed_idnumber_follows_its_owner_and_cuts_nobody_off,
)
from tests.acceptance.test_trust_merger import (
    test_matching_hands_accounts_over_although_the_old_trust_has_ended_everyone,
)
from tests.acceptance.test_unasked import (
    test_returners_have_their_old_accounts_on_day_one,
    test_returners_who_left_before_go_live_have_their_old_accounts,
    test_unused_account_is_invited_again_at_each_new_address_from_esr_or_the_lms,
)
from tests.acceptance.test_validity import (
    test_applicants_training_is_judged_at_the_projected_hire_date_and_stays_accepted_after_the_hire,
    test_date_to_can_end_training_early_but_is_not_believed_far_beyond_the_period,
    test_own_training_is_no_transfer_after_retire_and_return,
    test_training_that_has_expired_by_the_trusts_period_is_valid_nowhere,
)
from tests.acceptance.trust import FIRE, account
from tests.support.acceptance import holds
from tests.support.acceptance.decisions import WHY, decide, list_issues
from tests.support.acceptance.holds import show
from tests.support.acceptance.mass_removal import reject_mass_removal

pytestmark = [pytest.mark.timeout(1800), pytest.mark.sweep(12)]  # the first test runs all the stories


def test_deleted_account_is_a_question(trust):
    _, person = trust.employ(), trust.employ()
    trust.esr.add(person, FIRE, trust.ago(40))
    trust.run_nights()
    emails = len(trust.lms.emails())
    trust.lms.delete_account(account(person))
    trust.run_nights(2)
    assert (trust.lms.account(account(person)), len(trust.lms.emails())) == (None, emails)
    assert list_issues(trust) == {"matches": 1}
    trust.run("accounts new", person, *WHY, code=None)
    trust.run_nights()
    assert trust.lms.certified_on(account(person), "FIRE") == trust.ago(40)
    assert list_issues(trust) == {}


def test_news_from_esr_does_not_execute_a_rejected_repair(trust):
    trust.settings["reconciliation"] = {"max_changes_always": 0}
    person = trust.employ()
    trust.run_nights()
    trust.lms.edit_account(account(person), firstname="Known-As")
    trust.run_nights()
    assert "Known-As" not in str(show(trust, "repairs"))
    assert ["Known-As" in change["before"] for change in show(trust, "repairs", "--reveal")["changes"]] == [True]
    decide(trust, "reject")
    trust.esr.edit_person(person, last_name="Married")
    trust.run_nights(2)
    held = trust.lms.account(account(person))
    assert (held.first_name, held.last_name, list_issues(trust)) == ("Known-As", "Married", {})


def test_edit_that_news_from_esr_overwrites_before_any_check_can_be_put_back(trust):
    person = trust.employ()
    trust.run_nights()
    trust.lms.edit_account(account(person), firstname="Known-As")
    trust.esr.edit_person(person, last_name="Married")
    trust.run_nights()
    assert trust.lms.account(account(person)).first_name != "Known-As"
    trust.run("reconciliation undo", person, *WHY)
    trust.run_nights()
    restored = trust.lms.account(account(person))
    assert (restored.first_name, restored.last_name, list_issues(trust)) == ("Known-As", "Married", {})


def test_new_empty_lms_is_filled_after_one_approval(trust):
    trust.settings["reconciliation"] = {"max_changes_always": 2}
    people, day = [trust.employ() for _ in range(3)], trust.ago(40)
    for person in people:
        trust.esr.add(person, FIRE, day)
    trust.run_nights()
    trust.lms.complete(account(people[0]), "RESUS", day)
    trust.run_nights(2)

    trust.lms.empty()
    trust.run_nights()

    assert "repairs" in list_issues(trust)
    assert [trust.lms.account(account(person)) for person in people] == [None] * 3

    held = trust.run("reconciliation run", "--dry-run", "--json", code=1)["held"]
    assert holds.decide(trust, "approve", show(trust, "repairs"))["decided"] == held
    trust.run_nights()

    assert [trust.lms.certified_on(account(person), "FIRE") for person in people] == [day] * 3
    assert trust.lms.certified_on(account(people[0]), "RESUS") == day
    assert trust.received_by_esr() == [("NEW", day)]
    assert list_issues(trust) == {}


def test_mass_removal_waits_and_is_written_back_when_it_is_rejected(trust):
    reject_mass_removal(trust, is_restored=False)

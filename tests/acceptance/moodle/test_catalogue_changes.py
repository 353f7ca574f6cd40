"""The stories of a changing catalogue, on Moodle."""

# ruff: noqa: F401

import pytest

from tests.acceptance.test_catalogue import (
    test_copy_with_another_name_is_one_question_although_its_learners_keep_the_original,
    test_copy_without_an_id_number_is_seen_and_everyone_can_be_made_to_retrain,
    test_course_whose_id_number_is_cleared_is_called_that_and_keeps_its_passes,
    test_deleted_certification_is_one_task_and_nothing_remains_of_it,
    test_mappings_may_follow_an_edited_id_number,
    test_merged_course_is_found_by_its_learners_and_needs_every_subject,
    test_part_whose_name_says_nothing_is_found_after_the_other_part_is_settled,
    test_successor_is_one_task_and_its_answer_certifies_and_sends_what_waited,
    test_what_was_there_from_the_start_is_one_list_of_what_affects_someone,
)

pytestmark = [pytest.mark.timeout(1800), pytest.mark.sweep(6)]  # the first test runs all the stories

"""Moodle is told the mappings as Totara is. Here the story gets this folder's ``trust``."""

# ruff: noqa: F401

import pytest

from tests.acceptance.test_shown_mappings import (
    test_each_live_trust_has_its_own_list_which_follows_its_mappings_and_a_restore,
    test_the_lms_hears_of_a_question_on_the_night_that_it_is_asked_and_then_of_its_answer,
)

pytestmark = pytest.mark.own_bridge

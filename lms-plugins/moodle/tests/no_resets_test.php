<?php
// This file is part of the ESR Bridge plugin for Moodle.
//
// This plugin is free software: you can redistribute it and/or modify
// it under the terms of the GNU General Public License as published by
// the Free Software Foundation, either version 3 of the License, or
// (at your option) any later version.
//
// This plugin is distributed in the hope that it will be useful,
// but WITHOUT ANY WARRANTY; without even the implied warranty of
// MERCHANTABILITY or FITNESS FOR A PARTICULAR PURPOSE.  See the
// GNU General Public License for more details.
//
// You should have received a copy of the GNU General Public License
// along with this plugin.  If not, see <https://www.gnu.org/licenses/>.

namespace local_esrbridge;

/**
 * Tests a site on which the plugin may reset nothing.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 * @covers     \local_esrbridge\site_options
 * @covers     \local_esrbridge\resets
 */
final class no_resets_test extends tests\testcase {
    /**
     * Nothing takes work out of a course, not even removing the completion that it earned.
     */
    public function test_work_stays_whatever_happens(): void {
        $course = $this->create_course();
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $this->add_quiz($course));
        $this->pass_days(400);
        $before = $this->read_tables(['quiz_attempts', 'quiz_grades']);
        site_options::set(site_options::RESETS, false);

        $this->run_night();
        $this->assertSame([], $this->call('preview_resets', ['rows' => [['user' => $nurse->idnumber]]]));
        $this->assertFalse(early_renewal::start($nurse->id, $course->id));
        $this->assertFalse(resets::perform_by_hand($nurse->id, $course->id));
        $this->assertSame('withdrawn', $this->withdraw($nurse, $course, -400));
        $this->run_completion_task();
        $this->run_night();

        $this->assertSame(['', []], [$this->get_shown_day($nurse, $course), $this->list_trained_days($nurse)]);
        $this->assertEquals($before, $this->read_tables(['quiz_attempts', 'quiz_grades']));
    }

    public function test_a_removed_completion_does_not_return_from_the_view_that_earned_it(): void {
        global $DB;
        site_options::set(site_options::RESETS, false);
        $course = $this->create_course();
        $nurse = $this->create_learner();
        $this->view_page($nurse, $this->add_page($course));
        $this->pass_days(10);
        $this->run_night();

        writes::run_locked(fn() => completions::correct($DB->get_record(ledger::TABLE, ['userid' => $nurse->id]), 0));
        $DB->set_field('course_completions', 'reaggregate', time() - 1);
        aggregate_completions(0);
        $this->run_night();

        $this->assertSame(['', []], [$this->get_shown_day($nurse, $course), $this->list_trained_days($nurse)]);
    }

    public function test_passing_again_still_renews(): void {
        site_options::set(site_options::RESETS, false);
        $course = $this->create_course();
        $quiz = $this->add_quiz($course);
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $quiz);
        $this->pass_days(400);
        $this->run_night();

        $this->take_quiz($nurse, $quiz);
        $this->run_night();

        $this->assertSame(self::day(0), $this->get_shown_day($nurse, $course));
    }
}

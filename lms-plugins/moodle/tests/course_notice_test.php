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
 * Tests what a course's page tells a learner, and what that costs.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 * @covers     \local_esrbridge\course_notice
 * @covers     \local_esrbridge\work_checks
 * @covers     \local_esrbridge\renewal_progress
 */
final class course_notice_test extends tests\testcase {
    public function test_it_takes_at_most_ten_queries_and_neither_writes_nor_waits(): void {
        global $DB, $PAGE;
        $nurse = $this->create_learner();
        foreach (['A', 'B', 'C'] as $idnumber) {
            $course = $this->create_course($idnumber);
            $assignment = $this->add_assignment($course);
            $this->hand_in($nurse, $assignment);
            $this->mark($nurse, $assignment);
            $this->take_quiz($nurse, $this->add_quiz($course));
        }
        $this->pass_days(320);
        $this->read_notice($nurse, $course);
        $this->run_night();
        $this->start_request();
        $this->setUser($nurse);
        $PAGE = new \moodle_page();
        $PAGE->set_course($course);
        $PAGE->set_url('/course/view.php', ['id' => $course->id]);
        $hook = new \core\hook\output\before_http_headers($PAGE->get_renderer('core'));
        $reads = $DB->perf_get_reads();
        $writes = $DB->perf_get_writes();

        callbacks::add_course_notice($hook);
        callbacks::add_mapping_notice($hook);

        $this->assertLessThanOrEqual(10, $DB->perf_get_reads() - $reads);
        $this->assertSame($writes, $DB->perf_get_writes());
        $this->assertStringContainsString('Still to do for your renewal', \core\notification::fetch()[0]->get_message());
    }

    /**
     * Returns the days since the last training, the mark that the gradebook gets, and whether that renews.
     *
     * @return array
     */
    public static function marks_provider(): array {
        return [
            'early, the same mark' => [200, 80, true],
            'early, another mark' => [200, 60, true],
            'after the reset' => [320, 80, true],
            'a fail' => [200, 20, false],
        ];
    }

    /**
     * New work can be marked in the gradebook as well as in the assignment.
     *
     * @dataProvider marks_provider
     * @param int $days
     * @param int $mark
     * @param bool $renews
     */
    public function test_a_new_workbook_waits_until_the_gradebook_has_its_mark(int $days, int $mark, bool $renews): void {
        $course = $this->create_course();
        $assignment = $this->add_assignment($course);
        $nurse = $this->create_learner();
        $this->hand_in($nurse, $assignment);
        $this->mark($nurse, $assignment);
        $this->pass_days($days);
        $this->run_night();
        $this->hand_in($nurse, $assignment, 'New answers');
        $this->assertStringContainsString('being checked', course_notice::load($nurse->id, $course->id)->render());
        $notice = $this->read_notice($nurse, $course);
        $this->assertStringContainsString('waiting to be marked', $notice);
        $this->assertDoesNotMatchRegularExpression('/Still to do|take this/', $notice);
        $this->pass_days(2);

        $item = \grade_item::fetch(['courseid' => $course->id, 'itemmodule' => 'assign']);
        $item->update_final_grade($nurse->id, $mark, 'gradebook');
        \gradereport_grader\event\grade_report_viewed::create(['context' => \context_course::instance($course->id)])->trigger();

        $this->assertDoesNotMatchRegularExpression('/waiting to be marked|saved again/', $this->read_notice($nurse, $course));
        $this->assertSame($renews, in_array(self::day(-2), $this->list_trained_days($nurse)));
    }

    public function test_an_early_look_renews_only_once_the_renewal_is_started(): void {
        $course = $this->create_course();
        $page = $this->add_page($course);
        $nurse = $this->create_learner();
        $this->view_page($nurse, $page);
        $this->pass_days(200);
        $this->run_night();

        $this->view_page($nurse, $page);
        $this->assertMatchesRegularExpression('/does not by itself renew.*Start my renewal/s', $this->read_notice($nurse, $course));
        $this->pass_days(1);
        $this->assertTrue(early_renewal::start($nurse->id, $course->id));
        $this->assertSame([self::day(-201)], $this->list_trained_days($nurse));

        $this->view_page($nurse, $page);
        $this->assertSame([self::day(-201), self::day(0)], $this->list_trained_days($nurse));
    }
}

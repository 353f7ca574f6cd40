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
 * Tests which work certifies a learner for another period.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 * @covers     \local_esrbridge\renewal_rule
 * @covers     \local_esrbridge\early_renewal
 * @covers     \local_esrbridge\confirmations
 */
final class renewal_test extends tests\testcase {
    /**
     * Returns second attempts: the days since the first, whether it passes, and whether it renews.
     *
     * @return array
     */
    public static function attempt_provider(): array {
        return [
            'practice in the first half' => [100, true, false],
            'an early pass' => [250, true, true],
            'an early failure' => [250, false, false],
            'a pass after the reset' => [320, true, true],
            'a failure after the reset' => [320, false, false],
            'a pass after the expiry' => [400, true, true],
        ];
    }

    /**
     * Only a pass in the second half of the period, or later, renews.
     *
     * @dataProvider attempt_provider
     * @param int $days
     * @param bool $passes
     * @param bool $renews
     */
    public function test_a_second_attempt(int $days, bool $passes, bool $renews): void {
        $quiz = $this->add_quiz($this->create_course());
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $quiz);
        $this->pass_days($days);
        $this->run_night();

        $this->take_quiz($nurse, $quiz, $passes);

        $this->assertSame($renews ? [self::day(-$days), self::day(0)] : [self::day(-$days)], $this->list_trained_days($nurse));
    }

    public function test_a_recalculation_of_old_work_renews_nobody(): void {
        $course = $this->create_course();
        $quiz = $this->add_quiz($course);
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $quiz);
        $this->pass_days(250);
        $this->run_night();

        (new \completion_info($course))->reset_all_state(get_fast_modinfo($course)->get_cm($quiz->cmid));
        $this->run_completion_task();
        $this->run_night();

        $this->assertSame([self::day(-250)], $this->list_trained_days($nurse));
        $this->assertSame(self::day(-250), $this->get_shown_day($nurse, $course));
    }

    public function test_an_old_mark_renews_only_when_an_assessor_confirms_it(): void {
        $course = $this->create_course();
        $assignment = $this->add_assignment($course);
        $nurse = $this->create_learner();
        $this->hand_in($nurse, $assignment);
        $this->mark($nurse, $assignment);
        $this->pass_days(250);
        $this->run_night();

        $this->mark($nurse, $assignment);
        $this->assertSame([self::day(-250)], $this->list_trained_days($nurse));

        $this->assertTrue(confirmations::confirm($nurse->id, $course->id, "cm$assignment->cmid", time()));
        $this->assertSame(self::day(0), $this->get_shown_day($nurse, $course));
    }

    public function test_starting_a_renewal_archives_only_old_work_and_keeps_the_completion(): void {
        $course = $this->create_course();
        $quiz = $this->add_quiz($course);
        $nurse = $this->create_learner();
        $start = fn() => early_renewal::start($nurse->id, $course->id);
        $this->take_quiz($nurse, $quiz);
        $this->pass_days(100);
        $this->assertFalse($this->run_as($nurse, $start));
        $this->pass_days(150);

        $this->assertTrue($this->run_as($nurse, $start));

        $this->assertNull($this->get_grade($nurse, 'quiz', $quiz));
        $this->assertSame(self::day(-250), $this->get_shown_day($nurse, $course));
        $this->take_quiz($nurse, $quiz, false);
        $this->assertFalse($this->run_as($nurse, $start));
    }

    public function test_a_reset_by_recompletion_keeps_the_training_on_record(): void {
        global $CFG, $DB;
        if (!\core_component::get_component_directory('local_recompletion')) {
            $this->markTestSkipped('The site does not have Course recompletion.');
        }
        require_once($CFG->dirroot . '/local/recompletion/locallib.php');
        $course = $this->create_course();
        $settings = [
            'recompletiontype' => 'ondemand', 'deletegradedata' => 1,
            'quiz' => LOCAL_RECOMPLETION_DELETE, 'archivequiz' => 1, 'resetquizoverride' => 0,
        ];
        foreach ($settings as $name => $value) {
            $DB->insert_record('local_recompletion_config', ['course' => $course->id, 'name' => $name, 'value' => $value]);
        }
        $quiz = $this->add_quiz($course);
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $quiz);
        $this->pass_days(320);
        $events = $this->redirectEvents();

        $this->run_night();

        $this->assertContains(\local_recompletion\event\completion_reset::class, array_map('get_class', $events->get_events()));
        $this->assertSame('', $this->get_shown_day($nurse, $course));
        $this->assertCount(1, $this->list_archives($nurse));
        $this->assertSame([self::day(-320)], $this->list_trained_days($nurse));
    }
}

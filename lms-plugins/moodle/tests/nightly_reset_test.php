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
 * Tests whose work the nightly task takes out of a course, and when.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 * @covers     \local_esrbridge\task\expire_training
 * @covers     \local_esrbridge\reset_queue
 * @covers     \local_esrbridge\resets
 */
final class nightly_reset_test extends tests\testcase {
    public function test_a_due_course_is_emptied_and_its_training_stays_on_record(): void {
        global $DB;
        $course = $this->create_course();
        $quiz = $this->add_quiz($course);
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $quiz);
        $this->pass_days(320);
        $this->assertSame(self::day(-320), $this->get_shown_day($nurse, $course));

        $this->run_night();
        $this->run_completion_task();

        $this->assertSame('', $this->get_shown_day($nurse, $course));
        $this->assertFalse($DB->record_exists('quiz_attempts', ['userid' => $nurse->id]));
        $this->assertNull($this->get_grade($nurse, 'quiz', $quiz));
        $this->assertCount(1, $this->list_archives($nurse));
        $this->assertSame([self::day(-320)], $this->list_trained_days($nurse));
    }

    public function test_valid_training_is_left_alone(): void {
        $course = $this->create_course();
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $this->add_quiz($course));
        $this->pass_days(300);

        $this->run_night();

        $this->assertSame(self::day(-300), $this->get_shown_day($nurse, $course));
        $this->assertSame([], $this->list_archives($nurse));
    }

    public function test_a_course_without_a_period_is_never_reset(): void {
        $course = $this->create_course(months: null);
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $this->add_quiz($course));
        $this->pass_days(2000);

        $this->run_night();

        $this->assertSame(self::day(-2000), $this->get_shown_day($nurse, $course));
    }

    public function test_only_managed_accounts_are_reset(): void {
        $course = $this->create_course();
        $quiz = $this->add_quiz($course);
        $managed = $this->create_learner('RX1-1');
        $released = $this->create_learner('RX1-2');
        $student = $this->create_learner('S-3', false);
        foreach ([$managed, $released, $student] as $user) {
            $this->take_quiz($user, $quiz);
        }
        $this->pass_days(400);
        $this->call('set_managed', ['rows' => [['user' => 'RX1-2']], 'managed' => false, 'planned' => false]);

        $this->run_night();

        $this->assertSame('', $this->get_shown_day($managed, $course));
        $this->assertSame(self::day(-400), $this->get_shown_day($released, $course));
        $this->assertSame(self::day(-400), $this->get_shown_day($student, $course));
    }

    public function test_other_learners_courses_and_optional_activities_keep_their_work(): void {
        $course = $this->create_course();
        $quiz = $this->add_quiz($course);
        $optional = $this->getDataGenerator()->create_module('assign', [
            'course' => $course->id, 'assignsubmission_onlinetext_enabled' => 1,
        ]);
        $otherquiz = $this->add_quiz($this->create_course('MANUAL', 36));
        $nurse = $this->create_learner('RX1-1');
        $colleague = $this->create_learner('RX1-2');
        $this->take_quiz($nurse, $quiz);
        $this->take_quiz($nurse, $otherquiz);
        $this->hand_in($nurse, $optional);
        $this->mark($nurse, $optional, 70);
        $this->pass_days(320);
        $this->take_quiz($colleague, $quiz);
        $tables = ['quiz_attempts', 'quiz_grades', 'course_completions', 'course_modules_completion'];
        $before = $this->read_tables($tables, ['userid' => $colleague->id]);

        $this->run_night();

        $this->assertNull($this->get_grade($nurse, 'quiz', $quiz));
        $this->assertSame(100.0, $this->get_grade($nurse, 'quiz', $otherquiz));
        $this->assertSame(70.0, $this->get_grade($nurse, 'assign', $optional));
        $this->assertEquals($before, $this->read_tables($tables, ['userid' => $colleague->id]));
    }

    public function test_newer_training_in_esr_prevents_the_reset(): void {
        $course = $this->create_course();
        $quiz = $this->add_quiz($course);
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $quiz);
        $this->pass_days(320);
        $this->record_from_esr($nurse, $course, -10);

        $this->run_night();

        $this->assertSame(self::day(-10), $this->get_shown_day($nurse, $course));
        $this->assertSame(100.0, $this->get_grade($nurse, 'quiz', $quiz));
    }

    public function test_a_recent_pass_stays_and_counts_towards_the_renewal(): void {
        global $DB;
        $course = $this->create_course();
        $theory = $this->add_quiz($course);
        $practice = $this->add_quiz($course);
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $theory);
        $this->take_quiz($nurse, $practice);
        $this->pass_days(300);
        $this->take_quiz($nurse, $theory);
        $this->pass_days(20);

        $this->run_night();

        $this->assertEquals([$theory->id => 1], $DB->get_records_menu('quiz_attempts', null, '', 'quiz, attempt'));
        $this->take_quiz($nurse, $practice);
        $this->assertSame([self::day(-320), self::day(0)], $this->list_trained_days($nurse));
    }

    public function test_a_second_night_leaves_the_work_begun_since_the_reset(): void {
        global $DB;
        $quiz = $this->add_quiz($this->create_course());
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $quiz);
        $this->pass_days(320);
        $this->run_night();
        $this->take_quiz($nurse, $quiz, false);
        $this->pass_days(1);

        $this->run_night();

        $this->assertSame(1, $DB->count_records('quiz_attempts'));
        $this->assertCount(1, $this->list_archives($nurse));
    }

    public function test_resets_over_the_limit_wait_until_each_is_approved(): void {
        set_config('resetlimit', 1, 'local_esrbridge');
        $course = $this->create_course();
        $page = $this->add_page($course);
        $approved = $this->create_learner('RX1-1');
        $waiting = $this->create_learner('RX1-2');
        $this->view_page($approved, $page);
        $this->view_page($waiting, $page);
        $this->pass_days(320);
        $rows = [$this->describe_completion($approved, $course, -320), $this->describe_completion($waiting, $course, -320)];

        $this->run_night();
        $this->run_night();

        $this->assertSame($rows, $this->call('list_waiting_resets', ['prefix' => 'RX1-', 'cursor' => ''])['items']);
        $this->assertSame([], $this->call('list_waiting_resets', ['prefix' => 'RX2-', 'cursor' => ''])['items']);
        $wrongday = $this->describe_completion($waiting, $course, -321);
        $this->assertSame(['count' => 1], $this->call('approve_resets', ['rows' => [$rows[0], $wrongday]]));
        $this->run_night();
        $this->assertSame('', $this->get_shown_day($approved, $course));
        $this->assertSame(self::day(-320), $this->get_shown_day($waiting, $course));
    }

    public function test_a_preview_resets_nothing_and_an_approved_plan_passes_the_limit(): void {
        set_config('resetlimit', 1, 'local_esrbridge');
        $course = $this->create_course();
        $page = $this->add_page($course);
        $nurse = $this->create_learner('RX1-1', false);
        $this->view_page($nurse, $page);
        $this->view_page($this->create_learner('RX1-2', false), $page);
        $this->pass_days(320);
        $rows = [['user' => 'RX1-1'], ['user' => 'RX1-2']];

        $this->assertCount(2, $this->call('preview_resets', ['rows' => $rows]));
        $this->run_night();
        $this->assertSame(self::day(-320), $this->get_shown_day($nurse, $course));

        $this->call('set_managed', ['rows' => $rows, 'managed' => true, 'planned' => true]);
        $this->run_night();
        $this->assertSame('', $this->get_shown_day($nurse, $course));
    }
}

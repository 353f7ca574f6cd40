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
 * Tests that the work that a reset took out comes back as it was.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 * @covers     \local_esrbridge\resets
 * @covers     \local_esrbridge\work
 * @covers     \local_esrbridge\archived_files
 */
final class undo_test extends tests\testcase {
    /**
     * Returns each kind of activity, with the tables that hold a learner's work in it.
     *
     * @return array
     */
    public static function activity_provider(): array {
        return [
            'quiz' => ['quiz', ['quiz_attempts', 'quiz_grades']],
            'assignment' => [
                'assign',
                ['assign_submission', 'assign_grades', 'assignsubmission_file', 'assignsubmission_onlinetext'],
            ],
            'SCORM' => ['scorm', ['scorm_attempt', 'scorm_scoes_value']],
            'lesson' => ['lesson', ['lesson_timer', 'lesson_grades']],
            'H5P' => ['h5pactivity', ['h5pactivity_attempts', 'h5pactivity_attempts_results']],
            'choice' => ['choice', ['choice_answers']],
            'feedback' => ['feedback', ['feedback_completed', 'feedback_value']],
            'page' => ['page', ['course_modules_viewed']],
        ];
    }

    /**
     * A reset empties an activity, and undoing it brings back every row.
     *
     * @dataProvider activity_provider
     * @param string $module
     * @param string[] $tables
     */
    public function test_every_row_comes_back(string $module, array $tables): void {
        $course = $this->create_course();
        $nurse = $this->create_learner();
        $this->enrol($nurse, $course->id);
        $this->{"complete_$module"}($nurse, $course);
        $this->run_completion_task();
        $this->pass_days(320);
        $tables = [...$tables, 'course_modules_completion', 'course_completion_crit_compl'];
        $before = $this->read_tables($tables);
        $this->assertNotContains([], $before);

        $this->run_night();
        $this->assertSame([], array_filter($this->read_tables($tables)));

        $this->assertSame(1, $this->undo_resets());
        $this->assertEquals($before, $this->read_tables($tables));
        $this->assertSame(self::day(-320), $this->get_shown_day($nurse, $course));
        $this->assertSame([self::day(-320)], $this->list_trained_days($nurse));
    }

    public function test_a_workbook_and_its_mark_come_back(): void {
        $assignment = $this->add_assignment($this->create_course());
        $nurse = $this->create_learner();
        $this->hand_in($nurse, $assignment, 'Last year');
        $this->mark($nurse, $assignment, 80);
        $this->pass_days(320);
        $this->run_night();
        $this->assertNull($this->read_workbook($nurse, $assignment));

        $this->undo_resets();

        $this->assertSame('Last year', $this->read_workbook($nurse, $assignment));
        $this->assertSame(80.0, $this->get_grade($nurse, 'assign', $assignment));
    }

    public function test_work_since_the_reset_is_archived_in_its_place(): void {
        $assignment = $this->add_assignment($this->create_course());
        $nurse = $this->create_learner();
        $this->hand_in($nurse, $assignment, 'Last year');
        $this->mark($nurse, $assignment);
        $this->pass_days(320);
        $this->run_night();
        $this->hand_in($nurse, $assignment, 'This year');

        $this->undo_resets();

        $this->assertSame('Last year', $this->read_workbook($nurse, $assignment));
        $this->assertStringContainsString('This year', $this->list_archives($nurse)[0]->content);
    }

    public function test_nothing_comes_back_over_a_renewal(): void {
        $course = $this->create_course();
        $quiz = $this->add_quiz($course);
        $nurse = $this->create_learner();
        $this->reset_after_a_pass($nurse, $quiz);
        $this->take_quiz($nurse, $quiz);

        $this->assertSame(0, $this->undo_resets());
        $this->assertFalse(resets::undo_by_hand($this->list_archives($nurse)[0]->id));

        $this->assertSame(self::day(0), $this->get_shown_day($nurse, $course));
    }

    public function test_nothing_comes_back_into_a_quiz_that_has_been_rebuilt(): void {
        global $DB;
        $quiz = $this->add_quiz($this->create_course());
        $nurse = $this->create_learner();
        $this->reset_after_a_pass($nurse, $quiz);
        \mod_quiz\quiz_settings::create($quiz->id)->get_structure()->remove_slot(1);

        $this->assertSame(0, $this->undo_resets());

        $this->assertFalse($DB->record_exists('quiz_attempts', []));
        $this->assertCount(1, $this->list_archives($nurse));
    }

    public function test_another_plugins_column_is_archived_and_comes_back(): void {
        global $DB;
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $this->add_quiz($this->create_course()));
        $this->pass_days(320);
        $table = new \xmldb_table('quiz_grades');
        $field = new \xmldb_field('tutor', XMLDB_TYPE_INTEGER, 10);
        $DB->get_manager()->add_field($table, $field);
        try {
            $DB->set_field('quiz_grades', 'tutor', 7);
            $this->run_night();
            $this->assertFalse($DB->record_exists('quiz_grades', []));

            // An upgrade has renamed it, so putting the row back would lose its value.
            $DB->get_manager()->rename_field($table, $field, 'mentor');
            $undone = $this->undo_resets();
            $DB->get_manager()->rename_field($table, new \xmldb_field('mentor', XMLDB_TYPE_INTEGER, 10), 'tutor');

            $this->assertSame([0, 1], [$undone, $this->undo_resets()]);
            $this->assertEquals(7, $DB->get_field('quiz_grades', 'tutor', []));
        } finally {
            $DB->get_manager()->drop_field($table, $field);
        }
    }

    public function test_another_trusts_resets_stay(): void {
        $nurse = $this->create_learner('RX2-1');
        $this->reset_after_a_pass($nurse, $this->add_quiz($this->create_course()));

        $this->assertSame(0, $this->undo_resets());

        $this->assertCount(1, $this->list_archives($nurse));
    }

    public function test_a_longer_period_brings_the_work_back(): void {
        $course = $this->create_course();
        $quiz = $this->add_quiz($course);
        $nurse = $this->create_learner();
        $this->reset_after_a_pass($nurse, $quiz);

        courses::set_months($course->id, 36);
        $this->run_night();

        $this->assertSame(self::day(-320), $this->get_shown_day($nurse, $course));
        $this->assertSame(100.0, $this->get_grade($nurse, 'quiz', $quiz));
    }

    public function test_only_a_manager_resets_again_what_a_manager_put_back(): void {
        $course = $this->create_course();
        $nurse = $this->create_learner();
        $this->reset_after_a_pass($nurse, $this->add_quiz($course));

        $this->assertTrue(resets::undo_by_hand($this->list_archives($nurse)[0]->id));
        $this->run_night();
        $this->assertSame(self::day(-320), $this->get_shown_day($nurse, $course));

        $this->assertTrue(resets::perform_by_hand($nurse->id, $course->id));
        $this->assertSame('', $this->get_shown_day($nurse, $course));
    }

    public function test_retracting_a_wrong_link_brings_the_work_back(): void {
        $quiz = $this->add_quiz($this->create_course());
        $student = $this->create_learner('S-1', false);
        $link = ['user' => 'RX1-1', 'id' => $student->id];
        $this->call('link_accounts', ['rows' => [$link]]);
        $this->call('set_managed', ['rows' => [['user' => 'RX1-1']], 'managed' => true, 'planned' => false]);
        $this->reset_after_a_pass($student, $quiz);

        $this->call('unlink_accounts', ['rows' => [$link], 'retract' => true]);
        $this->run_night();

        $this->assertSame(100.0, $this->get_grade($student, 'quiz', $quiz));
    }

    /**
     * Has the bridge undo the resets of the trust RX1, and returns their number.
     *
     * @return int
     */
    private function undo_resets(): int {
        return $this->call('undo_resets', ['prefix' => 'RX1-', 'cursor' => ''])['items'][0]['count'];
    }

    /**
     * Has a learner pass a quiz, which the nightly task resets 320 days later.
     *
     * @param \stdClass $user
     * @param \stdClass $quiz
     */
    private function reset_after_a_pass(\stdClass $user, \stdClass $quiz): void {
        $this->take_quiz($user, $quiz);
        $this->pass_days(320);
        $this->run_night();
        $this->assertCount(1, $this->list_archives($user));
    }

    /**
     * Adds a quiz and passes it.
     */
    private function complete_quiz(\stdClass $user, \stdClass $course): void {
        $this->take_quiz($user, $this->add_quiz($course));
    }

    /**
     * Adds an assignment, hands it in and marks it.
     */
    private function complete_assign(\stdClass $user, \stdClass $course): void {
        $assignment = $this->add_assignment($course);
        $this->hand_in($user, $assignment);
        $this->mark($user, $assignment);
    }

    /**
     * Adds a page and views it.
     */
    private function complete_page(\stdClass $user, \stdClass $course): void {
        $this->view_page($user, $this->add_page($course));
    }

    /**
     * Adds a SCORM package and passes it.
     */
    private function complete_scorm(\stdClass $user, \stdClass $course): void {
        global $DB;
        $package = $this->add_activity($course, 'scorm', ['completionusegrade' => 1]);
        $scoid = $DB->get_field('scorm_scoes', 'id', ['scorm' => $package->id, 'scormtype' => 'sco']);
        $this->run_as($user, fn() => scorm_insert_track($user->id, $package->id, $scoid, 1, 'cmi.core.lesson_status', 'passed'));
    }

    /**
     * Adds a lesson and finishes it. Only its own page can store a grade.
     */
    private function complete_lesson(\stdClass $user, \stdClass $course): void {
        global $DB;
        $lesson = $this->add_activity($course, 'lesson', ['completionusegrade' => 1, 'grade' => 100]);
        $key = ['lessonid' => $lesson->id, 'userid' => $user->id];
        $DB->insert_record('lesson_timer', $key + ['starttime' => time(), 'lessontime' => time(), 'completed' => 1]);
        $DB->insert_record('lesson_grades', $key + ['grade' => 90, 'completed' => time()]);
        lesson_update_grades($lesson, $user->id);
    }

    /**
     * Adds an H5P activity and passes it.
     */
    private function complete_h5pactivity(\stdClass $user, \stdClass $course): void {
        $activity = $this->add_activity($course, 'h5pactivity', ['completionusegrade' => 1]);
        $attempt = ['h5pactivityid' => $activity->id, 'userid' => $user->id, 'rawscore' => 2, 'maxscore' => 2, 'success' => 1];
        $this->getDataGenerator()->get_plugin_generator('mod_h5pactivity')->create_attempt($attempt);
    }

    /**
     * Adds a choice and answers it.
     */
    private function complete_choice(\stdClass $user, \stdClass $course): void {
        global $DB;
        $choice = $this->add_activity($course, 'choice', ['completionsubmit' => 1]);
        $optionid = $DB->get_field('choice_options', 'MIN(id)', ['choiceid' => $choice->id]);
        $activity = get_coursemodule_from_id('choice', $choice->cmid);
        $this->run_as($user, fn() => choice_user_submit_response($optionid, $choice, $user->id, $course, $activity));
    }

    /**
     * Adds a feedback form and fills it in.
     */
    private function complete_feedback(\stdClass $user, \stdClass $course): void {
        $form = $this->add_activity($course, 'feedback', ['completionsubmit' => 1, 'anonymous' => 2]);
        $forms = $this->getDataGenerator()->get_plugin_generator('mod_feedback');
        $forms->create_item_textfield($form, ['name' => 'Ward']);
        $this->run_as($user, fn() => $forms->create_response(['cmid' => $form->cmid, 'userid' => $user->id, 'Ward' => 'Seven']));
    }
}

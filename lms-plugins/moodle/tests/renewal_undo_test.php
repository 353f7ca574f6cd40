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
 * Tests undoing "Start my renewal".
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 * @covers     \local_esrbridge\early_renewal
 * @covers     \local_esrbridge\new_work
 */
final class renewal_undo_test extends tests\testcase {
    /** @var string[] The tables of the learner's work. */
    private const TABLES = [
        'assign_submission', 'assign_grades', 'quiz_attempts', 'course_modules_completion', 'course_completions',
    ];

    public function test_the_work_returns_as_it_was_and_the_renewal_can_be_started_again(): void {
        [$nurse, $course, $assignment] = $this->create_trained();
        $before = $this->read_tables(self::TABLES);
        $this->start($nurse, $course);
        $this->assertNull($this->read_workbook($nurse, $assignment));
        // Opening the assignment stores an empty submission, and opening it to mark it an empty marking.
        $activity = get_fast_modinfo($course)->get_cm($assignment->cmid);
        $assign = new \assign($activity->context, $activity, $course);
        $assign->get_user_submission($nurse->id, true);
        $assign->get_user_grade($nurse->id, true);

        $this->assertTrue(early_renewal::undo($nurse->id, $course->id));

        $this->assertSame('My workbook', $this->read_workbook($nurse, $assignment));
        $this->assertEquals(80, $this->get_grade($nurse, 'assign', $assignment));
        $this->assertEquals(array_map(array_keys(...), $before), array_map(array_keys(...), $this->read_tables(self::TABLES)));
        $this->assertSame([], $this->list_archives($nurse));
        $this->assertCount(1, $this->list_trained_days($nurse));
        $this->assertFalse(early_renewal::undo($nurse->id, $course->id));
        $this->assertTrue(early_renewal::start($nurse->id, $course->id));
    }

    /**
     * Undoing would otherwise give a learner a fresh set of attempts each time.
     *
     * @dataProvider endings_provider
     * @param string $ending
     */
    public function test_it_is_refused_once_things_have_moved_on(string $ending): void {
        [$nurse, $course, $assignment, $quiz] = $this->create_trained();
        $this->start($nurse, $course);
        $this->move_on($nurse, $assignment, $quiz, $ending);
        $this->run_night();
        $before = $this->read_tables(self::TABLES);

        $this->assertFalse(renewal_progress::read(ledger::load($nurse->id, $course->id)->get_leading())->canundo);
        $this->assertFalse(early_renewal::undo($nurse->id, $course->id));
        $this->assertFalse(early_renewal::start($nurse->id, $course->id));
        $this->assertEquals($before, $this->read_tables(self::TABLES));
    }

    /**
     * Returns what may follow the start.
     *
     * @return array
     */
    public static function endings_provider(): array {
        return [['handed in'], ['begun'], ['failed'], ['marked'], ['reset']];
    }

    /**
     * A manager can undo it after new work, which is archived in place of the old.
     *
     * @dataProvider endings_provider
     * @param string $ending
     */
    public function test_a_manager_undoes_it_after_new_work(string $ending): void {
        global $DB;
        [$nurse, $course, $assignment, $quiz] = $this->create_trained();
        $before = array_map(array_keys(...), $this->read_tables(self::TABLES));
        $this->start($nurse, $course);
        $this->take_quiz($nurse, $quiz, false);
        $this->move_on($nurse, $assignment, $quiz, $ending);
        $this->run_night();
        if ($ending === 'reset') {
            $this->assertTrue(writes::run_locked(fn() => resets::undo_by_hand($this->list_archives($nurse)[1]->id)));
        }
        $newer = $this->read_tables(['quiz_attempts', 'assign_submission', 'assign_grades']);
        $listlinks = fn() => preg_grep('/renew\.php/', array_column(training_page::export($nurse->id)['archives'], 'undourl'));
        $this->assertSame([], $this->run_as($nurse, $listlinks));
        $this->assertCount(1, $this->run_as($this->create_staff('manager'), $listlinks));

        $this->assertTrue(early_renewal::undo($nurse->id, $course->id, despitenewwork: true));
        $this->aggregate_criteria();
        $this->run_night();

        $this->assertSame('My workbook', $this->read_workbook($nurse, $assignment));
        $this->assertEquals(100, $this->get_grade($nurse, 'quiz', $quiz));
        $this->assertEquals($before, array_map(array_keys(...), $this->read_tables(self::TABLES)));
        $this->assertCount(1, $this->list_trained_days($nurse));
        [$archive] = $this->list_archives($nurse);
        $archived = array_intersect_key(work::list_rows(resets::read_content($archive)), $newer);
        $this->assertEquals(array_map(array_keys(...), array_filter($newer)), array_map(array_keys(...), $archived));
        $this->assertSame($ending === 'handed in', $this->is_workbook_stored('New answers'));
        $this->assertTrue($DB->record_exists('question_usages', ['id' => reset($newer['quiz_attempts'])->uniqueid]));
    }

    public function test_a_tick_of_the_course_since_the_start_is_archived(): void {
        $course = $this->create_course();
        $nurse = $this->create_learner();
        $this->enrol($nurse, $course->id);
        foreach ([COMPLETION_CRITERIA_TYPE_ROLE, COMPLETION_CRITERIA_TYPE_SELF] as $type) {
            $this->add_criterion($course, $type);
            $this->meet_criterion($nurse, $course, $type);
        }
        $this->aggregate_criteria();
        $this->pass_days(200);
        $this->start($nurse, $course);
        $this->meet_criterion($nurse, $course, COMPLETION_CRITERIA_TYPE_SELF);

        $this->assertTrue(early_renewal::undo($nurse->id, $course->id));

        $this->assertCount(1, $this->list_archives($nurse));
        $this->assertTrue(early_renewal::start($nurse->id, $course->id));
    }

    public function test_putting_back_only_the_start_after_a_failure_and_the_reset_renews_nobody(): void {
        [$nurse, $course, $assignment, $quiz] = $this->create_trained();
        $this->start($nurse, $course);
        $this->take_quiz($nurse, $quiz, false);
        $this->pass_days(120);
        $this->run_night();

        $this->assertTrue(writes::run_locked(fn() => resets::undo_by_hand($this->list_archives($nurse)[0]->id)));
        $this->aggregate_criteria();
        $this->run_night();

        $this->assertSame('My workbook', $this->read_workbook($nurse, $assignment));
        $this->assertSame([self::day(-321)], $this->list_trained_days($nurse));
        $this->assertCount(1, work::list_rows(resets::read_content($this->list_archives($nurse)[0]))['quiz_attempts']);
    }

    public function test_putting_back_the_reset_that_followed_an_idle_start_returns_the_work(): void {
        [$nurse, $course, $assignment] = $this->create_trained();
        $this->start($nurse, $course);
        $this->pass_days(120);
        $this->run_night();
        $reset = $this->list_archives($nurse)[1];

        $this->assertTrue(writes::run_locked(fn() => resets::undo_by_hand($reset->id)));

        $this->assertSame('My workbook', $this->read_workbook($nurse, $assignment));
        $this->assertSame([self::day(-321), []], [$this->get_shown_day($nurse, $course), $this->list_archives($nurse)]);
    }

    public function test_work_in_modules_returns_too(): void {
        global $DB;
        $module = $this->create_course('', null);
        $quiz = $this->add_quiz($module);
        $course = $this->create_course();
        $criterion = ['course' => $course->id, 'criteriatype' => COMPLETION_CRITERIA_TYPE_COURSE, 'courseinstance' => $module->id];
        $DB->insert_record('course_completion_criteria', $criterion);
        $nurse = $this->create_learner();
        $this->enrol($nurse, $course->id);
        $this->take_quiz($nurse, $quiz);
        $this->pass_days(1);
        $this->run_completion_task();
        $this->pass_days(1);
        $this->run_completion_task();
        $this->pass_days(200);
        $this->start($nurse, $course);
        $this->assertSame(0, $DB->count_records('quiz_attempts'));

        $this->assertTrue(early_renewal::undo($nurse->id, $course->id));

        $this->assertSame([1, []], [$DB->count_records('quiz_attempts'), $this->list_archives($nurse)]);
    }

    /**
     * Returns a learner who can renew early, with the course, its assignment and its quiz.
     *
     * @return array
     */
    private function create_trained(): array {
        $course = $this->create_course();
        $assignment = $this->add_assignment($course);
        $quiz = $this->add_quiz($course);
        $nurse = $this->create_learner();
        $this->hand_in($nurse, $assignment);
        $this->mark($nurse, $assignment);
        $this->take_quiz($nurse, $quiz);
        $this->pass_days(200);
        return [$nurse, $course, $assignment, $quiz];
    }

    /**
     * Starts a renewal yesterday.
     *
     * @param \stdClass $user
     * @param \stdClass $course
     */
    private function start(\stdClass $user, \stdClass $course): void {
        $this->assertTrue(early_renewal::start($user->id, $course->id));
        $this->pass_days(1);
    }

    /**
     * Does one of the things that may follow the start.
     *
     * @param \stdClass $nurse
     * @param \stdClass $assignment
     * @param \stdClass $quiz
     * @param string $ending
     */
    private function move_on(\stdClass $nurse, \stdClass $assignment, \stdClass $quiz, string $ending): void {
        $quizzes = $this->getDataGenerator()->get_plugin_generator('mod_quiz');
        match ($ending) {
            'handed in' => $this->hand_in($nurse, $assignment, 'New answers'),
            'begun' => $this->run_as($nurse, fn() => $quizzes->create_attempt($quiz->id, $nurse->id)),
            'failed' => $this->take_quiz($nurse, $quiz, false),
            'marked' => $this->mark($nurse, $assignment, 10),
            'reset' => $this->pass_days(120),
        };
    }
}

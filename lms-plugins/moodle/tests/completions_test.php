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
 * Tests recording, withdrawing and correcting training.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 * @covers     \local_esrbridge\completions
 * @covers     \local_esrbridge\course_progress
 * @covers     \local_esrbridge\evidence
 */
final class completions_test extends tests\testcase {
    public function test_training_from_esr_enrols_completes_and_rates_without_a_message(): void {
        $course = $this->create_course();
        $nurse = $this->create_learner();
        $messages = $this->redirectMessages();

        $this->assertSame('certified', $this->record_from_esr($nurse, $course, -30, 200)['outcome']);

        $this->assertSame(self::day(-30), $this->get_shown_day($nurse, $course));
        $this->assertTrue(is_enrolled(\context_course::instance($course->id), $nurse));
        $this->assertTrue($this->is_proficient($nurse));
        $this->assertSame([self::day(200) => 'bridge'], array_column($this->list_training($nurse), 'origin', 'expires'));
        $this->assertSame([], $messages->get_messages());
    }

    public function test_the_newest_completion_shows_in_any_order(): void {
        $course = $this->create_course();
        $nurse = $this->create_learner();

        $outcomes = array_map(fn($day) => $this->record_from_esr($nurse, $course, $day)['outcome'], [-200, -30, -100, -30]);

        $this->assertSame(['certified', 'certified', 'history', 'held'], $outcomes);
        $this->assertSame(self::day(-30), $this->get_shown_day($nurse, $course));
    }

    public function test_bad_rows_are_refused_and_the_rest_are_recorded(): void {
        $nurse = $this->create_learner();
        $good = $this->describe_completion($nurse, $this->create_course(), -30) + ['expires' => ''];
        $rows = [
            'unknown-account' => ['user' => 'RX1-9'] + $good,
            'unknown-certification' => ['course' => 'NONE'] + $good,
            'date-invalid' => ['completed' => '2026-02-30'] + $good,
            'date-in-future' => ['completed' => self::day(2)] + $good,
            'run-out' => ['completed' => self::day(-400)] + $good,
            '' => $good,
        ];

        $outcomes = $this->call('record_completions', ['rows' => array_values($rows)]);

        $this->assertSame(array_keys($rows), array_column($outcomes, 'code'));
        $this->assertSame([self::day(-30)], $this->list_trained_days($nurse));
    }

    public function test_a_preview_records_nothing(): void {
        $course = $this->create_course();
        $nurse = $this->create_learner();
        $row = $this->describe_completion($nurse, $course, -30) + ['expires' => ''];

        [$preview] = $this->call('preview_completions', ['rows' => [$row]]);

        $this->assertSame(['certified', true], [$preview['outcome'], $preview['enrols']]);
        $this->assertSame([], $this->list_training($nurse));
        $this->assertFalse(is_enrolled(\context_course::instance($course->id), $nurse));
    }

    public function test_training_from_esr_lapses_when_it_expires(): void {
        $course = $this->create_course();
        $nurse = $this->create_learner();
        $this->record_from_esr($nurse, $course, -30, 200);
        $this->pass_days(201);

        $this->run_night();

        $this->assertSame('', $this->get_shown_day($nurse, $course));
        $this->assertFalse($this->is_proficient($nurse));
        $this->assertSame([self::day(-231)], $this->list_trained_days($nurse));
    }

    public function test_a_withdrawal_takes_back_the_completion_rating_and_enrolment(): void {
        $course = $this->create_course();
        $nurse = $this->create_learner();
        $this->record_from_esr($nurse, $course, -30);

        $this->assertSame('absent', $this->withdraw($nurse, $course, -31));
        $this->assertSame('withdrawn', $this->withdraw($nurse, $course, -30));

        $this->assertSame('', $this->get_shown_day($nurse, $course));
        $this->assertFalse($this->is_proficient($nurse));
        $this->assertFalse(is_enrolled(\context_course::instance($course->id), $nurse));
        $this->assertSame([], $this->list_training($nurse));
    }

    public function test_a_withdrawal_keeps_enrolments_that_are_the_sites_own_or_in_use(): void {
        $course = $this->create_course();
        $enrolled = $this->create_learner('RX1-1');
        $visitor = $this->create_learner('RX1-2');
        $this->enrol($enrolled, $course->id);
        $this->record_from_esr($enrolled, $course, -30);
        $this->record_from_esr($visitor, $course, -30);
        $this->getDataGenerator()->create_user_course_lastaccess($visitor, $course, time());

        $this->withdraw($enrolled, $course, -30);
        $this->withdraw($visitor, $course, -30);

        $this->assertSame(2, count_enrolled_users(\context_course::instance($course->id)));
    }

    public function test_a_withdrawal_shows_the_learners_own_training_again(): void {
        $course = $this->create_course();
        $quiz = $this->add_quiz($course);
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $quiz);
        $this->pass_days(100);
        $this->record_from_esr($nurse, $course, -10);

        $this->withdraw($nurse, $course, -10);

        $this->assertSame(self::day(-100), $this->get_shown_day($nurse, $course));
        $this->assertSame(100.0, $this->get_grade($nurse, 'quiz', $quiz));
    }

    public function test_removing_own_training_archives_the_work_that_would_complete_it_again(): void {
        $course = $this->create_course();
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $this->add_quiz($course));
        $this->pass_days(10);

        completions::correct($this->load_record($nurse), 0);
        $this->run_completion_task();

        $this->assertSame('', $this->get_shown_day($nurse, $course));
        $this->assertCount(1, $this->list_archives($nurse));
        $this->assertSame([true], array_column($this->list_training($nurse), 'removed'));
    }

    public function test_a_corrected_day_replaces_the_old_one(): void {
        $course = $this->create_course();
        $nurse = $this->create_learner();
        $this->record_from_esr($nurse, $course, -30);

        completions::correct($this->load_record($nurse), time() - 40 * DAYSECS);

        $this->assertSame(self::day(-40), $this->get_shown_day($nurse, $course));
        $this->assertSame(self::day(-30), array_column($this->list_training($nurse), 'replaces', 'completed')[self::day(-40)]);
    }

    public function test_withdrawing_evidence_deletes_only_that_users_item(): void {
        $nurse = $this->create_learner('RX1-1');
        $colleague = $this->create_learner('RX1-2');
        $item = ['user' => 'RX1-1', 'reference' => 'A', 'name' => 'Sepsis', 'completed' => self::day(-5), 'expires' => ''];
        $this->call('add_evidence', ['rows' => [$item, $item, ['reference' => 'B'] + $item, ['user' => 'RX1-2'] + $item]]);

        $this->call('withdraw_evidence', ['rows' => [['user' => 'RX1-1', 'reference' => 'A']]]);

        $this->assertSame(['B'], array_column($this->list_training($nurse), 'reference'));
        $this->assertSame(['A'], array_column($this->list_training($colleague), 'reference'));
    }

    /**
     * Returns whether a user is proficient in the only competency.
     *
     * @param \stdClass $user
     * @return bool
     */
    private function is_proficient(\stdClass $user): bool {
        return (bool) \core_competency\user_competency::get_record(['userid' => $user->id], MUST_EXIST)->get('proficiency');
    }

    /**
     * Returns a user's only record, as the page for corrections finds it.
     *
     * @param \stdClass $user
     * @return \stdClass
     */
    private function load_record(\stdClass $user): \stdClass {
        global $DB;
        $this->list_training($user);
        return $DB->get_record(ledger::TABLE, ['userid' => $user->id], '*', MUST_EXIST);
    }
}

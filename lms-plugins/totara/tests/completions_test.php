<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

require_once(__DIR__ . '/classes/testcase.php');

/**
 * Recording completions from ESR.
 *
 * @group local_esrbridge
 */
final class completions_test extends tests\testcase {
    public function test_a_completion_certifies_an_assigned_learner(): void {
        $fire = $this->create_certification();
        $nurse = $this->create_learner();
        $colleague = $this->create_learner('RX1-2');
        $this->assign($nurse, $fire);
        $this->assign($colleague, $fire);

        self::assertSame('certified', $this->record($nurse, $fire, -30));

        $this->assert_record($nurse, $fire, CERTIFCOMPLETIONSTATE_CERTIFIED, -30, 335);
        $this->assert_record($colleague, $fire, CERTIFCOMPLETIONSTATE_ASSIGNED, null, null);
        self::assertSame(['bridge'], array_column($this->list_training($nurse), 'origin'));
    }

    public function test_a_repeated_completion_is_stored_once(): void {
        $fire = $this->create_certification();
        $nurse = $this->create_learner();
        $this->record($nurse, $fire, -30);

        self::assertSame('held', $this->record($nurse, $fire, -30));

        self::assertSame([], $this->list_history($nurse));
    }

    public function test_the_newest_completion_is_current_in_any_order(): void {
        $fire = $this->create_certification();
        $nurse = $this->create_learner();

        self::assertSame('certified', $this->record($nurse, $fire, -200));
        self::assertSame('certified', $this->record($nurse, $fire, -30));
        self::assertSame('history', $this->record($nurse, $fire, -100));

        $this->assert_record($nurse, $fire, CERTIFCOMPLETIONSTATE_CERTIFIED, -30, 335);
        self::assertSame([self::day(-200), self::day(-100)], $this->list_history($nurse));
    }

    public function test_bad_rows_are_refused_and_the_rest_are_recorded(): void {
        $fire = $this->create_certification();
        $nurse = $this->create_learner();
        $good = self::describe_completion($nurse, $fire, -30);
        $rows = [
            'unknown-account' => ['user' => 'RX1-9'] + $good,
            'certification-unknown' => ['certification' => 'NONE'] + $good,
            'date-invalid' => ['completed_on' => '2026-02-30'] + $good,
            'date-in-future' => ['completed_on' => self::day(2)] + $good,
            'run-out' => ['completed_on' => self::day(-400)] + $good,
            'certified' => $good,
        ];

        self::assertSame(array_keys($rows), $this->mutate('record_completions', array_values($rows)));

        self::assertSame([self::day(-30)], array_column($this->list_training($nurse), 'completed'));
    }

    public function test_a_preview_writes_nothing(): void {
        global $DB;
        $fire = $this->create_certification();
        $nurse = $this->create_learner();
        $rows = [self::describe_completion($nurse, $fire, -30)];

        [$preview] = $this->query('preview_completions', ['rows' => $rows, 'assign' => true])['outcomes'];

        self::assertSame('certified', $preview['outcome']);
        self::assertTrue($preview['assigns']);
        self::assertFalse($DB->record_exists('prog_assignment', []));
        self::assertSame([], $this->list_training($nurse));
    }

    public function test_a_completion_without_an_assignment_counts_once_the_learner_is_assigned(): void {
        global $DB;
        $fire = $this->create_certification();
        $nurse = $this->create_learner();

        self::assertSame('certified', $this->record($nurse, $fire, -30, false));
        self::assertFalse($DB->record_exists('prog_user_assignment', ['userid' => $nurse->id]));

        $this->assign($nurse, $fire);
        $this->assert_record($nurse, $fire, CERTIFCOMPLETIONSTATE_CERTIFIED, -30, 335);
    }

    public function test_an_assignment_does_not_bring_back_a_completion_that_has_expired(): void {
        $fire = $this->create_certification();
        $nurse = $this->create_learner();
        $this->record($nurse, $fire, -300, false);
        $this->pass_days(100);

        $this->assign($nurse, $fire);

        $this->assert_record($nurse, $fire, CERTIFCOMPLETIONSTATE_ASSIGNED, null, null);
    }

    public function test_the_bridge_assigns_without_a_notification(): void {
        global $DB;
        $fire = $this->create_certification();
        $queued = ['resolver_class_name' => \totara_certification\totara_notification\resolver\assigned::class];
        $this->assign($this->create_learner('RX1-2'), $fire);
        self::assertSame(1, $DB->count_records('notifiable_event_queue', $queued));

        $this->record($this->create_learner(), $fire, -30);

        self::assertSame(1, $DB->count_records('notifiable_event_queue', $queued));
    }

    public function test_a_call_for_another_catalogue_is_refused(): void {
        $fire = $this->create_certification();
        $rows = [self::describe_completion($this->create_learner(), $fire, -30)];
        $catalogue = hash('sha256', $this->query('site')['idnumbers']);
        self::assertSame(['certified'], $this->mutate('record_completions', $rows, ['catalogue' => $catalogue]));
        $this->create_certification('FIRE2');

        $this->expectExceptionMessage(get_string('cataloguechanged', 'local_esrbridge'));
        $this->mutate('record_completions', $rows, ['catalogue' => $catalogue]);
    }

    public function test_a_poll_certifies_training_before_the_window_only_if_asked(): void {
        $fire = $this->create_certification();
        $course = $this->add_course($fire);
        $nurse = $this->create_learner();
        $this->record($nurse, $fire, -250);
        $this->complete_course($nurse, $course, -5);

        $this->poll();
        $this->assert_record($nurse, $fire, CERTIFCOMPLETIONSTATE_CERTIFIED, -250, 115);

        $this->poll(['renew' => ['FIRE']]);
        $this->assert_record($nurse, $fire, CERTIFCOMPLETIONSTATE_CERTIFIED, -5, 360);
    }

    public function test_a_poll_renews_no_idle_learner(): void {
        $fire = $this->create_certification();
        $course = $this->add_course($fire);
        $nurse = $this->create_learner();
        $this->assign($nurse, $fire);
        $this->complete_course($nurse, $course, -250);

        $this->poll(['renew' => ['FIRE']]);

        $this->assert_record($nurse, $fire, CERTIFCOMPLETIONSTATE_CERTIFIED, -250, 115);
        self::assertSame([], $this->list_history($nurse));
    }

    public function test_the_task_saves_unfinished_work_from_the_window_of_a_completion_from_esr(): void {
        global $DB;
        $fire = $this->create_certification();
        $course = $this->add_course($fire);
        $nurse = $this->create_learner();
        $this->record($nurse, $fire, -300);
        $this->pass_days(6);
        self::getDataGenerator()->enrol_user($nurse->id, $course->id);
        (new \completion_completion(['userid' => $nurse->id, 'course' => $course->id]))->mark_inprogress();

        (new task\keep_unfinished_work())->execute();
        $this->run_certification_task();

        $this->assert_record($nurse, $fire, CERTIFCOMPLETIONSTATE_WINDOWOPEN, -306, 59);
        self::assertEquals(COMPLETION_STATUS_INPROGRESS, $DB->get_field('course_completions', 'status', ['userid' => $nurse->id]));
    }
}

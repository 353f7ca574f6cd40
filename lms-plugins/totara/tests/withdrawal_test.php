<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

require_once(__DIR__ . '/classes/testcase.php');

/**
 * Withdrawing completions, evidence and the bridge's own assignments.
 *
 * @group local_esrbridge
 */
final class withdrawal_test extends tests\testcase {
    public function test_the_only_completion_leaves_the_learner_assigned(): void {
        $fire = $this->create_certification();
        $nurse = $this->create_learner();
        $colleague = $this->create_learner('RX1-2');
        $this->assign($nurse, $fire);
        $this->record($nurse, $fire, -30);
        $this->record($colleague, $fire, -30);

        self::assertSame('absent', $this->withdraw($nurse, $fire, -31));
        self::assertSame('withdrawn', $this->withdraw($nurse, $fire, -30));

        $this->assert_record($nurse, $fire, CERTIFCOMPLETIONSTATE_ASSIGNED, null, null);
        $this->assert_record($colleague, $fire, CERTIFCOMPLETIONSTATE_CERTIFIED, -30, 335);
        self::assertSame([], $this->list_training($nurse));
    }

    public function test_an_earlier_valid_completion_becomes_current_again(): void {
        $fire = $this->create_certification();
        $nurse = $this->create_learner();
        $this->record($nurse, $fire, -200);
        $this->record($nurse, $fire, -30);

        $this->withdraw($nurse, $fire, -30);

        $this->assert_record($nurse, $fire, CERTIFCOMPLETIONSTATE_CERTIFIED, -200, 165);
        self::assertSame([], $this->list_history($nurse));
    }

    public function test_a_learner_who_had_expired_is_expired_again(): void {
        $fire = $this->create_certification();
        $nurse = $this->create_learner();
        $this->record($nurse, $fire, -300);
        $this->pass_days(100);
        $this->run_certification_task();
        $this->record($nurse, $fire, -5);

        $this->withdraw($nurse, $fire, -5);

        $this->assert_record($nurse, $fire, CERTIFCOMPLETIONSTATE_EXPIRED, null, -35);
        self::assertSame([self::day(-400)], $this->list_history($nurse));
    }

    public function test_an_earlier_completion_goes_without_touching_the_current_one(): void {
        $fire = $this->create_certification();
        $nurse = $this->create_learner();
        foreach ([-200, -100, -30] as $day) {
            $this->record($nurse, $fire, $day);
        }

        $this->withdraw($nurse, $fire, -100);

        $this->assert_record($nurse, $fire, CERTIFCOMPLETIONSTATE_CERTIFIED, -30, 335);
        self::assertSame([self::day(-200)], $this->list_history($nurse));
    }

    public function test_the_bridges_assignment_goes_with_its_last_completion(): void {
        global $DB;
        $fire = $this->create_certification();
        $nurse = $this->create_learner();
        $this->record($nurse, $fire, -200);
        $this->record($nurse, $fire, -30);

        $this->withdraw($nurse, $fire, -30);
        self::assertTrue($DB->record_exists('prog_user_assignment', ['userid' => $nurse->id]));

        $this->withdraw($nurse, $fire, -200);
        self::assertFalse($DB->record_exists('prog_user_assignment', ['userid' => $nurse->id]));
    }

    public function test_removing_the_bridges_assignment_keeps_the_completion(): void {
        global $DB;
        $fire = $this->create_certification();
        $nurse = $this->create_learner();
        $this->record($nurse, $fire, -30);
        [$row] = $this->list_assignments();

        self::assertSame(['assignment-changed'], $this->mutate('remove_assignments', [['effect' => 'stays'] + $row]));
        self::assertSame(['withdrawn'], $this->mutate('remove_assignments', [$row]));

        self::assertFalse($DB->record_exists('prog_user_assignment', ['userid' => $nurse->id]));
        self::assertSame([self::day(-30)], $this->list_history($nurse));
    }

    public function test_an_assignment_that_has_been_given_a_due_date_is_never_removed(): void {
        global $DB;
        $fire = $this->create_certification();
        $nurse = $this->create_learner();
        $this->record($nurse, $fire, -30);
        [$row] = $this->list_assignments();
        $DB->set_field('prog_assignment', 'completiontime', time() + 90 * DAYSECS, ['id' => $row['id']]);

        self::assertSame(['absent'], $this->mutate('remove_assignments', [$row]));
        $this->withdraw($nurse, $fire, -30);

        self::assertTrue($DB->record_exists('prog_user_assignment', ['userid' => $nurse->id]));
    }

    public function test_evidence_is_replaced_only_when_it_has_changed(): void {
        global $DB;
        $nurse = $this->create_learner();

        self::assertSame('added', $this->add_evidence($nurse, 'A1', -10));
        self::assertSame('held', $this->add_evidence($nurse, 'A1', -10));
        self::assertSame('added', $this->add_evidence($nurse, 'A1', -20));

        self::assertSame(1, $DB->count_records('totara_evidence_item'));
        self::assertSame([self::day(-20)], array_column($this->list_training($nurse), 'completed'));
    }

    public function test_withdrawing_evidence_deletes_only_that_users_item(): void {
        global $DB;
        $nurse = $this->create_learner();
        $colleague = $this->create_learner('RX1-2');
        $this->add_evidence($nurse, 'A1');
        $this->add_evidence($nurse, 'A2');
        $this->add_evidence($colleague, 'A1');
        $row = ['user' => 'RX1-1', 'reference' => 'A1'];

        self::assertSame(['withdrawn', 'absent'], $this->mutate('withdraw_evidence', [$row, $row]));

        self::assertSame(2, $DB->count_records('totara_evidence_item'));
        self::assertSame(['A2'], array_column($this->list_training($nurse), 'reference'));
        self::assertSame(['A1' => false], array_column($this->list_training($colleague), 'removed', 'reference'));
    }

    /**
     * Returns the bridge's assignments as the rows that would remove them.
     */
    private function list_assignments(): array {
        return array_map(function (array $record) {
            return array_combine(['user', 'certification', 'id', 'effect'], array_slice($record, 0, 4));
        }, json_decode($this->query('assignment_list', ['prefix' => 'RX1-'])['records']));
    }
}

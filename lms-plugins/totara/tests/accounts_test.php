<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

use totara_job\job_assignment;

require_once(__DIR__ . '/classes/testcase.php');

/**
 * The operations that replace a user's identifiers, jobs or password.
 *
 * @group local_esrbridge
 */
final class accounts_test extends tests\testcase {
    public function test_a_snapshot_undoes_the_adoption_of_a_job(): void {
        $job = job_assignment::create(['userid' => $this->create_learner()->id, 'idnumber' => 'OLD', 'fullname' => 'Nurse']);
        [$before] = $this->list_jobs();
        $this->mutate('adopt_jobs', [['id' => $job->id, 'idnumber' => 'NEW', 'hr_import' => true]]);
        self::assertSame(['NEW'], array_column($this->list_jobs(), 'idnumber'));

        self::assertSame(['updated'], $this->mutate('restore_jobs', [$before]));

        self::assertSame([$before], $this->list_jobs());
    }

    public function test_a_snapshot_brings_back_a_deleted_job_once(): void {
        $job = job_assignment::create(['userid' => $this->create_learner()->id, 'idnumber' => 'OLD', 'fullname' => 'Nurse']);
        [$before] = $this->list_jobs();
        job_assignment::delete($job);

        $outcomes = $this->mutate('restore_jobs', [$before, $before, ['snapshot' => '{}'] + $before]);

        self::assertSame(['updated', 'updated', 'value-invalid'], $outcomes);
        self::assertSame([$before['snapshot']], array_column($this->list_jobs(), 'snapshot'));
    }

    public function test_retracting_a_wrong_link_reports_its_completions_as_removed_and_keeps_them(): void {
        $fire = $this->create_certification();
        $student = $this->create_learner('S-1');
        $link = ['user' => 'RX1-1', 'id' => $student->id];
        $course = $this->add_course($fire);
        $this->assign($student, $fire);
        $this->complete_course($student, $course, -30);
        $this->mutate('link_accounts', [$link]);
        $cursor = $this->query('changes', ['prefix' => 'RX1-'])['cursor'];

        self::assertSame(['unlinked'], $this->mutate('unlink_accounts', [$link], ['retract' => true]));

        self::assertContains('removed', $this->poll(['cursor' => $cursor]));
        $this->assert_record($student, $fire, CERTIFCOMPLETIONSTATE_CERTIFIED, -30, 335);
    }

    public function test_an_id_number_is_never_shared_or_given_to_a_built_in_account(): void {
        $this->create_learner('RX1-1');
        $other = $this->create_learner('S-2');

        $outcomes = $this->mutate('set_idnumbers', [
            ['id' => $other->id, 'idnumber' => 'RX1-1'],
            ['id' => get_admin()->id, 'idnumber' => 'RX1-3'],
            ['id' => $other->id, 'idnumber' => 'RX1-2'],
        ]);

        self::assertSame(['idnumber-taken', 'protected-account', 'updated'], $outcomes);
    }

    public function test_an_invitation_replaces_only_an_unused_accounts_password_and_only_once(): void {
        $starter = $this->create_learner('RX1-1');
        $nurse = $this->create_learner('RX1-2', ['lastaccess' => time()]);
        $emails = self::redirectEmails();
        $rows = array_map(function (string $key) {
            return ['user' => $key, 'kind' => 'invitation'];
        }, ['RX1-1', 'RX1-1', 'RX1-2']);

        self::assertSame(['sent', 'skipped', 'skipped'], $this->mutate('send_login_messages', $rows));

        self::assertSame([$starter->email], array_column($emails->get_messages(), 'to'));
        self::assertSame($nurse->password, \core_user::get_user($nurse->id)->password);
    }

    public function test_a_revoked_password_is_replaced_by_the_next_invitation_although_it_was_used(): void {
        $starter = $this->create_learner('RX1-1', ['lastaccess' => time(), 'password' => 'Sent-2-a-stranger']);
        $emails = self::redirectEmails();

        self::assertSame(['sent'], $this->mutate('send_login_messages', [['user' => 'RX1-1', 'kind' => 'revocation']]));
        self::assertFalse(validate_internal_user_password(\core_user::get_user($starter->id), 'Sent-2-a-stranger'));
        self::assertSame([], $emails->get_messages());

        self::assertSame(['sent'], $this->mutate('send_login_messages', [['user' => 'RX1-1', 'kind' => 'invitation']]));
    }

    private function list_jobs(): array {
        return $this->query('job_list', ['idnumbers' => ['RX1-1']])['items'];
    }
}

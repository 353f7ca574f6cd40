<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

use totara_certification\userdata\assignment_completion;
use totara_userdata\userdata\manager;
use totara_userdata\userdata\target_user;

require_once(__DIR__ . '/classes/testcase.php');

/**
 * What deletions and data protection purges in Totara do to the plugin's data.
 *
 * @group local_esrbridge
 */
final class erasure_test extends tests\testcase {
    public function test_a_deleted_user_leaves_only_a_row_in_the_feed(): void {
        $fire = $this->create_certification();
        $nurse = $this->create_learner();
        $colleague = $this->create_learner('RX1-2');
        foreach ([$nurse, $colleague] as $user) {
            $this->mutate('link_accounts', [['user' => $user->idnumber, 'id' => $user->id]]);
            $this->record($user, $fire, -30);
            $this->add_evidence($user);
        }
        $kept = $this->count_plugin_rows($colleague);

        delete_user($nurse);

        self::assertEqualsCanonicalizing(['certified', 'gone'], $this->poll());
        self::assertSame(['standing' => 1], $this->count_plugin_rows($nurse));
        self::assertSame($kept, $this->count_plugin_rows($colleague));
    }

    public function test_a_purge_drops_the_days_and_is_no_removal(): void {
        $fire = $this->create_certification();
        $nurse = $this->create_learner();
        $this->record($nurse, $fire, -200);
        $this->record($nurse, $fire, -30);
        $this->pass_days(1);

        $this->purge_certifications($nurse);

        self::assertNotContains('removed', $this->poll());
        self::assertArrayNotHasKey('day', $this->count_plugin_rows($nurse));
        self::assertSame(['' => true], array_column($this->list_training($nurse), 'removed', 'completed'));
    }

    public function test_a_completion_that_a_person_deletes_is_reported_as_removed(): void {
        global $DB;
        $fire = $this->create_certification();
        $nurse = $this->create_learner();
        $this->record($nurse, $fire, -200);
        $this->record($nurse, $fire, -30);

        certif_delete_completion_history($DB->get_field('certif_completion_history', 'id', ['userid' => $nurse->id]));

        $removals = array_column($this->list_training($nurse), 'removed', 'completed');
        self::assertEquals([self::day(-200) => true, self::day(-30) => false], $removals);
    }

    /**
     * Purges a user's certifications, as an administrator does on the user's page.
     */
    private function purge_certifications(\stdClass $user): void {
        $type = \totara_userdata\testing\generator::instance()->create_purge_type([
            'userstatus' => target_user::STATUS_ACTIVE,
            'allowmanual' => 1,
            'items' => 'totara_certification-' . assignment_completion::get_name(),
        ]);
        manager::execute_purge(manager::create_purge($user->id, SYSCONTEXTID, $type->id, 'manual'));
    }
}

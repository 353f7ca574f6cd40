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
 * Tests who may call each web service function, and who is offered each page.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 * @covers     \local_esrbridge\external
 * @covers     \local_esrbridge\external\base
 * @covers     \local_esrbridge\training_page
 * @covers     \local_esrbridge\renewals_page
 */
final class capabilities_test extends tests\testcase {
    /** @var string The plugin's capability for its functions. */
    private const EXCHANGE = 'local/esrbridge:exchange';

    /** @var string Moodle's capability for reading accounts. */
    private const VIEW = 'moodle/user:viewalldetails';

    /** @var string Moodle's capability for changing accounts. */
    private const UPDATE = 'moodle/user:update';

    /** @var \stdClass[] The users that get_caller() has made, by their capabilities. */
    private array $callers = [];

    public function test_each_function_needs_each_of_its_capabilities_and_no_other(): void {
        foreach (self::list_cases() as [$name, $capabilities, $arguments]) {
            $this->assertTrue($this->may_call($name, $arguments, $this->serviceaccount), "$name refuses the service account.");
            $this->assertTrue($this->may_call($name, $arguments, $this->get_caller($capabilities)), "$name needs more.");
            foreach ($capabilities as $lacking) {
                $caller = $this->get_caller(array_diff($capabilities, [$lacking]));
                $this->assertFalse($this->may_call($name, $arguments, $caller), "$name works without $lacking.");
            }
        }
    }

    public function test_every_function_has_a_case_and_is_in_the_bridges_service(): void {
        global $DB;
        $tested = array_unique(array_map(fn($case) => "local_esrbridge_$case[0]", self::list_cases()));
        $serviceid = $DB->get_field('external_services', 'id', ['shortname' => 'local_esrbridge', 'restrictedusers' => 1]);

        $declared = $DB->get_fieldset('external_functions', 'name', ['component' => 'local_esrbridge']);
        $offered = $DB->get_fieldset('external_services_functions', 'functionname', ['externalserviceid' => $serviceid]);

        $this->assertEqualsCanonicalizing($declared, array_values($tested));
        $this->assertSame([], array_diff($declared, $offered));
    }

    public function test_only_the_bridges_role_may_exchange(): void {
        $roles = get_roles_with_capability(self::EXCHANGE, CAP_ALLOW);

        $this->assertSame(['local_esrbridge'], array_column($roles, 'shortname'));
    }

    public function test_training_is_seen_by_its_owner_and_with_viewtraining(): void {
        $nurse = $this->create_learner();
        $cansee = fn($viewer) => $this->run_as($viewer, fn() => training_page::can_view($nurse->id));

        $this->assertTrue($cansee($nurse));
        $this->assertTrue($cansee($this->create_staff('manager')));
        $this->assertTrue($cansee($this->get_caller(['local/esrbridge:viewtraining'])));
        $this->assertFalse($cansee($this->create_staff('editingteacher')));
        $this->assertFalse($cansee($this->create_learner('RX1-2')));
        $this->assertFalse($this->run_as(guest_user(), fn() => training_page::can_view(guest_user()->id)));
    }

    public function test_correcting_resetting_and_undoing_are_offered_only_with_correct(): void {
        $course = $this->create_course();
        $nurse = $this->create_learner();
        $this->view_page($nurse, $this->add_page($course));
        $this->pass_days(320);
        $viewer = $this->get_caller(['local/esrbridge:viewtraining']);
        $manager = $this->create_staff('manager');
        $offers = function (\stdClass $user) use ($nurse): array {
            $page = $this->run_as($user, fn() => training_page::export($nurse->id));
            $values = array_filter(array_merge(...$page['completions'], ...$page['archives']));
            return array_values(array_intersect(['correcturl', 'reseturl', 'undourl'], array_keys($values)));
        };

        $this->assertSame([[], [], ['correcturl', 'reseturl']], array_map($offers, [$nurse, $viewer, $manager]));
        $this->run_night();
        $this->assertSame([[], [], ['correcturl', 'undourl']], array_map($offers, [$nurse, $viewer, $manager]));
    }

    public function test_renewals_are_decided_by_the_courses_own_teachers_for_other_people(): void {
        $course = $this->create_course();
        $generator = $this->getDataGenerator();
        $nurse = $generator->create_and_enrol($course, 'student');
        $teacher = $generator->create_and_enrol($course, 'editingteacher');
        $stranger = $generator->create_and_enrol($this->create_course('MANUAL'), 'editingteacher');
        $this->enrol($teacher, $course->id);
        $cansee = fn($user) => $this->run_as($user, fn() => renewals_page::can_view($course->id));
        $learners = fn($user) => array_keys($this->run_as($user, fn() => confirmations::list_learners($course->id)));

        $this->assertSame([true, false, false], array_map($cansee, [$teacher, $nurse, $stranger]));
        $this->assertEquals([[$nurse->id], [], []], array_map($learners, [$teacher, $nurse, $stranger]));
    }

    public function test_the_bridge_cannot_take_over_or_suspend_an_administrator(): void {
        global $CFG;
        $admin = $this->create_learner('RX1-1', false);
        set_config('siteadmins', "$CFG->siteadmins,$admin->id");
        $account = [
            'user' => 'RX1-1', 'username' => $admin->username, 'firstname' => $admin->firstname, 'lastname' => $admin->lastname,
            'email' => 'someone.else@trust.example', 'auth' => '', 'suspended' => false,
        ];

        [$saved] = $this->call('save_accounts', ['rows' => [$account], 'create' => false]);
        [$suspended] = $this->call('set_suspended', ['rows' => [['user' => 'RX1-1']], 'suspended' => true]);
        [$invited] = $this->call('send_login_messages', ['rows' => [['user' => 'RX1-1', 'kind' => 'invitation']]]);

        $this->assertSame(['protected-account', 'protected-account'], [$saved['code'], $suspended['code']]);
        $this->assertSame('skipped', $invited['outcome']);
        $this->assertEquals($admin, \core_user::get_user($admin->id));
    }

    /**
     * Returns each function with the capabilities that it needs, and the arguments that it cannot do without.
     *
     * @return array
     */
    private static function list_cases(): array {
        $page = ['prefix' => 'RX1-', 'cursor' => ''];
        $ask = fn($operation) => ['operation' => $operation, 'input' => '{"rows": []}'];
        return [
            ['ask', [self::VIEW], $ask('accounts')],
            ['ask', [self::VIEW], $ask('deleted')],
            ['get_site', [self::VIEW], []],
            ['find_accounts', [self::EXCHANGE, self::VIEW], []],
            ['find_deleted', [self::EXCHANGE, self::VIEW], []],
            ['list_accounts', [self::EXCHANGE, self::VIEW], $page],
            ['save_accounts', [self::EXCHANGE, self::UPDATE, 'moodle/user:create'], ['create' => true]],
            ['set_suspended', [self::EXCHANGE, self::UPDATE], ['suspended' => true]],
            ['link_accounts', [self::EXCHANGE], []],
            ['unlink_accounts', [self::EXCHANGE], ['retract' => false]],
            ['set_idnumbers', [self::EXCHANGE, self::UPDATE], []],
            ['send_login_messages', [self::EXCHANGE, self::UPDATE], []],
            ['list_courses', [self::EXCHANGE], []],
            ['record_completions', [self::EXCHANGE], []],
            ['preview_completions', [self::EXCHANGE], []],
            ['withdraw_completions', [self::EXCHANGE], []],
            ['add_evidence', [self::EXCHANGE], []],
            ['withdraw_evidence', [self::EXCHANGE], []],
            ['list_training', [self::EXCHANGE], $page],
            ['list_requirements', [self::EXCHANGE, self::VIEW], ['cursor' => '', 'since' => '']],
            ['get_changes', [self::EXCHANGE], $page],
            ['list_managed', [self::EXCHANGE], ['prefix' => 'RX1-']],
            ['set_managed', [self::EXCHANGE], ['managed' => true, 'planned' => false]],
            ['preview_resets', [self::EXCHANGE], []],
            ['list_waiting_resets', [self::EXCHANGE], $page],
            ['approve_resets', [self::EXCHANGE], []],
            ['undo_resets', [self::EXCHANGE], $page],
            ['set_mappings', [self::EXCHANGE], ['prefix' => '999-', 'content' => '{"mappings": []}']],
        ];
    }

    /**
     * Returns a user who has only these capabilities.
     *
     * @param string[] $capabilities
     * @return \stdClass
     */
    private function get_caller(array $capabilities): \stdClass {
        $key = implode(' ', $capabilities);
        if (!isset($this->callers[$key])) {
            $this->callers[$key] = $this->getDataGenerator()->create_user();
            $roleid = $this->getDataGenerator()->create_role(array_fill_keys($capabilities, 'allow'));
            $this->getDataGenerator()->role_assign($roleid, $this->callers[$key]->id);
        }
        return $this->callers[$key];
    }

    /**
     * Calls a function, and returns false if it is refused for lack of a capability.
     *
     * @param string $name
     * @param array $arguments
     * @param \stdClass $caller
     * @return bool
     */
    private function may_call(string $name, array $arguments, \stdClass $caller): bool {
        try {
            $this->call($name, $arguments, $caller);
            return true;
        } catch (\required_capability_exception) {
            return false;
        }
    }
}

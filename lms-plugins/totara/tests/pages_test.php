<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

require_once(__DIR__ . '/classes/testcase.php');

use totara_job\job_assignment;
use totara_userdata\userdata\target_user;

/**
 * Who sees the mappings and a person's training from ESR, and what is stored for those pages.
 */
final class pages_test extends tests\testcase {
    private const RECORD = '/totara/plan/record/certifications.php';

    public function test_training_is_for_whoever_sees_the_record_of_learning(): void {
        $learner = $this->create_learner();
        $manager = self::getDataGenerator()->create_user();
        job_assignment::create_default($learner->id, ['managerjaid' => job_assignment::create_default($manager->id)->id]);
        $fire = $this->create_certification();
        $this->lose_training($learner, $fire);

        $allowed = [$learner, $manager, $this->create_caller(['totara/core:viewrecordoflearning'])];
        foreach ($allowed as $user) {
            self::assertStringContainsString('ended early', $this->read_notices($user, self::RECORD, ['userid' => $learner->id]));
        }
        foreach ([self::getDataGenerator()->create_user(), $this->serviceaccount, guest_user()] as $user) {
            self::assertSame('', $this->read_notices($user, self::RECORD, ['userid' => $learner->id]));
        }
    }

    public function test_explanation_goes_when_the_learner_is_certified_again(): void {
        $learner = $this->create_learner();
        $fire = $this->create_certification();
        $this->lose_training($learner, $fire);
        self::assertNotSame('', $this->read_notices($learner, '/totara/dashboard/index.php'));
        self::assertNotSame('', $this->read_notices($learner, '/'));

        $this->record($learner, $fire, -200);

        self::assertSame('', $this->read_notices($learner, '/totara/dashboard/index.php'));
        self::assertCount(2, (new training($learner->id))->list_completions());
    }

    public function test_mapping_is_shown_as_text_to_those_who_can_edit_the_certification(): void {
        $fire = $this->create_certification();
        $this->set_mappings($this->serviceaccount, '901-', $fire, ['title' => '<i>Fire</i>'], 'javascript:alert(1)');
        $editor = $this->create_caller(['totara/program:configuredetails']);

        $notice = $this->read_notices($editor, '/totara/program/edit.php', ['id' => $fire->id]);

        self::assertStringContainsString('&lt;i&gt;Fire', $notice);
        self::assertStringNotContainsString('All mappings', $notice);
        self::assertSame('', $this->read_notices($this->create_learner(), '/totara/program/edit.php', ['id' => $fire->id]));
        self::assertSame([''], array_column(mappings_page::export()['trusts'], 'console'));
    }

    public function test_certification_without_an_id_number_stays_mapped_and_asks_for_one(): void {
        global $DB;
        $fire = $this->create_certification();
        $DB->set_field('prog', 'idnumber', '', ['id' => $fire->id]);
        $created = $DB->get_field('prog', 'timecreated', ['id' => $fire->id]);
        $unlisted = ['id' => 0, 'unlisted_id' => $fire->id];

        $this->set_mappings($this->serviceaccount, '901-', $fire, $unlisted + ['unlisted_created' => $created - 1]);
        self::assertSame('', mapping_text::describe_certification($fire->id));

        $this->set_mappings($this->serviceaccount, '901-', $fire, $unlisted + ['unlisted_created' => $created]);
        self::assertStringContainsString('has no ID number', mapping_text::describe_certification($fire->id));
        self::assertStringContainsString('has no ID number', $this->render_mappings());

        $DB->set_field('prog', 'idnumber', 'NEW', ['id' => $fire->id]);
        self::assertStringNotContainsString('has no ID number', mapping_text::describe_certification($fire->id));
        self::assertStringNotContainsString('has no ID number', $this->render_mappings());
    }

    public function test_training_that_was_taken_back_is_not_called_invalid(): void {
        $learner = $this->create_learner();
        $this->lose_training($learner, $this->create_certification(), 'undone');

        self::assertStringContainsString('no longer recorded here', $this->read_notices($learner, '/'));
    }

    public function test_page_of_mappings_needs_its_capability(): void {
        global $CFG;
        require_once($CFG->libdir . '/adminlib.php');
        self::setUser($this->create_caller([mappings::CAPABILITY]));
        self::assertTrue(admin_get_root(true, false)->locate('local_esrbridge')->check_access());
        self::setUser($this->serviceaccount);
        self::assertFalse(admin_get_root(true, false)->locate('local_esrbridge')->check_access());
    }

    public function test_caller_without_exchange_learns_only_its_own_missing_capabilities(): void {
        self::setUser($this->create_caller([self::MANAGE_EVIDENCE]));

        $report = operations::run('health', ['prefix' => '901-', 'capabilities' => [self::MANAGE_EVIDENCE, 'moodle/user:create']]);

        self::assertSame([self::EXCHANGE, 'moodle/user:create'], array_column($report['problems'], 'subject'));
        self::assertSame([], mappings::list_trusts());
    }

    public function test_trust_that_has_left_is_only_on_the_page_of_mappings(): void {
        $fire = $this->create_certification();
        $this->set_mappings($this->serviceaccount, '901-', $fire);
        $this->set_mappings($this->serviceaccount, '902-', $fire);
        self::assertStringContainsString('for trust 902', mapping_text::describe_certification($fire->id));

        set_config('timecalled_902_0', time() - 31 * DAYSECS, 'local_esrbridge');

        self::assertStringNotContainsString('for trust', mapping_text::describe_certification($fire->id));
        self::assertSame([false, true], array_column(mappings_page::export()['trusts'], 'islate'));
    }

    public function test_tenant_neither_sees_nor_replaces_what_is_another_tenants(): void {
        $generator = self::getDataGenerator()->get_plugin_generator('totara_tenant');
        $generator->enable_tenants();
        $own = $generator->create_tenant();
        $other = $generator->create_tenant();
        $fire = $this->create_certification();
        $this->set_mappings($this->create_caller([self::EXCHANGE], $own->id), '901-', $fire, ['title' => 'Own']);
        $this->set_mappings($this->create_caller([self::EXCHANGE], $other->id), '901-', $fire, ['title' => 'Foreign']);
        $colleague = $this->create_learner('901-1', ['tenantid' => $own->id]);
        $stranger = $this->create_learner('901-2', ['tenantid' => $other->id]);
        $viewer = self::getDataGenerator()->create_user(['tenantid' => $own->id]);
        $roleid = self::getDataGenerator()->create_role();
        assign_capability('totara/plan:accessanyplan', CAP_ALLOW, $roleid, \context_system::instance());
        role_assign($roleid, $viewer->id, \context_system::instance());

        self::setUser($viewer);

        self::assertStringContainsString('Own', mapping_text::describe_certification($fire->id));
        self::assertStringNotContainsString('Foreign', mapping_text::describe_certification($fire->id));
        self::assertCount(1, mappings_page::export()['trusts']);
        self::assertTrue((new training($colleague->id))->is_visible());
        self::assertFalse((new training($stranger->id))->is_visible());
    }

    public function test_evidence_with_esrs_own_name_is_left_alone_and_shown_in_ordinary_words(): void {
        global $DB;
        $learner = $this->create_learner();
        $name = 'NHS|CSTF|Sepsis - 1 Year|';
        $row = ['user' => $learner->idnumber, 'reference' => 'A1', 'name' => $name, 'completed_on' => self::day(-9)];
        $this->mutate('add_evidence', [$row]);
        $select = $DB->sql_compare_text('data') . ' = ?';
        self::assertTrue($DB->record_exists_select('totara_evidence_type_info_data', $select, ['Sepsis - 1 Year']));
        $DB->set_field_select('totara_evidence_type_info_data', 'data', $name, $select, ['Sepsis - 1 Year']);

        self::assertSame(['held'], $this->mutate('add_evidence', [$row]));
        self::assertSame(['Sepsis - 1 Year'], array_column((new training($learner->id))->list_evidence(), 'name'));
    }

    public function test_withdrawn_evidence_is_listed_until_it_is_back(): void {
        $learner = $this->create_learner();
        foreach (['A1' => 'removed', 'A2' => 'undone'] as $reference => $reason) {
            $this->add_evidence($learner, $reference);
            $this->mutate('withdraw_evidence', [['user' => $learner->idnumber, 'reference' => $reference, 'reason' => $reason]]);
        }
        self::assertSame(['removed'], array_column((new training($learner->id))->list_evidence(), 'reason'));

        $this->add_evidence($learner, 'A1');

        self::assertSame([''], array_column((new training($learner->id))->list_evidence(), 'reason'));
    }

    public function test_evidence_keeps_a_name_that_looks_like_markup(): void {
        $names = ['Café & "Hot" Drinks <under 5s> O\'Neill', 'Care of the <5s', '<b>R&amp;D</b>', 'A &lt; B', 'R&D > 5'];
        foreach ($names as $number => $name) {
            $learner = $this->create_learner("RX1-$number");
            $row = ['user' => $learner->idnumber, 'reference' => 'A1', 'name' => "999|LOCAL|$name|"];
            $row += ['completed_on' => self::day(-9), 'expires_on' => self::day(9), 'reason' => 'removed'];
            $this->mutate('add_evidence', [$row]);

            [$item] = (new training($learner->id))->list_evidence();
            self::assertSame([$name, self::day(9)], [$item->name, clock::day($item->timeexpires)]);
            self::assertSame(['held'], $this->mutate('add_evidence', [$row]));
            $this->mutate('withdraw_evidence', [$row]);
            self::assertSame([$name], array_column((new training($learner->id))->list_evidence(), 'name'));
        }
    }

    public function test_evidence_that_esr_entered_again_is_listed_once(): void {
        $learner = $this->create_learner();
        $withdraw = function (string $reference, string $reason) use ($learner): array {
            $this->mutate('withdraw_evidence', [['user' => $learner->idnumber, 'reference' => $reference, 'reason' => $reason]]);
            return array_column((new training($learner->id))->list_evidence(), 'reason');
        };
        $this->add_evidence($learner, 'OLDER', -400);
        $withdraw('OLDER', 'removed');
        $this->add_evidence($learner, 'A1');
        $withdraw('A1', 'removed');
        $this->add_evidence($learner, 'A2');
        $this->add_evidence($learner, 'A3');

        self::assertSame(['', 'removed'], $withdraw('A2', 'removed'));
        self::assertSame(['ended', 'removed'], $withdraw('A3', 'ended'));
    }

    public function test_removal_by_hand_claims_nothing_about_esr(): void {
        $item = new training_item();
        $item->isremoved = true;

        self::assertStringNotContainsString('ESR', $item->describe());
    }

    public function test_reasons_are_exported_purged_and_deleted_with_their_user(): void {
        global $DB;
        $fire = $this->create_certification();
        $purged = $this->create_learner('RX1-1');
        $deleted = $this->create_learner('RX1-2');
        $this->lose_training($purged, $fire);
        $this->lose_training($deleted, $fire);
        $target = new target_user($purged);
        $context = \context_system::instance();
        self::assertSame(1, userdata\withdrawals::execute_count($target, $context));
        self::assertSame(['ended'], array_column(userdata\withdrawals::execute_export($target, $context)->data, 'reason'));

        userdata\withdrawals::execute_purge($target, $context);
        self::assertEquals([$deleted->id], $DB->get_fieldset_select(reasons::TABLE, 'userid', '1 = 1'));

        delete_user($deleted);
        $this->poll();
        self::assertSame(0, $DB->count_records(reasons::TABLE));
    }

    /** @dataProvider deletion_cases */
    public function test_deleted_certification_has_one_row_that_says_so(array $mappings, string $expected): void {
        $fire = $this->create_certification('FIRE', ['fullname' => 'Fire 2026']);
        $successor = $this->create_certification('NEW', ['fullname' => 'Fire 2027']);
        $rows = array_map(function (array $mapping) use ($fire) {
            return $mapping + ['program' => $fire];
        }, $mappings);
        $this->send_mappings(array_merge($rows, [['program' => $successor]]));

        $fire->delete();

        [$old, $new] = mappings_page::export()['trusts'][0]['rows'];
        self::assertSame(['Fire 2026', 'Fire 2027', 'both ways'], [$old['name'], $new['name'], $new['limits']]);
        self::assertStringContainsString($expected, $old['limits']);
        self::assertStringNotContainsString('ID number', $this->render_mappings());
    }

    public static function deletion_cases(): array {
        $gone = ['id' => 0, 'unlisted_id' => 999999, 'unlisted_created' => 1];
        $wind = function (array $values) use ($gone) {
            return [['direction' => 'to-esr'] + $values + $gone, ['direction' => 'to-lms'] + $values + $gone];
        };
        return [
            'before the bridge has seen it' => [[[]], 'has been deleted'],
            'unanswered' => [[$gone], 'has been deleted'],
            'ended' => [$wind(['state' => 'ended']), 'has ended'],
            'replaced' => [$wind(['state' => 'replaced', 'successors' => ['NEW']]), 'replaced by Fire 2027'],
        ];
    }

    public function test_mistyped_mapping_is_not_said_to_exchange_anything(): void {
        $this->send_mappings([['program' => $this->create_certification(), 'id' => 0, 'name' => '', 'key' => 'FRIE']]);

        self::assertStringContainsString('give a certification this ID number', $this->render_mappings());
        self::assertStringNotContainsString('both ways', $this->render_mappings());
    }

    public function test_open_question_is_on_the_page_of_mappings_and_on_what_it_concerns(): void {
        [$fire, $successor, $other] = array_map([$this, 'create_certification'], ['FIRE', 'NEW', 'OTHER']);
        $course = self::getDataGenerator()->create_course();
        $this->send_mappings([['program' => $fire]], [
            ['text' => '<b>56</b> people would repeat training.', 'ids' => [$fire->id, $successor->id], 'entry' => ''],
            ['text' => 'A course may teach it.', 'ids' => [], 'entry' => "course:$course->id"],
        ]);
        $read = function (\stdClass $user, \program $program) {
            return $this->read_notices($user, '/totara/program/edit.php', ['id' => $program->id]);
        };

        foreach ([$this->render_mappings(), $read(get_admin(), $fire), $read(get_admin(), $successor)] as $page) {
            self::assertStringContainsString('&lt;b&gt;56', $page);
        }
        self::assertStringContainsString('may teach', $this->read_notices(get_admin(), '/course/view.php', ['id' => $course->id]));
        self::assertSame('', $read(get_admin(), $other));
        self::assertSame('', $read($this->create_learner(), $successor));
        self::assertSame('', $this->read_notices($this->create_learner('RX1-2'), '/course/view.php', ['id' => $course->id]));
    }

    public function test_list_that_an_earlier_release_stored_is_shown_and_asked_for_again(): void {
        global $CFG;
        require_once($CFG->libdir . '/upgradelib.php');
        require_once(__DIR__ . '/../db/upgrade.php');
        $fire = $this->create_certification();
        $row = ['id' => (int) $fire->id, 'title' => 'Fire', 'direction' => 'both'];
        $row += array_fill_keys(['key', 'competence', 'starts', 'until'], '');
        set_config('mappings_901_0', json_encode(['digest' => 'abc', 'console' => '', 'mappings' => [$row]]), 'local_esrbridge');
        set_config('timecalled_901_0', time(), 'local_esrbridge');
        set_config('version', 2027010800, 'local_esrbridge');

        xmldb_local_esrbridge_upgrade(2027010800);

        self::assertStringContainsString('both ways', $this->render_mappings());
        self::assertSame('', mappings::get_digest(['prefix' => '901-']));
    }

    private function lose_training(\stdClass $user, \program $certification, string $reason = 'ended'): void {
        $this->assign($user, $certification);
        $this->record($user, $certification, -100);
        $row = self::describe_completion($user, $certification, -100) + ['reason' => $reason];
        self::assertSame(['withdrawn'], $this->mutate('withdraw_completions', [$row]));
    }

    private function render_mappings(): string {
        global $PAGE;
        return $PAGE->get_renderer('core')->render_from_template('local_esrbridge/mappings', mappings_page::export());
    }

    private function set_mappings(\stdClass $caller, string $prefix, \program $program, array $row = [], string $url = ''): void {
        $content = json_encode(['console' => $url, 'mappings' => [$row + ['id' => $program->id, 'title' => 'Fire']]]);
        $this->run_as($caller, function () use ($prefix, $content) {
            operations::run('set_mappings', ['prefix' => $prefix, 'content' => $content]);
            self::assertSame(hash('sha256', $content), operations::run('changes', ['prefix' => $prefix])['mappings_digest']);
        });
    }

    /**
     * Returns the notices that a user gets on one of Totara's pages.
     */
    private function read_notices(\stdClass $user, string $path, array $params = []): string {
        return $this->run_as($user, function () use ($path, $params) {
            $page = new \moodle_page();
            $page->set_url($path, $params);
            notices::add_to_page($page);
            return implode(' ', array_map(function ($notification) {
                return $notification->get_message();
            }, \core\notification::fetch()));
        });
    }
}

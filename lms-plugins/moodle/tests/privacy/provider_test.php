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

namespace local_esrbridge\privacy;

use core_privacy\local\metadata\collection;
use core_privacy\local\metadata\types\database_table;
use core_privacy\local\request\approved_contextlist;
use core_privacy\local\request\approved_userlist;
use core_privacy\local\request\userlist;
use core_privacy\local\request\writer;
use local_esrbridge\tests\course_steps;
use local_esrbridge\tests\site_steps;

/**
 * Tests privacy requests and retention periods.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 * @covers     \local_esrbridge\privacy\provider
 * @covers     \local_esrbridge\privacy\retention
 * @covers     \local_esrbridge\privacy\remarks
 */
final class provider_test extends \core_privacy\tests\provider_testcase {
    use site_steps;
    use course_steps;

    /** @var \stdClass A course that has been reset for both learners. */
    private \stdClass $course;

    /** @var \stdClass Its assignment. */
    private \stdClass $assignment;

    /** @var \stdClass The learner whom the requests are about. */
    private \stdClass $nurse;

    /** @var \stdClass A learner with the same kinds of data. */
    private \stdClass $colleague;

    public function test_every_table_with_a_user_is_declared(): void {
        global $DB;
        $items = provider::get_metadata(new collection('local_esrbridge'))->get_collection();
        $declared = array_map(fn($item) => $item->get_name(), array_filter($items, fn($item) => $item instanceof database_table));

        $tables = preg_grep('/^local_esrbridge_/', $DB->get_tables());
        $personal = array_filter($tables, fn($table) => isset($DB->get_columns($table)['userid']));

        $this->assertEqualsCanonicalizing(array_values($personal), array_values($declared));
    }

    public function test_only_users_with_data_are_found(): void {
        $this->create_training();
        $stranger = $this->create_learner('S-1', false);
        $context = \context_user::instance($this->nurse->id);
        $both = [$this->nurse->id, $this->colleague->id];

        $this->assertEquals([$context->id], provider::get_contexts_for_userid($this->nurse->id)->get_contextids());
        $this->assertCount(0, provider::get_contexts_for_userid($stranger->id));
        $this->assertEquals([$this->nurse->id], $this->list_users($context));
        $this->assertEqualsCanonicalizing($both, $this->list_users(\context_course::instance($this->course->id)));
        $this->assertEqualsCanonicalizing($both, $this->list_users(\context_module::instance($this->assignment->cmid)));
        $this->assertSame([], $this->list_users(\context_system::instance()));
    }

    public function test_an_export_has_the_users_archived_work_and_nobody_elses(): void {
        $this->create_training();
        $context = \context_user::instance($this->nurse->id);
        $path = [get_string('pluginname', 'local_esrbridge')];

        $this->export_context_data_for_user($this->nurse->id, $context, 'local_esrbridge');

        $export = json_encode(writer::with_context($context)->get_data($path));
        foreach (['Workbook of RX1-1', 'Well argued', 'Comment of RX1-1', 'responsesummary', 'Sepsis'] as $text) {
            $this->assertStringContainsString($text, $export);
        }
        $this->assertStringNotContainsString('RX1-2', $export);
        $files = writer::with_context($context)->get_files([...$path, (string) $this->list_archives($this->nurse)[0]->id]);
        $this->assertSame('Workbook of RX1-1', $files['workbook.txt']->get_content());
    }

    /**
     * Returns the ways in which Moodle asks for a user's data to be deleted.
     *
     * @return array
     */
    public static function erasure_provider(): array {
        return ['one user' => ['user'], 'a list of users' => ['list'], 'a context' => ['context']];
    }

    /**
     * An erasure deletes the user's rows, and the answers, files and comments that only the archive refers to.
     *
     * @dataProvider erasure_provider
     * @param string $request
     */
    public function test_an_erasure_deletes_all_of_one_users_data(string $request): void {
        global $DB;
        $this->create_training();
        $context = \context_user::instance($this->nurse->id);
        $kept = $this->count_plugin_rows('userid', $this->colleague->id);

        match ($request) {
            'user' => provider::delete_data_for_user(new approved_contextlist($this->nurse, 'local_esrbridge', [$context->id])),
            'list' => provider::delete_data_for_users(new approved_userlist($context, 'local_esrbridge', [$this->nurse->id])),
            'context' => provider::delete_data_for_all_users_in_context($context),
        };

        $this->assertSame([], $this->count_plugin_rows('userid', $this->nurse->id));
        $this->assertFalse($this->is_workbook_stored('Workbook of RX1-1'));
        $this->assertSame(['Comment of RX1-2'], $DB->get_fieldset('comments', 'content'));
        $this->assertSame(1, $DB->count_records('question_usages'));
        $this->assertSame($kept, $this->count_plugin_rows('userid', $this->colleague->id));
        $this->assertTrue($this->is_workbook_stored('Workbook of RX1-2'));
    }

    public function test_a_request_deletes_nothing_in_another_users_context(): void {
        $this->create_training();
        $context = \context_user::instance($this->colleague->id);
        $kept = $this->count_plugin_rows('userid', $this->colleague->id);

        provider::delete_data_for_user(new approved_contextlist($this->nurse, 'local_esrbridge', [$context->id]));
        provider::delete_data_for_users(new approved_userlist($context, 'local_esrbridge', [$this->nurse->id]));

        $this->assertSame($kept, $this->count_plugin_rows('userid', $this->colleague->id));
    }

    public function test_a_courses_retention_period_leaves_only_a_marker_without_a_day(): void {
        $this->create_training();
        $context = \context_course::instance($this->course->id);

        provider::delete_data_for_users(new approved_userlist($context, 'local_esrbridge', [$this->nurse->id]));

        $items = array_column($this->list_training($this->nurse), null, 'reference');
        $this->assertSame(['', true], [$items['FIRE']['completed'], $items['FIRE']['removed']]);
        $this->assertFalse($items['MANUAL']['removed']);
        $this->assertFalse($this->is_workbook_stored('Workbook of RX1-1'));
        $this->assertCount(1, $this->list_archives($this->colleague));
    }

    public function test_an_activitys_retention_period_purges_only_its_own_work(): void {
        $this->create_training();

        provider::delete_data_for_all_users_in_context(\context_module::instance($this->assignment->cmid));

        $archive = $this->list_archives($this->nurse)[0]->content;
        $this->assertStringNotContainsString('Workbook', $archive);
        $this->assertStringContainsString('quiz_attempts', $archive);
        $this->assertFalse($this->is_workbook_stored('Workbook of RX1-1'));
        $this->assertContains(self::day(-320), $this->list_trained_days($this->nurse));
    }

    public function test_the_note_of_an_invitation_is_exported(): void {
        $nurse = $this->create_learner();
        $this->call('send_login_messages', ['rows' => [['user' => 'RX1-1', 'kind' => 'invitation']]]);

        provider::export_user_preferences($nurse->id);

        $preferences = writer::with_context(\context_system::instance())->get_user_preferences('local_esrbridge');
        $this->assertSame(['local_esrbridge_invitation'], array_keys((array) $preferences));
    }

    /**
     * Gives two learners archived work, training from ESR, evidence and rows in the feed.
     */
    private function create_training(): void {
        global $DB;
        $this->course = $this->create_course();
        $this->assignment = $this->add_assignment($this->course);
        $quiz = $this->add_quiz($this->course);
        $manual = $this->create_course('MANUAL', 36);
        $this->nurse = $this->create_learner('RX1-1');
        $this->colleague = $this->create_learner('RX1-2');
        foreach ([$this->nurse, $this->colleague] as $user) {
            $this->take_quiz($user, $quiz);
            $this->hand_in($user, $this->assignment, "Workbook of $user->idnumber");
            $this->mark($user, $this->assignment);
            $DB->insert_record('comments', [
                'contextid' => \context_module::instance($this->assignment->cmid)->id, 'component' => 'assignsubmission_comments',
                'commentarea' => 'submission_comments', 'content' => "Comment of $user->idnumber", 'userid' => $user->id,
                'itemid' => $DB->get_field('assign_submission', 'id', ['userid' => $user->id]), 'timecreated' => time(),
            ]);
            $this->record_from_esr($user, $manual, -30);
            $item = ['user' => $user->idnumber, 'reference' => 'A', 'name' => 'Sepsis', 'completed' => self::day(-5)];
            $this->call('add_evidence', ['rows' => [$item + ['expires' => '']]]);
        }
        $this->pass_days(320);
        $this->run_night();
        $this->call('get_changes', ['prefix' => 'RX1-', 'cursor' => '']);
    }

    /**
     * Returns the ids of the users whom the provider finds in a context.
     *
     * @param \context $context
     * @return int[]
     */
    private function list_users(\context $context): array {
        $users = new userlist($context, 'local_esrbridge');
        provider::get_users_in_context($users);
        return $users->get_userids();
    }
}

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
 * Tests what deleting, backing up and restoring do to records and archived work.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 * @covers     \local_esrbridge\callbacks
 * @covers     \local_esrbridge\course_backup
 * @covers     \local_esrbridge\course_restore
 * @covers     ::xmldb_local_esrbridge_uninstall
 */
final class deletion_test extends tests\testcase {
    /** @var \stdClass A course that has been reset for the nurse. */
    private \stdClass $course;

    /** @var \stdClass Its assignment. */
    private \stdClass $assignment;

    /** @var \stdClass The learner whose workbook "Last year" is archived. */
    private \stdClass $nurse;

    protected function setUp(): void {
        parent::setUp();
        $this->course = $this->create_course();
        $this->assignment = $this->add_assignment($this->course);
        $this->nurse = $this->create_learner();
        $this->hand_in($this->nurse, $this->assignment, 'Last year');
        $this->mark($this->nurse, $this->assignment);
        $this->pass_days(320);
        $this->run_night();
        $this->assertCount(1, $this->list_archives($this->nurse));
    }

    public function test_deleting_a_user_deletes_their_records_and_archived_files(): void {
        $colleague = $this->create_learner('RX1-2');
        $this->record_from_esr($colleague, $this->course, -30);
        $this->record_from_esr($this->nurse, $this->create_course('MANUAL'), -30);

        delete_user($this->nurse);

        $this->assertSame([], $this->count_plugin_rows('userid', $this->nurse->id));
        $this->assertFalse($this->is_workbook_stored('Last year'));
        $this->assertSame([self::day(-30)], $this->list_trained_days($colleague));
    }

    public function test_deleting_a_course_deletes_its_archives_and_reports_no_removal(): void {
        $this->record_from_esr($this->nurse, $this->create_course('MANUAL'), -30);

        delete_course($this->course, false);

        $this->assertSame(['course' => 1], $this->count_plugin_rows('courseid', $this->course->id));
        $this->assertFalse($this->is_workbook_stored('Last year'));
        $this->assertSame(['MANUAL' => false], array_column($this->list_training($this->nurse), 'removed', 'reference'));
    }

    public function test_deleting_an_activity_keeps_its_archived_files(): void {
        $this->delete_assignment();

        $this->assertTrue($this->is_workbook_stored('Last year'));
        $this->assertFalse(resets::undo_by_hand($this->list_archives($this->nurse)[0]->id));
    }

    public function test_moodles_own_reset_of_a_course_removes_no_training(): void {
        $colleague = $this->create_learner('RX1-2');
        $this->record_from_esr($colleague, $this->course, -30);

        reset_course_userdata((object) ['id' => $this->course->id, 'reset_completion' => 1]);

        $this->assertSame([self::day(-30)], $this->list_trained_days($colleague));
    }

    public function test_a_backup_brings_back_a_deleted_courses_records_and_archives(): void {
        global $DB;
        $backupid = $this->back_up(true);
        delete_course($this->course, false);

        $courseid = $this->restore($backupid);

        $this->assertSame([self::day(-320)], $this->list_trained_days($this->nurse));
        $this->assertTrue(resets::undo_by_hand($this->list_archives($this->nurse)[0]->id));
        $this->assertSame('Last year', $this->read_workbook($this->nurse, $DB->get_record('assign', ['course' => $courseid])));
    }

    public function test_a_backup_without_users_holds_none_of_their_training(): void {
        $backupid = $this->back_up(false);

        $this->assertFileDoesNotExist(make_backup_temp_directory($backupid) . course_backup::FILE);
    }

    public function test_uninstalling_deletes_archived_work_only_if_the_site_says_so(): void {
        global $CFG;
        require_once(__DIR__ . '/../db/uninstall.php');
        try {
            xmldb_local_esrbridge_uninstall();
            $this->fail('The plugin was uninstalled.');
        } catch (\moodle_exception $error) {
            $this->assertSame('uninstallrefused', $error->errorcode);
        }
        $this->assertTrue($this->is_workbook_stored('Last year'));

        $CFG->local_esrbridge_deletework = true;
        $this->assertTrue(xmldb_local_esrbridge_uninstall());
        $this->assertFalse($this->is_workbook_stored('Last year'));
    }

    /**
     * Deletes the assignment. Later releases of Moodle have moved the function for that.
     */
    private function delete_assignment(): void {
        $actions = \core_courseformat\formatactions::cm($this->course);
        if (method_exists($actions, 'delete')) {
            $actions->delete($this->assignment->cmid);
        } else {
            course_delete_module($this->assignment->cmid);
        }
    }

    /**
     * Backs the course up into a temporary folder, and returns that folder's name.
     *
     * @param bool $hasusers
     * @return string
     */
    private function back_up(bool $hasusers): string {
        global $CFG, $USER;
        require_once($CFG->dirroot . '/backup/util/includes/backup_includes.php');
        $controller = new \backup_controller(
            \backup::TYPE_1COURSE,
            $this->course->id,
            \backup::FORMAT_MOODLE,
            \backup::INTERACTIVE_NO,
            \backup::MODE_GENERAL,
            $USER->id
        );
        $controller->get_plan()->get_setting('users')->set_value($hasusers);
        $controller->execute_plan();
        $controller->get_results()['backup_destination']
            ->extract_to_pathname(get_file_packer('application/vnd.moodle.backup'), make_backup_temp_directory('esrbridge'));
        $controller->destroy();
        return 'esrbridge';
    }

    /**
     * Restores a backup as a new course, and returns its id.
     *
     * @param string $backupid
     * @return int
     */
    private function restore(string $backupid): int {
        global $CFG, $USER;
        require_once($CFG->dirroot . '/backup/util/includes/restore_includes.php');
        $this->start_request();
        $courseid = \restore_dbops::create_new_course('Restored', 'restored', $this->course->category);
        $controller = new \restore_controller(
            $backupid,
            $courseid,
            \backup::INTERACTIVE_NO,
            \backup::MODE_GENERAL,
            $USER->id,
            \backup::TARGET_NEW_COURSE
        );
        $this->assertTrue($controller->execute_precheck());
        $controller->execute_plan();
        $controller->destroy();
        return $courseid;
    }
}

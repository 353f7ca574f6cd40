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
 * Tests what a renewal does to a Custom certificate.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 * @covers     \local_esrbridge\certificates
 */
final class certificates_test extends tests\testcase {
    /** @var string Custom certificate's table. */
    private const ISSUES = 'customcert_issues';

    public function test_a_renewal_is_mailed_a_new_certificate_and_its_withdrawal_brings_the_old_one_back_quietly(): void {
        global $DB;
        [$nurse, $course, $quiz] = $this->create_certified();
        $old = $DB->get_record(self::ISSUES, []);

        $this->renew($nurse, $quiz);

        $this->assertSame([1, 0], [$this->count_mailed(), $this->count_mailed()]);
        $new = $DB->get_record(self::ISSUES, [], strictness: MUST_EXIST);
        $this->assertSame(self::day(0), date('Y-m-d', $new->timecreated));
        $this->assertNotSame($old->code, $new->code);

        $this->withdraw($nurse, $course, 0);

        $this->assertSame(0, $this->count_mailed());
        $this->assertEquals([$old->id => $old], $DB->get_records(self::ISSUES));
    }

    public function test_a_column_that_the_plugin_has_never_seen_starts_afresh_and_comes_back(): void {
        global $DB;
        [$nurse, $course, $quiz] = $this->create_certified();
        $table = new \xmldb_table(self::ISSUES);
        $field = new \xmldb_field('printed', XMLDB_TYPE_INTEGER, 1, notnull: XMLDB_NOTNULL, default: 0);
        $DB->get_manager()->add_field($table, $field);
        try {
            $DB->set_field(self::ISSUES, 'printed', 1);

            $this->renew($nurse, $quiz);
            $this->assertEquals(0, $DB->get_field(self::ISSUES, 'printed', []));
            $this->assertNotContains('certificates-unknown', array_column($this->call('get_site')['problems'], 'code'));

            $this->withdraw($nurse, $course, 0);
            $this->assertEquals(1, $DB->get_field(self::ISSUES, 'printed', []));
        } finally {
            $DB->get_manager()->drop_field($table, $field);
        }
    }

    public function test_a_stored_copy_goes_and_returns_with_its_issue(): void {
        [$nurse, $course, $quiz, $context] = $this->create_certified();
        $this->store_copy($context, 'Last year');

        $this->renew($nurse, $quiz);
        $this->assertSame([], $this->read_copies($context));
        $this->store_copy($context, 'This year');

        $this->withdraw($nurse, $course, 0);
        $this->assertSame(['Last year'], $this->read_copies($context));
        $this->assertSame([], $this->read_copies(\context_system::instance()));
    }

    public function test_duplicate_issues_are_replaced_by_one(): void {
        global $DB;
        [$nurse, $course, $quiz] = $this->create_certified();
        $DB->insert_record(self::ISSUES, ['code' => 'SECOND'] + (array) $DB->get_record(self::ISSUES, []));
        $old = $DB->get_records(self::ISSUES);

        $this->renew($nurse, $quiz);
        $this->assertSame([1, 1], [$DB->count_records(self::ISSUES), $this->count_mailed()]);

        $this->withdraw($nurse, $course, 0);
        $this->assertEquals($old, $DB->get_records(self::ISSUES));
    }

    /**
     * Returns a learner who was e-mailed a certificate 250 days ago, with the course, its quiz and the certificate's context.
     *
     * @return array
     */
    private function create_certified(): array {
        global $DB;
        if (!\core_component::get_component_directory('mod_customcert')) {
            $this->markTestSkipped('The site does not have Custom certificate.');
        }
        $course = $this->create_course();
        $quiz = $this->add_quiz($course);
        $certificate = $this->getDataGenerator()->create_module('customcert', ['course' => $course->id, 'emailstudents' => 1]);
        // An empty certificate is not e-mailed.
        $pageid = $DB->get_field('customcert_pages', 'id', ['templateid' => $certificate->templateid]);
        $DB->insert_record('customcert_elements', ['pageid' => $pageid, 'name' => 'Picture']);
        $nurse = $this->create_learner();
        $this->take_quiz($nurse, $quiz);
        $this->assertSame(1, $this->count_mailed());
        $this->pass_days(250);
        $this->run_night();
        return [$nurse, $course, $quiz, \context_module::instance($certificate->cmid)];
    }

    /**
     * Has a learner pass again, and the night go by.
     *
     * @param \stdClass $user
     * @param \stdClass $quiz
     */
    private function renew(\stdClass $user, \stdClass $quiz): void {
        $this->take_quiz($user, $quiz);
        $this->run_night();
    }

    /**
     * Runs Custom certificate's task over all certificates, and returns the number of e-mails.
     *
     * @return int
     */
    private function count_mailed(): int {
        set_config('useadhoc', 0, 'customcert');
        set_config('certificate_offset', 0, 'customcert');
        $sink = $this->redirectEmails();
        (new \mod_customcert\task\issue_certificates_task())->execute();
        return $sink->count();
    }

    /**
     * Stores a copy of the only issue's PDF, as Custom certificate can from its release 5.2.
     *
     * @param \context $context
     * @param string $content
     */
    private function store_copy(\context $context, string $content): void {
        global $DB;
        get_file_storage()->create_file_from_string([
            'contextid' => $context->id, 'component' => 'mod_customcert', 'filearea' => 'issues',
            'itemid' => $DB->get_field(self::ISSUES, 'id', []), 'filepath' => '/', 'filename' => 'certificate.pdf',
        ], $content);
    }

    /**
     * Returns the contents of the copies that a context stores.
     *
     * @param \context $context
     * @return string[]
     */
    private function read_copies(\context $context): array {
        $files = get_file_storage()->get_area_files($context->id, 'mod_customcert', 'issues', includedirs: false);
        return array_values(array_map(fn($file) => $file->get_content(), $files));
    }
}

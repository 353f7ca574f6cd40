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
 * Tests what a learner can read of her archived work.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 * @covers     \local_esrbridge\archive_page
 * @covers     \local_esrbridge\archived_assignment
 * @covers     \local_esrbridge\archived_essays
 * @covers     \local_esrbridge\archived_text
 */
final class archive_page_test extends tests\testcase {
    /** @var \stdClass The learner. */
    private \stdClass $nurse;

    /** @var \stdClass Her course. */
    private \stdClass $course;

    /**
     * Returns the days after which her work is archived, by her or by the night.
     *
     * @return array
     */
    public static function days_provider(): array {
        return ['the start of her renewal' => [200], 'the nightly reset' => [320]];
    }

    /**
     * She can read her text, her file, the mark and the feedback.
     *
     * @dataProvider days_provider
     * @param int $days
     */
    public function test_she_reads_her_marked_workbook(int $days): void {
        $this->create_marked('My workbook<script>alert(1)</script>');

        $archive = $this->archive($days);

        $page = $this->read($archive);
        $this->assertMatchesRegularExpression('/80\.00.*My workbook.*workbook\.txt.*Well argued.*notes\.txt/s', $page);
        $this->assertStringNotContainsString('<script', $page);
        $this->assertSame(['My workbook<script>alert(1)</script>', 'Marked copy'], $this->download($this->nurse, $page));
        $rows = $this->run_as($this->nurse, fn() => training_page::export($this->nurse->id))['archives'];
        $this->assertStringEndsWith("archive.php?id=$archive->id", $rows[0]['readurl']);
    }

    public function test_she_reads_a_rubric_a_comment_and_the_gradebooks_feedback(): void {
        global $DB;
        $assignment = $this->create_marked();
        $context = \context_module::instance($assignment->cmid);
        $rubrics = $this->getDataGenerator()->get_plugin_generator('gradingform_rubric');
        $rubric = $rubrics->get_test_rubric($context, 'mod_assign', 'submissions');
        $markingid = $DB->get_field('assign_grades', 'id', []);
        $filling = $rubrics->get_test_form_data($rubric, $markingid, 1, 'Check your spelling', 1, 'Good pictures');
        $rubric->create_instance(get_admin()->id, $markingid)->submit_and_get_grade($filling, $markingid);
        $DB->insert_record('comments', [
            'contextid' => $context->id, 'component' => 'assignsubmission_comments', 'commentarea' => 'submission_comments',
            'itemid' => $DB->get_field('assign_submission', 'id', []), 'content' => 'See me',
            'userid' => get_admin()->id, 'timecreated' => time(),
        ]);
        $item = \grade_item::fetch(['courseid' => $this->course->id, 'itemmodule' => 'assign']);
        $item->update_final_grade($this->nurse->id, 85, 'gradebook', 'Raised on appeal');

        $page = $this->read($this->archive(320));

        $this->assertMatchesRegularExpression('/See me.*Check your spelling.*Well argued.*Raised on appeal/s', $page);
    }

    public function test_nobody_else_reads_it(): void {
        $assignment = $this->create_marked();
        $colleague = $this->create_learner('RX1-2');
        $this->hand_in($colleague, $assignment, 'Her own');
        $this->mark($colleague, $assignment);
        $archive = $this->archive(320);
        $page = $this->read($archive);

        $this->assertNull($this->run_as($colleague, fn() => archive_page::load($archive->id)));
        $this->assertSame([null, null], $this->download($colleague, $page));
        $throughown = str_replace("/archive/$archive->id/", "/archive/{$this->list_archives($colleague)[0]->id}/", $page);
        $this->assertSame([null, null], $this->download($colleague, $throughown));
    }

    /**
     * Returns what keeps Moodle from showing feedback, and whether it still shows her own work.
     *
     * @return array
     */
    public static function secrets_provider(): array {
        return [
            ['hidden grade', true], ['hidden grade item', true], ['not released', true], ['feedback turned off', true],
            ['hidden activity', false], ['hidden course', false], ['unenrolled', false],
        ];
    }

    /**
     * What Moodle would keep from her is neither shown nor served.
     *
     * @dataProvider secrets_provider
     * @param string $secret
     * @param bool $showsown
     */
    public function test_what_moodle_hides_stays_hidden(string $secret, bool $showsown): void {
        global $DB;
        $assignment = $this->create_marked();
        $archive = $this->archive(200);
        $links = $this->read($archive);
        $item = \grade_item::fetch(['courseid' => $this->course->id, 'itemmodule' => 'assign']);
        $withhiddengrade = str_replace('"hidden":"0"', '"hidden":"1"', $archive->content);

        match ($secret) {
            'hidden grade' => $DB->set_field(resets::TABLE, 'content', $withhiddengrade),
            'hidden grade item' => $item->set_hidden(1),
            'not released' => $DB->set_field('assign', 'markingworkflow', 1),
            'feedback turned off' => $DB->set_field('assign_plugin_config', 'value', 0, ['subtype' => 'assignfeedback']),
            'hidden activity' => set_coursemodule_visible($assignment->cmid, 0),
            'hidden course' => course_change_visibility($this->course->id, false),
            'unenrolled' => $DB->set_field('user_enrolments', 'status', ENROL_USER_SUSPENDED),
        };

        $page = $this->read($archive);
        $this->assertSame($showsown, str_contains($page, 'My workbook'));
        $this->assertDoesNotMatchRegularExpression('/Well argued|notes\.txt/', $page);
        $this->assertSame([$showsown ? 'My workbook' : null, null], $this->download($this->nurse, $links));
    }

    public function test_she_reads_an_essay_as_far_as_the_quiz_allows_a_review(): void {
        global $DB;
        $this->course = $this->create_course();
        $this->nurse = $this->create_learner();
        $quiz = $this->add_quiz($this->course);
        $questions = $this->getDataGenerator()->get_plugin_generator('core_question');
        $category = $questions->create_question_category(['contextid' => \context_module::instance($quiz->cmid)->id]);
        quiz_add_quiz_question($questions->create_question('essay', 'plain', ['category' => $category->id])->id, $quiz);
        $this->enrol($this->nurse, $this->course->id);
        $attemptid = $this->run_as($this->nurse, function () use ($quiz): int {
            $row = $this->getDataGenerator()->get_plugin_generator('mod_quiz')->create_attempt($quiz->id, $this->nurse->id);
            $attempt = \mod_quiz\quiz_attempt::create($row->id);
            $responses = [1 => ['answer' => 1], 2 => ['answer' => 'Keep 1 <b 2', 'answerformat' => FORMAT_PLAIN]];
            $attempt->process_submitted_actions(time(), false, $responses);
            $attempt->process_finish(time(), false);
            return $row->id;
        });
        $attempt = \mod_quiz\quiz_attempt::create($attemptid);
        $attempt->get_question_usage()->manual_grade(2, 'Well put', 1, FORMAT_HTML);
        $attempt->process_submitted_actions(time());
        $this->run_completion_task();
        $archive = $this->archive(200);

        $this->assertMatchesRegularExpression('/Keep 1 &lt;b 2.*Well put/s', $this->read($archive));
        $DB->set_field('quiz', 'reviewspecificfeedback', 0);
        $this->assertStringNotContainsString('Well put', $this->read($archive));
        $DB->set_field('quiz', 'reviewattempt', 0);
        $this->assertStringNotContainsString('Keep 1', $this->read($archive));
    }

    /**
     * Has the learner hand in a workbook, which gets a mark, a comment and a file.
     *
     * @param string $text
     * @return \stdClass the assignment
     */
    private function create_marked(string $text = 'My workbook'): \stdClass {
        global $DB;
        $this->course = $this->create_course();
        $this->nurse = $this->create_learner();
        $assignment = $this->add_assignment($this->course);
        $this->hand_in($this->nurse, $assignment, $text);
        $this->mark($this->nurse, $assignment);
        $activity = get_fast_modinfo($this->course)->get_cm($assignment->cmid);
        (new \assign($activity->context, $activity, $this->course))->get_feedback_plugin_by_type('file')->enable();
        get_file_storage()->create_file_from_string([
            'contextid' => $activity->context->id, 'component' => 'assignfeedback_file', 'filearea' => 'feedback_files',
            'itemid' => $DB->get_field('assign_grades', 'id', []), 'filepath' => '/', 'filename' => 'notes.txt',
        ], 'Marked copy');
        return $assignment;
    }

    /**
     * Lets days pass, after which the night resets her course or she starts her renewal.
     *
     * @param int $days
     * @return \stdClass the archive
     */
    private function archive(int $days): \stdClass {
        $this->pass_days($days);
        $this->run_night();
        early_renewal::start($this->nurse->id, $this->course->id);
        return $this->list_archives($this->nurse)[0];
    }

    /**
     * Returns an archive's page as the learner gets it, or nothing if she is refused.
     *
     * @param \stdClass $archive
     * @return string
     */
    private function read(\stdClass $archive): string {
        global $PAGE;
        $export = $this->run_as($this->nurse, fn() => archive_page::load($archive->id)?->export());
        return $export ? $PAGE->get_renderer('core')->render_from_template('local_esrbridge/archive', $export) : '';
    }

    /**
     * Follows a page's links to files.
     *
     * @param \stdClass $user
     * @param string $page
     * @return array the content of each, or null if it is refused
     */
    private function download(\stdClass $user, string $page): array {
        preg_match_all('~/local_esrbridge/archive/(\d+)(/[^"?]+)~', html_entity_decode($page), $links, PREG_SET_ORDER);
        $follow = fn($link) => archive_page::load($link[1])?->find_file($link[2])?->get_content();
        return $this->run_as($user, fn() => array_map($follow, $links));
    }
}

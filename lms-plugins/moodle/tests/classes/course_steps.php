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

namespace local_esrbridge\tests;

use local_esrbridge\course_notice;
use local_esrbridge\courses;
use local_esrbridge\training_page;

/**
 * What teachers and learners do in courses, through Moodle's own functions. It needs site_steps.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
trait course_steps {
    /**
     * Creates a course that the bridge can map. With the default period and 60 days to renew, it is due after 307 days.
     *
     * @param string $idnumber
     * @param int|null $months how long a completion is valid
     * @return \stdClass
     */
    protected function create_course(string $idnumber = 'FIRE', ?int $months = 12): \stdClass {
        $course = $this->getDataGenerator()->create_course(['idnumber' => $idnumber, 'enablecompletion' => 1]);
        courses::set_months($course->id, $months);
        return $course;
    }

    /**
     * Adds an activity that the course's completion needs.
     *
     * @param \stdClass $course
     * @param string $module
     * @param array $settings
     * @return \stdClass the instance, with its cmid
     */
    protected function add_activity(\stdClass $course, string $module, array $settings = []): \stdClass {
        global $CFG;
        require_once($CFG->dirroot . '/completion/criteria/completion_criteria_activity.php');
        $settings += ['course' => $course->id, 'completion' => COMPLETION_TRACKING_AUTOMATIC];
        $activity = $this->getDataGenerator()->create_module($module, $settings);
        $criteria = (object) ['id' => $course->id, 'criteria_activity' => [$activity->cmid => 1]];
        (new \completion_criteria_activity())->update_config($criteria);
        return $activity;
    }

    /**
     * Adds a quiz of one question, which must be passed.
     *
     * @param \stdClass $course
     * @return \stdClass
     */
    protected function add_quiz(\stdClass $course): \stdClass {
        global $CFG;
        require_once($CFG->dirroot . '/mod/quiz/locallib.php');
        $settings = ['grade' => 100, 'sumgrades' => 1, 'gradepass' => 80, 'completionusegrade' => 1, 'completionpassgrade' => 1];
        $quiz = $this->add_activity($course, 'quiz', $settings);
        $questions = $this->getDataGenerator()->get_plugin_generator('core_question');
        $category = $questions->create_question_category(['contextid' => \context_module::instance($quiz->cmid)->id]);
        quiz_add_quiz_question($questions->create_question('truefalse', null, ['category' => $category->id])->id, $quiz);
        return $quiz;
    }

    /**
     * Adds an assignment for a text and a file, which needs a mark of 50.
     *
     * @param \stdClass $course
     * @return \stdClass
     */
    protected function add_assignment(\stdClass $course): \stdClass {
        return $this->add_activity($course, 'assign', [
            'gradepass' => 50, 'completionusegrade' => 1, 'completionpassgrade' => 1, 'submissiondrafts' => 0,
            'assignsubmission_onlinetext_enabled' => 1, 'assignsubmission_file_enabled' => 1,
            'assignsubmission_file_maxfiles' => 1, 'assignsubmission_file_maxsizebytes' => 1024,
            'assignfeedback_comments_enabled' => 1,
        ]);
    }

    /**
     * Adds a page that must be viewed.
     *
     * @param \stdClass $course
     * @return \stdClass
     */
    protected function add_page(\stdClass $course): \stdClass {
        return $this->add_activity($course, 'page', ['completionview' => 1]);
    }

    /**
     * Enrols a learner, unless they are enrolled.
     *
     * @param \stdClass $user
     * @param int $courseid
     */
    protected function enrol(\stdClass $user, int $courseid): void {
        $this->getDataGenerator()->enrol_user($user->id, $courseid, 'student');
    }

    /**
     * Has a learner make an attempt at a quiz.
     *
     * @param \stdClass $user
     * @param \stdClass $quiz
     * @param bool $passes
     */
    protected function take_quiz(\stdClass $user, \stdClass $quiz, bool $passes = true): void {
        $this->enrol($user, $quiz->course);
        $this->run_as($user, function () use ($user, $quiz, $passes): void {
            $quizzes = $this->getDataGenerator()->get_plugin_generator('mod_quiz');
            $attempt = $quizzes->create_attempt($quiz->id, $user->id);
            $quizzes->submit_responses($attempt->id, [1 => $passes ? 'True' : 'False'], false, true);
        });
        $this->run_completion_task();
    }

    /**
     * Has a learner hand in a text, and the same as the file workbook.txt.
     *
     * @param \stdClass $user
     * @param \stdClass $assignment
     * @param string $text
     */
    protected function hand_in(\stdClass $user, \stdClass $assignment, string $text = 'My workbook'): void {
        $this->enrol($user, $assignment->course);
        $this->run_as($user, function () use ($user, $assignment, $text): void {
            $draftid = file_get_unused_draft_itemid();
            get_file_storage()->create_file_from_string([
                'contextid' => \context_user::instance($user->id)->id, 'component' => 'user', 'filearea' => 'draft',
                'itemid' => $draftid, 'filepath' => '/', 'filename' => 'workbook.txt',
            ], $text);
            $editor = ['text' => $text, 'format' => FORMAT_HTML, 'itemid' => file_get_unused_draft_itemid()];
            $submission = (object) ['userid' => $user->id, 'files_filemanager' => $draftid, 'onlinetext_editor' => $editor];
            $notices = [];
            $this->assertTrue($this->load_assignment($assignment)->save_submission($submission, $notices));
        });
    }

    /**
     * Marks a learner's assignment, with a comment.
     *
     * @param \stdClass $user
     * @param \stdClass $assignment
     * @param int $mark
     */
    protected function mark(\stdClass $user, \stdClass $assignment, int $mark = 80): void {
        $this->load_assignment($assignment)->save_grade($user->id, (object) [
            'grade' => $mark, 'attemptnumber' => -1, 'sendstudentnotifications' => false,
            'assignfeedbackcomments_editor' => ['text' => 'Well argued', 'format' => FORMAT_HTML],
        ]);
        $this->run_completion_task();
    }

    /**
     * Has a learner open a page.
     *
     * @param \stdClass $user
     * @param \stdClass $page
     */
    protected function view_page(\stdClass $user, \stdClass $page): void {
        global $CFG;
        require_once($CFG->dirroot . '/mod/page/lib.php');
        $this->enrol($user, $page->course);
        [$course, $activity] = get_course_and_cm_from_cmid($page->cmid);
        $this->run_as($user, fn() => page_view($page, $course, $activity, $activity->context));
        $this->run_completion_task();
    }

    /**
     * Has Moodle complete the courses whose criteria are met.
     */
    protected function run_completion_task(): void {
        ob_start();
        try {
            (new \core\task\completion_regular_task())->execute();
        } finally {
            ob_end_clean();
        }
    }

    /**
     * Returns what a course's page tells a learner, once cron has done the checks that wait.
     *
     * @param \stdClass $user
     * @param \stdClass $course
     * @return string
     */
    protected function read_notice(\stdClass $user, \stdClass $course): string {
        global $DB;
        foreach ($DB->get_records('task_adhoc', ['component' => 'local_esrbridge']) as $row) {
            \core\task\manager::adhoc_task_from_record($row)->execute();
            $DB->delete_records('task_adhoc', ['id' => $row->id]);
        }
        return $this->run_as($user, fn() => course_notice::load($user->id, $course->id)->render());
    }

    /**
     * Returns the status of the newest completion in each course, as "My training" shows it.
     *
     * @param \stdClass $user
     * @return string[] by the course's name
     */
    protected function read_statuses(\stdClass $user): array {
        $page = $this->run_as($user, fn() => training_page::export($user->id));
        return array_column(array_reverse($page['completions']), 'status', 'name');
    }

    /**
     * Adds a criterion that is no activity, such as a teacher's sign-off.
     *
     * @param \stdClass $course
     * @param int $type
     */
    protected function add_criterion(\stdClass $course, int $type): void {
        global $DB;
        $roleid = $DB->get_field('role', 'id', ['shortname' => 'teacher']);
        $DB->insert_record('course_completion_criteria', ['course' => $course->id, 'criteriatype' => $type, 'role' => $roleid]);
    }

    /**
     * Marks such a criterion as met, as Moodle's pages do. That raises no event.
     *
     * @param \stdClass $user
     * @param \stdClass $course
     * @param int $type
     * @return bool false if Moodle refuses, because it is met already
     */
    protected function meet_criterion(\stdClass $user, \stdClass $course, int $type): bool {
        $completion = (new \completion_info($course))->get_completion($user->id, $type);
        if ($completion->is_complete()) {
            return false;
        }
        $completion->mark_complete();
        return true;
    }

    /**
     * Has Moodle complete the courses whose criteria are met, as its next runs of cron would.
     */
    protected function aggregate_criteria(): void {
        global $DB;
        $DB->set_field_select('course_completions', 'reaggregate', time() - 1, 'reaggregate > 0');
        $this->run_completion_task();
    }

    /**
     * Returns the day on which Moodle shows a course as completed, or an empty string.
     *
     * @param \stdClass $user
     * @param \stdClass $course
     * @return string
     */
    protected function get_shown_day(\stdClass $user, \stdClass $course): string {
        $time = (new \completion_completion(['userid' => $user->id, 'course' => $course->id]))->timecompleted;
        return $time ? date('Y-m-d', $time) : '';
    }

    /**
     * Returns a learner's grade in the gradebook.
     *
     * @param \stdClass $user
     * @param string $module
     * @param \stdClass $activity
     * @return float|null
     */
    protected function get_grade(\stdClass $user, string $module, \stdClass $activity): ?float {
        return grade_get_grades($activity->course, 'mod', $module, $activity->id, $user->id)->items[0]->grades[$user->id]->grade;
    }

    /**
     * Returns the content of the file that an assignment shows as a learner's submission.
     *
     * @param \stdClass $user
     * @param \stdClass $assignment
     * @return string|null
     */
    protected function read_workbook(\stdClass $user, \stdClass $assignment): ?string {
        $assign = $this->load_assignment($assignment);
        $submission = $assign->get_user_submission($user->id, false);
        $files = $submission ? $assign->get_submission_plugin_by_type('file')->get_files($submission, $user) : [];
        return $files ? reset($files)->get_content() : null;
    }

    /**
     * Returns whether any submission's file, shown or archived, has a content.
     *
     * @param string $text
     * @return bool
     */
    protected function is_workbook_stored(string $text): bool {
        global $DB;
        return $DB->record_exists('files', ['component' => 'assignsubmission_file', 'contenthash' => sha1($text)]);
    }

    /**
     * Returns an assignment's API.
     *
     * @param \stdClass $assignment
     * @return \assign
     */
    private function load_assignment(\stdClass $assignment): \assign {
        global $CFG;
        require_once($CFG->dirroot . '/mod/assign/locallib.php');
        [$course, $activity] = get_course_and_cm_from_instance($assignment->id, 'assign');
        return new \assign($activity->context, $activity, $course);
    }
}

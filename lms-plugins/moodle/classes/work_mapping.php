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
 * Gives archived rows the ids of what a restore has created. It is a restore step because question types ask one for ids.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class work_mapping extends \restore_structure_step {
    /** @var string[] The columns that refer to a user, in any table. */
    public const USER_COLUMNS = ['userid', 'grader', 'allocatedmarker', 'marker', 'usermodified', 'overrideby'];

    /**
     * @var array Each table that an archive can hold, parents first. A column refers to another of these tables, or
     *      to what Moodle's restore maps under that name.
     */
    public const REFERENCES = [
        'course_completions' => ['course' => 'course'],
        'course_completion_crit_compl' => ['course' => 'course', 'criteriaid' => 'course_completion_criteria'],
        'course_modules_completion' => ['coursemoduleid' => 'course_module'],
        'course_modules_viewed' => ['coursemoduleid' => 'course_module'],
        'grade_grades' => ['itemid' => 'grade_item', 'rawscaleid' => 'scale'],
        'question_usages' => ['contextid' => 'context'],
        'question_attempts' => ['questionusageid' => 'question_usages', 'questionid' => 'question'],
        'question_attempt_steps' => ['questionattemptid' => 'question_attempts'],
        'question_attempt_step_data' => ['attemptstepid' => 'question_attempt_steps'],
        'quiz_attempts' => ['quiz' => 'quiz', 'uniqueid' => 'question_usages'],
        'quiz_grades' => ['quiz' => 'quiz'],
        'scorm_attempt' => ['scormid' => 'scorm'],
        'scorm_scoes_value' => ['attemptid' => 'scorm_attempt', 'scoid' => 'scorm_sco'],
        'lesson_timer' => ['lessonid' => 'lesson'],
        'lesson_grades' => ['lessonid' => 'lesson'],
        'lesson_attempts' => ['lessonid' => 'lesson', 'pageid' => 'lesson_page', 'answerid' => 'lesson_answer'],
        'lesson_branch' => ['lessonid' => 'lesson', 'pageid' => 'lesson_page', 'nextpageid' => 'lesson_page'],
        'h5pactivity_attempts' => ['h5pactivityid' => 'h5pactivity'],
        'h5pactivity_attempts_results' => ['attemptid' => 'h5pactivity_attempts'],
        'xapi_states' => ['itemid' => 'context'],
        'assign_submission' => ['assignment' => 'assign'],
        'assign_grades' => ['assignment' => 'assign'],
        'assign_mark' => ['assignment' => 'assign', 'gradeid' => 'assign_grades'],
        'assign_user_flags' => ['assignment' => 'assign'],
        'assignsubmission_file' => ['assignment' => 'assign', 'submission' => 'assign_submission'],
        'assignsubmission_onlinetext' => ['assignment' => 'assign', 'submission' => 'assign_submission'],
        'assignfeedback_comments' => ['assignment' => 'assign', 'grade' => 'assign_grades', 'mark' => 'assign_mark'],
        'assignfeedback_file' => ['assignment' => 'assign', 'grade' => 'assign_grades', 'mark' => 'assign_mark'],
        'assignfeedback_editpdf_cmnt' => ['gradeid' => 'assign_grades', 'markid' => 'assign_mark'],
        'assignfeedback_editpdf_annot' => ['gradeid' => 'assign_grades', 'markid' => 'assign_mark'],
        'assignfeedback_editpdf_rot' => ['gradeid' => 'assign_grades', 'markid' => 'assign_mark'],
        'choice_answers' => ['choiceid' => 'choice', 'optionid' => 'choice_option'],
        'feedback_completed' => ['feedback' => 'feedback', 'courseid' => 'course'],
        'feedback_value' => ['completed' => 'feedback_completed', 'item' => 'feedback_item', 'course_id' => 'course'],
        'customcert_issues' => ['customcertid' => 'customcert'],
    ];

    /**
     * Creates the mapping.
     *
     * @param \restore_task $task
     */
    public function __construct(\restore_task $task) {
        parent::__construct('local_esrbridge', course_backup::FILE);
        $this->set_task($task);
    }

    /**
     * Returns the new id of something in the backup, or 0 if it was not restored.
     *
     * @param string $name
     * @param int $oldid
     * @return int
     */
    public function find_id(string $name, int $oldid): int {
        if ($name === 'course') {
            return $this->task->get_courseid();
        }
        return (int) $this->get_mappingid($name, $oldid);
    }

    /**
     * Returns a part's new name, if it was restored.
     *
     * @param string $part
     * @return string|null
     */
    public function find_part(string $part): ?string {
        if (!preg_match('/^(cm|item)(\d+)$/', $part, $match)) {
            return $part === 'course' ? $part : null;
        }
        $id = $this->find_id($match[1] === 'cm' ? 'course_module' : 'grade_item', $match[2]);
        return $id ? $match[1] . $id : null;
    }

    /**
     * Points a part of this site's archive at its restored activity. The rows keep their ids, answers and files.
     *
     * @param array $tables
     * @return array
     */
    public function attach(array $tables): array {
        global $DB;
        foreach (array_intersect_key($tables, self::REFERENCES) as $table => $rows) {
            $tables[$table] = array_map(fn($row) => $this->attach_row($table, $row), $rows);
        }
        $usageids = array_column($tables['quiz_attempts'] ?? [], 'uniqueid');
        foreach ($DB->get_records_list('question_usages', 'id', $usageids) as $usage) {
            $DB->update_record('question_usages', $this->attach_row('question_usages', (array) $usage));
        }
        foreach ($DB->get_records_list('question_attempts', 'questionusageid', $usageids, '', 'id, questionid') as $answer) {
            $questionid = $this->find_id('question', $answer->questionid);
            if ($questionid != $answer->questionid) {
                $this->attach_answer($answer->id, $questionid);
            }
        }
        return $tables;
    }

    /**
     * Points a stored answer at its restored question, if that exists. Responses hold ids too, such as those of choices.
     *
     * @param int $id the id in question_attempts
     * @param int $questionid
     */
    public function attach_answer(int $id, int $questionid): void {
        global $DB;
        $qtype = $DB->get_field('question', 'qtype', ['id' => $questionid]);
        if (!$qtype) {
            return;
        }
        $DB->set_field('question_attempts', 'questionid', $questionid, ['id' => $id]);
        foreach ($DB->get_records('question_attempt_steps', ['questionattemptid' => $id]) as $step) {
            $key = ['attemptstepid' => $step->id];
            $old = $DB->get_records_menu('question_attempt_step_data', $key, '', 'name, value');
            $new = $this->questions_recode_response_data($qtype, $questionid, $step->sequencenumber, $old);
            foreach (array_diff_assoc($new, $old) as $name => $value) {
                $DB->set_field('question_attempt_step_data', 'value', $value, $key + ['name' => $name]);
            }
        }
    }

    /**
     * Returns a response with the new ids of its question's answers. Questions that embed others call this by its name.
     *
     * @param string $qtype
     * @param int $questionid
     * @param int $sequencenumber
     * @param array $response
     * @return array
     */
    public function questions_recode_response_data(string $qtype, int $questionid, int $sequencenumber, array $response): array {
        $class = "restore_qtype_{$qtype}_plugin";
        if (!class_exists($class)) {
            return $response;
        }
        return (new $class('qtype', $qtype, $this))->recode_response($questionid, $sequencenumber, $response);
    }

    /**
     * Returns no paths, because this step reads no XML.
     *
     * @return array
     */
    protected function define_structure(): array {
        return [];
    }

    /**
     * Returns a row with its references to whatever was restored.
     *
     * @param string $table
     * @param array $row
     * @return array
     */
    private function attach_row(string $table, array $row): array {
        foreach (self::REFERENCES[$table] as $column => $name) {
            if (!isset(self::REFERENCES[$name]) && $row[$column] > 0) {
                $row[$column] = (string) ($this->find_id($name, $row[$column]) ?: $row[$column]);
            }
        }
        return $row;
    }
}

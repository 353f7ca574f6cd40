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
 * A user's work in a course, as rows of Moodle's tables that can be taken out and put back with their ids.
 *
 * The rows are grouped by part and table. A part is "course", "cm<course module id>" or "item<grade item id>".
 * Files and a quiz attempt's answers stay where they are: nothing shows them while the row that refers to them is away.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class work {
    /** @var string The user's submissions to an assignment. */
    private const SUBMISSIONS = '(SELECT id FROM {assign_submission} WHERE assignment = :id AND userid = :userid)';

    /** @var string Their markings. */
    private const MARKINGS = '(SELECT id FROM {assign_grades} WHERE assignment = :id AND userid = :userid)';

    /** @var array The tables of each kind of activity, with the condition for one user's rows. Attempts come first. */
    public const TABLES = [
        'quiz' => ['quiz_attempts' => 'quiz = :id AND userid = :userid', 'quiz_grades' => 'quiz = :id AND userid = :userid'],
        'scorm' => [
            'scorm_attempt' => 'scormid = :id AND userid = :userid',
            'scorm_scoes_value' => 'attemptid IN (SELECT id FROM {scorm_attempt} WHERE scormid = :id AND userid = :userid)',
        ],
        'lesson' => [
            'lesson_timer' => 'lessonid = :id AND userid = :userid',
            'lesson_grades' => 'lessonid = :id AND userid = :userid',
            'lesson_attempts' => 'lessonid = :id AND userid = :userid',
            'lesson_branch' => 'lessonid = :id AND userid = :userid',
        ],
        'h5pactivity' => [
            'h5pactivity_attempts' => 'h5pactivityid = :id AND userid = :userid',
            'h5pactivity_attempts_results' =>
                'attemptid IN (SELECT id FROM {h5pactivity_attempts} WHERE h5pactivityid = :id AND userid = :userid)',
            'xapi_states' => "component = 'mod_h5pactivity' AND itemid = :contextid AND userid = :userid",
        ],
        'assign' => [
            'assign_submission' => 'assignment = :id AND userid = :userid',
            'assign_grades' => 'assignment = :id AND userid = :userid',
            'assign_mark' => 'gradeid IN ' . self::MARKINGS,
            'assign_user_flags' => 'assignment = :id AND userid = :userid',
            'assignsubmission_file' => 'submission IN ' . self::SUBMISSIONS,
            'assignsubmission_onlinetext' => 'submission IN ' . self::SUBMISSIONS,
            'assignfeedback_comments' => 'grade IN ' . self::MARKINGS,
            'assignfeedback_file' => 'grade IN ' . self::MARKINGS,
            'assignfeedback_editpdf_cmnt' => 'gradeid IN ' . self::MARKINGS,
            'assignfeedback_editpdf_annot' => 'gradeid IN ' . self::MARKINGS,
            'assignfeedback_editpdf_rot' => 'gradeid IN ' . self::MARKINGS,
        ],
        'choice' => ['choice_answers' => 'choiceid = :id AND userid = :userid'],
        'feedback' => [
            'feedback_completed' => 'feedback = :id AND userid = :userid',
            'feedback_value' => 'completed IN (SELECT id FROM {feedback_completed} WHERE feedback = :id AND userid = :userid)',
        ],
    ];

    /** @var array The column of each table that refers to an activity's content, and the table of that. */
    private const REFERENCES = [
        'scorm_scoes_value' => ['scoid', 'scorm_scoes'],
        'lesson_attempts' => ['pageid', 'lesson_pages'],
        'lesson_branch' => ['pageid', 'lesson_pages'],
        'choice_answers' => ['optionid', 'choice_options'],
        'feedback_value' => ['item', 'feedback_item'],
    ];

    /** @var array The files that belong to a table's rows: the pattern for their areas, by component. */
    public const FILES = [
        'grade_grades' => ['grade' => 'feedback'],
        'customcert_issues' => ['mod_customcert' => 'issues'],
        'lesson_attempts' => ['mod_lesson' => 'essay%'],
        'question_attempt_steps' => ['question' => 'response%'],
        'assign_submission' => [
            'assignsubmission_file' => '%', 'assignsubmission_onlinetext' => '%', 'assignfeedback_editpdf' => 'importhtml',
        ],
        'assign_grades' => [
            'assignfeedback_file' => 'feedback_files', 'assignfeedback_comments' => 'feedback', 'assignfeedback_editpdf' => '%',
        ],
        'assign_mark' => [
            'assignfeedback_file' => '%marker', 'assignfeedback_comments' => '%marker', 'assignfeedback_editpdf' => '%marker',
        ],
    ];

    /** @var \cm_info[] The course's activities by part. */
    private array $activities = [];

    /** @var \grade_item[] The course's grade items by part, without the totals, which Moodle calculates. */
    private array $items = [];

    /**
     * Loads the course's structure.
     *
     * @param int $userid
     * @param int $courseid
     */
    public function __construct(
        /** @var int The user's id. */
        private readonly int $userid,
        /** @var int The course's id. */
        private readonly int $courseid
    ) {
        global $CFG;
        require_once($CFG->libdir . '/completionlib.php');
        require_once($CFG->libdir . '/gradelib.php');
        foreach (get_fast_modinfo($courseid, -1)->get_cms() as $activity) {
            $this->activities["cm$activity->id"] = $activity;
        }
        foreach (\grade_item::fetch_all(['courseid' => $courseid]) ?: [] as $item) {
            if (!$item->is_aggregate_item()) {
                $this->items["item$item->id"] = $item;
            }
        }
    }

    /**
     * Returns all parts.
     *
     * @return array
     */
    public function list_parts(): array {
        return ['course', ...array_keys($this->activities), ...array_keys($this->items)];
    }

    /**
     * Returns the parts that complete the course, with the grade items of those activities.
     *
     * @return array
     */
    public function list_criteria(): array {
        $needed = array_keys((new course_structure($this->courseid))->list_needed_parts());
        $activities = array_intersect($needed, array_keys($this->activities));
        return array_merge(['course'], $needed, ...array_map($this->list_items(...), $activities));
    }

    /**
     * Returns a part's activity.
     *
     * @param string $part
     * @return \cm_info
     */
    public function get_activity(string $part): \cm_info {
        return $this->activities[$part];
    }

    /**
     * Returns the parts of an activity's grade items.
     *
     * @param string $part
     * @return string[]
     */
    public function list_items(string $part): array {
        $activity = $this->activities[$part];
        $isown = fn($item) => $item->itemmodule === $activity->modname && $item->iteminstance == $activity->instance;
        return array_keys(array_filter($this->items, $isown));
    }

    /**
     * Returns the rows of parts, by part, table and id.
     *
     * @param array $parts
     * @return array
     */
    public function read(array $parts): array {
        global $DB;
        $content = [];
        foreach ($parts as $part) {
            foreach (array_intersect_key($this->list_conditions($part), $DB->get_tables()) as $table => [$where, $params]) {
                $content[$part][$table] = array_map(fn($row) => (array) $row, $DB->get_records_select($table, $where, $params));
            }
        }
        return $content;
    }

    /**
     * Returns the rows that are now in the parts and tables of earlier content, with their details in any newer tables.
     *
     * @param array $content
     * @return array
     */
    public function read_again(array $content): array {
        $current = $this->read(array_keys($content));
        foreach ($current as $part => $tables) {
            $details = array_merge(...array_values(array_intersect_key(kept_attempts::DETAILS, $content[$part])));
            $current[$part] = array_intersect_key($tables, $content[$part] + $details);
        }
        return $current;
    }

    /**
     * Returns whether earlier content still fits the course. Moodle lets teachers rebuild an activity without attempts.
     *
     *
     * @param array $content
     * @return bool
     */
    public function fits(array $content): bool {
        global $DB;
        $tables = self::list_rows($content);
        if (array_diff(array_keys(array_filter($content, 'array_filter')), $this->list_parts())) {
            return false;
        }
        foreach (array_intersect_key($tables, $DB->get_tables()) as $table => $rows) {
            if (!self::can_store(current($rows), $DB->get_columns($table))) {
                return false;
            }
        }
        foreach (array_intersect_key(self::REFERENCES, $tables) as $table => [$column, $target]) {
            $ids = array_unique(array_column($tables[$table], $column));
            if (count($DB->get_records_list($target, 'id', $ids, '', 'id')) < count($ids)) {
                return false;
            }
        }
        foreach ($tables['quiz_attempts'] ?? [] as $attempt) {
            $asked = $DB->get_records_menu('question_attempts', ['questionusageid' => $attempt['uniqueid']], '', 'slot, maxmark');
            if ($asked != $DB->get_records_menu('quiz_slots', ['quizid' => $attempt['quiz']], '', 'slot, maxmark')) {
                return false;
            }
        }
        return true;
    }

    /**
     * Returns whether a table can take an archived row again. A row is archived whole, so only a later upgrade can prevent that:
     * by adding a column that needs a value, or by what may be a renaming, which would lose one.
     *
     * @param array $row
     * @param \database_column_info[] $columns the table's, by name
     * @return bool
     */
    public static function can_store(array $row, array $columns): bool {
        $added = array_diff_key($columns, $row);
        $dropped = array_diff_key($row, $columns);
        $needsvalue = array_filter($added, fn($column) => $column->not_null && !$column->has_default);
        return !$needsvalue && !($added && $dropped);
    }

    /**
     * Deletes rows and inserts others, without events or e-mails, and recalculates the user's total grades.
     *
     * @param array $old
     * @param array $new
     */
    public function replace(array $old, array $new): void {
        global $DB;
        foreach (self::list_rows($old) as $table => $rows) {
            $DB->delete_records_list($table, 'id', array_keys($rows));
        }
        // A sub-plugin may have been uninstalled since, with everyone else's rows.
        foreach (array_intersect_key(self::list_rows($new), $DB->get_tables()) as $table => $rows) {
            foreach ($rows as $row) {
                // The user may have been merged into another since.
                $DB->import_record($table, (isset($row['userid']) ? ['userid' => $this->userid] : []) + $row);
            }
        }
        foreach (array_intersect_key($this->items, $old + $new) as $item) {
            grade_regrade_final_grades($this->courseid, $this->userid, $item);
        }
    }

    /**
     * Takes rows out, except for attempts that stay and are renumbered, and inserts others.
     *
     * @param array $content
     * @param kept_attempts[] $attempts by part
     * @param array $new
     * @return array the rows that were taken out
     */
    public function take(array $content, array $attempts, array $new = []): array {
        $renumbered = [];
        foreach ($attempts as $part => $kept) {
            $content[$part] = $kept->remove_from($content[$part]);
            $renumbered[$part] = $kept->list_renumbered();
        }
        $this->replace(array_replace_recursive($content, $renumbered), array_replace_recursive($new, $renumbered));
        return $content;
    }

    /**
     * Has an activity grade the user from the attempts that it has now.
     *
     * @param string $part
     */
    public function regrade(string $part): void {
        global $CFG, $DB;
        $activity = $this->activities[$part];
        if ($activity->modname === 'quiz') {
            require_once($CFG->dirroot . '/mod/quiz/locallib.php');
            \mod_quiz\quiz_settings::create($activity->instance)->get_grade_calculator()->recompute_final_grade($this->userid);
            return;
        }
        $instance = $DB->get_record($activity->modname, ['id' => $activity->instance], '*', MUST_EXIST);
        $instance->modname = $activity->modname;
        $instance->cmidnumber = $activity->idnumber;
        grade_update_mod_grades($instance, $this->userid);
    }

    /**
     * Describes content for people: each activity's number of attempts, and each grade. No answers are shown.
     *
     * @param array $content
     * @param bool $showshidden whether to show grades that are hidden from the user
     * @return array sentences
     */
    public function describe(array $content, bool $showshidden): array {
        $lines = [];
        foreach (array_intersect_key($this->activities, $content) as $part => $activity) {
            $count = count($content[$part][array_key_first(self::TABLES[$activity->modname] ?? [])] ?? []);
            $values = ['name' => $activity->get_formatted_name(['escape' => false]), 'count' => $count];
            $string = in_array($activity->modname, ['choice', 'feedback']) ? 'workresponses' : 'workattempts';
            $issues = $content[$part]['customcert_issues'] ?? [];
            foreach ($issues as $issue) {
                $details = ['code' => $issue['code'], 'day' => clock::display($issue['timecreated'])];
                $lines[] = get_string('workcertificate', 'local_esrbridge', $values + $details);
            }
            if (!$issues && array_filter($content[$part])) {
                $lines[] = get_string($count ? $string : 'workprogress', 'local_esrbridge', $values);
            }
        }
        foreach (array_intersect_key($this->items, $content) as $part => $item) {
            foreach ($content[$part]['grade_grades'] as $row) {
                $grade = new \grade_grade($row, false);
                if ($grade->finalgrade !== null && ($showshidden || !$grade->is_hidden())) {
                    [$name, $text] = [$item->get_name(false, false), grade_format_gradevalue($grade->finalgrade, $item)];
                    $lines[] = get_string('workgrade', 'local_esrbridge', ['name' => $name, 'grade' => $text]);
                }
            }
        }
        return $lines;
    }

    /**
     * Returns whether content has anything that was done after a time. Opening the gradebook also adds rows.
     *
     * @param array $content
     * @param int $time
     * @return bool
     */
    public static function has_progress(array $content, int $time): bool {
        foreach (self::list_rows($content) as $table => $rows) {
            $isprogress = fn($row) => match ($table) {
                'course_modules_viewed', 'course_completions', 'quiz_grades' => false,
                'course_completion_crit_compl' => $row['timecompleted'] > $time,
                'course_modules_completion' => $row['completionstate'] && $row['timemodified'] > $time,
                'grade_grades' => self::is_new_grade($row, $time),
                'assign_submission' => $row['status'] !== 'new', // Opening an assignment stores that.
                'assign_grades' => ($row['grade'] ?? -1) >= 0, // Opening it to mark it stores a negative one.
                default => true,
            };
            if (array_filter($rows, $isprogress)) {
                return true;
            }
        }
        return false;
    }

    /**
     * Returns the rows of all parts, by table and id.
     *
     * @param array $content
     * @return array
     */
    public static function list_rows(array $content): array {
        return array_filter(array_replace_recursive([], ...array_values($content)));
    }

    /**
     * Returns a summary of the answers in the content's quiz attempts, as the rows of one more table.
     *
     * @param array $content
     * @return array
     */
    public static function read_answers(array $content): array {
        global $DB;
        $usageids = array_column(self::list_rows($content)['quiz_attempts'] ?? [], 'uniqueid');
        $columns = 'id, questionusageid, slot, questionsummary, responsesummary';
        $rows = $DB->get_records_list('question_attempts', 'questionusageid', $usageids, 'id', $columns);
        return array_filter(['question_attempts' => $rows]);
    }

    /**
     * Yields the files that belong to the content's rows, or to the answers in its quiz attempts.
     *
     * @param array $content
     * @return \Generator
     */
    public static function list_files(array $content): \Generator {
        global $DB;
        $tables = self::list_rows($content);
        $questionids = array_keys(self::read_answers($content)['question_attempts'] ?? []);
        $tables['question_attempt_steps'] = $DB->get_records_list('question_attempt_steps', 'questionattemptid', $questionids);
        foreach (array_intersect_key(self::FILES, array_filter($tables)) as $table => $areas) {
            [$in, $ids] = $DB->get_in_or_equal(array_keys($tables[$table]));
            $where = 'component = ? AND ' . $DB->sql_like('filearea', '?') . " AND itemid $in";
            foreach ($areas as $component => $pattern) {
                $files = $DB->get_records_select('files', $where, [$component, $pattern, ...$ids]);
                $files = array_filter($files, fn($file) => self::has_area($table, $component, $file->filearea));
                yield from array_map(get_file_storage()->get_file_instance(...), $files);
            }
        }
    }

    /**
     * Returns whether the items of a file area are a table's rows. "%" leaves out the areas that another table names.
     *
     * Ids repeat between tables, so a wrong area would give someone else's files.
     *
     * @param string $table
     * @param string $component
     * @param string $area
     * @return bool
     */
    public static function has_area(string $table, string $component, string $area): bool {
        $matches = fn($pattern) => fnmatch(strtr($pattern, '%', '*'), $area);
        $pattern = self::FILES[$table][$component];
        if ($pattern !== '%') {
            return $matches($pattern);
        }
        return !array_filter(array_diff(array_column(self::FILES, $component), ['%']), $matches);
    }

    /**
     * Deletes the quiz answers, files and remarks of rows that will never be put back.
     *
     * @param array $content
     */
    public static function discard(array $content): void {
        global $CFG;
        require_once($CFG->libdir . '/questionlib.php');
        privacy\remarks::delete($content);
        foreach (self::list_files($content) as $file) {
            $file->delete();
        }
        foreach (self::list_rows($content)['quiz_attempts'] ?? [] as $attempt) {
            \question_engine::delete_questions_usage_by_activity($attempt['uniqueid']);
        }
    }

    /**
     * Returns whether a row has a grade or feedback, other than what an activity had calculated by a time.
     *
     * @param array $row
     * @param int $time
     * @return bool
     */
    private static function is_new_grade(array $row, int $time): bool {
        $wascalculated = $row['rawgrade'] !== null && !$row['overridden'] && $row['timemodified'] <= $time;
        return !$wascalculated && ($row['finalgrade'] !== null || !empty($row['feedback']));
    }

    /**
     * Returns the condition and parameters for the user's rows in each table of a part.
     *
     * @param string $part
     * @return array
     */
    private function list_conditions(string $part): array {
        $params = ['userid' => $this->userid, 'courseid' => $this->courseid];
        $conditions = [];
        if ($activity = $this->activities[$part] ?? null) {
            $params += ['id' => $activity->instance, 'cmid' => $activity->id, 'contextid' => $activity->context->id];
            $progress = ['course_modules_completion', 'course_modules_viewed'];
            $conditions = array_fill_keys($progress, 'coursemoduleid = :cmid AND userid = :userid');
            $conditions += self::TABLES[$activity->modname] ?? [];
        } else if ($item = $this->items[$part] ?? null) {
            $params += ['id' => $item->id];
            $conditions = ['grade_grades' => 'itemid = :id AND userid = :userid'];
        } else if ($part === 'course') {
            $progress = ['course_completions', 'course_completion_crit_compl'];
            $conditions = array_fill_keys($progress, 'course = :courseid AND userid = :userid');
        }
        return array_map(fn($where) => [$where, $params], $conditions);
    }
}

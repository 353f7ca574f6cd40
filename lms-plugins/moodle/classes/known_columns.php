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
 * Compares the tables that resets rewrite with those of Moodle 4.5 to 5.3, and names what differs.
 *
 * An unknown column may refer to rows that a reset leaves behind, or be one that archived rows cannot fill.
 * A difference is named "table.column", or "table" if the whole table is missing or unknown.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class known_columns {
    /** @var array The columns that each table has in all releases, besides its id. */
    public const COLUMNS = [
        'course_completions' => ['userid', 'course', 'timeenrolled', 'timestarted', 'timecompleted', 'reaggregate'],
        'course_completion_crit_compl' => ['userid', 'course', 'criteriaid', 'gradefinal', 'unenroled', 'timecompleted'],
        'course_modules_completion' => ['coursemoduleid', 'userid', 'completionstate', 'overrideby', 'timemodified'],
        'course_modules_viewed' => ['coursemoduleid', 'userid', 'timecreated'],
        'grade_grades' => [
            'itemid', 'userid', 'rawgrade', 'rawgrademax', 'rawgrademin', 'rawscaleid', 'usermodified', 'finalgrade', 'hidden',
            'locked', 'locktime', 'exported', 'overridden', 'excluded', 'feedback', 'feedbackformat', 'information',
            'informationformat', 'timecreated', 'timemodified', 'aggregationstatus', 'aggregationweight',
        ],
        'quiz_attempts' => [
            'quiz', 'userid', 'attempt', 'uniqueid', 'layout', 'currentpage', 'preview', 'state', 'timestart', 'timefinish',
            'timemodified', 'timemodifiedoffline', 'timecheckstate', 'sumgrades', 'gradednotificationsenttime',
        ],
        'quiz_grades' => ['quiz', 'userid', 'grade', 'timemodified'],
        'scorm_attempt' => ['userid', 'scormid', 'attempt'],
        'scorm_scoes_value' => ['scoid', 'attemptid', 'elementid', 'value', 'timemodified'],
        'lesson_timer' => ['lessonid', 'userid', 'starttime', 'lessontime', 'completed', 'timemodifiedoffline'],
        'lesson_grades' => ['lessonid', 'userid', 'grade', 'late', 'completed'],
        'lesson_attempts' => ['lessonid', 'pageid', 'userid', 'answerid', 'retry', 'correct', 'useranswer', 'timeseen'],
        'lesson_branch' => ['lessonid', 'userid', 'pageid', 'retry', 'flag', 'timeseen', 'nextpageid'],
        'h5pactivity_attempts' => [
            'h5pactivityid', 'userid', 'timecreated', 'timemodified', 'attempt', 'rawscore', 'maxscore', 'scaled', 'duration',
            'completion', 'success',
        ],
        'h5pactivity_attempts_results' => [
            'attemptid', 'subcontent', 'timecreated', 'interactiontype', 'description', 'correctpattern', 'response',
            'additionals', 'rawscore', 'maxscore', 'duration', 'completion', 'success',
        ],
        'xapi_states' => ['component', 'userid', 'itemid', 'stateid', 'statedata', 'registration', 'timecreated', 'timemodified'],
        'assign_submission' => [
            'assignment', 'userid', 'timecreated', 'timemodified', 'timestarted', 'status', 'groupid', 'attemptnumber', 'latest',
        ],
        'assign_grades' => ['assignment', 'userid', 'timecreated', 'timemodified', 'grader', 'grade', 'attemptnumber'],
        'assign_mark' => ['assignment', 'gradeid', 'timecreated', 'timemodified', 'marker', 'mark', 'workflowstate'],
        'assign_user_flags' => ['userid', 'assignment', 'locked', 'mailed', 'extensionduedate', 'workflowstate'],
        'assignsubmission_file' => ['assignment', 'submission', 'numfiles'],
        'assignsubmission_onlinetext' => ['assignment', 'submission', 'onlinetext', 'onlineformat'],
        'assignfeedback_comments' => ['assignment', 'grade', 'commenttext', 'commentformat'],
        'assignfeedback_file' => ['assignment', 'grade', 'numfiles'],
        'assignfeedback_editpdf_cmnt' => ['gradeid', 'x', 'y', 'width', 'rawtext', 'pageno', 'colour', 'draft'],
        'assignfeedback_editpdf_annot' => ['gradeid', 'pageno', 'x', 'y', 'endx', 'endy', 'path', 'type', 'colour', 'draft'],
        'assignfeedback_editpdf_rot' => ['gradeid', 'pageno', 'pathnamehash', 'isrotated', 'degree'],
        'choice_answers' => ['choiceid', 'userid', 'optionid', 'timemodified'],
        'feedback_completed' => ['feedback', 'userid', 'timemodified', 'random_response', 'anonymous_response', 'courseid'],
        'feedback_value' => ['course_id', 'item', 'completed', 'tmp_completed', 'value'],
        'customcert_issues' => ['userid', 'customcertid', 'code', 'emailed', 'timecreated'],
    ];

    /** @var array The columns that only some releases have. Each added one has a default that is right for older rows. */
    private const RELEASE_COLUMNS = [
        // Added in 5.0, for late penalties.
        'grade_grades' => ['deductedmark'],
        'assign_grades' => ['penalty'],
        // Added after 5.1, for multiple markers.
        'assignfeedback_comments' => ['mark'],
        'assignfeedback_file' => ['mark'],
        'assignfeedback_editpdf_cmnt' => ['markid'],
        'assignfeedback_editpdf_annot' => ['markid'],
        'assignfeedback_editpdf_rot' => ['markid'],
        // Moved in 5.2 to assign_allocated_marker, which resets leave alone.
        'assign_user_flags' => ['allocatedmarker'],
    ];

    /** @var string The tables that an installed activity may lack: those of its sub-plugins, and one that 5.2 added. */
    private const OPTIONAL_TABLES = '/^(assignsubmission_|assignfeedback_|assign_mark$)/';

    /**
     * Creates the comparison. Only load() and find_in_course() do I/O.
     *
     * @param array $site
     */
    public function __construct(
        /** @var array The names of the site's columns, by table. */
        private readonly array $site
    ) {
    }

    /**
     * Returns the comparison for this site. It takes one query at most, once Moodle has cached the columns.
     *
     * @return self
     */
    public static function load(): self {
        global $DB;
        $site = [];
        foreach (array_keys(array_intersect_key(self::COLUMNS, $DB->get_tables())) as $table) {
            $site[$table] = array_keys($DB->get_columns($table));
        }
        return new self($site);
    }

    /**
     * Returns the differences that prevent a course's reset. Activities that do not complete the course have none.
     *
     * @param int $courseid
     * @return string[]
     */
    public function find_in_course(int $courseid): array {
        if (!$this->find_in_tables(array_keys(array_diff_key(self::COLUMNS, ['customcert_issues' => true])))) {
            return []; // The usual site need not load its courses.
        }
        $work = new work(0, $courseid);
        return $this->find_in_tables($work->list_tables($work->list_criteria()));
    }

    /**
     * Returns the differences in tables.
     *
     * @param string[] $tables
     * @return string[]
     */
    public function find_in_tables(array $tables): array {
        return array_merge(...array_map($this->find_in_table(...), array_values(array_unique($tables))));
    }

    /**
     * Returns the differences in one table.
     *
     * @param string $table
     * @return string[]
     */
    private function find_in_table(string $table): array {
        if (!isset(self::COLUMNS[$table])) {
            return [$table];
        }
        if (!isset($this->site[$table])) {
            return preg_match(self::OPTIONAL_TABLES, $table) ? [] : [$table];
        }
        $needed = ['id', ...self::COLUMNS[$table]];
        $unknown = array_diff($this->site[$table], $needed, self::RELEASE_COLUMNS[$table] ?? []);
        $missing = array_diff($needed, $this->site[$table]);
        return array_map(fn($column) => "$table.$column", [...$unknown, ...$missing]);
    }
}

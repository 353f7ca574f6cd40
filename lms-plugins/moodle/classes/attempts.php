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
 * Reads users' attempts, submissions and attendance, in the courses that have an ID number and in their modules.
 *
 * Moodle keeps only the time at which it last found an activity complete, so the dates come from the activities' own tables.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class attempts {
    /** @var string[] The activities whose own tables date each learner's work. */
    private const MODULES = ['assign', 'choice', 'facetoface', 'feedback', 'h5pactivity', 'lesson', 'quiz', 'scorm'];

    /** @var string[] The activities in which finished work has no score until a teacher marks it. */
    public const MARKED_BY_HAND = ['assign', 'quiz'];

    /** @var int Face-to-face's status of someone who did not come. */
    public const NO_SHOW = 80;

    /** @var int Its status of someone who attended all of a session. */
    private const FULLY_ATTENDED = 100;

    /** @var array[] How to join each activity m to its attempts a, and their columns. */
    private const QUERIES = [
        [
            'module' => 'quiz',
            'basis' => basis::ATTEMPT,
            'join' => "{quiz_attempts} a ON a.quiz = m.id AND a.state = 'finished' AND a.preview = 0",
            'columns' => 'a.timestart AS started, a.timefinish AS finished, a.sumgrades AS points, m.sumgrades AS maxpoints',
        ],
        [
            'module' => 'lesson',
            'basis' => basis::ATTEMPT,
            'join' => '{lesson_grades} a ON a.lessonid = m.id',
            'columns' => 'a.completed AS finished, a.grade AS points, 100 AS maxpoints',
        ],
        // The content's own verdict often demands full marks, and Moodle ignores it.
        [
            'module' => 'h5pactivity',
            'basis' => basis::ATTEMPT,
            'join' => '{h5pactivity_attempts} a ON a.h5pactivityid = m.id',
            'columns' => 'a.timecreated AS started, a.timemodified AS finished, 1 AS maxpoints,
                          CASE WHEN a.completion = 1 THEN a.scaled END AS points',
        ],
        // A mark is for the work of the day on which it was handed in, so marking old work again renews nothing.
        [
            'module' => 'assign',
            'basis' => basis::MARK,
            'join' => "{assign_submission} a ON a.assignment = m.id AND a.status = 'submitted'
                  LEFT JOIN {assign_grades} g ON g.assignment = m.id AND g.userid = a.userid AND g.attemptnumber = a.attemptnumber
                            AND g.timemodified >= a.timemodified AND g.grade >= 0 AND " . self::IS_RELEASED,
            'columns' => 'a.timemodified AS finished, g.grade AS points, ' . self::ASSIGNMENT_MAXIMUM,
        ],
        // A practical has nothing to hand in. The class marks reads its first attempt.
        [
            'module' => 'assign',
            'basis' => basis::MARK,
            'join' => "{assign_submission} a ON a.assignment = m.id AND a.status <> 'submitted' AND a.attemptnumber > 0
                       JOIN {assign_grades} g ON g.assignment = m.id AND g.userid = a.userid AND g.attemptnumber = a.attemptnumber
                            AND g.grade >= 0 AND " . self::IS_RELEASED,
            'columns' => 'g.timecreated AS started, g.timemodified AS finished, g.grade AS points, ' . self::ASSIGNMENT_MAXIMUM,
        ],
        [
            'module' => 'choice',
            'basis' => basis::VIEW,
            'join' => '{choice_answers} a ON a.choiceid = m.id',
            'columns' => 'a.timemodified AS finished',
        ],
        [
            'module' => 'feedback',
            'basis' => basis::VIEW,
            'join' => '{feedback_completed} a ON a.feedback = m.id',
            'columns' => 'a.timemodified AS finished',
        ],
    ];

    /** @var string Whether an assignment's mark is final. */
    private const IS_RELEASED = "(m.markingworkflow = 0 OR EXISTS (
        SELECT 1 FROM {assign_user_flags} f WHERE f.assignment = m.id AND f.userid = a.userid AND f.workflowstate = 'released'))";

    /** @var string An assignment's full marks. Its grade item also has those of a scale. */
    private const ASSIGNMENT_MAXIMUM = "(
        SELECT MAX(i.grademax)
          FROM {grade_items} i
         WHERE i.courseid = m.course AND i.itemmodule = 'assign' AND i.iteminstance = m.id AND i.itemnumber = 0) AS maxpoints";

    /** @var array The results by module, user id and instance id, once a module has been read. */
    private array $results = [];

    /**
     * Creates a reader.
     *
     * @param array $userids
     */
    public function __construct(
        /** @var int[] The users who are read together. */
        private readonly array $userids
    ) {
    }

    /**
     * Returns whether a kind of activity has attempts that this class reads.
     *
     * @param string $module
     * @return bool
     */
    public static function can_read(string $module): bool {
        return in_array($module, self::MODULES);
    }

    /**
     * Returns a user's attempts at an activity, passed or not.
     *
     * @param int $userid
     * @param \cm_info $activity
     * @return result[]
     */
    public function list_results(int $userid, \cm_info $activity): array {
        $this->results[$activity->modname] ??= match ($activity->modname) {
            'scorm' => $this->load_scorm(),
            'facetoface' => $this->load_attendance(),
            'lesson' => $this->load_lessons(),
            default => $this->load_attempts($activity->modname),
        };
        return $this->results[$activity->modname][$userid][$activity->instance] ?? [];
    }

    /**
     * Returns the results of one kind of activity, by user id and instance id.
     *
     * @param string $module
     * @return array
     */
    private function load_attempts(string $module): array {
        $results = [];
        foreach (array_filter(self::QUERIES, fn($query) => $query['module'] === $module) as $query) {
            foreach ($this->select($module, $query['join'], $query['columns']) as [$row]) {
                $score = null;
                if (isset($row->points)) {
                    $score = $row->maxpoints > 0 ? $row->points / $row->maxpoints : 1;
                }
                $result = new result($row->finished, $query['basis'], $row->started ?? 0, $score);
                $results[$row->userid][$row->instanceid][] = $result;
            }
        }
        return $results;
    }

    /**
     * Returns the results of SCORM packages, by user id and instance id.
     *
     * @return array
     */
    private function load_scorm(): array {
        $results = [];
        foreach ($this->select('scorm', packages::JOIN, packages::COLUMNS) as $values) {
            $times = array_column($values, 'timemodified');
            $result = new result(max($times), basis::ATTEMPT, min($times), package_rules::score_attempt($values));
            $results[$values[0]->userid][$values[0]->instanceid][] = $result;
        }
        return $results;
    }

    /**
     * Returns the results of lessons, by user id and instance id. One without questions has only its readings.
     *
     * @return array
     */
    private function load_lessons(): array {
        $results = $this->load_attempts('lesson');
        $columns = 'a.starttime, a.lessontime, a.completed, m.completionendreached, m.completiontimespent';
        $timers = array_column($this->select('lesson', '{lesson_timer} a ON a.lessonid = m.id', $columns), 0);
        usort($timers, fn($first, $second) => $first->lessontime <=> $second->lessontime);
        $readings = [];
        foreach ($timers as $timer) {
            $readings[$timer->userid][$timer->instanceid][] = $timer;
            if ($result = self::describe_reading($readings[$timer->userid][$timer->instanceid])) {
                $results[$timer->userid][$timer->instanceid][] = $result;
            }
        }
        return $results;
    }

    /**
     * Returns the latest readings of a lesson that meet its conditions together, as one result.
     *
     * @param \stdClass[] $timers oldest first
     * @return result|null
     */
    private static function describe_reading(array $timers): ?result {
        $last = end($timers);
        $seconds = 0;
        $hasreachedend = !$last->completionendreached;
        foreach (array_reverse($timers) as $timer) {
            $seconds += $timer->lessontime - $timer->starttime;
            $hasreachedend = $hasreachedend || $timer->completed;
            if ($hasreachedend && $seconds >= $last->completiontimespent) {
                return new result($last->lessontime, basis::VIEW, $timer->starttime, null);
            }
        }
        return null;
    }

    /**
     * Returns the results of Face-to-face sessions whose register has been marked, by user id and instance id.
     *
     * @return array
     */
    private function load_attendance(): array {
        global $DB;
        $join = '{facetoface_sessions} s ON s.facetoface = m.id
                 JOIN {facetoface_signups} a ON a.sessionid = s.id
                 JOIN {facetoface_signups_status} t ON t.signupid = a.id AND t.statuscode >= ' . self::NO_SHOW . '
            LEFT JOIN {facetoface_sessions_dates} d ON d.sessionid = s.id AND s.datetimeknown = 1';
        $columns = 't.statuscode, t.superceded, t.timecreated, d.timestart';
        if (isset($DB->get_columns('facetoface')['completionattendance'])) {
            $columns .= ', m.completionattendance'; // Its older releases complete only by the grade.
        }
        $results = [];
        foreach ($this->select('facetoface', $join, $columns) as $entries) {
            if ($result = self::describe_booking($entries)) {
                $results[$entries[0]->userid][$entries[0]->instanceid][] = $result;
            }
        }
        return $results;
    }

    /**
     * Returns what a register says about a booking, dated by the last day of the session that it can speak for.
     *
     * @param array $entries each marking of the register, once for each of the session's dates
     * @return result|null null if the booking was cancelled, or the session has been reused for a later date
     */
    private static function describe_booking(array $entries): ?result {
        $current = current(array_filter($entries, fn($entry) => !$entry->superceded));
        $required = ($entries[0]->completionattendance ?? 0) ?: self::FULLY_ATTENDED;
        $attended = array_filter($entries, fn($entry) => $entry->statuscode >= $required);
        $timemarked = min(array_column($attended ?: $entries, 'timecreated'));
        $dates = array_filter(array_column($entries, 'timestart')) ?: [$timemarked];
        $begun = array_filter($dates, fn($time) => clock::day($time) <= clock::day($timemarked));
        if (!$current || !$begun) {
            return null;
        }
        return match (true) {
            $current->statuscode >= $required => new result(max($begun), basis::ATTENDANCE),
            (bool) $attended => new result(max($begun), basis::REVOKED),
            $current->statuscode == self::NO_SHOW => new result(max($begun), basis::ABSENCE),
            default => new result(max($begun), basis::ATTENDANCE, score: null),
        };
    }

    /**
     * Returns the rows of the users' attempts, grouped by attempt.
     *
     * @param string $module
     * @param string $join
     * @param string $columns
     * @return array
     */
    private function select(string $module, string $join, string $columns): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($this->userids);
        $sql = "SELECT a.id, a.userid, m.id AS instanceid, $columns
                  FROM {{$module}} m
                  JOIN {course} c ON c.id = m.course AND " . courses::IS_READ . "
                  JOIN $join
                 WHERE a.userid $in";
        $attempts = [];
        $rows = $DB->get_recordset_sql($sql, $params);
        foreach ($rows as $row) {
            $attempts[$row->id][] = $row;
        }
        $rows->close();
        return $attempts;
    }
}

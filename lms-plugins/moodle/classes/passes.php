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
 * Finds users' latest passes of the activities that are completion criteria.
 *
 * Moodle keeps only the time at which an activity was first completed, so these come from the attempts.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class passes {
    /** @var string[] Activities that assess nothing, so that a renewal does not need them again. */
    public const UNASSESSED = ['book', 'choice', 'feedback', 'folder', 'imscp', 'label', 'page', 'resource', 'url'];

    /** @var array For each kind of activity m with its grade item g: the attempts a, their time, and what makes a pass. */
    private const ATTEMPTS = [
        'quiz' => [
            '{quiz_attempts} a ON a.quiz = m.id',
            'a.timefinish',
            "a.state = 'finished' AND a.preview = 0 AND a.sumgrades * m.grade >= COALESCE(g.gradepass, 0) * m.sumgrades",
        ],
        'lesson' => [
            '{lesson_grades} a ON a.lessonid = m.id',
            'a.completed',
            'a.grade * COALESCE(g.grademax, 0) >= COALESCE(g.gradepass, 0) * 100',
        ],
        'h5pactivity' => [
            '{h5pactivity_attempts} a ON a.h5pactivityid = m.id',
            'a.timemodified',
            'a.completion = 1 AND COALESCE(a.success, 1) = 1 AND a.scaled * COALESCE(g.grademax, 0) >= COALESCE(g.gradepass, 0)',
        ],
    ];

    /** @var array The times by user id, course id and course module id. */
    private array $times = [];

    /** @var array The results of load_criteria() by course id. */
    private array $criteria = [];

    /**
     * Loads the users' passes.
     *
     * @param array $userids
     */
    public function __construct(array $userids) {
        global $CFG, $DB;
        require_once($CFG->libdir . '/completionlib.php');
        [$in, $params] = $DB->get_in_or_equal($userids, onemptyitems: 0);
        $installed = $userids ? \core_component::get_plugin_list('mod') : [];
        foreach (array_intersect_key(self::ATTEMPTS, $installed) as $module => [$attempts, $time, $ispass]) {
            $sql = "SELECT a.userid, cm.course, cm.id AS cmid, MAX($time) AS passed " . self::join_activities($module) . "
                      JOIN $attempts
                     WHERE a.userid $in AND $ispass
                  GROUP BY a.userid, cm.course, cm.id";
            $rows = $DB->get_recordset_sql($sql, $params);
            foreach ($rows as $row) {
                $this->times[$row->userid][$row->course][$row->cmid] = (int) $row->passed;
            }
            $rows->close();
        }
        if (isset($installed['scorm'])) {
            $this->load_scorm($in, $params);
        }
    }

    /**
     * Returns the time of a user's latest pass of each activity in a course, by course module id.
     *
     * @param int $userid
     * @param int $courseid
     * @return array
     */
    public function list_latest(int $userid, int $courseid): array {
        return $this->times[$userid][$courseid] ?? [];
    }

    /**
     * Returns the time of the latest pass of each criterion that a renewal needs, or 0 where there is none.
     *
     * An assessment that has no attempts, such as a teacher's sign-off, is always 0. Only a reset renews that course.
     *
     * @param int $userid
     * @param int $courseid
     * @return array
     */
    public function list_required(int $userid, int $courseid): array {
        if (!$latest = $this->list_latest($userid, $courseid)) {
            return [];
        }
        [$activities, $needsall, $needsmore] = $this->criteria[$courseid] ??= self::load_criteria($courseid);
        $times = $needsall ? array_map(fn($cmid) => $latest[$cmid] ?? 0, $activities) : [max($latest)];
        return $needsmore ? [...$times, 0] : $times;
    }

    /**
     * Returns a course's assessed activities, whether all are needed, and whether another assessment is needed too.
     *
     * @param int $courseid
     * @return array
     */
    private static function load_criteria(int $courseid): array {
        global $DB;
        $activities = $others = [];
        foreach ($DB->get_records('course_completion_criteria', ['course' => $courseid]) as $criterion) {
            if ($criterion->criteriatype != COMPLETION_CRITERIA_TYPE_ACTIVITY) {
                $others[] = $criterion->criteriatype;
            } else if (!in_array($criterion->module, self::UNASSESSED)) {
                $activities[] = $criterion->moduleinstance;
            }
        }
        $info = new \completion_info((object) ['id' => $courseid]);
        $needsall = fn($type) => $info->get_aggregation_method($type) == COMPLETION_AGGREGATION_ALL;
        $hasmore = (bool) array_intersect($others, [COMPLETION_CRITERIA_TYPE_ROLE, COMPLETION_CRITERIA_TYPE_GRADE]);
        return [$activities, $needsall(COMPLETION_CRITERIA_TYPE_ACTIVITY), $hasmore && $needsall(null)];
    }

    /**
     * Loads the passes of SCORM packages. Reviewing an attempt can write its status again, so its start counts.
     *
     * @param string $in the condition for the users
     * @param array $params
     */
    private function load_scorm(string $in, array $params): void {
        global $DB;
        $sql = "SELECT a.id AS attemptid, a.userid, cm.course, cm.id AS cmid, v.scoid, e.element, v.value, v.timemodified,
                       m.completionstatusrequired, m.completionscorerequired, m.completionstatusallscos, m.grademethod,
                       g.gradepass, (SELECT COUNT(1) FROM {scorm_scoes} s WHERE s.scorm = m.id AND s.scormtype = 'sco') AS scoes
                " . self::join_activities('scorm') . "
                  JOIN {scorm_attempt} a ON a.scormid = m.id
                  JOIN {scorm_scoes_value} v ON v.attemptid = a.id
                  JOIN {scorm_element} e ON e.id = v.elementid
                 WHERE a.userid $in AND a.attempt > 1
                       AND e.element IN ('x.start.time', 'cmi.core.lesson_status', 'cmi.completion_status', 'cmi.success_status',
                                         'cmi.core.score.raw', 'cmi.score.raw')";
        $attempts = [];
        $rows = $DB->get_recordset_sql($sql, $params);
        foreach ($rows as $row) {
            $attempts[$row->attemptid][] = $row;
        }
        $rows->close();
        foreach (array_filter($attempts, self::is_scorm_pass(...)) as $values) {
            [$first] = $values;
            $earlier = $this->times[$first->userid][$first->course][$first->cmid] ?? 0;
            $started = (int) min(array_column($values, 'timemodified'));
            $this->times[$first->userid][$first->course][$first->cmid] = max($earlier, $started);
        }
    }

    /**
     * Returns whether a SCORM attempt meets the activity's conditions.
     *
     * @param array $values the attempt's statuses and scores, each with the activity's settings
     * @return bool
     */
    private static function is_scorm_pass(array $values): bool {
        [$scorm] = $values;
        $statuses = $scorm->completionstatusrequired == 2 ? ['passed'] : ['passed', 'completed'];
        $passed = array_unique(array_column(array_filter($values, fn($row) => in_array($row->value, $statuses, true)), 'scoid'));
        $scores = array_column(array_filter($values, fn($row) => str_ends_with($row->element, 'score.raw')), 'value');
        // The first grading method counts learning objects rather than their scores.
        $minscore = max((float) $scorm->completionscorerequired, $scorm->grademethod ? (float) $scorm->gradepass : 0);
        return count($passed) >= ($scorm->completionstatusallscos ? max(1, $scorm->scoes) : 1)
            && !in_array('failed', array_column($values, 'value'), true)
            && max([0, ...array_map('floatval', $scores)]) >= $minscore;
    }

    /**
     * Returns the SQL for the criteria of one kind of activity: cm, its instance m and its grade item g.
     *
     * @param string $module
     * @return string
     */
    private static function join_activities(string $module): string {
        return "FROM {course_completion_criteria} c
                JOIN {course_modules} cm ON cm.id = c.moduleinstance AND c.module = '$module'
                JOIN {{$module}} m ON m.id = cm.instance
           LEFT JOIN {grade_items} g ON g.courseid = cm.course AND g.itemmodule = c.module AND g.iteminstance = m.id
                     AND g.itemnumber = 0";
    }
}

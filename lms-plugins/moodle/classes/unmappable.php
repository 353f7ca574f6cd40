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
 * Lists the courses that the bridge cannot map, because they have no ID number or track no completion, and the work there.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class unmappable {
    /** @var int Older enrolments and passes are not listed. */
    private const WORK_SECONDS = 400 * DAYSECS;

    /** @var string Whether to list the course c. One that a mappable course needs is a part of that course's training. */
    private const IS_LISTED = "c.category > 0 AND (c.idnumber = '' OR c.enablecompletion = 0) AND NOT EXISTS (
        SELECT 1 FROM {course_completion_criteria} need
          JOIN {course} whole ON whole.id = need.course AND whole.idnumber <> '' AND whole.enablecompletion = 1
         WHERE need.courseinstance = c.id)";

    /**
     * Describes the courses as courses::describe() does the others.
     *
     * @return array
     */
    public static function describe(): array {
        global $DB;
        $sql = "SELECT c.id, c.idnumber, c.fullname, c.visible, c.timecreated, '' AS period
                  FROM {course} c
                 WHERE " . self::IS_LISTED . "
              ORDER BY c.id";
        return array_values(array_map(courses::describe_course(...), $DB->get_records_sql($sql)));
    }

    /**
     * Returns users' recent passes and unfinished enrolments, by user id.
     *
     * A completion in the ledger is left out: the feed reported it while the course had an ID number, or it came from ESR.
     *
     * @param array $userids
     * @return array
     */
    public static function load_work(array $userids): array {
        global $DB;
        $since = time() - self::WORK_SECONDS;
        [$userin, $userids] = $DB->get_in_or_equal($userids, onemptyitems: 0);
        [$enrolments, $params] = self::select_enrolments();
        $sql = "SELECT cc.userid, c.id, cc.timecompleted
                  FROM {course_completions} cc
                  JOIN {course} c ON c.id = cc.course
                 WHERE cc.userid $userin AND cc.timecompleted BETWEEN ? AND ? AND " . self::IS_LISTED . "
                       AND (SELECT COUNT(1) FROM {local_esrbridge_record} r
                             WHERE r.userid = cc.userid AND r.courseid = c.id AND r.timecompleted = cc.timecompleted) = 0
                 UNION
                SELECT ue.userid, c.id, 0
                  FROM $enrolments AND ue.userid $userin AND (ue.timestart >= ? OR ue.timecreated >= ?) AND " . self::IS_LISTED . "
                       AND (SELECT COUNT(1) FROM {course_completions} cc
                             WHERE cc.userid = ue.userid AND cc.course = c.id AND cc.timecompleted > 0) = 0
              ORDER BY 1, 2";
        $work = [];
        $rows = $DB->get_recordset_sql($sql, [...$userids, $since, time() + DAYSECS, ...$params, ...$userids, $since, $since]);
        foreach ($rows as $row) {
            $pass = $row->timecompleted ? ['completed_on' => clock::day($row->timecompleted)] : [];
            $work[$row->userid][] = ['kind' => 'course', 'id' => (int) $row->id] + $pass;
        }
        $rows->close();
        return $work;
    }

    /**
     * Returns those of the users who are enrolled in a visible course of any kind, other than by the bridge.
     *
     * @param array $userids
     * @return array
     */
    public static function list_enrolled(array $userids): array {
        global $DB;
        [$userin, $userids] = $DB->get_in_or_equal($userids, onemptyitems: 0);
        [$enrolments, $params] = self::select_enrolments();
        $sql = "SELECT DISTINCT ue.userid FROM $enrolments AND ue.userid $userin AND c.visible = 1";
        return $DB->get_fieldset_sql($sql, [...$params, ...$userids]);
    }

    /**
     * Returns the tables and conditions for learners' enrolments ue in courses c that are in force and not the bridge's.
     *
     * Subqueries count, because with EXISTS PostgreSQL reads the whole site's role assignments for each page of users.
     *
     * @return array the SQL and its parameters
     */
    private static function select_enrolments(): array {
        global $DB;
        [$rolein, $roleids] = $DB->get_in_or_equal(requirements::list_learner_roles(), onemptyitems: 0);
        $sql = "{user_enrolments} ue
                  JOIN {enrol} e ON e.id = ue.enrolid
                  JOIN {course} c ON c.id = e.courseid
                  JOIN {context} x ON x.instanceid = c.id AND x.contextlevel = ?
                 WHERE ue.status = ? AND e.status = ? AND ue.timestart <= ? AND (ue.timeend = 0 OR ue.timeend > ?)
                       AND (SELECT COUNT(1) FROM {role_assignments} ra
                             WHERE ra.userid = ue.userid AND ra.contextid = x.id AND ra.roleid $rolein) > 0
                       AND (SELECT COUNT(1) FROM {local_esrbridge_enrolment} made
                             WHERE made.userid = ue.userid AND made.courseid = c.id AND e.enrol = 'manual'
                                   AND made.timecreated >= ue.timemodified) = 0";
        return [$sql, [CONTEXT_COURSE, ENROL_USER_ACTIVE, ENROL_INSTANCE_ENABLED, time(), time(), ...$roleids]];
    }
}

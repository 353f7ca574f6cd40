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

    /** @var string Whether no mapping can name the course c. */
    private const IS_UNMAPPABLE = "c.category > 0 AND (c.idnumber = '' OR c.enablecompletion = 0)";

    /** @var string The criteria "need" of the mappable courses "whole". */
    private const NEEDS = "{course_completion_criteria} need
          JOIN {course} whole ON whole.id = need.course AND whole.idnumber <> '' AND whole.enablecompletion = 1";

    /** @var string Whether to list the course c. One that a mappable course needs is a part of that course's training. */
    private const IS_LISTED = self::IS_UNMAPPABLE . ' AND NOT EXISTS (
        SELECT 1 FROM ' . self::NEEDS . ' WHERE need.courseinstance = c.id)';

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
        foreach (self::load_part_passes($userids, $since) as $row) {
            $kind = $row->timebrought >= clock::add($row->timecompleted, '0 day') ? 'superseded' : 'part';
            $work[$row->userid][] = ['kind' => $kind, 'id' => (int) $row->id, 'completed_on' => clock::day($row->timecompleted)];
        }
        return $work;
    }

    /**
     * Returns the ids of the courses that each mappable course needs, by its id.
     *
     * @return int[][]
     */
    public static function list_parts(): array {
        global $DB;
        $sql = 'SELECT need.id, need.course, need.courseinstance FROM ' . self::NEEDS . ' WHERE need.courseinstance > 0 ORDER BY 3';
        $parts = [];
        foreach ($DB->get_records_sql($sql) as $need) {
            $parts[$need->course][] = (int) $need->courseinstance;
        }
        return $parts;
    }

    /**
     * Returns the number of passes of each user who is nobody's in the bridge and has a recent one that may be for ESR.
     *
     * @param array $users with their keys, by id
     * @param array $work the result of load_work()
     * @return int[] by user id
     */
    public static function count_unlinked_passes(array $users, array $work): array {
        global $DB;
        $userids = array_keys(array_filter($users, fn($user) => !$user->deleted && !preg_match('/^\d{3,4}-/', $user->personkey)));
        [$in, $params] = $DB->get_in_or_equal($userids, onemptyitems: 0);
        $sql = "SELECT cc.userid, COUNT(1) AS number, MAX(cc.timecompleted) AS timelast
                  FROM {course_completions} cc
                  JOIN {course} c ON c.id = cc.course AND c.idnumber <> '' AND c.enablecompletion = 1
                 WHERE cc.userid $in AND cc.timecompleted > 0
              GROUP BY cc.userid";
        $mappable = $DB->get_records_sql($sql, $params);
        $counts = [];
        foreach ($userids as $userid) {
            $passes = array_filter($work[$userid] ?? [], fn($item) => isset($item['completed_on']));
            $isrecent = ($mappable[$userid]->timelast ?? 0) >= time() - self::WORK_SECONDS;
            if ($isrecent || in_array('part', array_column($passes, 'kind'), true)) {
                $counts[$userid] = ($mappable[$userid]->number ?? 0) + count($passes);
            }
        }
        return $counts;
    }

    /**
     * Returns the enrolments of users who see no training, with the reason for each, by user id.
     *
     * @param array $userids
     * @return array
     */
    public static function list_blocked(array $userids): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids, onemptyitems: 0);
        $sql = "SELECT ue.id, ue.userid, ue.status, ue.timestart, ue.timeend, e.status AS methodstatus, c.fullname, c.visible
                  FROM {user_enrolments} ue
                  JOIN {enrol} e ON e.id = ue.enrolid
                  JOIN {course} c ON c.id = e.courseid
                 WHERE ue.userid $in AND (SELECT COUNT(1) FROM {local_esrbridge_enrolment} made
                                           WHERE made.userid = ue.userid AND made.courseid = c.id AND e.enrol = 'manual'
                                                 AND made.timecreated >= ue.timemodified) = 0
              ORDER BY c.visible DESC, c.fullname";
        $blocked = [];
        foreach ($DB->get_records_sql($sql, $params) as $row) {
            $isenabled = $row->status == ENROL_USER_ACTIVE && $row->methodstatus == ENROL_INSTANCE_ENABLED;
            $isinforce = $isenabled && $row->timestart <= time() && ($row->timeend == 0 || $row->timeend > time());
            if (!$isinforce || !$row->visible) {
                $blocked[$row->userid][] = ['reason' => $row->visible ? 'inactive' : 'hidden', 'title' => $row->fullname];
            }
        }
        return $blocked;
    }

    /**
     * Returns recent passes in the parts of mappable courses that no completion of the user's own accounts for.
     *
     * @param array $userids
     * @param int $since
     * @return \stdClass[] userid, id, timecompleted, and timebrought (of the last training from ESR in a whole)
     */
    private static function load_part_passes(array $userids, int $since): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids, onemptyitems: 0);
        $sql = "SELECT cc.id AS completionid, cc.userid, c.id, cc.timecompleted,
                       MAX(CASE WHEN r.origin = 'bridge' THEN r.timecompleted ELSE 0 END) AS timebrought,
                       MAX(CASE WHEN r.origin <> 'bridge' THEN r.timecompleted ELSE 0 END) AS timeown,
                       MAX(done.timecompleted) AS timeshown
                  FROM " . self::NEEDS . "
                  JOIN {course} c ON c.id = need.courseinstance AND " . self::IS_UNMAPPABLE . "
                  JOIN {course_completions} cc ON cc.course = c.id
             LEFT JOIN {course_completions} done ON done.userid = cc.userid AND done.course = whole.id
             LEFT JOIN {local_esrbridge_record} r ON r.userid = cc.userid AND r.courseid = whole.id AND r.state NOT IN (?, ?)
                 WHERE cc.userid $in AND cc.timecompleted >= ?
              GROUP BY cc.id, cc.userid, c.id, cc.timecompleted
              ORDER BY cc.userid, c.id";
        $rows = $DB->get_records_sql($sql, [ledger::REMOVED, ledger::WITHDRAWN, ...$params, $since]);
        return array_filter($rows, function (\stdClass $row): bool {
            // The ledger has nothing of an account that is nobody's.
            $timeown = max($row->timeown, $row->timeshown > $row->timebrought ? $row->timeshown : 0);
            return $timeown < clock::add($row->timecompleted, '0 day');
        });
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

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
 * Lists learners' active enrolments in the courses that the bridge can map, as Moodle's completion report has them.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class requirements {
    /** @var int The size of a page. */
    private const USERS_PER_PAGE = 1000;

    /** @var int The last day of the year 9999. The bridge cannot read a later date. */
    private const MAX_TIME = 253402214400;

    /**
     * Returns a page of users. They are JSON, because Moodle takes seconds to validate so many values.
     *
     * @param int $cursor the last user id of the previous page
     * @param int $since the time from which to report ends, or 0 for none
     * @return array
     */
    public static function list_page(int $cursor, int $since): array {
        $since = $since ?: self::MAX_TIME;
        $users = people::select('u.id > ? AND (u.deleted = 0 OR u.timemodified >= ?)', [$cursor, $since], self::USERS_PER_PAGE);
        $titles = array_column(courses::describe(), 'name', 'idnumber');
        $courses = array_column(array_intersect_key(courses::by_idnumber(), $titles), null, 'id');
        $enrolments = self::load_enrolments(array_keys($users), array_keys($courses));
        $unenrolments = self::load_unenrolments(array_keys($users), $since);
        $starts = self_enrolment::load_starts(array_keys($users));
        $presentids = array_keys(array_filter($users, fn($user) => !$user->deleted));
        $work = unmappable::load_work($presentids);
        $isseen = fn($assignment) => !$assignment['is_bridge_made'] && $courses[$assignment['id']]->visible;
        $records = [];
        foreach ($users as $user) {
            $assignments = [];
            $ends = $unenrolments[$user->id] ?? [];
            foreach ($user->deleted ? [] : $enrolments[$user->id] ?? [] as $courseid => $rows) {
                $active = array_filter($rows, self::is_active(...));
                $end = max($ends[$courseid] ?? 0, ...array_map(self::find_end(...), $rows));
                // The end of one enrolment is no end while another runs.
                $ends[$courseid] = $active && min(array_map(self::find_start(...), $active)) <= $end ? 0 : $end;
                if ($active) {
                    $idnumber = $courses[$courseid]->idnumber;
                    $names = ['id' => $courseid, 'certification' => trim($idnumber), 'title' => $titles[$idnumber]];
                    $assignments[] = $names + self::describe($active, $starts[$user->id][$courseid] ?? 0);
                }
            }
            $records[$user->id] = [
                'id' => (int) $user->id,
                'key' => $user->personkey,
                'name' => "$user->firstname $user->lastname",
                'is_suspended' => (bool) $user->suspended,
                'assignments' => $assignments,
                'ended_on' => (object) array_map(self::to_day(...), array_filter($ends, fn($end) => $end >= $since)),
                'deleted_on' => $user->deleted ? self::to_day($user->timemodified) : null,
                'unmappable' => $work[$user->id] ?? [],
                'sees_training' => (bool) array_filter($assignments, $isseen),
            ];
        }
        foreach (unmappable::list_enrolled(array_filter($presentids, fn($id) => !$records[$id]['sees_training'])) as $id) {
            $records[$id]['sees_training'] = true;
        }
        foreach (unmappable::list_blocked(array_filter($presentids, fn($id) => !$records[$id]['sees_training'])) as $id => $rows) {
            $records[$id]['blocked'] = $rows;
        }
        foreach (unmappable::count_unlinked_passes($users, $work) as $id => $count) {
            $records[$id]['unlinked_passes'] = $count;
        }
        return [
            'records' => json_encode(array_values($records), JSON_INVALID_UTF8_SUBSTITUTE),
            'cursor' => (string) (array_key_last($users) ?? $cursor),
            'more' => count($users) === self::USERS_PER_PAGE,
        ];
    }

    /**
     * Returns the ids of the roles that Moodle's completion report lists.
     *
     * @return array
     */
    public static function list_learner_roles(): array {
        return array_keys(get_roles_with_capability('moodle/course:isincompletionreports', CAP_ALLOW));
    }

    /**
     * Returns enrolments of any status, by user id and course id. One that was edited is no longer the bridge's.
     *
     * @param array $userids
     * @param array $courseids
     * @return array
     */
    private static function load_enrolments(array $userids, array $courseids): array {
        global $DB;
        [$rolein, $roleids] = $DB->get_in_or_equal(self::list_learner_roles(), onemptyitems: 0);
        [$userin, $userids] = $DB->get_in_or_equal($userids, onemptyitems: 0);
        [$coursein, $courseids] = $DB->get_in_or_equal($courseids, onemptyitems: 0);
        $sql = "SELECT ue.userid, e.courseid, ue.status, e.status AS methodstatus, ue.timestart, ue.timeend, ue.timecreated,
                       ue.timemodified,
                       (SELECT cc.timecompleted FROM {course_completions} cc
                         WHERE cc.userid = ue.userid AND cc.course = e.courseid) AS timecompleted,
                       (SELECT MAX(r.timeexpires) FROM {local_esrbridge_record} r
                         WHERE r.userid = ue.userid AND r.courseid = e.courseid AND r.state NOT IN (?, ?)) AS timeexpires,
                       (SELECT COUNT(1) FROM {local_esrbridge_enrolment} made
                         WHERE made.userid = ue.userid AND made.courseid = e.courseid AND e.enrol = 'manual'
                               AND made.timecreated >= ue.timemodified) AS isown,
                       (SELECT COUNT(1) FROM {role_assignments} ra
                         WHERE ra.userid = ue.userid AND ra.contextid = x.id AND ra.roleid $rolein) AS islearner
                  FROM {user_enrolments} ue
                  JOIN {enrol} e ON e.id = ue.enrolid
                  JOIN {context} x ON x.instanceid = e.courseid AND x.contextlevel = ?
                 WHERE ue.userid $userin AND e.courseid $coursein
              ORDER BY ue.userid, e.courseid";
        $params = [ledger::REMOVED, ledger::WITHDRAWN, ...$roleids, CONTEXT_COURSE, ...$userids, ...$courseids];
        $enrolments = [];
        $rows = $DB->get_recordset_sql($sql, $params);
        foreach ($rows as $row) {
            $enrolments[$row->userid][$row->courseid][] = $row;
        }
        $rows->close();
        return $enrolments;
    }

    /**
     * Returns the time of the last unenrolment in the standard log, by user id and course id.
     *
     * @param array $userids
     * @param int $since
     * @return array
     */
    private static function load_unenrolments(array $userids, int $since): array {
        global $DB;
        if (!$userids || !$DB->get_manager()->table_exists('logstore_standard_log')) {
            return [];
        }
        $where = 'timecreated >= ? AND eventname = ? AND relateduserid BETWEEN ? AND ?';
        $params = [$since, '\core\event\user_enrolment_deleted', min($userids), max($userids)];
        $columns = 'id, relateduserid, courseid, timecreated';
        $times = [];
        foreach ($DB->get_records_select('logstore_standard_log', $where, $params, 'timecreated', $columns) as $entry) {
            $times[$entry->relateduserid][$entry->courseid] = (int) $entry->timecreated;
        }
        return $times;
    }

    /**
     * Describes a user's active enrolments in one course.
     *
     * @param array $rows
     * @param int $timetaken when they began a course that they could have joined, but for the bridge's enrolment, or 0
     * @return array
     */
    private static function describe(array $rows, int $timetaken): array {
        $required = array_filter($rows, fn($row) => !$row->isown || $timetaken);
        $findstart = fn($row) => $row->isown && $timetaken ? $timetaken : self::find_start($row);
        $row = reset($rows);
        $incomplete = $row->timeexpires ? 'expired' : 'assigned';
        return [
            'assigned_on' => self::to_day(min(array_map($findstart, $required ?: $rows))),
            'status' => $row->timecompleted > 0 ? 'certified' : $incomplete,
            'completed_on' => self::to_day($row->timecompleted),
            'expires_on' => self::to_day($row->timeexpires),
            'is_bridge_made' => !$required,
        ];
    }

    /**
     * Returns whether an enrolment is a learner's and in force.
     *
     * @param \stdClass $row
     * @return bool
     */
    private static function is_active(\stdClass $row): bool {
        $isenabled = $row->status == ENROL_USER_ACTIVE && $row->methodstatus == ENROL_INSTANCE_ENABLED;
        return $isenabled && $row->islearner && $row->timestart <= time() && !self::find_end($row);
    }

    /**
     * Returns when an enrolment began. Moodle can backdate its start to that of the course.
     *
     * @param \stdClass $row
     * @return int
     */
    private static function find_start(\stdClass $row): int {
        return max($row->timestart, $row->timecreated);
    }

    /**
     * Returns when an enrolment ran out or was suspended, or 0.
     *
     * @param \stdClass $row
     * @return int
     */
    private static function find_end(\stdClass $row): int {
        if ($row->timeend && $row->timeend <= time()) {
            return $row->timeend;
        }
        return $row->status == ENROL_USER_ACTIVE ? 0 : $row->timemodified;
    }

    /**
     * Returns the day of a time, or null if it is not set.
     *
     * @param int|null $time
     * @return string|null
     */
    private static function to_day(?int $time): ?string {
        return $time > 0 ? clock::day(min($time, self::MAX_TIME)) : null;
    }
}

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
 * Finds the training that learners are asked to renew: what expires, in managed accounts and in courses that can be due.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class renewal_list {
    /**
     * Returns the users' leading records that are to be renewed.
     *
     * @param array $userids
     * @param int $courseid one course, or 0 for all
     * @return array by user id and course id, each with its coursename
     */
    public static function load(array $userids, int $courseid = 0): array {
        $rows = [];
        $canbedue = due_courses::load($userids, $courseid);
        foreach (self::select_records($userids, $courseid) as $row) {
            if (isset($canbedue[$row->userid][$row->courseid])) {
                $rows[$row->userid][$row->courseid][] = $row;
            }
        }
        $rules = ledger::get_site_rules();
        $renewals = [];
        foreach ($rows as $userid => $courses) {
            foreach ($courses as $id => $records) {
                $ledger = new ledger($userid, (object) ['id' => $id], $records);
                $record = $ledger->get_leading();
                // An enrolment that only holds training from ESR requires nothing, so that training is never overdue.
                $isrequired = $record && ($record->isassigned || $ledger->get_own() || !$rules->has_expired($record));
                if ($isrequired && $record->timeexpires) {
                    $renewals[$userid][$id] = $record;
                }
            }
        }
        return $renewals;
    }

    /**
     * Returns a record's course name as plain text.
     *
     * @param \stdClass $record
     * @return string
     */
    public static function get_name(\stdClass $record): string {
        return format_string($record->coursename, true, ['context' => \context_system::instance(), 'escape' => false]);
    }

    /**
     * Returns all records of those users whose accounts are managed.
     *
     * @param array $userids
     * @param int $courseid
     * @return \stdClass[]
     */
    private static function select_records(array $userids, int $courseid): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids, SQL_PARAMS_NAMED, onemptyitems: 0);
        $enrolments = "SELECT 1 FROM {user_enrolments} ue JOIN {enrol} e ON e.id = ue.enrolid
                        WHERE ue.userid = r.userid AND e.courseid = r.courseid AND ue.status = 0 AND e.status = 0";
        $isours = 'EXISTS (SELECT 1 FROM {local_esrbridge_enrolment} o WHERE o.userid = r.userid AND o.courseid = r.courseid)';
        $sql = "SELECT r.*, c.fullname AS coursename,
                       CASE WHEN NOT $isours OR EXISTS ($enrolments AND e.enrol <> 'manual') THEN 1 ELSE 0 END AS isassigned
                  FROM {local_esrbridge_record} r
                  JOIN {course} c ON c.id = r.courseid
                 WHERE r.userid $in AND r.userid IN (SELECT userid FROM {local_esrbridge_link} WHERE managed = 1)";
        $sql .= $courseid ? ' AND r.courseid = :courseid' : '';
        return $DB->get_records_sql($sql, $params + ['courseid' => $courseid]);
    }
}

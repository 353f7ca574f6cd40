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
 * Answers whether a course can be due for a learner. Every page, event and message that asks for a renewal asks here.
 * It says nothing about validity: training in any other course still expires.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class due_courses {
    /**
     * Returns the courses that can be due for users: those that they can open, unless the bridge says that one is retired.
     *
     * @param array $userids
     * @param int $courseid one course, or 0 for all
     * @return array true by user id and course id
     */
    public static function load(array $userids, int $courseid = 0): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids, SQL_PARAMS_NAMED, onemptyitems: 0);
        $sql = "SELECT ue.id, ue.userid, e.courseid
                  FROM {user_enrolments} ue
                  JOIN {enrol} e ON e.id = ue.enrolid AND e.status = 0
                  JOIN {course} c ON c.id = e.courseid AND c.idnumber <> '' AND c.visible = 1
                  JOIN {user} u ON u.id = ue.userid AND u.deleted = 0 AND u.suspended = 0 AND u.auth <> 'nologin'
                 WHERE ue.userid $in AND ue.status = 0 AND ue.timestart <= :started AND (ue.timeend = 0 OR ue.timeend > :ended)";
        $sql .= $courseid ? ' AND c.id = :courseid' : '';
        $enrolments = $DB->get_records_sql($sql, $params + ['started' => time(), 'ended' => time(), 'courseid' => $courseid]);
        $retired = array_filter(array_unique(array_column($enrolments, 'courseid')), mappings::is_retired(...));
        $courses = [];
        foreach ($enrolments as $enrolment) {
            if (!in_array($enrolment->courseid, $retired)) {
                $courses[$enrolment->userid][$enrolment->courseid] = true;
            }
        }
        return $courses;
    }

    /**
     * Returns whether a ledger's course is one of them for its user.
     *
     * @param ledger $ledger
     * @return bool
     */
    public static function includes(ledger $ledger): bool {
        return (bool) self::load([$ledger->userid], $ledger->course->id);
    }
}

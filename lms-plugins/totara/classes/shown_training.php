<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Finds the users whom Totara shows any training, by the conditions of its Current Learning block.
 *
 * Unlike there, finished training counts, and what only the bridge assigned does not.
 */
final class shown_training {
    /**
     * Returns the ids of those of these users who see a certification, a programme or a course.
     */
    public static function find_users(array $userids): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids);
        $isshowncourse = catalogue::course_condition() . ' AND ' . catalogue::shown_condition('c');
        $isshownprogram = tenant::program_condition('p.id') . ' AND ' . catalogue::shown_program_condition();
        $sources = [
            "{prog_user_assignment} ua JOIN {prog} p ON p.id = ua.programid
                WHERE ua.userid = u.id AND $isshownprogram AND " . self::assignment_condition(),
            "{user_enrolments} ue JOIN {enrol} e ON e.id = ue.enrolid JOIN {course} c ON c.id = e.courseid
                WHERE ue.userid = u.id AND $isshowncourse AND " . self::enrolment_condition(),
        ];
        if (!\totara_core\advanced_feature::is_disabled('learningplans')) {
            // An approved plan's course is listed before its learner is enrolled. Both approvals have the value 50.
            $sources[] = "{dp_plan} d JOIN {dp_plan_course_assign} item ON item.planid = d.id
                 JOIN {course} c ON c.id = item.courseid
                WHERE d.userid = u.id AND d.status = 50 AND item.approved = 50 AND $isshowncourse";
        }
        $found = 'EXISTS (SELECT 1 FROM ' . implode(') OR EXISTS (SELECT 1 FROM ', $sources) . ')';
        return $DB->get_fieldset_sql("SELECT u.id FROM {user} u WHERE u.id $in AND ($found)", $params);
    }

    /**
     * Returns users' unresolved exceptions and, for those who see no training, all else that they were given, by user id.
     *
     * @param int[] $seeingids the result of find_users()
     */
    public static function list_blocked(array $userids, array $seeingids): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids);
        [$emptyin, $emptyids] = $DB->get_in_or_equal(array_diff($userids, $seeingids) ?: [0]);
        [$raised, $dismissed] = [PROGRAM_EXCEPTION_RAISED, PROGRAM_EXCEPTION_DISMISSED];
        $sql = "SELECT ua.userid, p.fullname, CASE WHEN p.certifid > 0 THEN p.idnumber ELSE '' END AS idnumber,
                       CASE ua.exceptionstatus WHEN $raised THEN 'exception' WHEN $dismissed THEN 'dismissed'
                            ELSE 'hidden' END AS reason
                  FROM {prog_user_assignment} ua
                  JOIN {prog} p ON p.id = ua.programid AND " . tenant::program_condition('p.id') . "
                 WHERE ua.userid $in AND (ua.exceptionstatus = $raised
                       OR ua.userid $emptyin AND (ua.exceptionstatus = $dismissed OR " . self::assignment_condition() . "))
                 UNION
                SELECT ue.userid, c.fullname, '', CASE WHEN " . self::enrolment_condition() . " THEN 'hidden' ELSE 'inactive' END
                  FROM {user_enrolments} ue
                  JOIN {enrol} e ON e.id = ue.enrolid AND e.enrol <> 'totara_program'
                  JOIN {course} c ON c.id = e.courseid AND " . catalogue::course_condition() . "
                 WHERE ue.userid $emptyin
              ORDER BY 1, 4, 2";
        $blocked = [];
        foreach ($DB->get_recordset_sql($sql, array_merge($params, $emptyids, $emptyids)) as $row) {
            $title = certifications::to_plain_text((string) $row->fullname);
            $idnumber = trim((string) $row->idnumber);
            $blocked[$row->userid][] = ['reason' => $row->reason, 'title' => $title, 'certification' => $idnumber];
        }
        return $blocked;
    }

    /**
     * Returns SQL that is true if no exception hides the user assignment ua, and it is not the bridge's.
     *
     * Callers have used own_assignments::prepare_condition().
     */
    public static function assignment_condition(): string {
        $isown = own_assignments::condition();
        return 'ua.exceptionstatus NOT IN (' . PROGRAM_EXCEPTION_RAISED . ', ' . PROGRAM_EXCEPTION_DISMISSED . ") AND NOT EXISTS (
            SELECT 1 FROM {local_esrbridge_assignment} made JOIN {prog_assignment} a ON a.id = made.assignmentid
             WHERE made.userid = ua.userid AND made.assignmentid = ua.assignmentid AND $isown)";
    }

    /**
     * Returns SQL that is true if the enrolment ue by the method e is active. One through a program shows only in that.
     */
    public static function enrolment_condition(): string {
        $now = time();
        return 'ue.status = ' . ENROL_USER_ACTIVE . ' AND e.status = ' . ENROL_INSTANCE_ENABLED . "
            AND e.enrol <> 'totara_program' AND ue.timestart <= $now AND (ue.timeend = 0 OR ue.timeend > $now)";
    }
}

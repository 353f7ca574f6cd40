<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Reads the classes that Totara ignores: those in a course that is already complete, and those that it has archived.
 */
final class seminars {
    /** Totara's statuses of a booking. */
    public const PARTLY_ATTENDED = 90;
    private const FULLY_ATTENDED = 100;
    private const NO_SHOW = 80;

    /** Totara's value of completionpass. */
    private const NEEDS_PASS = 2;

    /**
     * Returns the finished classes whose register has or had an entry, in seminars that a course's completion requires.
     *
     * @return \stdClass[][][] by user id and course id: criterionid, time, archived, isattended and timerevoked
     */
    public static function load_classes(array $userids): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids);
        $sql = "SELECT b.userid, f.course, k.id AS criterionid, b.archived, t.statuscode, t.grade, t.timecreated,
                       e.cancelledstatus, f.completionstatusrequired, f.completionpass, g.gradepass,
                       (SELECT MAX(d.timefinish) FROM {facetoface_sessions_dates} d WHERE d.sessionid = e.id) AS timefinish,
                       (SELECT MAX(o.statuscode) FROM {facetoface_signups_status} o
                         WHERE o.signupid = b.id AND o.superceded = 1) AS earlierstatus
                  FROM {facetoface_signups} b
                  JOIN {facetoface_signups_status} t ON t.signupid = b.id AND t.superceded = 0
                  JOIN {facetoface_sessions} e ON e.id = b.sessionid
                  JOIN {facetoface} f ON f.id = e.facetoface
                  JOIN {course_completion_criteria} k ON k.course = f.course AND k.module = 'facetoface'
                  JOIN {course_modules} m ON m.id = k.moduleinstance AND m.instance = f.id
             LEFT JOIN {grade_items} g ON g.courseid = f.course AND g.itemmodule = 'facetoface' AND g.iteminstance = f.id
                       AND g.outcomeid IS NULL
                 WHERE b.userid $in";
        $classes = [];
        foreach ($DB->get_recordset_sql($sql, $params) as $row) {
            if (!$row->timefinish || $row->timefinish > time() || max($row->statuscode, $row->earlierstatus) < self::NO_SHOW) {
                continue;
            }
            $isattended = self::is_attended($row);
            $classes[$row->userid][$row->course][] = (object) [
                'criterionid' => $row->criterionid,
                'time' => (int) $row->timefinish,
                'archived' => (bool) $row->archived,
                'isattended' => $isattended,
                'timerevoked' => !$isattended && $row->earlierstatus >= self::PARTLY_ATTENDED ? (int) $row->timecreated : 0,
            ];
        }
        return $classes;
    }

    /**
     * Returns the criteria of the courses in which users have booked a class, with the time when each was last met.
     *
     * @return \stdClass[][][] by user id and course id: id, criteriatype, module, method, overallmethod and time
     */
    public static function load_criteria(array $userids): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids);
        $sql = "SELECT u.userid, k.course, k.id, k.criteriatype, k.module, t.method, o.method AS overallmethod,
                       c.timecompleted, c.rpl,
                       (SELECT MAX(a.timefinish)
                          FROM {course_modules} m
                          JOIN {quiz} q ON q.id = m.instance
                          JOIN {quiz_attempts} a ON a.quiz = q.id AND a.state = 'finished' AND a.preview = 0
                          JOIN {grade_items} g ON g.courseid = q.course AND g.itemmodule = 'quiz' AND g.iteminstance = q.id
                         WHERE k.module = 'quiz' AND m.id = k.moduleinstance AND a.userid = u.userid AND g.outcomeid IS NULL
                               AND a.sumgrades * q.grade >= g.gradepass * q.sumgrades) AS timepassed
                  FROM (SELECT DISTINCT b.userid, f.course
                          FROM {facetoface_signups} b
                          JOIN {facetoface_sessions} e ON e.id = b.sessionid
                          JOIN {facetoface} f ON f.id = e.facetoface
                         WHERE b.userid $in) u
                  JOIN {course_completion_criteria} k ON k.course = u.course
             LEFT JOIN {course_completion_crit_compl} c ON c.userid = u.userid AND c.criteriaid = k.id
             LEFT JOIN {course_completion_aggr_methd} t ON t.course = k.course AND t.criteriatype = k.criteriatype
             LEFT JOIN {course_completion_aggr_methd} o ON o.course = k.course AND o.criteriatype IS NULL";
        $criteria = [];
        foreach ($DB->get_recordset_sql($sql, $params) as $row) {
            $row->time = max((string) $row->rpl === '' ? (int) $row->timecompleted : 0, (int) $row->timepassed);
            unset($row->rpl);
            $criteria[$row->userid][$row->course][] = $row;
        }
        return $criteria;
    }

    private static function is_attended(\stdClass $row): bool {
        $accepted = json_decode((string) $row->completionstatusrequired, true) ?: [self::FULLY_ATTENDED => 1];
        $hasfailed = $row->completionpass == self::NEEDS_PASS && (float) $row->grade < (float) $row->gradepass;
        return isset($accepted[$row->statuscode]) && !$hasfailed && !$row->cancelledstatus;
    }
}

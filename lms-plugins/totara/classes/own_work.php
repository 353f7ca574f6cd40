<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Finds the users of a batch whose own work Totara may have ignored, and has it counted.
 */
final class own_work {
    /**
     * Certifies, renews and corrects users who have just been compared. Returns the ids of those who changed.
     *
     * @param array $days by user id, certification id and day
     * @param int[] $userids
     * @param string[] $idnumbers of the certifications that the trust has mapped. Others are left alone.
     * @param \stdClass[] $mappings the trust's list. Until it has arrived, only assigned users are renewed.
     */
    public static function count(array $days, array $userids, array $idnumbers, array $mappings): array {
        $corrected = $assigned = $unassigned = $rules = [];
        foreach (self::load($days, $userids, $idnumbers) as $userid => $works) {
            $rules[$userid] = new unassigned_rule($mappings, $works);
            foreach ($works as $work) {
                if ($work->mayberevoked) {
                    $corrected[] = $work;
                }
                if ($work->isassigned && $work->timecertified && ($work->isnew || $work->mayberevoked)) {
                    $assigned[] = $work;
                }
            }
            array_push($unassigned, ...array_filter($rules[$userid]->list_candidates(), [self::class, 'may_certify']));
        }
        $candidates = array_merge($corrected, $assigned, self::leave_out_purged($unassigned));
        if (!$candidates) {
            return [];
        }
        $renewals = new renewals(array_column($candidates, 'userid'));
        foreach ($corrected as $work) {
            if ($renewals->revoke($work->days)) {
                $work->days = comparison::run([$work->userid])[$work->userid][$work->certifid];
            }
        }
        $changed = [];
        foreach (array_slice($candidates, count($corrected)) as $work) {
            $rule = $rules[$work->userid];
            if (($work->isassigned || $rule->is_open($work)) && $renewals->renew($work, $work->days, $work->isassigned)) {
                $rule->count($work);
                $changed[] = $work->userid;
            }
        }
        return $changed;
    }

    /**
     * Work that has long expired is not examined again at every read.
     */
    private static function may_certify(\stdClass $work): bool {
        $timeover = strtotime("+$work->activeperiod +$work->windowperiod", $work->timeworked);
        return ($work->isnew || $work->mayberevoked) && $timeover > time();
    }

    /**
     * A purge of someone's certifications leaves their courses, which must not bring those back.
     */
    private static function leave_out_purged(array $works): array {
        $purges = $works ? purges::load_times(array_unique(array_column($works, 'userid'))) : [];
        return array_filter($works, function (\stdClass $work) use ($purges) {
            return $work->timeworked > ($purges[$work->userid][$work->certifid] ?? 0);
        });
    }

    /**
     * Returns each user's last work in each mapped certification, beside their last completion of it, by user id.
     */
    private static function load(array $days, array $userids, array $idnumbers): array {
        $works = [];
        foreach (self::select($userids) as $work) {
            if (in_array($work->idnumber, $idnumbers, true)) {
                $work->days = $days[$work->userid][$work->certifid] ?? [];
                $rule = new renewal_rule($work->days);
                $work->timecertified = $rule->last ? renewal_rule::end_day($rule->last->timecompleted) : 0;
                $work->isnew = $work->timeworked >= $rule->since;
                $work->mayberevoked = $work->wascorrected && $rule->last && renewals::is_renewal($rule->last);
                $works[$work->userid][] = $work;
            }
        }
        return $works;
    }

    /**
     * Returns when each user last completed a course or was marked present in each certification, and whether that work was
     * corrected. The log is searched only for those whom the plugin has certified.
     * Totara certifies nobody whose assignments all have an exception, so they count as not assigned.
     */
    private static function select(array $userids): iterable {
        global $CFG, $DB;
        require_once($CFG->dirroot . '/totara/program/lib.php');
        if (!$userids) {
            return [];
        }
        [$in, $params] = $DB->get_in_or_equal($userids);
        $sql = "SELECT w.userid, p.id AS programid, p.certifid, p.idnumber, terms.activeperiod, terms.windowperiod,
                       MAX(w.timecompleted) AS timeworked, MAX(w.superceded) AS wascorrected,
                       (SELECT COUNT(1) FROM {prog_user_assignment} ua
                         WHERE ua.userid = w.userid AND ua.programid = p.id AND ua.exceptionstatus NOT IN (?, ?)) AS isassigned
                  FROM (SELECT userid, course, timecompleted, 0 AS superceded
                          FROM {course_completions} WHERE userid $in AND timecompleted > 0
                         UNION ALL
                        SELECT userid, courseid, timecompleted, 0 FROM {course_completion_history} WHERE userid $in
                         UNION ALL
                        SELECT b.userid, f.course, d.timefinish, t.superceded
                          FROM {facetoface_signups} b
                          JOIN {facetoface_signups_status} t ON t.signupid = b.id
                          JOIN {facetoface_sessions} e ON e.id = b.sessionid
                          JOIN {facetoface_sessions_dates} d ON d.sessionid = e.id
                          JOIN {facetoface} f ON f.id = e.facetoface
                         WHERE b.userid $in AND t.statuscode >= ?
                         UNION ALL
                        SELECT l.userid, l.courseid, 1, 1
                          FROM {course_completion_log} l
                         WHERE l.userid IN (SELECT userid FROM {local_esrbridge_day}
                                             WHERE userid $in AND origin = 'lms' AND priorstate > 0)
                               AND " . $DB->sql_like('l.description', '?') . ") w
                  JOIN (" . course_sets::COURSES_SQL . ") c ON c.courseid = w.course
                  JOIN {prog} p ON p.id = c.programid
                  JOIN {certif} terms ON terms.id = p.certifid
              GROUP BY w.userid, p.id, p.certifid, p.idnumber, terms.activeperiod, terms.windowperiod
                HAVING MAX(w.timecompleted) > 0";
        $exceptions = [PROGRAM_EXCEPTION_RAISED, PROGRAM_EXCEPTION_DISMISSED];
        $values = array_merge($exceptions, $params, $params, $params, [seminars::PARTLY_ATTENDED], $params, [renewals::EDITED]);
        return $DB->get_recordset_sql($sql, $values);
    }
}

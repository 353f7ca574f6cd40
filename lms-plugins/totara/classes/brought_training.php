<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Keeps a completion that the bridge recorded from leaving its user worse off than someone who has none.
 */
final class brought_training {
    /**
     * Unmarks the expired completions of users who were never assigned. The Record of Learning calls them "Overdue!".
     */
    public static function unmark_expired(array $userids): void {
        global $DB;
        if ($userids) {
            [$in, $params] = $DB->get_in_or_equal($userids);
            foreach (self::select_marked("h.userid $in AND h.timeexpires <= ?", array_merge($params, [time()])) as $marked) {
                self::unmark($marked);
            }
        }
    }

    /**
     * Keeps a first assignment from restoring a completion that has expired, or that is older than the user's courses.
     *
     * Totara then treats them like anyone else: it gives them the assignment's due date, and certifies them if it can.
     *
     * @return bool whether newer courses are to certify the user
     */
    public static function unmark_outdated(int $userid, int $programid): bool {
        $issuperseded = false;
        foreach (self::select_marked('h.userid = ? AND p.id = ?', [$userid, $programid]) as $marked) {
            $issuperseded = self::is_superseded($marked, $programid);
            if ($issuperseded || $marked->timeexpires <= time()) {
                self::unmark($marked);
            }
        }
        return $issuperseded;
    }

    /**
     * Saves users' own work from a completion that has just become current. Totara would ignore it, and then reset it.
     *
     * @param int[][] $programids by user id
     */
    public static function protect_work(array $programids): void {
        global $DB;
        if (!$programids) {
            return;
        }
        [$in, $params] = $DB->get_in_or_equal(array_keys($programids));
        $atrisk = self::select_at_risk("r.userid $in", $params);
        $records = array_filter($atrisk, function (\stdClass $record) use ($programids) {
            return in_array($record->programid, $programids[$record->userid]);
        });
        $renewals = $records ? new renewals(array_column($records, 'userid')) : null;
        foreach ($records as $record) {
            $days = self::load_days($record);
            if (!$renewals->renew($record, $days, true)) {
                $renewals->keep_progress($days);
            }
        }
    }

    /**
     * Saves unfinished work from the windows that cron is about to open. Finished work outlasts them in the history.
     */
    public static function keep_unfinished_work(): void {
        $where = 'r.timewindowopens <= ? AND r.userid IN (SELECT id FROM {user} WHERE deleted = 0)';
        $records = self::select_at_risk($where, [time() + window::LEAD_SECONDS]);
        foreach (array_chunk($records, comparison::USERS_PER_BATCH) as $batch) {
            $renewals = new renewals(array_column($batch, 'userid'));
            foreach ($batch as $record) {
                $renewals->keep_progress(self::load_days($record));
            }
        }
    }

    /**
     * Returns the bridge's current completions whose window has yet to open on a course that the user has begun.
     */
    private static function select_at_risk(string $where, array $params): array {
        global $DB;
        $sql = "SELECT DISTINCT r.id, r.userid, r.certifid, p.id AS programid
                  FROM {certif_completion} r
                  JOIN {prog} p ON p.certifid = r.certifid
                  JOIN {local_esrbridge_day} d ON d.userid = r.userid AND d.certifid = r.certifid
                       AND d.timecompleted = r.timecompleted AND d.origin = 'bridge' AND d.state = 'present'
                  JOIN (" . course_sets::COURSES_SQL . ") c ON c.programid = p.id
                  JOIN {course_completions} w ON w.userid = r.userid AND w.course = c.courseid
                 WHERE $where AND r.renewalstatus = 0 AND w.status >= ?";
        array_push($params, course_results::IN_PROGRESS);
        return $DB->get_records_sql($sql, $params);
    }

    private static function load_days(\stdClass $record): array {
        global $DB;
        return $DB->get_records(days::TABLE, ['userid' => $record->userid, 'certifid' => $record->certifid]);
    }

    private static function has_started(int $userid, int $programid): bool {
        global $DB;
        $sql = "SELECT 1
                  FROM {course_completions} w
                  JOIN (" . course_sets::COURSES_SQL . ") c ON c.courseid = w.course
                 WHERE w.userid = ? AND c.programid = ? AND w.status >= ?";
        return $DB->record_exists_sql($sql, [$userid, $programid, course_results::IN_PROGRESS]);
    }

    private static function is_superseded(\stdClass $marked, int $programid): bool {
        if (!self::has_started($marked->userid, $programid)) {
            return false;
        }
        return (new renewals([$marked->userid]))->has_newer_first_completion($marked);
    }

    /**
     * Returns the plugin's completions, from ESR or from the user's own courses, that wait for a first assignment.
     */
    private static function select_marked(string $where, array $params): array {
        global $DB;
        $sql = "SELECT DISTINCT h.id, h.userid, h.certifid, h.timecompleted, h.timeexpires, d.origin, d.state
                  FROM {certif_completion_history} h
                  JOIN {prog} p ON p.certifid = h.certifid
                  JOIN {local_esrbridge_day} d ON d.userid = h.userid AND d.historyid = h.id
                       AND (d.origin = 'bridge' OR d.priorstate > 0) AND d.state = 'present'
                 WHERE $where AND h.unassigned = 1
                       AND NOT EXISTS (SELECT 1 FROM {prog_completion} pc
                                        WHERE pc.userid = h.userid AND pc.programid = p.id AND pc.coursesetid = 0)";
        return $DB->get_records_sql($sql, $params);
    }

    private static function unmark(\stdClass $marked): void {
        global $DB;
        $DB->set_field('certif_completion_history', 'unassigned', 0, ['id' => $marked->id]);
    }
}

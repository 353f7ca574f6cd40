<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Users' recent assignments and passes in the part of the catalogue that no mapping can name.
 */
final class unmappable_work {
    /** Long enough for annual training, and it keeps a site's older years out of the daily read. */
    public const SECONDS = 400 * DAYSECS;

    /**
     * Returns each user's last pass in each entry, or else their open assignment to it, by user id.
     */
    public static function load(array $userids): array {
        $since = time() - self::SECONDS;
        $loaded = [
            'certification' => self::load_certifications($userids, $since),
            'programme' => self::load_programmes($userids, $since),
            'course' => self::load_courses($userids, $since),
            'part' => part_passes::load($userids, $since),
        ];
        $work = [];
        foreach ($loaded as $kind => $rows) {
            foreach ($rows as $row) {
                $day = requirements::to_day($row->timecompleted);
                $work[$row->userid][] = ['kind' => $row->kind ?? $kind, 'id' => (int) $row->id, 'completed_on' => $day];
            }
        }
        return $work;
    }

    /**
     * The plugin's own days include the history, and tell a pass from what the bridge recorded.
     */
    private static function load_certifications(array $userids, int $since): iterable {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids);
        $isunmappable = "p.certifid > 0 AND COALESCE(p.idnumber, '') = '' AND " . tenant::program_condition('p.id');
        $sql = "SELECT d.userid, p.id, d.timecompleted
                  FROM {local_esrbridge_day} d
                  JOIN {prog} p ON p.certifid = d.certifid AND $isunmappable
                 WHERE d.userid $in AND d.timecompleted >= $since AND d.state = '" . days::PRESENT . "'
                       AND COALESCE(d.origin, '') <> 'bridge'
                 UNION ALL " . self::select_assigned($in, $isunmappable, $since);
        return self::keep_latest($sql, array_merge($params, $params));
    }

    private static function load_programmes(array $userids, int $since): iterable {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids);
        $isunmappable = 'p.certifid IS NULL AND ' . tenant::program_condition('p.id');
        $sql = "SELECT pc.userid, p.id, pc.timecompleted
                  FROM {prog_completion} pc
                  JOIN {prog} p ON p.id = pc.programid AND $isunmappable
                 WHERE pc.userid $in AND pc.coursesetid = 0 AND pc.timecompleted >= $since
                 UNION ALL " . self::select_assigned($in, $isunmappable, $since);
        return self::keep_latest($sql, array_merge($params, $params));
    }

    /**
     * A course that was completed by recognition of prior learning is neither passed nor still to be done.
     */
    private static function load_courses(array $userids, int $since): iterable {
        global $DB;
        $courseids = implode(', ', array_keys(catalogue::load_plain_courses()));
        if (!$courseids) {
            return;
        }
        [$in, $params] = $DB->get_in_or_equal($userids);
        $sql = "SELECT cc.userid, cc.course AS id, cc.timecompleted, cc.rpl
                  FROM {course_completions} cc
                 WHERE cc.userid $in AND cc.course IN ($courseids) AND cc.timecompleted >= $since
              ORDER BY cc.userid, cc.course";
        foreach ($DB->get_recordset_sql($sql, $params) as $row) {
            if (course_results::is_pass((string) $row->rpl)) {
                yield $row;
            }
        }
        $sql = "SELECT ue.userid, e.courseid AS id, 0 AS timecompleted
                  FROM {user_enrolments} ue
                  JOIN {enrol} e ON e.id = ue.enrolid AND e.courseid IN ($courseids)
                 WHERE ue.userid $in AND ue.timecreated >= $since AND " . shown_training::enrolment_condition() . '
                       AND NOT EXISTS (SELECT 1 FROM {course_completions} cc
                                        WHERE cc.userid = ue.userid AND cc.course = e.courseid AND cc.timecompleted > 0)';
        yield from self::keep_latest($sql, $params);
    }

    private static function select_assigned(string $in, string $isunmappable, int $since): string {
        return "SELECT ua.userid, p.id, 0
                  FROM {prog_user_assignment} ua
                  JOIN {prog} p ON p.id = ua.programid AND $isunmappable
                  JOIN {prog_completion} pc ON pc.programid = p.id AND pc.userid = ua.userid AND pc.coursesetid = 0
                 WHERE ua.userid $in AND ua.timeassigned >= $since AND pc.status <> " . STATUS_PROGRAM_COMPLETE . '
                       AND ' . shown_training::assignment_condition();
    }

    private static function keep_latest(string $sql, array $params): iterable {
        global $DB;
        $latest = "SELECT userid, id, MAX(timecompleted) AS timecompleted FROM ($sql) w GROUP BY userid, id ORDER BY userid, id";
        return $DB->get_recordset_sql($latest, $params);
    }
}

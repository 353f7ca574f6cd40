<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Remembers the seminar bookings that a suspension cancels. Totara records them as cancelled by the learner.
 */
final class lost_bookings {
    /** A user preference with the ids of the cancellations in facetoface_signups_status. */
    private const PREFERENCE = 'local_esrbridge_cancelled';

    /** So many ids fit in a preference. */
    private const MAX_PER_USER = 100;

    /** A class that took place during the suspension is listed for this long. */
    private const PAST_SECONDS = 30 * DAYSECS;

    private const USER_CANCELLED = 10;

    /** From this status on, a sign-up is requested, booked or graded. */
    private const REQUESTED = 40;

    /**
     * Notes what the seminar module's own observer has just cancelled.
     */
    public static function remember(\totara_core\event\user_suspended $event): void {
        global $DB;
        $sql = 'SELECT t.id
                  FROM {facetoface_signups} s JOIN {facetoface_signups_status} t ON t.signupid = s.id
                 WHERE s.userid = ? AND t.superceded = 0 AND t.statuscode = ? AND t.timecreated >= ?';
        $ids = $DB->get_fieldset_sql($sql, [$event->objectid, self::USER_CANCELLED, $event->timecreated]);
        if ($ids) {
            $earlier = array_filter(explode(',', get_user_preferences(self::PREFERENCE, '', $event->objectid)));
            $kept = array_slice(array_merge($earlier, $ids), -self::MAX_PER_USER);
            set_user_preference(self::PREFERENCE, implode(',', $kept), $event->objectid);
        }
    }

    /**
     * Returns the lost bookings of open accounts by user id, unless they have since signed up for the same seminar.
     */
    public static function load(array $userids): array {
        global $DB;
        if (!$userids) {
            return [];
        }
        [$in, $params] = $DB->get_in_or_equal($userids);
        $sql = "SELECT p.value FROM {user_preferences} p JOIN {user} u ON u.id = p.userid AND u.suspended = 0
                 WHERE p.userid $in AND p.name = ?";
        $lists = $DB->get_fieldset_sql($sql, array_merge($params, [self::PREFERENCE]));
        $bookings = [];
        foreach ($lists ? self::select(explode(',', implode(',', $lists))) : [] as $row) {
            if (($row->timestart ?: $row->timecreated) > time() - self::PAST_SECONDS) {
                $day = clock::day((int) $row->timestart);
                $bookings[$row->userid][] = ['id' => (string) $row->id, 'seminar' => $row->name, 'day' => $day];
            }
        }
        return $bookings;
    }

    private static function select(array $statusids): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal(array_map('intval', $statusids));
        $sql = "SELECT t.id, t.timecreated, s.userid, f.name,
                       (SELECT MIN(d.timestart) FROM {facetoface_sessions_dates} d WHERE d.sessionid = e.id) AS timestart
                  FROM {facetoface_signups_status} t
                  JOIN {facetoface_signups} s ON s.id = t.signupid
                  JOIN {facetoface_sessions} e ON e.id = s.sessionid AND e.cancelledstatus = 0
                  JOIN {facetoface} f ON f.id = e.facetoface
                 WHERE t.id $in AND t.superceded = 0 AND NOT EXISTS (
                       SELECT 1
                         FROM {facetoface_signups} s2
                         JOIN {facetoface_sessions} e2 ON e2.id = s2.sessionid
                         JOIN {facetoface_signups_status} t2 ON t2.signupid = s2.id
                        WHERE s2.userid = s.userid AND e2.facetoface = f.id AND t2.id > t.id AND t2.statuscode >= ?)
              ORDER BY t.id";
        return $DB->get_records_sql($sql, array_merge($params, [self::REQUESTED]));
    }
}

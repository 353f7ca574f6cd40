<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Handles Totara's events.
 */
final class observer {
    /**
     * Keeps a first assignment from restoring the bridge's completion once that has expired.
     *
     * Totara would show the user as certified until cron ran, then reset their courses and report a failure to recertify.
     * They would be overdue from their first day, instead of getting the assignment's due date.
     */
    public static function unmark_expired_completion(\totara_program\event\program_assigned $event): void {
        global $DB;
        $sql = "SELECT h.id
                  FROM {certif_completion_history} h
                  JOIN {prog} p ON p.certifid = h.certifid
                  JOIN {local_esrbridge_day} d ON d.userid = h.userid AND d.historyid = h.id AND d.origin = 'bridge'
                 WHERE h.userid = ? AND p.id = ? AND h.unassigned = 1 AND h.timeexpires <= ?
                       AND NOT EXISTS (SELECT 1 FROM {prog_completion} pc
                                        WHERE pc.userid = h.userid AND pc.programid = p.id AND pc.coursesetid = 0)";
        foreach ($DB->get_fieldset_sql($sql, [$event->userid, $event->objectid, time()]) as $id) {
            $DB->set_field('certif_completion_history', 'unassigned', 0, ['id' => $id]);
        }
    }
}

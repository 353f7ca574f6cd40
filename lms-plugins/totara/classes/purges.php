<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Reads Totara's own record of data protection purges, so that the plugin needs to keep nothing of what they deleted.
 */
final class purges {
    /**
     * Returns when each user's data in each certification was last purged, by user id and certification id.
     *
     * A purge covers the site, the programs directly in a category, or one program.
     *
     * @param int[] $userids at least one
     */
    public static function load_times(array $userids): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids);
        $sql = "SELECT u.userid, p.certifid, MAX(COALESCE(i.timefinished, i.timestarted)) AS timepurged
                  FROM {totara_userdata_purge} u
                  JOIN {totara_userdata_purge_item} i ON i.purgeid = u.id AND i.component = 'totara_certification'
                  JOIN {context} c ON c.id = u.contextid
                  JOIN {prog} p ON p.certifid > 0
                       AND (c.contextlevel = " . CONTEXT_SYSTEM . "
                            OR (c.contextlevel = " . CONTEXT_COURSECAT . " AND c.instanceid = p.category)
                            OR (c.contextlevel = " . CONTEXT_PROGRAM . " AND c.instanceid = p.id))
                 WHERE u.userid $in
              GROUP BY u.userid, p.certifid";
        $times = [];
        foreach ($DB->get_recordset_sql($sql, $params) as $row) {
            $times[$row->userid][$row->certifid] = (int) $row->timepurged;
        }
        return $times;
    }
}

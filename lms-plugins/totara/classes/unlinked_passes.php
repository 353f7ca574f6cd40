<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Counts the passes of accounts that are nobody's in the bridge, so that it can ask whether one is a second account.
 */
final class unlinked_passes {
    /**
     * Returns the number of passes of each such user who has a recent one that may be for ESR, by user id.
     *
     * @param \stdClass[] $users personkey, by id
     * @param array $work the result of unmappable_work::load()
     */
    public static function count(array $users, array $work): array {
        global $DB;
        $userids = array_keys(preg_grep('/^\d{3,4}-/', array_column($users, 'personkey', 'id'), PREG_GREP_INVERT));
        if (!$userids) {
            return [];
        }
        [$in, $params] = $DB->get_in_or_equal($userids);
        $completed = "WHERE userid $in AND timecompleted > 0";
        $sql = "SELECT c.userid, COUNT(1) AS number, MAX(CASE WHEN p.idnumber <> '' THEN c.timecompleted ELSE 0 END) AS timelast
                  FROM (SELECT userid, certifid, timecompleted FROM {certif_completion} $completed
                         UNION SELECT userid, certifid, timecompleted FROM {certif_completion_history} $completed) c
                  JOIN {prog} p ON p.certifid = c.certifid
              GROUP BY c.userid";
        $certified = $DB->get_records_sql($sql, array_merge($params, $params));
        $counts = [];
        foreach ($userids as $userid) {
            $passes = array_filter($work[$userid] ?? [], function (array $item) {
                return $item['completed_on'] && $item['kind'] !== 'certification';
            });
            $isrecent = ($certified[$userid]->timelast ?? 0) >= time() - unmappable_work::SECONDS;
            if ($isrecent || array_intersect(['part', 'unassigned'], array_column($passes, 'kind'))) {
                $counts[$userid] = ($certified[$userid]->number ?? 0) + count($passes);
            }
        }
        return $counts;
    }
}

<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * A change feed of each user's certification status, read with a cursor.
 *
 * Totara's modification times miss opened windows and deleted records, and are set before the transaction commits, so
 * polling them would lose changes. Instead, the last reported state is stored and compared with the current one, and
 * each difference gets a new, higher id. Only one call compares at a time, so ids become visible in order.
 */
final class standings {

    const MOST = 2000;

    /** Seconds for which a cursor stays valid. An older cursor restarts the feed. */
    const REMEMBERED = 400 * DAYSECS;

    /**
     * Returns the next changes.
     *
     * @param array $input cursor (empty on the first call), prefix of users' ID numbers, limit
     * @return array items, cursor for the next call, more, and restarted: the cursor was unknown or has expired
     */
    public static function since(array $input): array {
        $limit = min(self::MOST, max(1, (int) ($input['limit'] ?? self::MOST)));
        $prefix = (string) ($input['prefix'] ?? '');
        $said = (string) ($input['cursor'] ?? '');
        $after = self::place($said);
        $rows = self::rows((int) $after, $prefix, $limit);
        if (count($rows) < $limit) {
            operations::alone('standings', [self::class, 'compare']);
            $rows = self::rows((int) $after, $prefix, $limit);
        }
        $last = $rows ? end($rows)->id : (int) $after;
        return [
            'items' => array_map([self::class, 'told'], array_values($rows)),
            'cursor' => self::cursor($last),
            'more' => count($rows) === $limit,
            'restarted' => $said !== '' && $after === null,
        ];
    }

    /**
     * Records every difference between the last reported state and the current one.
     */
    public static function compare(): void {
        global $DB;
        $transaction = $DB->start_delegated_transaction();
        $changed = self::take(self::changed_sql()) + self::take(self::gone_sql()) + self::take(self::history_sql());
        if ($changed || !$DB->record_exists('local_esrbridge_reading', [])) {
            $DB->delete_records_select('local_esrbridge_reading', 'timecreated < ?', [time() - self::REMEMBERED]);
            $reading = ['token' => random_string(32), 'timecreated' => time()];
            $DB->insert_record('local_esrbridge_reading', (object) $reading);
        }
        $transaction->allow_commit();
    }

    /**
     * Returns the id in a cursor, or null if the cursor is unknown, for example after a database restore.
     */
    private static function place(string $cursor): ?int {
        global $DB;
        [$token, $id] = array_pad(explode('.', $cursor, 2), 2, '');
        if ($token === '' || !ctype_digit($id) || !$DB->record_exists('local_esrbridge_reading', ['token' => $token])) {
            return null;
        }
        return (int) $id;
    }

    private static function cursor(int $id): string {
        global $DB;
        $newest = $DB->get_records('local_esrbridge_reading', null, 'id DESC', 'token', 0, 1);
        return key($newest) . '.' . $id;
    }

    private static function rows(int $after, string $prefix, int $limit): array {
        global $DB;
        $where = 'id > ? AND ' . $DB->sql_like('useridnumber', '?');
        $params = [$after, $DB->sql_like_escape($prefix) . '%'];
        return $DB->get_records_select('local_esrbridge_standing', $where, $params, 'id', '*', 0, $limit);
    }

    private static function told(\stdClass $row): array {
        return [
            'sequence' => (string) $row->id,
            'user' => $row->useridnumber,
            'certification' => $row->certifidnumber,
            'status' => $row->status,
            'completed_at' => clock::moment($row->timecompleted),
            'expires_on' => clock::day($row->timeexpires),
            'window_opens_on' => clock::day($row->timewindowopens),
        ];
    }

    /**
     * Replaces the last reported rows with those of a query, under new ids. Returns their number.
     */
    private static function take(string $sql): int {
        global $DB;
        $count = 0;
        $old = $new = [];
        $rows = $DB->get_recordset_sql($sql);
        foreach ($rows as $row) {
            if ($row->known) {
                $old[] = $row->known;
            }
            unset($row->known);
            $new[] = $row;
            $count++;
            if (count($new) >= 1000) {
                self::put($old, $new);
                $old = $new = [];
            }
        }
        $rows->close();
        self::put($old, $new);
        return $count;
    }

    private static function put(array $old, array $new): void {
        global $DB;
        if ($old) {
            $DB->delete_records_list('local_esrbridge_standing', 'id', $old);
        }
        if ($new) {
            $DB->insert_records('local_esrbridge_standing', $new);
        }
    }

    /**
     * Selects current statuses that differ from the last reported ones, using the bridge's status names.
     */
    private static function changed_sql(): string {
        $status = "CASE WHEN c.renewalstatus = 1 THEN 'window-open' WHEN c.renewalstatus = 2 THEN 'expired'
                        WHEN c.status = 3 THEN 'certified' ELSE 'assigned' END";
        return "SELECT c.userid, c.certifid, u.idnumber AS useridnumber, p.idnumber AS certifidnumber, $status AS status,
                       COALESCE(c.timecompleted, 0) AS timecompleted, COALESCE(c.timeexpires, 0) AS timeexpires,
                       COALESCE(c.timewindowopens, 0) AS timewindowopens, s.id AS known
                  FROM {certif_completion} c
                  JOIN {user} u ON u.id = c.userid AND u.deleted = 0 AND u.idnumber <> ''
                  JOIN {prog} p ON p.certifid = c.certifid AND p.idnumber <> ''
             LEFT JOIN {local_esrbridge_standing} s
                    ON s.userid = c.userid AND s.certifid = c.certifid AND s.status <> 'history'
                       AND s.useridnumber = u.idnumber AND s.certifidnumber = p.idnumber
                 WHERE s.id IS NULL OR s.status <> $status OR s.timecompleted <> COALESCE(c.timecompleted, 0)
                       OR s.timeexpires <> COALESCE(c.timeexpires, 0)
                       OR s.timewindowopens <> COALESCE(c.timewindowopens, 0)
              ORDER BY c.userid, c.certifid";
    }

    /**
     * Selects reported rows whose user is no longer assigned, or whose ID number has changed or been removed.
     */
    private static function gone_sql(): string {
        return "SELECT s.userid, s.certifid, s.useridnumber, s.certifidnumber, 'gone' AS status, 0 AS timecompleted,
                       0 AS timeexpires, 0 AS timewindowopens, s.id AS known
                  FROM {local_esrbridge_standing} s
             LEFT JOIN {certif_completion} c ON c.userid = s.userid AND c.certifid = s.certifid
             LEFT JOIN {user} u ON u.id = s.userid AND u.deleted = 0 AND u.idnumber = s.useridnumber
             LEFT JOIN {prog} p ON p.certifid = s.certifid AND p.idnumber = s.certifidnumber
                 WHERE s.status NOT IN ('history', 'gone') AND (c.id IS NULL OR u.id IS NULL OR p.id IS NULL)
              ORDER BY s.id";
    }

    /**
     * Selects history records not yet reported. If one is stored with several expiry dates, the latest counts.
     */
    private static function history_sql(): string {
        return "SELECT h.userid, h.certifid, u.idnumber AS useridnumber, p.idnumber AS certifidnumber,
                       'history' AS status, h.timecompleted, MAX(COALESCE(h.timeexpires, 0)) AS timeexpires,
                       0 AS timewindowopens, NULL AS known
                  FROM {certif_completion_history} h
                  JOIN {user} u ON u.id = h.userid AND u.deleted = 0 AND u.idnumber <> ''
                  JOIN {prog} p ON p.certifid = h.certifid AND p.idnumber <> ''
             LEFT JOIN {local_esrbridge_standing} s
                    ON s.userid = h.userid AND s.certifid = h.certifid AND s.status = 'history'
                       AND s.timecompleted = h.timecompleted AND s.useridnumber = u.idnumber
                       AND s.certifidnumber = p.idnumber
                 WHERE h.timecompleted > 0 AND s.id IS NULL
              GROUP BY h.userid, h.certifid, u.idnumber, p.idnumber, h.timecompleted
              ORDER BY h.userid, h.certifid, h.timecompleted";
    }
}

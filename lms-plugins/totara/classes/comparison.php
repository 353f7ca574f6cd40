<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Compares a batch of users' completions with those last seen, and stores the differences.
 *
 * Totara's modification times miss opened windows and deleted records, and are set before the transaction commits, so
 * polling them would lose changes. Callers hold the plugin's lock, so the feed's ids become visible in order.
 */
final class comparison {

    const USERS_PER_BATCH = 100;

    /** A call starts no further batch after this time. */
    const SECONDS_PER_CALL = 3;

    /** Totara's import deletes rows and inserts them again outside a transaction, so a removal is read twice. */
    const REREAD_MICROSECONDS = 300000;

    /**
     * Brings the users' days and feed rows up to date.
     *
     * @param int[] $userids
     * @param \stdClass[] $changes what the bridge has just recorded or withdrawn, at most one for each user and
     *     certification: userid, certifid, day, and for a recorded one priorstate and priortimedue
     * @param bool $rechecksbases whether to look for corrections to a known day's basis, which only the feed needs
     * @return array the users' days, by user id, certification id and day
     */
    public static function run(array $userids, array $changes = [], bool $rechecksbases = false): array {
        global $DB;
        if (!$userids) {
            return [];
        }
        [$in, $params] = $DB->get_in_or_equal(array_values(array_unique($userids)));
        if (!$users = people::select("u.id $in", $params, 'id, idnumber, deleted, timemodified')) {
            return [];
        }
        $programs = $DB->get_records_select('prog', 'certifid > 0', [], 'id DESC', 'id, certifid, idnumber');
        $programs = array_column($programs, null, 'certifid');
        $stored = self::group($DB->get_recordset_list(days::TABLE, 'userid', array_keys($users), 'id'));
        $changes = self::group($changes);
        $records = self::load_records($users, $programs);
        [$days, $hasremovals] = self::update_days($stored, $records, $changes, $users, $programs);
        if ($hasremovals) {
            usleep(self::REREAD_MICROSECONDS);
            $records = self::load_records($users, $programs);
            [$days] = self::update_days($stored, $records, $changes, $users, $programs);
        }
        basis_finder::update($days, $rechecksbases);
        $transaction = $DB->start_delegated_transaction();
        self::save_days($stored, $days);
        if ($deletedids = array_keys(array_filter(array_column($users, 'deleted', 'id')))) {
            foreach ([evidence::TABLE, links::TABLE, assignments::TABLE, reasons::TABLE] as $table) {
                $DB->delete_records_list($table, 'userid', $deletedids);
            }
        }
        statuses::update($users, $programs, $records, $days);
        $transaction->allow_commit();
        return $days;
    }

    /**
     * Deletes rows by id and inserts others.
     */
    public static function replace_rows(string $table, array $oldids, array $newrows): void {
        global $DB;
        foreach (array_chunk($oldids, 1000) as $ids) {
            $DB->delete_records_list($table, 'id', $ids);
        }
        if ($newrows) {
            $DB->insert_records($table, $newrows);
        }
    }

    /**
     * Reads current and history rows in one statement, so that a row that is moving between the two is not missed.
     */
    private static function load_records(array $users, array $programs): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal(array_keys($users));
        $columns = 'id, userid, certifid, status, renewalstatus, COALESCE(timecompleted, 0) AS timecompleted,
                    COALESCE(timeexpires, 0) AS timeexpires, COALESCE(timewindowopens, 0) AS timewindowopens,
                    COALESCE(baselinetimeexpires, 0) AS baselinetimeexpires';
        $sql = "SELECT $columns, 1 AS iscurrent FROM {certif_completion} WHERE userid $in
                 UNION ALL
                SELECT $columns, 0 AS iscurrent FROM {certif_completion_history} WHERE userid $in AND timecompleted > 0
              ORDER BY userid, certifid, iscurrent, timeexpires, id";
        $records = [];
        foreach ($DB->get_recordset_sql($sql, array_merge($params, $params)) as $row) {
            if (!$users[$row->userid]->deleted && isset($programs[$row->certifid])) {
                $records[$row->userid][$row->certifid][] = $row;
            }
        }
        return $records;
    }

    /**
     * Returns the new days, and whether a person has removed any. Deleted users and certifications have none.
     */
    private static function update_days(array $stored, array $records, array $changes, array $users, array $programs): array {
        $days = [];
        $hasremovals = false;
        $purges = purges::load_times(array_keys($users)); // After the records, so that a purge under way is seen.
        foreach ($users as $userid => $user) {
            $certifications = $user->deleted ? [] : ($stored[$userid] ?? []) + ($records[$userid] ?? []);
            foreach (array_intersect_key($programs, $certifications) as $certifid => $program) {
                $tracker = new days($userid, $program, $stored[$userid][$certifid] ?? [], $purges[$userid][$certifid] ?? 0);
                $days[$userid][$certifid] = $tracker->update($records[$userid][$certifid] ?? [],
                    $changes[$userid][$certifid][0] ?? null);
                $hasremovals = $hasremovals || $tracker->hasremovals;
            }
        }
        return [$days, $hasremovals];
    }

    private static function save_days(array $stored, array $days): void {
        $unmatched = array_column(self::flatten($stored), null, 'id');
        $newrows = [];
        foreach (self::flatten($days) as $row) {
            if (isset($row->id) && $row == $unmatched[$row->id] && $row->basis === $unmatched[$row->id]->basis) {
                unset($unmatched[$row->id]);
            } else {
                $newrows[] = array_merge(days::DEFAULTS, array_diff_key((array) $row, ['id' => 0]));
            }
        }
        self::replace_rows(days::TABLE, array_keys($unmatched), $newrows);
    }

    private static function group(iterable $rows): array {
        $groups = [];
        foreach ($rows as $row) {
            $groups[$row->userid][$row->certifid][] = $row;
        }
        return $groups;
    }

    public static function flatten(array $groups): array {
        $rows = [];
        array_walk_recursive($groups, function($row) use (&$rows) {
            $rows[] = $row;
        });
        return $rows;
    }
}

<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * A change feed of each user's certifications, read with a cursor.
 *
 * A read first compares all users, over as many calls as that takes, and then returns the changed rows page by page.
 */
final class feed {

    const MAX_ROWS = 2000;

    /**
     * Returns the next changes, including removals.
     *
     * @param array $input cursor (empty on the first call), prefix of users' keys, limit, with_basis, renew (ID numbers)
     * @return array items, cursor for the next call, more, restarted (the cursor was unknown or has expired),
     *     and mappings_digest
     */
    public static function read_changes(array $input): array {
        return operations::run_locked(function() use ($input) {
            return self::read($input) + ['mappings_digest' => mappings::get_digest($input)];
        });
    }

    private static function read(array $input): array {
        $limit = min(self::MAX_ROWS, max(1, (int) ($input['limit'] ?? self::MAX_ROWS)));
        $prefix = (string) ($input['prefix'] ?? '');
        $withbasis = !empty($input['with_basis']);
        $cursor = cursor::parse((string) ($input['cursor'] ?? ''));
        $deadline = microtime(true) + comparison::SECONDS_PER_CALL;
        while ($cursor->compareduserid !== cursor::ALL_COMPARED && microtime(true) < $deadline) {
            $userids = self::select_users($prefix, $cursor->compareduserid);
            $days = comparison::run($userids, [], true);
            if (isset($input['renew'])) {
                self::renew($days, $userids, $input);
            }
            $cursor->compareduserid = count($userids) < comparison::USERS_PER_BATCH ? cursor::ALL_COMPARED : end($userids);
        }
        $rows = [];
        $more = true;
        if ($cursor->compareduserid === cursor::ALL_COMPARED) {
            if ($cursor->relistedbeforems === cursor::RELISTING) {
                $cursor->relistedbeforems = clock::milliseconds() + 1;
            }
            $rows = self::select_rows($cursor, $prefix, $limit, $withbasis);
            self::mark_relisted($rows, $cursor->relistedbeforems);
            $more = count($rows) === $limit;
            $cursor->advance($rows ? (int) end($rows)->id : 0, $withbasis, $more);
        }
        return [
            'items' => array_map([self::class, 'format_row'], array_values($rows)),
            'cursor' => $cursor->format(),
            'more' => $more,
            'restarted' => $cursor->restarted,
        ];
    }

    /**
     * Brings the records of the trust's users up to date. Those who no longer have its prefix are left alone.
     */
    private static function renew(array $days, array $comparedids, array $input): void {
        global $DB;
        if (!$comparedids) {
            return;
        }
        [$in, $ids] = $DB->get_in_or_equal($comparedids);
        [$hasprefix, $params] = people::prefix_condition((string) ($input['prefix'] ?? ''));
        $sql = "SELECT u.id FROM {user} u WHERE u.id $in AND u.deleted = 0 AND $hasprefix";
        $userids = $DB->get_fieldset_sql($sql, array_merge($ids, $params));
        brought_training::unmark_expired($userids);
        comparison::run(own_work::count($days, $userids, (array) $input['renew'], mappings::load($input)->mappings ?? []));
    }

    /**
     * Returns the next users who have the prefix or were reported with it, and deleted users who still have data.
     */
    private static function select_users(string $prefix, int $afteruserid): array {
        global $DB;
        [$hasprefix, $params] = people::prefix_condition($prefix);
        $hadprefix = $DB->sql_like('s.useridnumber', '?');
        $hasdata = implode(' OR ', array_map(function($table) {
            return 'EXISTS (SELECT 1 FROM {' . $table . '} t WHERE t.userid = u.id)';
        }, [days::TABLE, evidence::TABLE, links::TABLE, assignments::TABLE, reasons::TABLE]));
        $sql = "SELECT u.id
                  FROM {user} u
                 WHERE ($hasprefix
                        OR (SELECT MAX(s.id) FROM {local_esrbridge_standing} s WHERE s.userid = u.id AND $hadprefix) > 0
                        OR (u.deleted = 1 AND ($hasdata)))
                       AND u.id > ? AND " . tenant::user_condition('u.id') . "
              ORDER BY u.id";
        array_push($params, $DB->sql_like_escape($prefix) . '%', $afteruserid);
        return array_keys($DB->get_records_sql($sql, $params, 0, comparison::USERS_PER_BATCH));
    }

    private static function select_rows(cursor $cursor, string $prefix, int $limit, bool $withbasis): array {
        global $DB;
        $unread = "(status <> 'removed' AND id > :afterid)
                   OR (status = 'removed' AND id > :afterremovalid AND noticedms >= :skipbefore)";
        $params = [
            'firstid' => min($cursor->afterid, $cursor->afterremovalid), 'afterid' => $cursor->afterid,
            'afterremovalid' => $cursor->afterremovalid, 'skipbefore' => $cursor->skipremovalsbeforems,
        ];
        if ($withbasis) {
            $unread = "($unread) OR (basis <> '' AND id > :afterbasisid)";
            $params['firstid'] = min($params['firstid'], $cursor->afterbasisid);
            $params['afterbasisid'] = $cursor->afterbasisid;
        }
        $where = "id > :firstid AND ($unread) AND " . $DB->sql_like('useridnumber', ':pattern');
        $where .= ' AND ' . tenant::user_condition('userid');
        $params['pattern'] = $DB->sql_like_escape($prefix) . '%';
        return $DB->get_records_select(statuses::TABLE, $where, $params, 'id', '*', 0, $limit);
    }

    /**
     * Marks the rows of days that were there at the last restart. Otherwise a removed completion that a restore brought
     * back would look newly entered as soon as its window opened or it moved to the history.
     */
    private static function mark_relisted(array $rows, int $beforems): void {
        global $DB;
        if (!$rows || !$beforems) {
            return;
        }
        [$in, $params] = $DB->get_in_or_equal(array_unique(array_column($rows, 'userid')));
        $days = $DB->get_recordset_select(days::TABLE, "userid $in AND state = ? AND noticedms < ?",
            array_merge($params, [days::PRESENT, $beforems]), '', 'userid, certifid, timecompleted');
        $identify = function(\stdClass $row): string {
            return "$row->userid $row->certifid " . clock::day($row->timecompleted);
        };
        $relisted = array_flip(array_map($identify, iterator_to_array($days, false)));
        foreach ($rows as $row) {
            $row->relisted = isset($relisted[$identify($row)]);
        }
    }

    private static function format_row(\stdClass $row): array {
        return [
            'sequence' => (string) $row->id,
            'user' => $row->useridnumber,
            'certification' => $row->certifidnumber,
            'status' => $row->status,
            'completed_at' => clock::timestamp($row->timecompleted),
            'expires_on' => clock::day($row->timeexpires),
            'window_opens_on' => clock::day($row->timewindowopens),
            'origin' => (string) $row->origin,
            'replaces' => clock::day($row->timereplaced),
            'relisted' => !empty($row->relisted),
            'basis' => (string) $row->basis,
        ];
    }
}

<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Finds users, and gives each a personkey: their link, or else their ID number unless that is another user's link.
 *
 * Keys are compared in PHP, because MySQL and MariaDB ignore letter case.
 */
final class people {

    /**
     * Returns the users of the service account's tenant who meet a condition on u, by id.
     *
     * @param string $columns must include id and idnumber
     */
    public static function select(string $where, array $params, string $columns, int $limit = 0): array {
        global $DB;
        $sql = "SELECT $columns FROM {user} u WHERE ($where) AND " . tenant::user_condition('u.id') . ' ORDER BY u.id';
        return self::add_keys($DB->get_records_sql($sql, $params, 0, $limit));
    }

    /**
     * Returns users by key. A key that two users share matches neither.
     */
    public static function by_key(array $keys): array {
        $keys = array_values(array_diff(array_unique($keys), ['']));
        if (!$keys) {
            return [];
        }
        [$where, $params] = self::key_condition($keys);
        $users = $duplicates = [];
        foreach (self::select("u.deleted = 0 AND $where", $params, 'id, idnumber, username') as $user) {
            if (isset($users[$user->personkey])) {
                $duplicates[$user->personkey] = true;
            }
            $users[$user->personkey] = $user;
        }
        return array_intersect_key(array_diff_key($users, $duplicates), array_flip($keys));
    }

    /**
     * Returns users who are not deleted, by id. Text that is not an id matches nobody.
     */
    public static function by_id(array $ids): array {
        global $DB;
        $ids = array_filter($ids, [operations::class, 'is_id']);
        if (!$ids) {
            return [];
        }
        [$in, $params] = $DB->get_in_or_equal(array_values(array_unique($ids)));
        return self::select("u.deleted = 0 AND u.id $in", $params, 'id, idnumber, totarasync');
    }

    /**
     * Returns SQL and parameters for the users whose link or ID number is one of the keys.
     */
    public static function key_condition(array $keys): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal(array_map('strval', array_values($keys)));
        $sql = "u.id IN (SELECT id FROM (SELECT id FROM {user} WHERE idnumber $in
                                          UNION SELECT userid FROM {local_esrbridge_link} WHERE personkey $in) found)";
        return [$sql, array_merge($params, $params)];
    }

    /**
     * Returns SQL and parameters for the users whose link or ID number starts with a prefix.
     */
    public static function prefix_condition(string $prefix): array {
        global $DB;
        $linked = 'SELECT userid FROM {local_esrbridge_link} WHERE ' . $DB->sql_like('personkey', '?');
        $sql = "((u.idnumber <> '' AND " . $DB->sql_like('u.idnumber', '?') . ") OR u.id IN ($linked))";
        return [$sql, array_fill(0, 2, $DB->sql_like_escape($prefix) . '%')];
    }

    /**
     * Returns the ids of the guest, the first administrator and the service account, which are never linked.
     */
    public static function built_in_ids(): array {
        global $CFG, $USER;
        return [(int) $CFG->siteguest, 2, (int) $USER->id];
    }

    private static function add_keys(array $users): array {
        global $DB;
        if (!$users) {
            return [];
        }
        [$idin, $ids] = $DB->get_in_or_equal(array_keys($users));
        [$keyin, $keys] = $DB->get_in_or_equal(array_values(array_unique(array_column($users, 'idnumber'))));
        $links = $DB->get_records_sql_menu("SELECT l.userid, l.personkey
                                              FROM {local_esrbridge_link} l JOIN {user} u ON u.id = l.userid AND u.deleted = 0
                                             WHERE l.userid $idin OR l.personkey $keyin", array_merge($ids, $keys));
        $linkedkeys = array_flip($links);
        foreach ($users as $user) {
            $user->personkey = $links[$user->id] ?? (isset($linkedkeys[$user->idnumber]) ? '' : (string) $user->idnumber);
        }
        return $users;
    }
}

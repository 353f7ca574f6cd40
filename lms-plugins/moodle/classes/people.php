<?php
// This file is part of the ESR Bridge plugin for Moodle.
//
// This plugin is free software: you can redistribute it and/or modify
// it under the terms of the GNU General Public License as published by
// the Free Software Foundation, either version 3 of the License, or
// (at your option) any later version.
//
// This plugin is distributed in the hope that it will be useful,
// but WITHOUT ANY WARRANTY; without even the implied warranty of
// MERCHANTABILITY or FITNESS FOR A PARTICULAR PURPOSE.  See the
// GNU General Public License for more details.
//
// You should have received a copy of the GNU General Public License
// along with this plugin.  If not, see <https://www.gnu.org/licenses/>.

namespace local_esrbridge;

/**
 * Finds users, and gives each a personkey: their link, or else their ID number unless that is another user's link.
 *
 * Keys are compared in PHP, because MySQL and MariaDB ignore letter case.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class people {
    /** @var string The columns of every user that this class returns. */
    private const COLUMNS = 'u.id, u.idnumber, u.username, u.firstname, u.middlename, u.lastname, u.email, u.auth,
        u.suspended, u.deleted, u.lastaccess, u.mnethostid, u.timemodified';

    /**
     * Returns the users who meet a condition on u, by id.
     *
     * @param string $where
     * @param array $params
     * @param int $limit
     * @return array
     */
    public static function select(string $where, array $params, int $limit = 0): array {
        global $DB;
        $users = $DB->get_records_sql('SELECT ' . self::COLUMNS . " FROM {user} u WHERE $where ORDER BY u.id", $params, 0, $limit);
        foreach (array_chunk($users, 1000, true) as $chunk) {
            self::add_keys($chunk);
        }
        return $users;
    }

    /**
     * Returns users by key. Several users with the same ID number give false.
     *
     * @param array $keys
     * @return array
     */
    public static function by_key(array $keys): array {
        [$where, $params] = self::key_condition($keys);
        $users = [];
        foreach (self::select("u.deleted = 0 AND $where", $params) as $user) {
            $users[$user->personkey] = isset($users[$user->personkey]) ? false : $user;
        }
        unset($users['']);
        return $users;
    }

    /**
     * Returns the code for why a key has no user, or an empty string.
     *
     * @param array $users the result of by_key()
     * @param string $key
     * @return string
     */
    public static function check_key(array $users, string $key): string {
        return isset($users[$key]) ? ($users[$key] ? '' : 'idnumber-ambiguous') : 'unknown-account';
    }

    /**
     * Returns the users who are not deleted, by id.
     *
     * @param array $ids
     * @return array
     */
    public static function by_id(array $ids): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal(array_values(array_unique($ids)), onemptyitems: 0);
        return self::select("u.deleted = 0 AND u.id $in", $params);
    }

    /**
     * Returns SQL and parameters for the users whose link or ID number is one of the keys.
     *
     * @param array $keys
     * @return array
     */
    public static function key_condition(array $keys): array {
        global $DB;
        if (!$keys = array_values(array_diff(array_unique(array_map('strval', $keys)), ['']))) {
            return ['1 = 0', []];
        }
        [$in, $params] = $DB->get_in_or_equal($keys);
        $sql = "u.id IN (SELECT id FROM (SELECT id FROM {user} WHERE idnumber $in
                                          UNION SELECT userid FROM {local_esrbridge_link} WHERE personkey $in) found)";
        return [$sql, [...$params, ...$params]];
    }

    /**
     * Returns SQL and parameters for the users whose link or ID number starts with a prefix.
     *
     * @param string $prefix
     * @return array
     */
    public static function prefix_condition(string $prefix): array {
        global $DB;
        $linked = 'SELECT 1 FROM {local_esrbridge_link} l WHERE l.userid = u.id AND ' . $DB->sql_like('l.personkey', '?');
        $sql = '(' . $DB->sql_like('u.idnumber', '?') . " OR EXISTS ($linked))";
        return [$sql, array_fill(0, 2, $DB->sql_like_escape($prefix) . '%')];
    }

    /**
     * Returns whether a user is the guest, the first administrator, the service account or from another site.
     *
     * @param \stdClass $user
     * @return bool
     */
    public static function is_built_in(\stdClass $user): bool {
        global $CFG, $USER;
        return in_array($user->id, [$CFG->siteguest, 2, $USER->id]) || $user->mnethostid != $CFG->mnet_localhost_id;
    }

    /**
     * Sets personkey and islinked on users, who are given by id.
     *
     * @param array $users
     */
    private static function add_keys(array $users): void {
        global $DB;
        [$idin, $ids] = $DB->get_in_or_equal(array_keys($users));
        [$keyin, $keys] = $DB->get_in_or_equal(array_values(array_unique(array_column($users, 'idnumber'))));
        $sql = "SELECT l.personkey, l.userid
                  FROM {local_esrbridge_link} l
                  JOIN {user} u ON u.id = l.userid AND u.deleted = 0
                 WHERE l.userid $idin OR l.personkey $keyin
              ORDER BY l.id DESC";
        $linkedkeys = $DB->get_records_sql_menu($sql, [...$ids, ...$keys]);
        // After a merge of accounts a user can have several links. The oldest counts.
        $links = array_map('strval', array_flip($linkedkeys));
        foreach ($users as $user) {
            $user->islinked = isset($links[$user->id]);
            $user->personkey = $links[$user->id] ?? (isset($linkedkeys[$user->idnumber]) ? '' : $user->idnumber);
        }
    }
}

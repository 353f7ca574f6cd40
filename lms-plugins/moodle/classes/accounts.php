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
 * Looks up and lists accounts in bulk.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class accounts {
    /** @var int Accounts in one page of a listing. */
    private const PAGE_SIZE = 1000;

    /**
     * Returns which ID numbers have an account, for local_esrbridge_ask.
     *
     * @param array $input rows: ID numbers
     * @return array
     */
    public static function check_idnumbers(array $input): array {
        global $DB;
        require_capability('moodle/user:viewalldetails', \context_system::instance());
        $existing = [];
        foreach (array_chunk($input['rows'], 1000) as $idnumbers) {
            [$in, $params] = $DB->get_in_or_equal($idnumbers);
            $existing += array_flip($DB->get_fieldset_select('user', 'idnumber', "deleted = 0 AND idnumber $in", $params));
        }
        return array_map(fn($idnumber) => isset($existing[$idnumber]), $input['rows']);
    }

    /**
     * Returns which user ids are those of deleted accounts, for local_esrbridge_ask.
     *
     * @param array $input rows: user ids
     * @return array
     */
    public static function check_deleted(array $input): array {
        require_capability('moodle/user:viewalldetails', \context_system::instance());
        $ids = array_map('intval', $input['rows']);
        $deleted = array_flip(self::find_deleted($ids));
        return array_map(fn($id) => isset($deleted[$id]), $ids);
    }

    /**
     * Returns the ids of the users who are marked as deleted.
     *
     * @param array $ids
     * @return array
     */
    public static function find_deleted(array $ids): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($ids, onemptyitems: 0);
        return $DB->get_fieldset_select('user', 'id', "deleted = 1 AND id $in", $params);
    }

    /**
     * Returns the accounts that have any of these values. Only keys are compared in their letter case.
     *
     * @param array $keys keys or ID numbers
     * @param array $usernames
     * @param array $emails
     * @param array $lastnames
     * @return array
     */
    public static function find(array $keys, array $usernames, array $emails, array $lastnames): array {
        global $DB;
        [$where, $params] = people::key_condition($keys);
        foreach (array_filter(['username' => $usernames, 'email' => $emails, 'lastname' => $lastnames]) as $column => $values) {
            // Some databases change the case of ASCII letters only, so they lower both sides.
            $where .= " OR LOWER(u.$column) IN (" . implode(', ', array_fill(0, count($values), 'LOWER(?)')) . ')';
            $params = [...$params, ...$values];
        }
        return self::describe(people::select("u.deleted = 0 AND ($where)", $params));
    }

    /**
     * Returns a page of the accounts whose key starts with a prefix, or of all accounts if that is empty.
     *
     * @param string $prefix
     * @param int $cursor the last user id of the previous page
     * @return array
     */
    public static function list_page(string $prefix, int $cursor): array {
        [$where, $params] = $prefix === '' ? ['1 = 1', []] : people::prefix_condition($prefix);
        $page = people::select("$where AND u.deleted = 0 AND u.id > ?", [...$params, $cursor], self::PAGE_SIZE);
        return [
            'items' => self::describe(array_filter($page, fn($user) => str_starts_with($user->personkey, $prefix))),
            'cursor' => (string) array_key_last($page),
            'more' => count($page) === self::PAGE_SIZE,
        ];
    }

    /**
     * Describes users, who are given by id, except the built-in ones.
     *
     * @param array $users
     * @return array
     */
    private static function describe(array $users): array {
        global $DB;
        $fields = new profile_fields();
        $items = [];
        foreach (array_chunk(array_filter($users, fn($user) => !people::is_built_in($user)), self::PAGE_SIZE, true) as $chunk) {
            $values = $fields->load_values(array_keys($chunk));
            [$in, $params] = $DB->get_in_or_equal(array_keys($chunk));
            $sql = "SELECT userid, COUNT(1) FROM {course_completions} WHERE userid $in AND timecompleted > 0 GROUP BY userid";
            $completed = $DB->get_records_sql_menu($sql, $params);
            foreach ($chunk as $user) {
                $items[] = [
                    'key' => $user->personkey,
                    'middlename' => (string) $user->middlename,
                    'suspended' => (bool) $user->suspended,
                    'lastlogin' => clock::day($user->lastaccess),
                    'completions' => $completed[$user->id] ?? 0,
                    'fields' => $fields->describe_values($values[$user->id] ?? []),
                ] + (array) $user;
            }
        }
        return $items;
    }
}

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
 * Training from ESR that completes no course: it has no mapping, was not accepted, or had expired.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class evidence {
    /** @var string The table of evidence. */
    public const TABLE = 'local_esrbridge_evidence';

    /**
     * Adds items. An existing reference is updated.
     *
     * @param array $rows user (the key), reference, name, completed and expires
     * @return array outcomes: added or refused
     */
    public static function add(array $rows): array {
        global $DB;
        $users = people::by_key(array_column($rows, 'user'));
        return array_map(function (array $row) use ($users, $DB): array {
            $time = clock::midnight($row['completed']);
            if ($code = people::check_key($users, $row['user']) ?: ($time > 0 ? '' : 'date-invalid')) {
                return writes::refuse($code);
            }
            $key = ['userid' => $users[$row['user']]->id, 'reference' => $row['reference']];
            $values = ['name' => $row['name'], 'timecompleted' => $time, 'timeexpires' => clock::midnight($row['expires'])];
            return writes::run_row(function () use ($key, $values, $DB): array {
                $DB->delete_records(self::TABLE, $key);
                $DB->insert_record(self::TABLE, $key + $values, false);
                return writes::outcome('added');
            });
        }, $rows);
    }

    /**
     * Withdraws items.
     *
     * @param array $rows user (the key) and reference
     * @return array outcomes: withdrawn or refused
     */
    public static function withdraw(array $rows): array {
        global $DB;
        $users = people::by_key(array_column($rows, 'user'));
        return array_map(function (array $row) use ($users, $DB): array {
            if ($code = people::check_key($users, $row['user'])) {
                return writes::refuse($code);
            }
            $DB->delete_records(self::TABLE, ['userid' => $users[$row['user']]->id, 'reference' => $row['reference']]);
            return writes::outcome('withdrawn');
        }, $rows);
    }
}

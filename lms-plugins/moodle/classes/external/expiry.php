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

namespace local_esrbridge\external;

use core_external\external_function_parameters;
use core_external\external_multiple_structure;
use core_external\external_single_structure;
use local_esrbridge\clock;
use local_esrbridge\courses;
use local_esrbridge\links;
use local_esrbridge\people;
use local_esrbridge\reset_queue;
use local_esrbridge\resets;
use local_esrbridge\writes;

/**
 * The functions by which the bridge previews, starts, approves, stops and undoes resets.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class expiry extends base {
    /** @var int Few, because putting work back writes many rows. */
    private const USERS_PER_UNDO = 25;

    /**
     * Describes the parameters of list_managed().
     *
     * @return external_function_parameters
     */
    public static function list_managed_parameters(): external_function_parameters {
        return new external_function_parameters(self::values(['prefix']));
    }

    /**
     * Returns a trust's keys whose training the bridge manages.
     *
     * @param string $prefix
     * @return array
     */
    public static function list_managed(string $prefix): array {
        [$prefix] = self::begin(__FUNCTION__, func_get_args());
        return links::list_managed_keys($prefix);
    }

    /**
     * Describes the result of list_managed().
     *
     * @return external_multiple_structure
     */
    public static function list_managed_returns(): external_multiple_structure {
        return self::texts('Key of a person');
    }

    /**
     * Describes the parameters of set_managed().
     *
     * @return external_function_parameters
     */
    public static function set_managed_parameters(): external_function_parameters {
        return self::row_parameters(['user'], ['managed', 'planned']);
    }

    /**
     * Starts or stops the resets in accounts.
     *
     * @param array $rows
     * @param bool $managed
     * @param bool $planned
     * @return array
     */
    public static function set_managed(array $rows, bool $managed, bool $planned): array {
        [$rows, $managed, $planned] = self::begin(__FUNCTION__, func_get_args());
        writes::run_locked(fn() => writes::run_atomically(function () use ($rows, $managed, $planned): void {
            $userids = links::set_managed(array_column($rows, 'user'), $managed);
            if ($managed && $planned) {
                reset_queue::approve_planned($userids);
            }
        }));
        return array_map(fn() => writes::outcome('updated'), $rows);
    }

    /**
     * Describes the result of set_managed().
     *
     * @return external_multiple_structure
     */
    public static function set_managed_returns(): external_multiple_structure {
        return self::outcomes();
    }

    /**
     * Describes the parameters of preview_resets().
     *
     * @return external_function_parameters
     */
    public static function preview_resets_parameters(): external_function_parameters {
        return self::row_parameters(['user']);
    }

    /**
     * Returns the completions that would be reset if the accounts were managed.
     *
     * @param array $rows
     * @return array
     */
    public static function preview_resets(array $rows): array {
        [$rows] = self::begin(__FUNCTION__, func_get_args());
        $users = array_filter(people::by_key(array_column($rows, 'user')));
        $keys = array_column($users, 'personkey', 'id');
        $due = writes::run_locked(fn() => reset_queue::select_allowed(reset_queue::list_upcoming(array_keys($keys))));
        return array_values(array_map(fn($reset) => [
            'user' => $keys[$reset['userid']],
            'course' => courses::load()[$reset['courseid']]->idnumber,
            'completed' => clock::day($reset['timecompleted']),
        ], $due));
    }

    /**
     * Describes the result of preview_resets().
     *
     * @return external_multiple_structure
     */
    public static function preview_resets_returns(): external_multiple_structure {
        return self::rows(['user', 'course', 'completed']);
    }

    /**
     * Describes the parameters of list_waiting_resets().
     *
     * @return external_function_parameters
     */
    public static function list_waiting_resets_parameters(): external_function_parameters {
        return new external_function_parameters(self::values(['prefix', 'cursor']));
    }

    /**
     * Returns a page of the resets that wait for approval in a trust's accounts.
     *
     * @param string $prefix
     * @param string $cursor
     * @return array
     */
    public static function list_waiting_resets(string $prefix, string $cursor): array {
        [$prefix, $cursor] = self::begin(__FUNCTION__, func_get_args());
        return reset_queue::list_waiting_page($prefix, (int) $cursor);
    }

    /**
     * Describes the result of list_waiting_resets().
     *
     * @return external_single_structure
     */
    public static function list_waiting_resets_returns(): external_single_structure {
        return self::page(['user', 'course', 'completed']);
    }

    /**
     * Describes the parameters of approve_resets().
     *
     * @return external_function_parameters
     */
    public static function approve_resets_parameters(): external_function_parameters {
        return self::row_parameters(['user', 'course', 'completed']);
    }

    /**
     * Approves the named resets that still wait. It needs no further capability, because set_managed() approves too.
     *
     * @param array $rows
     * @return array
     */
    public static function approve_resets(array $rows): array {
        [$rows] = self::begin(__FUNCTION__, func_get_args());
        return ['count' => writes::run_locked(fn() => reset_queue::approve_named($rows))];
    }

    /**
     * Describes the result of approve_resets().
     *
     * @return external_single_structure
     */
    public static function approve_resets_returns(): external_single_structure {
        return new external_single_structure(self::values(['count']));
    }

    /**
     * Describes the parameters of undo_resets().
     *
     * @return external_function_parameters
     */
    public static function undo_resets_parameters(): external_function_parameters {
        return new external_function_parameters(self::values(['prefix', 'cursor']));
    }

    /**
     * Puts back the work of a page of a trust's users, where that is possible.
     *
     * @param string $prefix
     * @param string $cursor
     * @return array
     */
    public static function undo_resets(string $prefix, string $cursor): array {
        [$prefix, $cursor] = self::begin(__FUNCTION__, func_get_args());
        [$where, $params] = people::prefix_condition($prefix);
        $where .= " AND u.deleted = 0 AND u.id > ? AND u.id IN (SELECT userid FROM {local_esrbridge_reset} WHERE state = 'done')";
        $page = people::select($where, [...$params, (int) $cursor], self::USERS_PER_UNDO);
        $users = array_filter($page, fn($user) => str_starts_with($user->personkey, $prefix));
        $count = writes::run_locked(fn() => resets::undo_for_users(array_keys($users)));
        $more = count($page) === self::USERS_PER_UNDO;
        return ['items' => [['count' => $count]], 'cursor' => (string) array_key_last($page), 'more' => $more];
    }

    /**
     * Describes the result of undo_resets().
     *
     * @return external_single_structure
     */
    public static function undo_resets_returns(): external_single_structure {
        return self::page(['count']);
    }
}

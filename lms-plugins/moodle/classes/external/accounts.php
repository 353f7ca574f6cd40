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
use core_external\external_value;
use local_esrbridge\account_writer;
use local_esrbridge\links;
use local_esrbridge\login_messages;
use local_esrbridge\writes;

/**
 * The functions that read and write accounts.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class accounts extends base {
    /**
     * Describes the parameters of find_accounts().
     *
     * @return external_function_parameters
     */
    public static function find_accounts_parameters(): external_function_parameters {
        return new external_function_parameters([
            'keys' => self::texts('Key or ID number'),
            'usernames' => self::texts('User name'),
            'emails' => self::texts('E-mail address'),
            'lastnames' => self::texts('Last name'),
        ]);
    }

    /**
     * Returns the accounts that have any of the given values.
     *
     * @param array $keys
     * @param array $usernames
     * @param array $emails
     * @param array $lastnames
     * @return array
     */
    public static function find_accounts(array $keys, array $usernames, array $emails, array $lastnames): array {
        [$keys, $usernames, $emails, $lastnames] = self::begin(__FUNCTION__, func_get_args(), ['moodle/user:viewalldetails']);
        return \local_esrbridge\accounts::find($keys, $usernames, $emails, $lastnames);
    }

    /**
     * Describes the result of find_accounts().
     *
     * @return external_multiple_structure
     */
    public static function find_accounts_returns(): external_multiple_structure {
        return self::rows(self::describe_account());
    }

    /**
     * Describes the parameters of find_deleted().
     *
     * @return external_function_parameters
     */
    public static function find_deleted_parameters(): external_function_parameters {
        return self::row_parameters(['id']);
    }

    /**
     * Returns those of the users who are marked as deleted.
     *
     * @param array $rows
     * @return array
     */
    public static function find_deleted(array $rows): array {
        [$rows] = self::begin(__FUNCTION__, func_get_args(), ['moodle/user:viewalldetails']);
        return array_map(fn($id) => ['id' => $id], \local_esrbridge\accounts::find_deleted(array_column($rows, 'id')));
    }

    /**
     * Describes the result of find_deleted().
     *
     * @return external_multiple_structure
     */
    public static function find_deleted_returns(): external_multiple_structure {
        return self::rows(['id']);
    }

    /**
     * Describes the parameters of list_accounts().
     *
     * @return external_function_parameters
     */
    public static function list_accounts_parameters(): external_function_parameters {
        return new external_function_parameters(self::values(['prefix', 'cursor']));
    }

    /**
     * Returns a page of the accounts of a trust, or of the whole site.
     *
     * @param string $prefix
     * @param string $cursor
     * @return array
     */
    public static function list_accounts(string $prefix, string $cursor): array {
        [$prefix, $cursor] = self::begin(__FUNCTION__, func_get_args(), ['moodle/user:viewalldetails']);
        return \local_esrbridge\accounts::list_page($prefix, (int) $cursor);
    }

    /**
     * Describes the result of list_accounts().
     *
     * @return external_single_structure
     */
    public static function list_accounts_returns(): external_single_structure {
        return self::page(self::describe_account());
    }

    /**
     * Describes the parameters of save_accounts().
     *
     * @return external_function_parameters
     */
    public static function save_accounts_parameters(): external_function_parameters {
        return self::row_parameters([
            'user', 'username', 'firstname', 'lastname', 'email', 'auth', 'suspended',
            'middlename' => new external_value(PARAM_RAW, 'Middle names, which stay as they are if left out', VALUE_OPTIONAL),
            'fields' => self::rows(['shortname', 'value']),
        ], ['create']);
    }

    /**
     * Creates or updates accounts.
     *
     * @param array $rows
     * @param bool $create
     * @return array
     */
    public static function save_accounts(array $rows, bool $create): array {
        [$rows, $create] = self::begin(__FUNCTION__, func_get_args(), ['moodle/user:create', 'moodle/user:update']);
        return writes::run_locked(function () use ($rows, $create): array {
            $writer = new account_writer($rows);
            return array_map(fn($row) => $writer->save($row, $create), $rows);
        });
    }

    /**
     * Describes the result of save_accounts().
     *
     * @return external_multiple_structure
     */
    public static function save_accounts_returns(): external_multiple_structure {
        return self::outcomes(['id']);
    }

    /**
     * Describes the parameters of set_suspended().
     *
     * @return external_function_parameters
     */
    public static function set_suspended_parameters(): external_function_parameters {
        return self::row_parameters(['user'], ['suspended']);
    }

    /**
     * Suspends or reactivates accounts.
     *
     * @param array $rows
     * @param bool $suspended
     * @return array
     */
    public static function set_suspended(array $rows, bool $suspended): array {
        [$rows, $suspended] = self::begin(__FUNCTION__, func_get_args(), ['moodle/user:update']);
        return writes::run_locked(function () use ($rows, $suspended): array {
            $writer = new account_writer($rows);
            return array_map(fn($row) => $writer->set_suspended($row['user'], $suspended), $rows);
        });
    }

    /**
     * Describes the result of set_suspended().
     *
     * @return external_multiple_structure
     */
    public static function set_suspended_returns(): external_multiple_structure {
        return self::outcomes(['id']);
    }

    /**
     * Describes the parameters of link_accounts().
     *
     * @return external_function_parameters
     */
    public static function link_accounts_parameters(): external_function_parameters {
        return self::row_parameters(['user', 'id']);
    }

    /**
     * Links keys to users.
     *
     * @param array $rows
     * @return array
     */
    public static function link_accounts(array $rows): array {
        [$rows] = self::begin(__FUNCTION__, func_get_args());
        return writes::run_locked(fn() => links::link($rows));
    }

    /**
     * Describes the result of link_accounts().
     *
     * @return external_multiple_structure
     */
    public static function link_accounts_returns(): external_multiple_structure {
        return self::outcomes();
    }

    /**
     * Describes the parameters of unlink_accounts().
     *
     * @return external_function_parameters
     */
    public static function unlink_accounts_parameters(): external_function_parameters {
        return self::row_parameters(['user', 'id'], ['retract']);
    }

    /**
     * Removes links.
     *
     * @param array $rows
     * @param bool $retract
     * @return array
     */
    public static function unlink_accounts(array $rows, bool $retract): array {
        [$rows, $retract] = self::begin(__FUNCTION__, func_get_args());
        return writes::run_locked(fn() => links::unlink($rows, $retract));
    }

    /**
     * Describes the result of unlink_accounts().
     *
     * @return external_multiple_structure
     */
    public static function unlink_accounts_returns(): external_multiple_structure {
        return self::outcomes();
    }

    /**
     * Describes the parameters of set_idnumbers().
     *
     * @return external_function_parameters
     */
    public static function set_idnumbers_parameters(): external_function_parameters {
        return self::row_parameters([
            'id', 'idnumber',
            'successor' => new external_value(PARAM_INT, 'User who gets the memberships of this unused account', VALUE_OPTIONAL),
        ]);
    }

    /**
     * Sets the ID numbers of users.
     *
     * @param array $rows
     * @return array
     */
    public static function set_idnumbers(array $rows): array {
        [$rows] = self::begin(__FUNCTION__, func_get_args(), ['moodle/user:update']);
        return writes::run_locked(fn() => links::set_idnumbers($rows));
    }

    /**
     * Describes the result of set_idnumbers().
     *
     * @return external_multiple_structure
     */
    public static function set_idnumbers_returns(): external_multiple_structure {
        return self::outcomes();
    }

    /**
     * Describes the parameters of send_login_messages().
     *
     * @return external_function_parameters
     */
    public static function send_login_messages_parameters(): external_function_parameters {
        return self::row_parameters(['user', 'kind']);
    }

    /**
     * E-mails a first password or a new user name.
     *
     * @param array $rows
     * @return array
     */
    public static function send_login_messages(array $rows): array {
        [$rows] = self::begin(__FUNCTION__, func_get_args(), ['moodle/user:update']);
        return login_messages::send($rows);
    }

    /**
     * Describes the result of send_login_messages().
     *
     * @return external_multiple_structure
     */
    public static function send_login_messages_returns(): external_multiple_structure {
        return self::outcomes();
    }

    /**
     * Returns the values of an account in a result.
     *
     * @return array
     */
    private static function describe_account(): array {
        return [
            'id', 'key', 'idnumber', 'username', 'firstname', 'middlename', 'lastname', 'email', 'auth', 'suspended',
            'lastlogin', 'completions', 'fields' => self::rows(['shortname', 'value']),
        ];
    }
}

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

/**
 * The plugin's web service functions.
 *
 * No service is declared here. Moodle would refuse to install it beside one of the same name, and would delete its
 * tokens when the plugin is uninstalled. The set-up creates one instead.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */

defined('MOODLE_INTERNAL') || die();

$functions = [
    'local_esrbridge_ask' => [
        'classname' => local_esrbridge\external::class,
        'methodname' => 'ask',
        'description' => 'Checks ID numbers and deleted accounts for the driver moodle-rest.',
        'type' => 'read',
        'capabilities' => 'moodle/user:viewalldetails',
    ],
    'local_esrbridge_get_site' => [
        'classname' => local_esrbridge\external\site::class,
        'methodname' => 'get_site',
        'description' => 'Describes the site and its profile fields, and what the bridge lacks there.',
        'type' => 'read',
        'capabilities' => 'moodle/user:viewalldetails',
    ],
    'local_esrbridge_find_accounts' => [
        'classname' => local_esrbridge\external\accounts::class,
        'methodname' => 'find_accounts',
        'description' => 'Returns the accounts that have any of the given values.',
        'type' => 'read',
        'capabilities' => 'local/esrbridge:exchange, moodle/user:viewalldetails',
    ],
    'local_esrbridge_find_deleted' => [
        'classname' => local_esrbridge\external\accounts::class,
        'methodname' => 'find_deleted',
        'description' => 'Returns those of the given users who are marked as deleted.',
        'type' => 'read',
        'capabilities' => 'local/esrbridge:exchange, moodle/user:viewalldetails',
    ],
    'local_esrbridge_list_accounts' => [
        'classname' => local_esrbridge\external\accounts::class,
        'methodname' => 'list_accounts',
        'description' => 'Returns a page of the accounts of a trust, or of the whole site.',
        'type' => 'read',
        'capabilities' => 'local/esrbridge:exchange, moodle/user:viewalldetails',
    ],
    'local_esrbridge_save_accounts' => [
        'classname' => local_esrbridge\external\accounts::class,
        'methodname' => 'save_accounts',
        'description' => 'Creates or updates accounts.',
        'type' => 'write',
        'capabilities' => 'local/esrbridge:exchange, moodle/user:create, moodle/user:update',
    ],
    'local_esrbridge_set_suspended' => [
        'classname' => local_esrbridge\external\accounts::class,
        'methodname' => 'set_suspended',
        'description' => 'Suspends or reactivates accounts.',
        'type' => 'write',
        'capabilities' => 'local/esrbridge:exchange, moodle/user:update',
    ],
    'local_esrbridge_link_accounts' => [
        'classname' => local_esrbridge\external\accounts::class,
        'methodname' => 'link_accounts',
        'description' => 'Links keys to users.',
        'type' => 'write',
        'capabilities' => 'local/esrbridge:exchange',
    ],
    'local_esrbridge_unlink_accounts' => [
        'classname' => local_esrbridge\external\accounts::class,
        'methodname' => 'unlink_accounts',
        'description' => 'Removes links.',
        'type' => 'write',
        'capabilities' => 'local/esrbridge:exchange',
    ],
    'local_esrbridge_set_idnumbers' => [
        'classname' => local_esrbridge\external\accounts::class,
        'methodname' => 'set_idnumbers',
        'description' => 'Sets the ID numbers of users.',
        'type' => 'write',
        'capabilities' => 'local/esrbridge:exchange, moodle/user:update',
    ],
    'local_esrbridge_send_login_messages' => [
        'classname' => local_esrbridge\external\accounts::class,
        'methodname' => 'send_login_messages',
        'description' => 'E-mails a first password or a new user name.',
        'type' => 'write',
        'capabilities' => 'local/esrbridge:exchange, moodle/user:update',
    ],
    'local_esrbridge_list_courses' => [
        'classname' => local_esrbridge\external\training::class,
        'methodname' => 'list_courses',
        'description' => 'Returns the courses that have an ID number and track completion, and the others if asked.',
        'type' => 'read',
        'capabilities' => 'local/esrbridge:exchange',
    ],
    'local_esrbridge_record_completions' => [
        'classname' => local_esrbridge\external\training::class,
        'methodname' => 'record_completions',
        'description' => 'Records course completions from ESR.',
        'type' => 'write',
        'capabilities' => 'local/esrbridge:exchange',
    ],
    'local_esrbridge_preview_completions' => [
        'classname' => local_esrbridge\external\training::class,
        'methodname' => 'preview_completions',
        'description' => 'Returns what recording completions would do.',
        'type' => 'read',
        'capabilities' => 'local/esrbridge:exchange',
    ],
    'local_esrbridge_withdraw_completions' => [
        'classname' => local_esrbridge\external\training::class,
        'methodname' => 'withdraw_completions',
        'description' => 'Withdraws course completions.',
        'type' => 'write',
        'capabilities' => 'local/esrbridge:exchange',
    ],
    'local_esrbridge_add_evidence' => [
        'classname' => local_esrbridge\external\training::class,
        'methodname' => 'add_evidence',
        'description' => 'Records training that completes no course.',
        'type' => 'write',
        'capabilities' => 'local/esrbridge:exchange',
    ],
    'local_esrbridge_withdraw_evidence' => [
        'classname' => local_esrbridge\external\training::class,
        'methodname' => 'withdraw_evidence',
        'description' => 'Withdraws evidence.',
        'type' => 'write',
        'capabilities' => 'local/esrbridge:exchange',
    ],
    'local_esrbridge_list_training' => [
        'classname' => local_esrbridge\external\training::class,
        'methodname' => 'list_training',
        'description' => 'Returns a page of completions, removals and evidence.',
        'type' => 'read',
        'capabilities' => 'local/esrbridge:exchange',
    ],
    'local_esrbridge_list_requirements' => [
        'classname' => local_esrbridge\external\training::class,
        'methodname' => 'list_requirements',
        'description' => 'Returns a page of users with their enrolments.',
        'type' => 'read',
        'capabilities' => 'local/esrbridge:exchange, moodle/user:viewalldetails',
    ],
    'local_esrbridge_get_changes' => [
        'classname' => local_esrbridge\external\training::class,
        'methodname' => 'get_changes',
        'description' => 'Returns the next page of the change feed.',
        'type' => 'read',
        'capabilities' => 'local/esrbridge:exchange',
    ],
    'local_esrbridge_list_managed' => [
        'classname' => local_esrbridge\external\expiry::class,
        'methodname' => 'list_managed',
        'description' => 'Returns the keys of the accounts whose training the bridge manages.',
        'type' => 'read',
        'capabilities' => 'local/esrbridge:exchange',
    ],
    'local_esrbridge_set_managed' => [
        'classname' => local_esrbridge\external\expiry::class,
        'methodname' => 'set_managed',
        'description' => 'Starts or stops the resets in accounts.',
        'type' => 'write',
        'capabilities' => 'local/esrbridge:exchange',
    ],
    'local_esrbridge_preview_resets' => [
        'classname' => local_esrbridge\external\expiry::class,
        'methodname' => 'preview_resets',
        'description' => 'Returns the completions that would be reset in accounts.',
        'type' => 'read',
        'capabilities' => 'local/esrbridge:exchange',
    ],
    'local_esrbridge_list_waiting_resets' => [
        'classname' => local_esrbridge\external\expiry::class,
        'methodname' => 'list_waiting_resets',
        'description' => 'Returns a page of the resets that wait for approval.',
        'type' => 'read',
        'capabilities' => 'local/esrbridge:exchange',
    ],
    'local_esrbridge_approve_resets' => [
        'classname' => local_esrbridge\external\expiry::class,
        'methodname' => 'approve_resets',
        'description' => 'Approves the named resets, if they still wait.',
        'type' => 'write',
        'capabilities' => 'local/esrbridge:exchange',
    ],
    'local_esrbridge_undo_resets' => [
        'classname' => local_esrbridge\external\expiry::class,
        'methodname' => 'undo_resets',
        'description' => 'Puts back the work that resets have archived.',
        'type' => 'write',
        'capabilities' => 'local/esrbridge:exchange',
    ],
    'local_esrbridge_set_mappings' => [
        'classname' => local_esrbridge\external\mapping_list::class,
        'methodname' => 'set_mappings',
        'description' => 'Replaces the list of the mappings of a trust, which the plugin only displays.',
        'type' => 'write',
        'capabilities' => 'local/esrbridge:exchange',
    ],
];

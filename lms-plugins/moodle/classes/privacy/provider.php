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

namespace local_esrbridge\privacy;

use core_privacy\local\metadata\collection;
use core_privacy\local\request\approved_contextlist;
use core_privacy\local\request\approved_userlist;
use core_privacy\local\request\contextlist;
use core_privacy\local\request\transform;
use core_privacy\local\request\userlist;
use core_privacy\local\request\writer;
use local_esrbridge\login_messages;
use local_esrbridge\renewal_calendar;
use local_esrbridge\resets;
use local_esrbridge\work;

/**
 * Describes, exports and deletes the plugin's data.
 *
 * A user's requests find all of it in their own context. The retention period of a course or an activity purges its share too.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class provider implements
    \core_privacy\local\metadata\provider,
    \core_privacy\local\request\core_userlist_provider,
    \core_privacy\local\request\plugin\provider,
    \core_privacy\local\request\user_preference_provider {
    /** @var array The personal columns of each table, by its name after the plugin's. */
    private const TABLES = [
        'record' => [
            'userid', 'courseid', 'timecompleted', 'timeexpires', 'origin', 'basis',
            'timecleared', 'timeuncounted', 'uncountedbasis', 'timedecided', 'timenotified', 'progress',
            'timejudged', 'keepscertificate', 'timeunsent',
        ],
        'result' => ['userid', 'courseid', 'cmid', 'part', 'kind', 'itemid', 'timecreated', 'amount'],
        'evidence' => ['userid', 'name', 'timecompleted', 'timeexpires'],
        'status' => [
            'userid', 'personkey', 'courseid', 'timecompleted', 'timeexpires', 'origin', 'basis', 'timeuncounted', 'uncountedbasis',
        ],
        'link' => ['userid', 'personkey'],
        'enrolment' => ['userid', 'courseid'],
        'reset' => ['userid', 'courseid', 'timecompleted', 'content'],
    ];

    /**
     * Describes the data that is stored, and that is sent to the bridge.
     *
     * @param collection $collection
     * @return collection
     */
    public static function get_metadata(collection $collection): collection {
        $describe = fn($columns) => array_combine($columns, array_map(fn($column) => "privacy:metadata:$column", $columns));
        foreach (self::TABLES as $table => $columns) {
            $collection->add_database_table("local_esrbridge_$table", $describe($columns), "privacy:metadata:$table");
        }
        foreach (login_messages::PREFERENCES as $name) {
            $collection->add_user_preference($name, 'privacy:metadata:message');
        }
        $sent = $describe(['personkey', 'profile', 'courseid', 'timecompleted']);
        $collection->add_external_location_link('esrbridge', $sent, 'privacy:metadata:bridge');
        return $collection;
    }

    /**
     * Returns the user's context if there is data about them.
     *
     * @param int $userid
     * @return contextlist
     */
    public static function get_contexts_for_userid(int $userid): contextlist {
        $contexts = new contextlist();
        return self::load_data($userid) ? $contexts->add_user_context($userid) : $contexts;
    }

    /**
     * Adds the users who have data in a context.
     *
     * @param userlist $userlist
     */
    public static function get_users_in_context(userlist $userlist): void {
        $context = $userlist->get_context();
        if ($context instanceof \context_user && self::load_data($context->instanceid)) {
            $userlist->add_user($context->instanceid);
        }
        $userlist->add_users(retention::list_users($context));
    }

    /**
     * Exports a user's data.
     *
     * @param approved_contextlist $contextlist
     */
    public static function export_user_data(approved_contextlist $contextlist): void {
        foreach (self::filter_own_contexts($contextlist) as $context) {
            $data = (object) self::load_data($context->instanceid);
            $path = [get_string('pluginname', 'local_esrbridge')];
            foreach ($data->reset ?? [] as $reset) {
                $content = resets::read_content($reset);
                $tables = work::list_rows($content) + work::read_answers($content) + remarks::read_comments($content);
                $reset->content = array_map('array_values', $tables);
                remarks::export($content, [...$path, (string) $reset->id]);
                foreach (work::list_files($content) as $file) {
                    writer::with_context($context)->export_file([...$path, (string) $reset->id], $file);
                }
            }
            writer::with_context($context)->export_data($path, $data);
        }
    }

    /**
     * Exports a user's preferences.
     *
     * @param int $userid
     */
    public static function export_user_preferences(int $userid): void {
        $description = get_string('privacy:metadata:message', 'local_esrbridge');
        foreach (login_messages::PREFERENCES as $name) {
            if ($value = get_user_preferences($name, '', $userid)) {
                writer::export_user_preference('local_esrbridge', $name, $value, $description);
            }
        }
    }

    /**
     * Deletes the data of a user, a course or an activity.
     *
     * @param \context $context
     */
    public static function delete_data_for_all_users_in_context(\context $context): void {
        global $DB;
        if (!$context instanceof \context_user) {
            retention::purge($context, retention::list_users($context));
            return;
        }
        resets::discard(['userid' => $context->instanceid]);
        renewal_calendar::update([$context->instanceid], []);
        foreach (array_keys(self::TABLES) as $table) {
            $DB->delete_records("local_esrbridge_$table", ['userid' => $context->instanceid]);
        }
    }

    /**
     * Deletes a user's data.
     *
     * @param approved_contextlist $contextlist
     */
    public static function delete_data_for_user(approved_contextlist $contextlist): void {
        foreach (self::filter_own_contexts($contextlist) as $context) {
            self::delete_data_for_all_users_in_context($context);
        }
    }

    /**
     * Deletes the listed users' data in a context.
     *
     * @param approved_userlist $userlist
     */
    public static function delete_data_for_users(approved_userlist $userlist): void {
        $context = $userlist->get_context();
        if (!$context instanceof \context_user) {
            retention::purge($context, $userlist->get_userids());
        } else if (in_array($context->instanceid, $userlist->get_userids())) {
            self::delete_data_for_all_users_in_context($context);
        }
    }

    /**
     * Returns the user's own context, if it is in the list.
     *
     * @param approved_contextlist $contextlist
     * @return array
     */
    private static function filter_own_contexts(approved_contextlist $contextlist): array {
        $userid = $contextlist->get_user()->id;
        $isown = fn($context) => $context instanceof \context_user && $context->instanceid == $userid;
        return array_filter($contextlist->get_contexts(), $isown);
    }

    /**
     * Returns a user's rows by table, with readable times.
     *
     * @param int $userid
     * @return array
     */
    private static function load_data(int $userid): array {
        global $DB;
        $data = [];
        foreach (array_keys(self::TABLES) as $table) {
            foreach ($DB->get_records("local_esrbridge_$table", ['userid' => $userid], 'id') as $row) {
                foreach ($row as $column => $value) {
                    $row->$column = str_starts_with($column, 'time') ? ($value ? transform::datetime($value) : '') : $value;
                }
                $data[$table][] = $row;
            }
        }
        return $data;
    }
}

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
 * Enrols users for their transferred training, because Moodle shows progress only to those who are enrolled.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class enrolments {
    /** @var string The table of the enrolments that this plugin made. */
    public const TABLE = 'local_esrbridge_enrolment';

    /** @var array Each course's manual enrolment method, or false, by course id. */
    private array $instances = [];

    /** @var array Whether a user has an enrolment of any kind and status, by user id and course id. */
    private array $enrolled;

    /**
     * Loads the users' enrolments.
     *
     * @param array $userids
     */
    public function __construct(array $userids) {
        $this->enrolled = self::load($userids);
    }

    /**
     * Returns true for each of the users' enrolments, by user id and course id.
     *
     * @param array $userids
     * @return array
     */
    public static function load(array $userids): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids, onemptyitems: 0);
        $sql = "SELECT ue.id, ue.userid, e.courseid
                  FROM {user_enrolments} ue
                  JOIN {enrol} e ON e.id = ue.enrolid
                 WHERE ue.userid $in";
        $enrolled = [];
        foreach ($DB->get_records_sql($sql, $params) as $row) {
            $enrolled[$row->userid][$row->courseid] = true;
        }
        return $enrolled;
    }

    /**
     * Returns whether a user is enrolled.
     *
     * @param int $userid
     * @param int $courseid
     * @return bool
     */
    public function has(int $userid, int $courseid): bool {
        return isset($this->enrolled[$userid][$courseid]);
    }

    /**
     * Returns a course's manual enrolment method, if it is enabled.
     *
     * @param int $courseid
     * @return \stdClass|null
     */
    public function get_instance(int $courseid): ?\stdClass {
        $this->instances[$courseid] ??= array_column(enrol_get_instances($courseid, true), null, 'enrol')['manual'] ?? false;
        return $this->instances[$courseid] ?: null;
    }

    /**
     * Enrols a user without the course's welcome message.
     *
     * @param int $userid
     * @param int $courseid
     * @param bool $ispreview whether only to remember it
     */
    public function add(int $userid, int $courseid, bool $ispreview): void {
        global $DB;
        if (!$ispreview) {
            $instance = clone $this->get_instance($courseid);
            $instance->customint1 = ENROL_DO_NOT_SEND_EMAIL;
            $plugin = enrol_get_plugin('manual');
            $plugin->enrol_user($instance, $userid, $instance->roleid ?: $plugin->get_config('roleid'), recovergrades: false);
            $DB->insert_record(self::TABLE, ['userid' => $userid, 'courseid' => $courseid, 'timecreated' => time()], false);
        }
        $this->enrolled[$userid][$courseid] = true;
    }

    /**
     * Takes back an enrolment that this plugin made, unless the user has opened the course since.
     *
     * @param int $userid
     * @param int $courseid
     */
    public static function remove_if_unused(int $userid, int $courseid): void {
        global $DB;
        $key = ['userid' => $userid, 'courseid' => $courseid];
        if ($DB->record_exists(self::TABLE, $key) && !$DB->record_exists('user_lastaccess', $key)) {
            foreach ($DB->get_records('enrol', ['courseid' => $courseid, 'enrol' => 'manual']) as $instance) {
                enrol_get_plugin('manual')->unenrol_user($instance, $userid);
            }
            $DB->delete_records(self::TABLE, $key);
        }
    }
}

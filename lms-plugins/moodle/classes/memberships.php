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
 * Passes on what an upload gave to a starter's second account, because an upload may name each starter only once.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class memberships {
    /**
     * Copies the cohorts, enrolments and groups of a newer account. Those of an older one may be from another job.
     *
     * @param int $sourceid a user without a link
     * @param int $targetid
     */
    public static function copy(int $sourceid, int $targetid): void {
        global $CFG, $DB;
        require_once($CFG->dirroot . '/cohort/lib.php');
        require_once($CFG->dirroot . '/group/lib.php');
        if ($sourceid <= $targetid || $DB->record_exists(links::TABLE, ['userid' => $sourceid])) {
            return;
        }
        // A plugin that manages a cohort or a group chooses its members itself.
        $sql = "SELECT c.id FROM {cohort} c JOIN {cohort_members} m ON m.cohortid = c.id WHERE m.userid = ? AND c.component = ''";
        foreach ($DB->get_fieldset_sql($sql, [$sourceid]) as $cohortid) {
            cohort_add_member($cohortid, $targetid);
        }
        self::copy_enrolments($sourceid, $targetid);
        foreach ($DB->get_records('groups_members', ['userid' => $sourceid, 'component' => '']) as $member) {
            groups_add_member($member->groupid, $targetid);
        }
    }

    /**
     * Copies the active manual enrolments that have the method's default role. The bridge makes nobody a teacher.
     *
     * @param int $sourceid
     * @param int $targetid
     */
    private static function copy_enrolments(int $sourceid, int $targetid): void {
        global $DB;
        $plugin = enrol_get_plugin('manual');
        foreach ($DB->get_records('user_enrolments', ['userid' => $sourceid, 'status' => ENROL_USER_ACTIVE]) as $enrolment) {
            $instance = $DB->get_record('enrol', ['id' => $enrolment->enrolid]);
            $roleid = $instance->roleid ?: $plugin->get_config('roleid');
            $context = \context_course::instance($instance->courseid);
            if ($instance->enrol !== 'manual' || !user_has_role_assignment($sourceid, $roleid, $context->id)) {
                continue;
            }
            // The trust requires the course now, so withdrawing transferred training must not end the enrolment.
            $DB->delete_records(enrolments::TABLE, ['userid' => $targetid, 'courseid' => $instance->courseid]);
            if (!$DB->record_exists('user_enrolments', ['userid' => $targetid, 'enrolid' => $instance->id])) {
                $instance->customint1 = ENROL_DO_NOT_SEND_EMAIL;
                $plugin->enrol_user($instance, $targetid, $roleid, $enrolment->timestart, $enrolment->timeend);
            }
        }
    }
}

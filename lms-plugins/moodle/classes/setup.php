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

use core_competency\competency_framework;

/**
 * Creates what the bridge needs on a site. Running it again repairs what has been changed since.
 *
 * The service account can use either driver, and nothing belongs to the plugin, so all of it outlasts the plugin.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class setup {
    /** @var int The longest validity period. */
    public const MAX_MONTHS = 600;

    /** @var int The longest time before the expiry in which a course can be renewed. */
    public const MAX_RENEWAL_DAYS = 180;

    /** @var int The days to renew, until an administrator chooses others. */
    public const DEFAULT_RENEWAL_DAYS = 60;

    /** @var int The highest limit for a night's resets. */
    public const MAX_RESET_LIMIT = 1000000;

    /** @var string The name of the role, the service, the account and the framework. */
    private const NAME = 'ESR Bridge';

    /** @var string Their short name. Sites that were set up by hand often use "esrbridge", which is left alone. */
    private const SHORTNAME = 'local_esrbridge';

    /** @var string[] The service account's capabilities. All but the first five are for the driver moodle-rest. */
    private const CAPABILITIES = [
        'local/esrbridge:exchange', 'webservice/rest:use', 'moodle/user:create', 'moodle/user:update',
        'moodle/user:viewalldetails', 'moodle/user:viewdetails', 'moodle/site:viewuseridentity', 'moodle/site:viewfullnames',
        'moodle/competency:competencyview', 'moodle/competency:usercompetencyview', 'moodle/competency:competencygrade',
        'moodle/reportbuilder:view', 'report/completion:view', 'moodle/course:view',
    ];

    /** @var string[] Moodle's own functions in the service. All but the first are for the driver moodle-rest. */
    private const CORE_FUNCTIONS = [
        'core_webservice_get_site_info', 'core_user_get_users', 'core_user_get_users_by_field', 'core_user_create_users',
        'core_user_update_users', 'core_competency_read_competency_framework', 'core_competency_list_competencies',
        'core_competency_get_scale_values', 'core_competency_grade_competency', 'tool_lp_data_for_user_competency_summary',
        'core_reportbuilder_set_filters', 'core_reportbuilder_retrieve_report', 'core_course_get_courses_by_field',
        'core_completion_get_course_completion_status',
    ];

    /** @var array The hidden profile fields by short name. */
    private const FIELDS = [
        'ninumber' => ['datatype' => 'text', 'param1' => 30, 'param2' => 30],
        'dob' => ['datatype' => 'datetime', 'param1' => 1900, 'param2' => 2100, 'defaultdata' => 0],
        'employeenumber' => ['datatype' => 'text', 'param1' => 30, 'param2' => 30],
    ];

    /**
     * Sets the site up.
     *
     * @param int $frameworkid an existing framework for ratings, or 0 to keep or create the plugin's own
     * @param bool $replacestoken whether to replace an existing token
     * @return string the token if it is new, or an empty string
     */
    public static function run(int $frameworkid, bool $replacestoken): string {
        global $CFG;
        require_once($CFG->dirroot . '/user/profile/lib.php');
        require_once($CFG->dirroot . '/user/profile/definelib.php');
        set_config('enablewebservices', 1);
        set_config('enablecompletion', 1);
        $protocols = array_filter(explode(',', $CFG->webserviceprotocols ?? ''));
        set_config('webserviceprotocols', implode(',', array_unique([...$protocols, 'rest'])));
        self::save_fields();
        courses::remember_periods();
        courses::forget_lost_idnumbers();
        course_archives::accept_detached();
        set_config('framework', $frameworkid ?: self::save_framework(), 'local_esrbridge');
        $userid = self::save_account();
        role_assign(self::save_role(), $userid, \context_system::instance());
        set_config('timesetup', time(), 'local_esrbridge');
        return self::save_token(self::save_service($userid), $userid, $replacestoken);
    }

    /**
     * Returns whether the set-up has been run. Until then, learners see nothing of the plugin.
     *
     * @return bool
     */
    public static function is_done(): bool {
        return (bool) get_config('local_esrbridge', 'timesetup');
    }

    /**
     * Returns the trust's settings for bridge.yaml.
     *
     * @return string
     */
    public static function format_settings(): string {
        global $CFG;
        $zone = clock::zone()->getName();
        $lines = ['driver: moodle-plugin', "url: $CFG->wwwroot", 'token_file: secrets/lms', "time_zone: $zone"];
        return implode("\n  ", ['lms:', ...$lines]);
    }

    /**
     * Returns what keeps each course from working with the bridge, as sentences by course id.
     *
     * @return array
     */
    public static function describe_problems(): array {
        $describe = fn($code, $detail) => get_string('problem' . str_replace('-', '', $code), 'local_esrbridge', $detail);
        return array_map(fn($details) => array_map($describe, array_keys($details), $details), health::check_courses());
    }

    /**
     * Creates the profile fields, and hides existing ones of the same names that hold confidential values.
     */
    private static function save_fields(): void {
        global $DB;
        foreach (self::FIELDS as $shortname => $values) {
            if (!$field = $DB->get_record('user_info_field', ['shortname' => $shortname])) {
                $category = ['name' => 'ESR', 'sortorder' => $DB->count_records('user_info_category') + 1];
                $categoryid = $DB->get_field('user_info_category', 'id', ['name' => 'ESR'], IGNORE_MULTIPLE)
                    ?: $DB->insert_record('user_info_category', $category);
                $DB->insert_record('user_info_field', $values + [
                    'shortname' => $shortname, 'name' => get_string("field$shortname", 'local_esrbridge'), 'description' => '',
                    'categoryid' => $categoryid,
                    'sortorder' => $DB->count_records('user_info_field', ['categoryid' => $categoryid]) + 1,
                    'locked' => 1, 'visible' => PROFILE_VISIBLE_NONE, 'defaultdata' => '',
                ]);
            } else if ($shortname !== 'employeenumber' && $field->visible != PROFILE_VISIBLE_PRIVATE) {
                $DB->set_field('user_info_field', 'visible', PROFILE_VISIBLE_NONE, ['id' => $field->id]);
            }
        }
        profile_purge_user_fields_cache();
    }

    /**
     * Returns the id of the framework for ratings, which is created if need be; 0 if competencies are turned off.
     *
     * @return int
     */
    private static function save_framework(): int {
        global $CFG, $DB;
        $id = (int) get_config('local_esrbridge', 'framework');
        if (!\core_competency\api::is_enabled() || competency_framework::record_exists($id)) {
            return $id;
        }
        if ($id = $DB->get_field('competency_framework', 'id', ['idnumber' => self::SHORTNAME])) {
            return $id;
        }
        require_once($CFG->libdir . '/gradelib.php');
        $scale = new \grade_scale(['courseid' => 0, 'userid' => 0, 'name' => self::NAME, 'description' => ''], false);
        $scale->load_items(get_string('scale', 'local_esrbridge'));
        $scale->compact_items();
        $scaleid = $scale->insert();
        return (new competency_framework(0, (object) [
            'shortname' => get_string('framework', 'local_esrbridge'),
            'idnumber' => self::SHORTNAME,
            'contextid' => \context_system::instance()->id,
            'scaleid' => $scaleid,
            'scaleconfiguration' => json_encode([['scaleid' => $scaleid], ['id' => 2, 'scaledefault' => 1, 'proficient' => 1]]),
        ]))->create()->get('id');
    }

    /**
     * Returns the id of the service account, which cannot sign in with a browser.
     *
     * Moodle refuses web service calls from an account that has not agreed to the site policy or lacks a required field.
     * From 5.3 it also refuses one whose authentication method is disabled, as "webservice" is. So it is a manual account
     * without a password, which never expires.
     *
     * @return int
     */
    private static function save_account(): int {
        global $CFG, $DB;
        $key = ['username' => self::SHORTNAME, 'mnethostid' => $CFG->mnet_localhost_id];
        $values = ['auth' => 'manual', 'confirmed' => 1, 'suspended' => 0, 'policyagreed' => 1, 'timezone' => '99'];
        if ($userid = $DB->get_field('user', 'id', $key)) {
            account_writer::update_user(['id' => $userid] + $values);
        } else {
            $names = ['firstname' => self::NAME, 'lastname' => 'Service', 'email' => 'esrbridge@no-mail.invalid'];
            $userid = account_writer::create_user($key + $values + $names);
        }
        $DB->set_field('user', 'password', AUTH_PASSWORD_NOT_CACHED, ['id' => $userid]);
        set_user_preference('auth_manual_passwordupdatetime', time() + 100 * YEARSECS, $userid);
        unset_user_preference('auth_forcepasswordchange', $userid);
        foreach (profile_get_user_fields_with_data($userid) as $field) {
            if ($field->is_required() && $field->is_empty()) {
                $row = ['userid' => $userid, 'fieldid' => $field->fieldid];
                $placeholder = ['datetime' => time(), 'checkbox' => 1, 'menu' => strtok($field->field->param1 ?? '', "\r\n")];
                $DB->delete_records('user_info_data', $row);
                $DB->insert_record('user_info_data', $row + ['data' => $placeholder[$field->field->datatype] ?? '-']);
            }
        }
        return $userid;
    }

    /**
     * Returns the id of the service account's role.
     *
     * @return int
     */
    private static function save_role(): int {
        global $DB;
        $roleid = $DB->get_field('role', 'id', ['shortname' => self::SHORTNAME])
            ?: create_role($DB->record_exists('role', ['name' => self::NAME]) ? self::SHORTNAME : self::NAME, self::SHORTNAME, '');
        set_role_contextlevels($roleid, [CONTEXT_SYSTEM]);
        foreach (self::CAPABILITIES as $capability) {
            assign_capability($capability, CAP_ALLOW, $roleid, \context_system::instance(), true);
        }
        return $roleid;
    }

    /**
     * Returns the external service, which only the service account may use.
     *
     * @param int $userid
     * @return \stdClass
     */
    private static function save_service(int $userid): \stdClass {
        global $CFG, $DB;
        require_once($CFG->dirroot . '/webservice/lib.php');
        $manager = new \webservice();
        $key = ['shortname' => self::SHORTNAME];
        $values = ['name' => self::NAME . ' (' . self::SHORTNAME . ')', 'enabled' => 1, 'restrictedusers' => 1];
        $id = $DB->get_field('external_services', 'id', $key) ?: $manager->add_external_service((object) ($key + $values));
        $DB->set_field('external_services', 'enabled', 1, ['id' => $id]);
        $ownfunctions = $DB->get_fieldset('external_functions', 'name', ['component' => 'local_esrbridge']);
        foreach ([...$ownfunctions, ...self::CORE_FUNCTIONS] as $function) {
            if (!$manager->service_function_exists($function, $id)) {
                $manager->add_external_function_to_service($function, $id);
            }
        }
        $authorisation = ['externalserviceid' => $id, 'userid' => $userid];
        if (!$DB->record_exists('external_services_users', $authorisation)) {
            $manager->add_ws_authorised_user((object) $authorisation);
        }
        return $DB->get_record('external_services', ['id' => $id]);
    }

    /**
     * Creates a token that does not expire, and returns it; an empty string if there is one to keep.
     *
     * @param \stdClass $service
     * @param int $userid
     * @param bool $replaces
     * @return string
     */
    private static function save_token(\stdClass $service, int $userid, bool $replaces): string {
        global $DB;
        $key = ['externalserviceid' => $service->id, 'userid' => $userid];
        if (!$replaces && $DB->record_exists('external_tokens', $key)) {
            return '';
        }
        $DB->delete_records('external_tokens', $key);
        $context = \context_system::instance();
        return \core_external\util::generate_token(EXTERNAL_TOKEN_PERMANENT, $service, $userid, $context, name: self::NAME);
    }
}

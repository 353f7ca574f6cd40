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
use core_external\external_single_structure;
use local_esrbridge\clock;
use local_esrbridge\courses;
use local_esrbridge\health;
use local_esrbridge\profile_fields;
use local_esrbridge\reminders;

/**
 * The function that the bridge's site check calls.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class site extends base {
    /** @var int Raised when a function is added or changed. */
    public const PROTOCOL = 9;

    /** @var string[] What the driver moodle-plugin needs, besides what this function does. */
    private const CAPABILITIES = ['local/esrbridge:exchange', 'moodle/user:create', 'moodle/user:update'];

    /**
     * Describes the parameters of get_site().
     *
     * @return external_function_parameters
     */
    public static function get_site_parameters(): external_function_parameters {
        return new external_function_parameters([]);
    }

    /**
     * Describes the site. The driver moodle-rest calls this too, so it needs no capability of the plugin's.
     *
     * @return array
     */
    public static function get_site(): array {
        global $CFG;
        $context = \context_system::instance();
        self::validate_context($context);
        require_capability('moodle/user:viewalldetails', $context);
        $missing = array_filter(self::CAPABILITIES, fn($capability) => !has_capability($capability, $context));
        return [
            'protocol' => self::PROTOCOL,
            'timezone' => clock::zone()->getName(),
            'maxvariables' => (int) ini_get('max_input_vars'),
            'lacks' => [...$missing, ...(empty($CFG->enablecompletion) ? ['completion-off'] : [])],
            'reminds' => reminders::are_sent(),
            'fields' => (new profile_fields())->describe(),
            'courses' => $missing ? [] : array_column(courses::load(), 'idnumber'),
            'problems' => $missing ? [] : health::list_problems(),
        ];
    }

    /**
     * Describes the result of get_site().
     *
     * @return external_single_structure
     */
    public static function get_site_returns(): external_single_structure {
        return new external_single_structure(self::values([
            'protocol', 'timezone', 'maxvariables', 'reminds',
            'lacks' => self::texts('A capability that the caller lacks, or completion-off'),
            'fields' => self::rows(['shortname', 'datatype', 'hidden']),
            'courses' => self::texts('ID number of a course'),
            'problems' => self::rows(['code', 'course', 'used', 'count', 'detail']),
        ]));
    }
}

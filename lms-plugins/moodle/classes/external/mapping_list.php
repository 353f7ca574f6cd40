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
use core_external\external_value;
use local_esrbridge\mappings;
use local_esrbridge\writes;

/**
 * The function by which the bridge tells the site its mappings.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class mapping_list extends base {
    /**
     * Describes the parameters of set_mappings().
     *
     * @return external_function_parameters
     */
    public static function set_mappings_parameters(): external_function_parameters {
        $content = new external_value(
            PARAM_RAW,
            'JSON object of console (a URL or empty), mappings and questions. Each mapping has id (of the course, or 0), ' .
            'key, name, competence, title, direction (both, to-lms or to-esr), starts, until, state (replaced, ended or empty) ' .
            'and successors (keys). Each question has text, ids (of courses) and entry (such as course:12, or empty)'
        );
        return new external_function_parameters(self::values(['prefix', 'content' => $content]));
    }

    /**
     * Replaces a trust's list of mappings.
     *
     * @param string $prefix
     * @param string $content
     * @return array
     */
    public static function set_mappings(string $prefix, string $content): array {
        [$prefix, $content] = self::begin(__FUNCTION__, func_get_args());
        mappings::save($prefix, $content);
        return writes::outcome('updated');
    }

    /**
     * Describes the result of set_mappings().
     *
     * @return external_single_structure
     */
    public static function set_mappings_returns(): external_single_structure {
        return new external_single_structure(self::values(['outcome', 'code']));
    }
}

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

use core_external\external_api;
use core_external\external_function_parameters;
use core_external\external_value;

/**
 * The function local_esrbridge_ask, which the driver moodle-rest calls with JSON.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class external extends external_api {
    /** @var array Each operation checks its own capability. */
    private const OPERATIONS = [
        'accounts' => [accounts::class, 'check_idnumbers'],
        'deleted' => [accounts::class, 'check_deleted'],
    ];

    /**
     * Describes the parameters of ask().
     *
     * @return external_function_parameters
     */
    public static function ask_parameters(): external_function_parameters {
        return new external_function_parameters([
            'operation' => new external_value(PARAM_ALPHANUMEXT, 'Name of the operation'),
            'input' => new external_value(PARAM_RAW, 'Its input as a JSON object'),
        ]);
    }

    /**
     * Runs an operation.
     *
     * @param string $operation
     * @param string $input
     * @return string
     */
    public static function ask(string $operation, string $input): string {
        $params = self::validate_parameters(self::ask_parameters(), ['operation' => $operation, 'input' => $input]);
        self::validate_context(\context_system::instance());
        $payload = json_decode($params['input'], true);
        if (!is_array($payload) || !is_array($payload['rows'] ?? null)) {
            throw new \moodle_exception('inputinvalid', 'local_esrbridge', '', 'rows');
        }
        if (!isset(self::OPERATIONS[$params['operation']])) {
            throw new \moodle_exception('operationunknown', 'local_esrbridge', '', $params['operation']);
        }
        \core_php_time_limit::raise(300);
        return json_encode(['rows' => call_user_func(self::OPERATIONS[$params['operation']], $payload)]);
    }

    /**
     * Describes the result of ask().
     *
     * @return external_value
     */
    public static function ask_returns(): external_value {
        return new external_value(PARAM_RAW, 'The result as a JSON object');
    }
}

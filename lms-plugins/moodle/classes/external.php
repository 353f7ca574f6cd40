<?php
// Part of ESR Bridge for Moodle, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

use core_external\external_api;
use core_external\external_function_parameters;
use core_external\external_value;

/**
 * The entry point: one function that takes JSON, because PHP drops form fields beyond max_input_vars.
 */
final class external extends external_api {

    const OPERATIONS = [
        'accounts' => [accounts::class, 'are_there'],
        'ratings' => [ratings::class, 'read'],
        'rate' => [ratings::class, 'make'],
    ];

    public static function ask_parameters(): external_function_parameters {
        return new external_function_parameters([
            'operation' => new external_value(PARAM_ALPHANUMEXT, 'Name of the operation'),
            'input' => new external_value(PARAM_RAW, 'Its input as a JSON object'),
        ]);
    }

    public static function ask(string $operation, string $input): string {
        $given = self::validate_parameters(self::ask_parameters(), ['operation' => $operation, 'input' => $input]);
        self::validate_context(\context_system::instance());
        $said = json_decode($given['input'], true);
        if (!is_array($said) || !is_array($said['rows'] ?? null)) {
            throw new \moodle_exception('inputinvalid', 'local_esrbridge', '', 'rows');
        }
        if (!isset(self::OPERATIONS[$given['operation']])) {
            throw new \moodle_exception('operationunknown', 'local_esrbridge', '', $given['operation']);
        }
        \core_php_time_limit::raise(300);
        return json_encode(['rows' => call_user_func(self::OPERATIONS[$given['operation']], $said)]);
    }

    public static function ask_returns(): external_value {
        return new external_value(PARAM_RAW, 'The answer as a JSON object');
    }
}

<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

global $CFG;
require_once($CFG->libdir . '/externallib.php');

/**
 * The REST web service entry point, for sites without the external GraphQL API.
 */
final class external extends \external_api {

    public static function ask_parameters() {
        return new \external_function_parameters([
            'operation' => new \external_value(PARAM_ALPHANUMEXT, 'Name of the operation'),
            'input' => new \external_value(PARAM_RAW, 'Its input as a JSON object'),
        ]);
    }

    public static function ask($operation, $input) {
        $given = self::validate_parameters(self::ask_parameters(), ['operation' => $operation, 'input' => $input]);
        self::validate_context(tenant::context());
        $params = json_decode($given['input'], true);
        if (!is_array($params)) {
            throw new \moodle_exception('inputinvalid', 'local_esrbridge', '', 'JSON');
        }
        return json_encode(operations::run($given['operation'], $params));
    }

    public static function ask_returns() {
        return new \external_value(PARAM_RAW, 'The answer as a JSON object');
    }
}

<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge\webapi\resolver;

defined('MOODLE_INTERNAL') || die();

use core\webapi\execution_context;
use core\webapi\middleware\require_authenticated_user;
use local_esrbridge\operations;

/**
 * An external GraphQL resolver that runs the operation of the same name.
 */
trait operation {

    public static function resolve(array $args, execution_context $ec) {
        $parts = explode('\\', static::class);
        return operations::run(end($parts), $args['input'] ?? []);
    }

    public static function get_middleware(): array {
        return [new require_authenticated_user()];
    }
}

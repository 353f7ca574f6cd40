<?php
// Part of ESR Bridge for Moodle, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge\privacy;

/**
 * The plugin stores no data. What it writes belongs to Moodle's competencies.
 */
final class provider implements \core_privacy\local\metadata\null_provider {

    public static function get_reason(): string {
        return 'privacy:metadata';
    }
}

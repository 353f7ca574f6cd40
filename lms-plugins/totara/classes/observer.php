<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Handles Totara's events.
 */
final class observer {
    public static function before_assignment(\totara_program\event\program_assigned $event): void {
        brought_training::unmark_outdated($event->userid, $event->objectid);
    }

    public static function after_assignment(\totara_program\event\program_assigned $event): void {
        brought_training::protect_work([$event->userid => [$event->objectid]]);
    }
}

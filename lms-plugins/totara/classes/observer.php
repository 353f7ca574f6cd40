<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Handles Totara's events.
 */
final class observer {
    /** @var bool whether the assignment being handled has set brought training aside for newer courses */
    private static $hasnewercourses = false;

    public static function before_assignment(\totara_program\event\program_assigned $event): void {
        self::$hasnewercourses = brought_training::unmark_outdated($event->userid, $event->objectid);
    }

    public static function after_assignment(\totara_program\event\program_assigned $event): void {
        if (self::$hasnewercourses) { // After an assignment by hand, Totara would leave them uncertified until the night.
            prog_update_completion($event->userid, new \program($event->objectid));
        }
        brought_training::protect_work([$event->userid => [$event->objectid]]);
    }
}

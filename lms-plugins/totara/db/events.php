<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

defined('MOODLE_INTERNAL') || die();

$observers = [
    [
        'eventname' => '\tool_totara_sync\event\sync_completed',
        'callback' => '\local_esrbridge\import_offers::accept_logged',
    ],
    [
        'eventname' => '\totara_core\event\user_suspended',
        'callback' => '\local_esrbridge\lost_bookings::remember',
        'priority' => -1, // After the seminar module's observer has cancelled them.
    ],
    [
        'eventname' => '\totara_program\event\program_assigned',
        'callback' => '\local_esrbridge\observer::before_assignment',
        'priority' => 9999, // Before Totara's own observer restores the completion.
    ],
    [
        'eventname' => '\totara_program\event\program_assigned',
        'callback' => '\local_esrbridge\observer::after_assignment',
        'priority' => -9999,
    ],
];

<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

defined('MOODLE_INTERNAL') || die();

$observers = [
    [
        'eventname' => '\totara_program\event\program_assigned',
        'callback' => '\local_esrbridge\observer::unmark_expired_completion',
        'priority' => 9999, // Before Totara's own observer restores the completion.
    ],
];

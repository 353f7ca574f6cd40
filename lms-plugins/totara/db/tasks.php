<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

defined('MOODLE_INTERNAL') || die();

$tasks = [
    [
        'classname' => 'local_esrbridge\task\keep_unfinished_work',
        'blocking' => 0,
        // Just before Totara's task. After an outage, cron starts with the task that has waited longest, so not more often.
        'minute' => '58',
        'hour' => '*',
        'day' => '*',
        'dayofweek' => '*',
        'month' => '*',
    ],
];

<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge\task;

use local_esrbridge\brought_training;

defined('MOODLE_INTERNAL') || die();

/**
 * Runs on the site, because a learner can begin a course between the bridge's last poll and their window.
 */
final class keep_unfinished_work extends \core\task\scheduled_task {
    public function get_name() {
        return get_string('keepunfinishedwork', 'local_esrbridge');
    }

    public function execute() {
        brought_training::keep_unfinished_work();
    }
}

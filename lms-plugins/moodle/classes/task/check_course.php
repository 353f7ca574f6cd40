<?php
// This file is part of the ESR Bridge plugin for Moodle.
//
// This plugin is free software: you can redistribute it and/or modify
// it under the terms of the GNU General Public License as published by
// the Free Software Foundation, either version 3 of the License, or
// (at your option) any later version.
//
// This plugin is distributed in the hope that it will be useful,
// but WITHOUT ANY WARRANTY; without even the implied warranty of
// MERCHANTABILITY or FITNESS FOR A PARTICULAR PURPOSE.  See the
// GNU General Public License for more details.
//
// You should have received a copy of the GNU General Public License
// along with this plugin.  If not, see <https://www.gnu.org/licenses/>.

namespace local_esrbridge\task;

use local_esrbridge\courses;
use local_esrbridge\renewal_obstacles;

/**
 * Finds out whether a course can be renewed, soon after a teacher has edited it.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class check_course extends \core\task\adhoc_task {
    /**
     * Runs the task.
     */
    public function execute(): void {
        $courseid = $this->get_custom_data()->courseid;
        if (isset(courses::load(true)[$courseid])) {
            renewal_obstacles::remember($courseid);
        }
    }
}

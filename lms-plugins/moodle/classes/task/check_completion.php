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

use local_esrbridge\work_checks;

/**
 * Compares a user soon after their work has changed, so that neither a false date nor old advice shows until the night.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class check_completion extends \core\task\adhoc_task {
    /** @var int The task has time to wait for the bridge. */
    private const LOCK_WAIT_SECONDS = 600;

    /**
     * Runs the task.
     */
    public function execute(): void {
        work_checks::run($this->get_custom_data()->userid, self::LOCK_WAIT_SECONDS);
    }
}

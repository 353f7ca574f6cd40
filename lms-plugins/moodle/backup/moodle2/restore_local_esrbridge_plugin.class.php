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

/**
 * Connects the plugin to restores. Each has a course, a section or an activity, but none of them is in all.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
class restore_local_esrbridge_plugin extends restore_local_plugin {
    /**
     * Begins the plugin's part. Moodle calls a plugin after the restore only if it has a path, so this returns one.
     *
     * @param restore_path_element $connectionpoint
     * @return restore_path_element[]
     */
    public function define_plugin_structure($connectionpoint): array {
        $this->connectionpoint = $connectionpoint;
        if (!in_array($connectionpoint->get_path(), ['/course', '/section', '/module'])) {
            return [];
        }
        local_esrbridge\course_restore::begin($this->task);
        $path = new restore_path_element($this->get_namefor(), $this->get_pathfor());
        $path->set_processing_object($this);
        return [$path];
    }

    /**
     * Does nothing: no backup has the path.
     */
    public function process_local_esrbridge(): void {
    }

    /**
     * Finishes the plugin's part.
     */
    public function launch_after_restore_methods(): void {
        local_esrbridge\course_restore::finish($this->task);
    }
}

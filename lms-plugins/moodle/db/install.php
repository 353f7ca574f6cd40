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
 * Runs after the plugin's tables are created.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */

/**
 * Notes the time, because completions from before it may have been written by an earlier installation.
 */
function xmldb_local_esrbridge_install(): void {
    local_esrbridge\reset_message::disable();
    set_config('timeinstalled', time(), 'local_esrbridge');
    set_config('renewaldays', local_esrbridge\setup::DEFAULT_RENEWAL_DAYS, 'local_esrbridge');
    foreach (local_esrbridge\site_options::ALL as $option) {
        local_esrbridge\site_options::set($option, true);
    }
}

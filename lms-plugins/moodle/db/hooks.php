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
 * The hooks that the plugin uses.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */

defined('MOODLE_INTERNAL') || die();

$callbacks = [
    ['hook' => core\hook\output\before_http_headers::class, 'callback' => 'local_esrbridge\callbacks::add_course_notice'],
    ['hook' => core\hook\output\before_http_headers::class, 'callback' => 'local_esrbridge\callbacks::add_mapping_notice'],
    ['hook' => core_user\hook\extend_user_menu::class, 'callback' => 'local_esrbridge\callbacks::extend_user_menu'],
];

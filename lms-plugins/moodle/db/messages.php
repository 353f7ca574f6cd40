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
 * The plugin's notifications. Installing leaves "reset" disabled, and reminders are an option of the set-up.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */

defined('MOODLE_INTERNAL') || die();

$messageproviders = [
    'reminder' => ['defaults' => array_fill_keys(['popup', 'email'], MESSAGE_PERMITTED + MESSAGE_DEFAULT_ENABLED)],
    'reset' => ['defaults' => array_fill_keys(['popup', 'email'], MESSAGE_PERMITTED + MESSAGE_DEFAULT_ENABLED)],
];

<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

defined('MOODLE_INTERNAL') || die();

/**
 * Adds notices to Totara's pages about certifications.
 */
function local_esrbridge_before_http_headers(): void {
    global $PAGE;
    if (local_esrbridge_is_current() && isloggedin() && $PAGE->has_set_url()) {
        \local_esrbridge\notices::add_to_page($PAGE);
    }
}

/**
 * Links a profile to the user's training from ESR.
 */
function local_esrbridge_myprofile_navigation(\core_user\output\myprofile\tree $tree, \stdClass $user): void {
    $training = new \local_esrbridge\training((int) $user->id);
    if (local_esrbridge_is_current() && $training->exists() && $training->is_visible()) {
        $title = get_string('training', 'local_esrbridge');
        $tree->add_node(new \core_user\output\myprofile\node('mylearning', 'local_esrbridge', $title, null, $training->get_url()));
    }
}

/**
 * Returns whether the tables that pages read exist. Totara calls a plugin as soon as its files are there.
 */
function local_esrbridge_is_current(): bool {
    return !during_initial_install() && get_config('local_esrbridge', 'version') >= 2027010500;
}

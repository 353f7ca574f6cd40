<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

defined('MOODLE_INTERNAL') || die();

function xmldb_local_esrbridge_install() {
    \local_esrbridge\days::record_existing();
    return true;
}

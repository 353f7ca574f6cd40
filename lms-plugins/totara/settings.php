<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

defined('MOODLE_INTERNAL') || die();

$ADMIN->add('certifications', new admin_externalpage(
    'local_esrbridge',
    new lang_string('pluginname', 'local_esrbridge'),
    new moodle_url('/local/esrbridge/index.php'),
    \local_esrbridge\mappings::CAPABILITY
));

<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

// Shows administrators each trust's mappings, when its bridge last called, and the way to its console.

require_once(__DIR__ . '/../../config.php');
require_once($CFG->libdir . '/adminlib.php');

admin_externalpage_setup('local_esrbridge');

echo $OUTPUT->header();
echo $OUTPUT->render_from_template('local_esrbridge/mappings', \local_esrbridge\mappings_page::export());
echo $OUTPUT->footer();

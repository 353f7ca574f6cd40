<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge\webapi\resolver\mutation;

defined('MOODLE_INTERNAL') || die();

class set_mappings extends \core\webapi\mutation_resolver {
    use \local_esrbridge\webapi\resolver\operation;
}

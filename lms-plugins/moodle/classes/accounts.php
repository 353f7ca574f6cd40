<?php
// Part of ESR Bridge for Moodle, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

/**
 * Looks up accounts in bulk.
 */
final class accounts {

    /**
     * Returns which accounts exist.
     *
     * @param array $input rows: ID numbers
     * @return array for each row whether an account has it
     */
    public static function are_there(array $input): array {
        global $DB;
        require_capability('moodle/user:viewalldetails', \context_system::instance());
        $there = [];
        foreach (array_chunk($input['rows'], 1000) as $some) {
            [$in, $params] = $DB->get_in_or_equal($some, SQL_PARAMS_QM, 'param', true, '');
            $found = $DB->get_fieldset_select('user', 'idnumber', "deleted = 0 AND idnumber $in", $params);
            $there += array_fill_keys($found, true);
        }
        return array_map(function($idnumber) use ($there) {
            return isset($there[$idnumber]);
        }, $input['rows']);
    }
}

<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Finds users by the ID numbers that the bridge assigned.
 */
final class people {

    /**
     * Returns users by ID number. An ID number that two users share matches neither.
     */
    public static function by_idnumber(array $idnumbers): array {
        global $DB;
        $idnumbers = array_diff(array_unique($idnumbers), ['']);
        if (!$idnumbers) {
            return [];
        }
        [$in, $params] = $DB->get_in_or_equal(array_values($idnumbers));
        $users = [];
        $duplicates = [];
        foreach ($DB->get_records_select('user', "deleted = 0 AND idnumber $in", $params, 'id', 'id, idnumber, username') as $user) {
            if (isset($users[$user->idnumber])) {
                $duplicates[$user->idnumber] = true;
            }
            $users[$user->idnumber] = $user;
        }
        return array_diff_key($users, $duplicates);
    }
}

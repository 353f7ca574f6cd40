<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge\userdata;

defined('MOODLE_INTERNAL') || die();

use local_esrbridge\reasons;
use totara_userdata\userdata\export;
use totara_userdata\userdata\item;
use totara_userdata\userdata\target_user;

/**
 * Lets Totara's user data management count, export and purge the reasons why training from ESR was withdrawn.
 */
final class withdrawals extends item {
    public static function is_purgeable(int $userstatus): bool {
        return true;
    }

    public static function is_exportable(): bool {
        return true;
    }

    public static function is_countable(): bool {
        return true;
    }

    protected static function purge(target_user $user, \context $context): int {
        global $DB;
        $DB->delete_records(reasons::TABLE, ['userid' => $user->id]);
        return self::RESULT_STATUS_SUCCESS;
    }

    protected static function export(target_user $user, \context $context): export {
        global $DB;
        $export = new export();
        $export->data = array_values($DB->get_records(reasons::TABLE, ['userid' => $user->id], 'id'));
        return $export;
    }

    protected static function count(target_user $user, \context $context): int {
        global $DB;
        return $DB->count_records(reasons::TABLE, ['userid' => $user->id]);
    }
}

<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Turns on HR Import's flag for an account that the bridge has numbered, as soon as that is safe.
 *
 * A user feed with all records suspends or deletes a flagged account that it does not list, and its file may be days
 * behind ESR. On such a site, the flag waits until the feed's log has named the ID number.
 */
final class import_offers {
    /** A user preference with the ID number that was offered. */
    private const PREFERENCE = 'local_esrbridge_offered';

    /** A weekly feed has run within this time. */
    private const LOG_SECONDS = 8 * DAYSECS;

    /**
     * Offers accounts to the user feed.
     *
     * @param \stdClass[] $users id and idnumber
     */
    public static function offer(array $users): void {
        if (!$users) {
            return;
        }
        $settings = get_config('totara_sync_element_user');
        $removesunlisted = !empty($settings->sourceallrecords) && !empty($settings->allow_delete);
        $issafe = get_config('totara_sync', 'element_user_enabled') && !$removesunlisted;
        $named = $issafe ? [] : self::load_logged_idnumbers();
        foreach ($users as $user) {
            if ($issafe || isset($named[$user->idnumber])) {
                self::accept($user->id);
            } else {
                set_user_preference(self::PREFERENCE, $user->idnumber, $user->id);
            }
        }
    }

    /**
     * Flags the offered accounts that the user feed has just asked for.
     */
    public static function accept_logged(\tool_totara_sync\event\sync_completed $event): void {
        global $DB;
        if (($event->other['element'] ?? 'user') !== 'user') {
            return;
        }
        $sql = 'SELECT u.id, u.idnumber
                  FROM {user_preferences} p JOIN {user} u ON u.id = p.userid AND u.idnumber = p.value AND u.deleted = 0
                 WHERE p.name = ?';
        $offered = $DB->get_records_sql_menu($sql, [self::PREFERENCE]);
        $named = $offered ? self::load_logged_idnumbers() : [];
        foreach ($offered as $userid => $idnumber) {
            if (isset($named[$idnumber])) {
                self::accept($userid);
            }
        }
    }

    private static function accept(int $userid): void {
        global $DB;
        $DB->set_field('user', 'totarasync', 1, ['id' => $userid]);
        unset_user_preference(self::PREFERENCE, $userid);
    }

    /**
     * Returns, as keys, the words of the feed's recent lines about skipped and created users. Any language will do.
     */
    private static function load_logged_idnumbers(): array {
        global $DB;
        $where = "element = 'user' AND action IN ('checksanity', 'createuser') AND time > ?";
        $words = [];
        foreach ($DB->get_fieldset_select('totara_sync_log', 'info', $where, [time() - self::LOG_SECONDS]) as $line) {
            $words += array_flip(explode(' ', rtrim($line, '.')));
        }
        return $words;
    }
}

<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * The site's certifications.
 */
final class certifications {

    const RENEWALS = [1 => 'completion', 2 => 'expiry', 3 => 'fixed'];

    /**
     * Lists every certification that has an ID number, with its renewal settings.
     */
    public static function all(array $input): array {
        global $DB;
        $visible = tenant::program_condition('p.id');
        $isshown = catalogue::shown_program_condition();
        $sql = "SELECT p.id, p.idnumber, p.fullname, c.recertifydatetype, c.activeperiod, c.minimumactiveperiod, c.windowperiod,
                       p.timecreated, CASE WHEN $isshown THEN 1 ELSE 0 END AS isshown
                  FROM {prog} p JOIN {certif} c ON c.id = p.certifid
                 WHERE p.idnumber <> '' AND $visible
              ORDER BY p.idnumber, p.id";
        $items = [];
        foreach ($DB->get_records_sql($sql) as $row) {
            $items[] = [
                'idnumber' => $row->idnumber,
                'name' => self::to_plain_text($row->fullname),
                'renewal' => self::RENEWALS[$row->recertifydatetype] ?? '',
                'active_period' => (string) $row->activeperiod,
                'minimum_active_period' => (string) $row->minimumactiveperiod,
                'window_period' => (string) $row->windowperiod,
                'id' => (int) $row->id,
                'created' => (int) $row->timecreated,
                'is_hidden' => !$row->isshown,
            ];
        }
        return ['items' => $items];
    }

    /**
     * Returns a name as it reads on a page: in the site's language, without tags or HTML entities.
     */
    public static function to_plain_text(string $name): string {
        $html = format_string($name, true, ['context' => \context_system::instance()]);
        return html_entity_decode($html, ENT_QUOTES | ENT_HTML5, 'UTF-8');
    }
}

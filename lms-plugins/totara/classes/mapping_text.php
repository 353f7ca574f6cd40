<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Describes mappings to administrators. Every result is HTML.
 */
final class mapping_text {
    /**
     * Says which competences a certification is mapped to, and what renaming or deleting it will do. Empty if none.
     */
    public static function describe_certification(int $programid): string {
        global $DB;
        $byvpd = [];
        foreach (mappings::list_trusts() as $trust) {
            foreach ($trust->is_visible() && !$trust->has_left() ? $trust->mappings ?? [] : [] as $mapping) {
                if ($mapping->id === $programid) {
                    $byvpd[$trust->vpd][] = $mapping;
                }
            }
        }
        $competences = [];
        foreach ($byvpd as $vpd => $mappings) {
            $fortrust = count($byvpd) > 1 ? get_string('mappingtrust', 'local_esrbridge', $vpd) : '';
            foreach ($mappings as $mapping) {
                $title = \html_writer::tag('strong', s($mapping->title));
                $competences[] = implode(', ', array_filter([$title, $fortrust, self::describe_limits($mapping)]));
            }
        }
        if (!$competences) {
            return '';
        }
        $lacksidnumber = (string) $DB->get_field('prog', 'idnumber', ['id' => $programid]) === '';
        return implode(' ', array_filter([
            get_string('mapped', 'local_esrbridge', implode('; ', array_unique($competences))),
            $lacksidnumber ? \html_writer::tag('strong', get_string('idnumbermissing', 'local_esrbridge')) : '',
            get_string('mappedrename', 'local_esrbridge'),
            get_string('mappeddelete', 'local_esrbridge'),
        ]));
    }

    /**
     * Returns a mapping's direction and dates, or an empty text if it carries all training both ways.
     */
    public static function describe_limits(\stdClass $mapping): string {
        $directions = ['to-lms' => 'mappingtolms', 'to-esr' => 'mappingtoesr'];
        $limits = isset($directions[$mapping->direction]) ? [get_string($directions[$mapping->direction], 'local_esrbridge')] : [];
        foreach (['mappingstarts' => $mapping->starts, 'mappinguntil' => $mapping->until] as $name => $day) {
            if ($time = clock::midnight($day)) {
                $limits[] = get_string($name, 'local_esrbridge', clock::display($time));
            }
        }
        return implode(', ', $limits);
    }
}
